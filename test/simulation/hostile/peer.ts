// One end of a connection that the test plays: it reads lines, answers PINGs and writes text. Each character
// of that text is one byte, so it need not be UTF-8.

import type { VirtualClock } from "../clock.ts";
import { type Line, LineReader } from "../frames.ts";
import type { End } from "../network.ts";
import type { Codec, CodecHost } from "./codecs.ts";

const LF = 0x0a;
/** About the rate at which a simulated server reads the shortest lines, however well they were compressed. */
const READ_BYTES_PER_MILLISECOND = 3_000;

export class Peer implements CodecHost {
  /** It may be set at the start, or while the first line is handled. */
  codec: Codec | null = null;
  /** After this many more lines, it discards its input unread. */
  linesLeft = Number.POSITIVE_INFINITY;
  readonly #reader = new LineReader();
  #unsent: Uint8Array[] = [];
  #hasFirstLine = false;
  #busyUntil = 0;

  constructor(
    private readonly clock: VirtualClock,
    readonly end: End,
    private readonly onLine: (line: Line) => void,
    gone: () => void = () => {},
  ) {
    end.events = { data: (chunk) => this.#receive(chunk), drain: () => this.#flush(), gone };
  }

  get isOpen(): boolean {
    return !this.end.connection.isOver && !this.end.isClosed;
  }

  /** Whether the server has yet to take some of the bytes, or may still be working on a flood. */
  get isBusy(): boolean {
    return this.isOpen && (this.#unsent.length > 0 || this.clock.now() < this.#busyUntil);
  }

  /** The memory of the buffers that are not sent completely. */
  get heldBytes(): number {
    return this.#unsent.reduce((sum, bytes) => sum + (bytes.byteOffset + bytes.length), 0);
  }

  send(text: string): void {
    const bytes = Buffer.from(text, "latin1");
    this.#busyUntil = Math.max(this.#busyUntil, this.clock.now()) + bytes.length / READ_BYTES_PER_MILLISECOND;
    if (this.codec === null) this.write(bytes);
    else if (bytes.length > 0) this.codec.send(bytes);
  }

  /** All bytes of one event leave in one write. */
  write(bytes: Uint8Array): void {
    if (this.isOpen && this.#unsent.push(bytes) === 1) this.clock.after(0, () => this.#flush());
  }

  read(plain: Uint8Array): void {
    if (this.linesLeft <= 0) return;
    for (const line of this.#reader.feed(new Uint8Array(plain.buffer, plain.byteOffset, plain.length))) {
      this.linesLeft--;
      if (line.verb === "PING") this.send("PONG\r\n");
      else this.onLine(line);
    }
  }

  #receive(chunk: Uint8Array): void {
    const lineEnd = this.#hasFirstLine || this.codec !== null ? 0 : chunk.indexOf(LF) + 1;
    if (lineEnd > 0) {
      this.#hasFirstLine = true;
      this.read(chunk.subarray(0, lineEnd));
    }
    if (lineEnd === chunk.length) return;
    if (this.codec === null) this.read(chunk.subarray(lineEnd));
    else this.codec.receive(chunk.subarray(lineEnd));
  }

  #flush(): void {
    const { window } = this.end.connection.path;
    while (this.#unsent.length > 0) {
      const isFull = this.#unsent[0]!.length >= window;
      const joined = isFull ? this.#unsent.shift()! : Buffer.concat(this.#unsent.splice(0));
      // A Buffer's slice() would not copy.
      const bytes = new Uint8Array(joined.buffer, joined.byteOffset, joined.length);
      const taken = this.end.write(bytes, 0, bytes.length);
      if (taken < 0) this.#unsent = [];
      else if (taken < bytes.length) return void this.#unsent.unshift(bytes.subarray(taken));
    }
  }
}

/** The reply of a message; "" without one. `skipped`: the number of words up to the subject or sid. */
export function replyOf({ verb, args }: Line, skipped: number): string {
  const [first = "", second = ""] = args.slice(skipped, verb === "HMSG" ? -2 : -1);
  if (first === "+") return second;
  return first === "|" ? "" : first;
}
