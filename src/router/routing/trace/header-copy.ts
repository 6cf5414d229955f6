// Copies a message with one header line replaced, for many receivers that each need a different value. The
// message is copied and its header is parsed only once, and just that line is written for each receiver.

import { isBlank } from "../../../lib/ascii.ts";
import { bytesOf, copyBytes } from "../../../lib/bytes.ts";
import { Frame } from "../../../protocol/frame.ts";
import { headerLineEnd } from "../../../protocol/headers.ts";
import type { MessageView } from "../delivery/message-view.ts";

const CRLF_BYTES = 2;
const NOTHING = new Uint8Array(0);
const NO_TOKENS = new Int32Array(0);
/** How many bytes longer than the first value a later value may be before the message must be copied
 *  again. */
const SPARE_BYTES = 16;

export class HeaderCopy {
  readonly #namePrefix: Uint8Array;
  readonly #copy = new Frame(NO_TOKENS);
  /** The frame that was copied, and its `written` counter at that time. The counter shows whether the frame
   *  has since been reused for another message. */
  #of: Frame | null = null;
  #written = 0;
  /** The first line of the header, which precedes the replaced one. */
  #first = NOTHING;
  /** The maximum length of the replaced line. */
  #lineMax = 0;
  /** Offsets of the other header lines and of the body in the copy. */
  #restFrom = 0;
  #bodyFrom = 0;

  /** `name` is the name of the header line. */
  constructor(name: string) {
    this.#namePrefix = bytesOf(`${name}:`);
  }

  /** Returns a copy of the message in which `value` replaces all values of the named header. The copy is
   *  valid until the next call. Use moved() to convert a view's offsets to the copy. */
  with(frame: Frame, value: string): Frame {
    const text = bytesOf(` ${value}\r\n`);
    const length = this.#namePrefix.length + text.length;
    const isKnown = frame === this.#of && frame.written === this.#written;
    if (!isKnown || length > this.#lineMax) this.#make(frame, length + SPARE_BYTES);
    const copy = this.#copy;
    const from = this.#restFrom - length - this.#first.length;
    copy.payloadFrom = from;
    copy.setHeaderBytes(this.#bodyFrom - from);
    copy.size = copy.end - CRLF_BYTES - from;
    copy.buf.set(this.#first, from);
    copy.buf.set(this.#namePrefix, this.#restFrom - length);
    copy.buf.set(text, this.#restFrom - text.length);
    return copy;
  }

  #make(frame: Frame, lineMax: number): void {
    const { buf, subjectFrom, payloadFrom, headerBytes, end } = frame;
    const headerTo = payloadFrom + headerBytes;
    const firstTo = lineEnd(buf, payloadFrom, headerTo);
    this.#of = frame;
    this.#written = frame.written;
    this.#first = buf.slice(payloadFrom, firstTo);
    this.#lineMax = lineMax;
    this.#restFrom = payloadFrom - subjectFrom + this.#first.length + lineMax;
    const copy = this.#copy;
    copy.buf = new Uint8Array(this.#restFrom + end - firstTo);
    copyBytes(buf, subjectFrom, payloadFrom, copy.buf, 0);
    this.#bodyFrom = this.#copyOthers(buf, firstTo, headerTo, copy.buf, this.#restFrom);
    copy.end = copyBytes(buf, headerTo, end, copy.buf, this.#bodyFrom);
  }

  /** Copies all header lines except those with the replaced name, and the lines that continue them. Returns
   *  their end in `target`. */
  #copyOthers(buf: Uint8Array, from: number, to: number, target: Uint8Array, start: number): number {
    let at = start;
    let kept = from;
    for (let line = from; line < to;) {
      const next = lineEnd(buf, line, to);
      if (this.#hasName(buf, line) || (line === kept && line > from && isBlank(buf[line]))) {
        at = copyBytes(buf, kept, line, target, at);
        kept = next;
      }
      line = next;
    }
    return copyBytes(buf, kept, to, target, at);
  }

  #hasName(buf: Uint8Array, at: number): boolean {
    const lead = this.#namePrefix;
    let i = 0;
    while (i < lead.length && buf[at + i] === lead[i]) i++;
    return i === lead.length;
  }
}

/** Returns the position after the line's CRLF. A lone LF must not end a line: the text after it would become
 *  a header of its own in the copy, although it was not one when the message was checked. */
function lineEnd(buf: Uint8Array, from: number, to: number): number {
  return Math.min(to, headerLineEnd(buf, from, to) + CRLF_BYTES);
}

/** Converts subject and reply offsets of a frame to those of its copy, which begins with the subject. */
export function moved(seen: MessageView, from: Frame, to: Frame): MessageView {
  if (to === from) return seen;
  const by = from.subjectFrom;
  const [replyFrom, replyTo] = [seen.replyFrom - by, seen.replyTo - by];
  if (seen.subjectBuf !== from.buf) return { ...seen, replyFrom, replyTo };
  const [subjectFrom, subjectTo] = [seen.subjectFrom - by, seen.subjectTo - by];
  return { ...seen, subjectBuf: to.buf, subjectFrom, subjectTo, replyFrom, replyTo };
}
