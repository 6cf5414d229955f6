// The frames of a resumable link. Specification: docs/develop/protocol/resumable-link.md.

export const Frame = {
  /** A chunk of the link: a length of two bytes, then as many bytes. */
  Plain: 1,
  /** Like Plain, but compressed in the zstd context of the preceding compressed chunks. */
  Compressed: 2,
  /** Like Compressed, but this chunk begins a new zstd context. */
  CompressedAnew: 3,
  /** The total number of bytes of chunk frames received so far, in eight bytes. */
  Acknowledge: 4,
  /** The dialer's first frame on a connection. It has the link's id, whether the link exists already, and how
   *  many bytes the dialer has received on the link. */
  Open: 5,
  /** The link is over: one byte with the reason. */
  End: 6,
} as const;

/** The frames that are kept and sent again. */
export type ChunkFrame = typeof Frame.Plain | typeof Frame.Compressed | typeof Frame.CompressedAnew;

/** Why a link is over, as sent. */
export const End = {
  /** The sender's session is closed. */
  Closed: 0,
  /** The acceptor does not have this link, or it belongs to somebody else. */
  Unknown: 1,
  /** The peer sent something that the protocol does not allow. */
  Violation: 2,
} as const;

const ID_BYTES = 16;
export const CHUNK_HEAD_BYTES = 3;
/** Maximum bytes of a chunk in its frame. */
export const CHUNK_BYTES_MAX = 65_535;
const ACKNOWLEDGE_BYTES = 9;
export const OPEN_BYTES = 2 + ID_BYTES + 8;

/** The length of each frame without its chunk, by its first byte. */
export const HEAD_BYTES: readonly (number | undefined)[] = [
  undefined,
  CHUNK_HEAD_BYTES,
  CHUNK_HEAD_BYTES,
  CHUNK_HEAD_BYTES,
  ACKNOWLEDGE_BYTES,
  OPEN_BYTES,
  2,
];

/** The content of an Open frame. */
export interface Opening {
  /** 32 hexadecimal digits. */
  readonly id: string;
  readonly exists: boolean;
  readonly received: number;
}

export function openFrame({ id, exists, received }: Opening): Uint8Array {
  const frame = Buffer.alloc(OPEN_BYTES);
  frame[0] = Frame.Open;
  frame[1] = exists ? 1 : 0;
  frame.write(id, 2, "hex");
  writeCount(frame, 2 + ID_BYTES, received);
  return frame;
}

/** Reads a whole Open frame; null if it is something else. */
export function readOpening(frame: Uint8Array): Opening | null {
  if (frame[0] !== Frame.Open || frame.length < OPEN_BYTES) return null;
  const id = Buffer.from(frame.subarray(2, 2 + ID_BYTES)).toString("hex");
  return { id, exists: frame[1] === 1, received: readCount(frame, 2 + ID_BYTES) };
}

export function acknowledgeFrame(received: number): Uint8Array {
  const frame = new Uint8Array(ACKNOWLEDGE_BYTES);
  frame[0] = Frame.Acknowledge;
  writeCount(frame, 1, received);
  return frame;
}

export function endFrame(reason: number): Uint8Array {
  return Uint8Array.of(Frame.End, reason);
}

/** Writes a count of eight bytes, big-endian. */
function writeCount(target: Uint8Array, at: number, count: number): void {
  for (let i = 7, left = count; i >= 0; i--, left = Math.floor(left / 256)) target[at + i] = left % 256;
}

/** Reads a big-endian count of eight bytes. Values above 2^53 lose precision, but no link sends that much, so
 *  they are refused as invalid anyway. */
export function readCount(buf: Uint8Array, at: number): number {
  let count = 0;
  for (let i = 0; i < 8; i++) count = count * 256 + buf[at + i]!;
  return count;
}
