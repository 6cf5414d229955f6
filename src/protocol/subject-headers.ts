// Finds the headers in which a nats-server or a client reads a subject. The fast path leaves every message
// that may have one to the slow path: see fast-path.as. Source: msgtrace.go and stream.go of nats-server
// 2.15.4.

import { CASE_BIT, LF, SP, TAB } from "../lib/ascii.ts";
import { bytesOf, rangeEquals } from "../lib/bytes.ts";
import { beginsWithName, headerLineEnd } from "./headers.ts";
import { isFlowControl } from "./subject/reserved.ts";
import { isValidSubject } from "./subject/subject.ts";

/** Not a valid subject, so servers do not trace the message. */
export const TRACE_DISABLED = "trace disabled";
/**
 * Maximum number of these headers in one message, and maximum length of a value in bytes. They bound the
 * work for each receiver. A connection with rules or permissions refuses a message with more.
 */
const COUNT_MAX = 8;
export const HEADER_SUBJECT_BYTES_MAX = 4_096;

/** The server publishes a trace to the first one. A stream publishes a scheduled message to the second,
 *  copies it from the third, and removes the schedule on the fourth. Whoever gets a consumer's heartbeat
 *  publishes to the last one. */
const NAMES = [
  "nats-trace-dest:",
  "nats-schedule-target:",
  "nats-schedule-source:",
  "nats-scheduler:",
  "nats-consumer-stalled:",
].map(bytesOf);
const TRACE = 0;
const STALLED = NAMES.length - 1;
const DISABLED = bytesOf(TRACE_DISABLED);
const LOWER_N = 0x6e;

/** The values of such headers in one message. nats-server reads only the first of a name, in exact case and
 *  behind a CRLF. But its parsers disagree on which one is the first, so each line counts here. */
export class SubjectHeaders {
  /** Whether the fields below are those of the frame's current message. */
  isRead = false;
  count = 0;
  /** The message has too many of them, or one that is too long. */
  isOverLimit = false;
  isTraced = false;
  /** Bit i is set if value i is the destination of a trace. */
  traceBits = 0;
  /** Value i is at [bounds[2i], bounds[2i + 1]), without blanks around it. */
  readonly bounds = new Int32Array(2 * COUNT_MAX);

  /** @hot Reads the header block buf[from, to), once for all receivers of its message. */
  read(buf: Uint8Array, from: number, to: number): this {
    if (this.isRead) return this;
    this.isRead = true;
    this.isOverLimit = this.isTraced = false;
    this.count = this.traceBits = 0;
    for (let at = from + 1; at < to; at++) {
      if (buf[at - 1] !== LF || (buf[at]! | CASE_BIT) !== LOWER_N) continue;
      for (let i = 0; i < NAMES.length; i++)
        if (beginsWithName(buf, at, to, NAMES[i]!)) this.#add(buf, at + NAMES[i]!.length, to, i);
    }
    return this;
  }

  /** @hot */
  #add(buf: Uint8Array, start: number, blockTo: number, name: number): void {
    const isTrace = name === TRACE;
    this.isTraced ||= isTrace;
    this.isOverLimit ||= this.count === COUNT_MAX;
    if (this.isOverLimit) return;
    let to = headerLineEnd(buf, start, Math.min(blockTo, start + HEADER_SUBJECT_BYTES_MAX));
    this.isOverLimit = to - start === HEADER_SUBJECT_BYTES_MAX;
    let from = start;
    while (from < to && (buf[from] === SP || buf[from] === TAB)) from++;
    while (to > from && (buf[to - 1] === SP || buf[to - 1] === TAB)) to--;
    if (from === to || (isTrace && rangeEquals(buf, from, to, DISABLED))) return;
    // The honest value. Only the other direction needs permission for it, and it cannot harm.
    if (name === STALLED && isFlowControl(buf, from, to) && isValidSubject(buf, from, to)) return;
    if (isTrace) this.traceBits |= 1 << this.count;
    this.bounds[2 * this.count] = from;
    this.bounds[2 * this.count++ + 1] = to;
  }
}
