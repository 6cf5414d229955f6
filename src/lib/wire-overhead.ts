// Estimates the bytes that TLS and TCP add to a write.

interface Envelope {
  readonly bytesMax: number;
  readonly overheadBytes: number;
}

/** Source: RFC 8446 §5.2, with a tag of 16 bytes. */
export const TLS_RECORD: Envelope = { bytesMax: 16_384, overheadBytes: 22 };
/** IPv4 and TCP with timestamps, at an MTU of 1,500. */
export const PACKET: Envelope = { bytesMax: 1_448, overheadBytes: 52 };

export function overheadOf({ bytesMax, overheadBytes }: Envelope, writtenBytes: number): number {
  return overheadBytes * Math.ceil(writtenBytes / bytesMax);
}
