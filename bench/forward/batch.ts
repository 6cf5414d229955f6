// The bytes that a connection sends repeatedly, with the positions at which messages end. Only there the load
// may pause or send control lines. With S2 these are the ends of chunks, which hold many messages.

/** Encodes whole messages for the wire, so that the result can be decoded completely. */
export type Encode = (plain: Uint8Array) => Uint8Array;

/** Number of plain bytes encoded together: the maximum that nats-server flushes after one read. */
const FLUSH_BYTES = 64 << 10;

export class Batch {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Number of messages in `bytes`. */
  readonly messages: number;
  /** The positions where a pause is allowed, ascending, and the number of messages before each. */
  readonly #ends: readonly number[];
  readonly #messagesTo: readonly number[];

  private constructor(
    bytes: Uint8Array<ArrayBuffer>,
    ends: readonly number[],
    messagesTo: readonly number[],
  ) {
    this.bytes = bytes;
    this.#ends = ends;
    this.#messagesTo = messagesTo;
    this.messages = messagesTo.at(-1) ?? 0;
  }

  /** Messages of `frameBytes` each, not encoded. */
  static plain(bytes: Uint8Array<ArrayBuffer>, frameBytes: number): Batch {
    const counts = Array.from({ length: bytes.length / frameBytes }, (_, at) => at + 1);
    return new Batch(
      bytes,
      counts.map((count) => count * frameBytes),
      counts,
    );
  }

  /** The same messages encoded, with as many in one block as a server flushes together. */
  static encoded(plain: Uint8Array, frameBytes: number, encode: Encode): Batch {
    const step = Math.max(1, Math.floor(FLUSH_BYTES / frameBytes)) * frameBytes;
    const chunks: Uint8Array[] = [];
    const ends: number[] = [];
    const messagesTo: number[] = [];
    for (let from = 0; from < plain.length; from += step) {
      const to = Math.min(from + step, plain.length);
      const chunk = encode(plain.subarray(from, to));
      chunks.push(chunk);
      ends.push((ends.at(-1) ?? 0) + chunk.length);
      messagesTo.push(to / frameBytes);
    }
    return new Batch(new Uint8Array(Buffer.concat(chunks)), ends, messagesTo);
  }

  /** Mean size of a message on the wire, in bytes. */
  get messageBytes(): number {
    return this.bytes.length / this.messages;
  }

  /** Number of complete messages in the first `bytes` bytes of the repeated batch. */
  messagesWithin(bytes: number): number {
    const turns = Math.floor(bytes / this.bytes.length);
    const inTurn = this.#endsWithin(bytes - turns * this.bytes.length);
    return turns * this.messages + (inTurn === 0 ? 0 : this.#messagesTo[inTurn - 1]!);
  }

  /** Number of bytes from `bytes` to the next position where a pause is allowed; 0 if it is allowed there. */
  bytesToPause(bytes: number): number {
    const inTurn = bytes % this.bytes.length;
    const ended = this.#endsWithin(inTurn);
    const lastEnd = ended === 0 ? 0 : this.#ends[ended - 1]!;
    return inTurn === lastEnd ? 0 : this.#ends[ended]! - inTurn;
  }

  /** Number of bytes from the start to the first possible pause after at least `messages` messages. */
  bytesFor(messages: number): number {
    const turns = Math.floor(messages / this.messages);
    const inTurn = messages - turns * this.messages;
    const end = inTurn === 0 ? 0 : this.#ends[this.#messagesTo.findIndex((count) => count >= inTurn)]!;
    return turns * this.bytes.length + end;
  }

  /** Number of ends within the first `bytes` bytes. */
  #endsWithin(bytes: number): number {
    let low = 0;
    let high = this.#ends.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ends[middle]! <= bytes) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
