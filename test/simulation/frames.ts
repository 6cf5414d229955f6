// A simple parser for NATS lines. It shares no code with src/protocol, so that an error in one of them is
// detected by the other.

import { bytesOf, textOf } from "../../src/lib/bytes.ts";
import type { VirtualClock } from "./clock.ts";

export interface Line {
  readonly verb: string;
  readonly args: readonly string[];
  /** Everything after the verb. */
  readonly rest: string;
  /** The header block; "" without one. */
  readonly header: string;
  readonly body: string;
  /** Length of header and body in bytes; -1 for a line that is no message. */
  readonly size: number;
  /** Length of the line and what follows it, in bytes. */
  readonly wireBytes: number;
}

const MESSAGES = new Set(["RMSG", "LMSG", "HMSG", "MSG", "PUB", "HPUB"]);
const LF = 0x0a;

export class LineReader {
  #chunks: Uint8Array[] = [];
  #length = 0;
  /** The next line is not complete before there are this many bytes. */
  #needed = 0;

  /** Returns the lines that are complete. */
  feed(chunk: Uint8Array): Line[] {
    this.#chunks.push(chunk.slice());
    this.#length += chunk.length;
    if (this.#length < this.#needed) return [];
    const buf = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
    const lines: Line[] = [];
    let at = 0;
    this.#needed = 0;
    for (;;) {
      const end = buf.indexOf(LF, at);
      if (end < 0) break;
      // trimEnd() would also remove the spaces of Unicode, which are valid in a subject.
      const text = textOf(buf, at, end).replace(/ *\r$/, "");
      const [verb = "", ...args] = text.split(" ").filter((word) => word !== "");
      const rest = text.slice(verb.length + 1);
      let header = "";
      let body = "";
      let size = -1;
      let next = end + 1;
      if (MESSAGES.has(verb)) {
        size = Number(args.at(-1));
        const headerBytes = verb === "HMSG" || verb === "HPUB" ? Number(args.at(-2)) : 0;
        next += size + 2;
        if (next > buf.length) {
          this.#needed = next - at;
          break;
        }
        header = textOf(buf, end + 1, end + 1 + headerBytes);
        body = textOf(buf, end + 1 + headerBytes, end + 1 + size);
      }
      lines.push({ verb, args, rest, header, body, size, wireBytes: next - at });
      at = next;
    }
    this.#chunks = at < buf.length ? [buf.subarray(at)] : [];
    this.#length = buf.length - at;
    return lines;
  }
}

/** Output buffer for text: sends once per event, and waits while the transport is full. */
export class Outlet {
  #texts: string[] = [];
  #waiting: Uint8Array = new Uint8Array(0);

  constructor(
    private readonly clock: VirtualClock,
    private readonly end: { write(buf: Uint8Array, from: number, length: number): number },
  ) {}

  put(text: string): void {
    if (this.#texts.push(text) === 1) this.clock.after(0, () => this.flush());
  }

  flush(): void {
    if (this.#waiting.length === 0) {
      this.#waiting = bytesOf(this.#texts.join(""));
      this.#texts = [];
    }
    if (this.#waiting.length === 0) return;
    const taken = this.end.write(this.#waiting, 0, this.#waiting.length);
    if (taken < 0) return;
    this.#waiting = this.#waiting.subarray(taken);
    if (this.#waiting.length === 0 && this.#texts.length > 0) this.flush();
  }
}

/** A message line of any kind, with or without headers; `words` are between the verb and the sizes. */
export function messageLine(
  plain: string,
  withHeader: string,
  words: string,
  header: string,
  body: string,
): string {
  if (header === "") return `${plain} ${words} ${bytesOf(body).length}\r\n${body}\r\n`;
  const headerBytes = bytesOf(header).length;
  const sizes = `${headerBytes} ${headerBytes + bytesOf(body).length}`;
  return `${withHeader} ${words} ${sizes}\r\n${header}${body}\r\n`;
}
