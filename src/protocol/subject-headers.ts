// Finds the headers that make a nats-server or a client act on subjects other than the message's own. The
// fast path leaves every message that may have such a header to the slow path (see fast-path.as). Source:
// msgtrace.go and stream.go of nats-server 2.15.4.

import { CASE_BIT, LF, SP, TAB } from "../lib/ascii.ts";
import { bytesOf, rangeEquals } from "../lib/bytes.ts";
import { beginsWithName, headerLineEnd } from "./headers.ts";
import { isFlowControl } from "./subject/reserved.ts";
import { isValidSubject } from "./subject/subject.ts";

/** A value of `Nats-Trace-Dest` that turns tracing off: it is not a valid subject, so servers do not
 *  trace. */
export const TRACE_DISABLED = "trace disabled";
/** Maximum number of these headers in one message, and maximum length of a value in bytes. They bound the
 *  work for each receiver. A connection with rules or permissions refuses a message that exceeds either
 *  limit. */
const COUNT_MAX = 8;
export const HEADER_SUBJECT_BYTES_MAX = 4_096;

/** What a receiver does with the value of a header. */
export const HeaderUse = {
  /** A server publishes a trace to this subject. */
  Trace: 0,
  /** The client that receives a consumer's heartbeat with this header publishes to this subject. */
  Stalled: 1,
  /** A stream stores a scheduled message on this subject, copies a message from this subject, or removes the
   *  schedule that is stored on this subject. */
  Schedule: 2,
  /** A stream compares the last sequence of this subject or pattern with the expected sequence. If they
   *  differ, its error response reveals the last sequence. */
  Query: 3,
  /** A stream deletes the messages of all subjects, unless the value is `sub`. */
  Rollup: 4,
  /** A stream compares this value with the id of its last message on any subject, and reveals that id if they
   *  differ. */
  LastId: 5,
  /** The header marks a copy of a stored message, and its value has no effect. A stream adds it when it
   *  answers a direct get or republishes a message. */
  Copy: 6,
} as const;
export type HeaderUse = (typeof HeaderUse)[keyof typeof HeaderUse];

/** @hot Reports whether the header makes a stream reveal or delete what it has stored on other subjects. */
export function actsOnStored(use: number): boolean {
  return use === HeaderUse.Query || use === HeaderUse.Rollup || use === HeaderUse.LastId;
}

export const SUBJECT_HEADERS: readonly (readonly [name: string, use: HeaderUse])[] = [
  ["Nats-Trace-Dest", HeaderUse.Trace],
  ["Nats-Consumer-Stalled", HeaderUse.Stalled],
  ["Nats-Schedule-Target", HeaderUse.Schedule],
  ["Nats-Schedule-Source", HeaderUse.Schedule],
  ["Nats-Scheduler", HeaderUse.Schedule],
  ["Nats-Expected-Last-Subject-Sequence-Subject", HeaderUse.Query],
  ["Nats-Rollup", HeaderUse.Rollup],
  ["Nats-Expected-Last-Msg-Id", HeaderUse.LastId],
  ["Nats-Stream", HeaderUse.Copy],
];
const NAMES = SUBJECT_HEADERS.map(([name]) => bytesOf(`${name.toLowerCase()}:`));
const USES = SUBJECT_HEADERS.map(([, use]) => use);
/** The headers that tell a nats-server on whose behalf to act, or where to publish a trace. They are checked
 *  by src/router/routing/delivery/trusted-headers.ts. */
export const TRUSTED_HEADERS = ["Nats-Request-Info", "Nats-Trace-Dest", "Nats-Trace-Origin-Account"];
const TRUSTED_NAMES = TRUSTED_HEADERS.map((name) => bytesOf(name.toLowerCase()));
const OWN_SUBJECT = bytesOf("sub");
const DISABLED = bytesOf(TRACE_DISABLED);
const LOWER_N = 0x6e;
const HYPHEN = 0x2d;

