// Parses the lines that this server has written for another server, to find each message's account, subject
// and end. Because the queue parses the output again, neither the fast path nor the slow path has to pass
// this information along. The lines are our own, so they are not validated.

import { LF, PIPE, PLUS, SP, ZERO } from "../../lib/ascii.ts";
import { assert } from "../../lib/assert.ts";
import { parseDecimal } from "../../lib/decimal.ts";
import type { Frame } from "../../protocol/frame.ts";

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
  /** False for control lines such as PING and RS+. */
  isMessage = false;
  /** The account's range. It is empty on a leaf node connection or a dedicated route, whose lines name no
   *  account. */
  accountFrom = 0;
  accountTo = 0;
  subjectFrom = 0;
  subjectTo = 0;
  /** Where the reply subject begins, or 0 if there is none. */
  replyFrom = 0;
  /** Bytes of the headers and the payload. */
  size = 0;
  /** The headers' range, which is empty if there are none. */
  headersFrom = 0;
  headersTo = 0;
  /** Where the next line begins. */
  end = 0;

  /** `isOfRoute` is true for the lines of a route, where LMSG begins with the leaf node's cluster and always
   *  has a header size. Source: route.md §4. */
  constructor(readonly isOfRoute = false) {}

  /** @hot Reads the line at `at`. `namesAccount` is true if messages name their account, as they do between
   *  gateways and on most routes. */
  read(buf: Uint8Array, at: number, namesAccount: boolean): void {
    this.isMessage = isMessage(buf, at);
    if (!this.isMessage) {
      this.end = buf.indexOf(LF, at) + 1;
      assert(this.end > at + 1, "a written line ends with CRLF");
      return;
    }
    const hasOrigin = this.isOfRoute && buf[at] === L;
    const namesFrom = hasOrigin ? tokenEnd(buf, at + VERB_BYTES, buf.length) + 1 : at + VERB_BYTES;
    this.accountFrom = this.accountTo = this.subjectFrom = namesFrom;
    if (namesAccount) {
      this.accountTo = tokenEnd(buf, this.accountFrom, buf.length);
      this.subjectFrom = this.accountTo + 1;
    }
    this.subjectTo = tokenEnd(buf, this.subjectFrom, buf.length);
    // The rest of the line is short, so loops are faster than indexOf().
    let newline = this.subjectTo;
    while (newline < buf.length && buf[newline] !== LF) newline++;
    assert(newline < buf.length, "a written message's line ends with CRLF");
    // The last number is the size of headers and payload together.
    let size = 0;
    let space = newline - 2;
    for (let unit = 1; buf[space] !== SP; unit *= 10) size += (buf[space--]! - ZERO) * unit;
    this.size = size;
    this.end = newline + 1 + size + CRLF_BYTES;
    const hasHeaders = hasOrigin || buf[at] === H;
    const lastSpace = space;
    if (hasHeaders) while (buf[--space] !== SP);
    this.headersFrom = newline + 1;
    this.headersTo = this.headersFrom + (hasHeaders ? parseDecimal(buf, space + 1, lastSpace) : 0);
    // Between the subject and the sizes there may be a reply, `+ reply groups` or `| groups`.
    const mark = buf[this.subjectTo + 2] === SP ? buf[this.subjectTo + 1] : 0;
    const hasReply = space > this.subjectTo && mark !== PIPE;
    this.replyFrom = hasReply ? this.subjectTo + (mark === PLUS ? "+ ".length : 0) + 1 : 0;
  }

  /** Returns where the reply subject ends, or 0 if there is none. */
  replyEnd(buf: Uint8Array): number {
    return this.replyFrom === 0 ? 0 : tokenEnd(buf, this.replyFrom, this.end);
  }

  /** Parses the gateway message at buf[at] into the frame. Does not set `frame.account` and `frame.hash`. */
  readInto(frame: Frame, buf: Uint8Array, at: number): void {
    this.read(buf, at, true);
    const { accountFrom, accountTo, subjectFrom, subjectTo, replyFrom, size, end } = this;
    const payloadFrom = end - CRLF_BYTES - size;
    const lastSpace = buf.lastIndexOf(SP, payloadFrom - 1);
    // The space before the sizes.
    const to = buf[at] === H ? buf.lastIndexOf(SP, lastSpace - 1) : lastSpace;
    const replyTo = this.replyEnd(buf);
    const queuesFrom = Math.min(to, replyTo === 0 ? subjectTo + " | ".length : replyTo + 1);
    frame.buf = buf;
    frame.accountFrom = accountFrom;
    frame.accountTo = accountTo;
    frame.subjectFrom = subjectFrom;
    frame.subjectTo = subjectTo;
    frame.replyFrom = replyFrom;
    frame.replyTo = replyTo;
    frame.queuesFrom = queuesFrom;
    frame.queuesTo = to;
    frame.payloadFrom = payloadFrom;
    frame.size = size;
    frame.end = end;
    frame.setHeaderBytes(to === lastSpace ? -1 : parseDecimal(buf, to + 1, lastSpace));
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
