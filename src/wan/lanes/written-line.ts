// Reads the lines that this server has written for another server: which account and subject a message has,
// and where it ends. The fast path and the slow path write them, so lanes need neither of the two to help.

import { LF, SP, ZERO } from "../../lib/ascii.ts";
import { assert } from "../../lib/assert.ts";

const R = 0x52;
const L = 0x4c;
const H = 0x48;
const M = 0x4d;
const S = 0x53;
const G = 0x47;
/** Length of `RMSG `, `LMSG ` and `HMSG `. */
const VERB_BYTES = 5;
const CRLF_BYTES = 2;

export class WrittenLine {
  /** False for protocol lines such as PING and RS+. */
  isMessage = false;
  /** The account; empty on the lines of leaf nodes, which have none. */
  accountFrom = 0;
  accountTo = 0;
  subjectFrom = 0;
  subjectTo = 0;
  /** Where the next line begins. */
  end = 0;

  /** @hot Reads the line at `at`. `namesAccount`: messages name their account, as between gateways. */
  read(buf: Uint8Array, at: number, namesAccount: boolean): void {
    const newline = buf.indexOf(LF, at);
    assert(newline > at, "a written line has no end");
    this.end = newline + 1;
    this.isMessage = isMessage(buf, at);
    if (!this.isMessage) return;
    this.accountFrom = this.accountTo = this.subjectFrom = at + VERB_BYTES;
    if (namesAccount) {
      this.accountTo = tokenEnd(buf, this.accountFrom, newline);
      this.subjectFrom = this.accountTo + 1;
    }
    this.subjectTo = tokenEnd(buf, this.subjectFrom, newline);
    assert(this.subjectTo < newline, "a written message has no size");
    // The last number is the size of headers and payload together.
    let size = 0;
    for (let digit = newline - 2, unit = 1; buf[digit] !== SP; unit *= 10)
      size += (buf[digit--]! - ZERO) * unit;
    this.end += size + CRLF_BYTES;
  }
}

/** @hot */
function isMessage(buf: Uint8Array, at: number): boolean {
  const first = buf[at];
  if (first !== R && first !== L && first !== H) return false;
  return buf[at + 1] === M && buf[at + 2] === S && buf[at + 3] === G;
}

/** @hot */
function tokenEnd(buf: Uint8Array, from: number, most: number): number {
  let at = from;
  while (at < most && buf[at] !== SP) at++;
  return at;
}