/** The values of the SUBJECT_HEADERS in one message. nats-server reads only the first header of each name, in
 *  exact case and after a CRLF. But its several header parsers disagree on which occurrence is the first, so
 *  this class records every occurrence. */
export class SubjectHeaders {
  /** True if the fields below are up to date for the frame's current message. */
  isRead = false;
  /** The number of messages read so far, which tells the frame's current message from earlier ones. */
  readCount = 0;
  /** True if the name of one of the TRUSTED_HEADERS occurs anywhere in the block, in any case. */
  mentionsTrusted = false;
  count = 0;
  /** True if the message has more than COUNT_MAX such headers, or a value that is too long. */
  isOverLimit = false;
  isTraced = false;
  /** True if the message claims to be a copy of a stored message. Any sender can forge this claim. */
  isCopy = false;
  /** Bit i is set if value i is the destination of a trace. */
  traceBits = 0;
  /** Value i is at [bounds[2i], bounds[2i + 1]), as nats-server reads it. */
  readonly bounds = new Int32Array(2 * COUNT_MAX);
  /** The `HeaderUse` of value i. */
  readonly uses = new Uint8Array(COUNT_MAX);

  /** @hot Reads the header block buf[from, to), once for all receivers of its message. */
  read(buf: Uint8Array, from: number, to: number): this {
    if (this.isRead) return this;
    this.isRead = true;
    this.readCount++;
    this.isOverLimit = this.isTraced = this.isCopy = this.mentionsTrusted = false;
    this.count = this.traceBits = 0;
    for (let at = from; at + 4 < to; at++) {
      // All names begin with `Nats-`.
      if (buf[at + 4] !== HYPHEN || (buf[at]! | CASE_BIT) !== LOWER_N) continue;
      for (let i = 0; i < TRUSTED_NAMES.length; i++)
        this.mentionsTrusted ||= beginsWithName(buf, at, to, TRUSTED_NAMES[i]!);
      if (at === from || buf[at - 1] !== LF) continue;
      for (let i = 0; i < NAMES.length; i++)
        if (beginsWithName(buf, at, to, NAMES[i]!)) this.#add(buf, at + NAMES[i]!.length, to, USES[i]!);
    }
    return this;
  }

  /** @hot */
  #add(buf: Uint8Array, start: number, blockTo: number, use: HeaderUse): void {
    if (use === HeaderUse.Copy) {
      this.isCopy = true;
      return;
    }
    const isTrace = use === HeaderUse.Trace;
    this.isTraced ||= isTrace;
    this.isOverLimit ||= this.count === COUNT_MAX;
    if (this.isOverLimit) return;
    let to = headerLineEnd(buf, start, Math.min(blockTo, start + HEADER_SUBJECT_BYTES_MAX));
    this.isOverLimit = to - start === HEADER_SUBJECT_BYTES_MAX;
    let from = start;
    // nats-server trims tabs and trailing blanks only from a trace destination. For a stream they are part of
    // the value.
    while (from < to && (buf[from] === SP || (isTrace && buf[from] === TAB))) from++;
    while (isTrace && to > from && (buf[to - 1] === SP || buf[to - 1] === TAB)) to--;
    if (from === to || (isTrace && rangeEquals(buf, from, to, DISABLED))) return;
    // This header normally names a `$JS.FC.` subject, which is harmless. The client's response to that
    // subject is checked when it travels in the other direction.
    if (use === HeaderUse.Stalled && isFlowControl(buf, from, to) && isValidSubject(buf, from, to)) return;
    if (use === HeaderUse.Rollup && to - from === OWN_SUBJECT.length) {
      if (beginsWithName(buf, from, to, OWN_SUBJECT)) return;
    }
    if (isTrace) this.traceBits |= 1 << this.count;
    this.uses[this.count] = use;
    this.bounds[2 * this.count] = from;
    this.bounds[2 * this.count++ + 1] = to;
  }
}
