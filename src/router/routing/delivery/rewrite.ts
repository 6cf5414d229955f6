// Copies a message into another frame with a different account, subject, reply or header. The result can be
// handled like any frame that was read from a connection.

import { CR, LF, SP } from "../../../lib/ascii.ts";
import { copyBytes, freeBytes } from "../../../lib/bytes.ts";
import { writeDecimal } from "../../../lib/decimal.ts";
import { hashBytes, hashStart } from "../../../lib/hash.ts";
import type { Frame } from "../../../protocol/frame.ts";

export interface Rewritten {
  readonly account: number;
  readonly subject: Uint8Array;
  /** The reply subject, which is empty if there is none. */
  readonly reply: Uint8Array;
  /** The new header block, or null to leave it unchanged. */
  readonly header: Uint8Array | null;
}

/** The number of bytes needed for spaces, two sizes and line endings. */
const LINE_BYTES = 48;
/** A buffer larger than this many bytes is freed as soon as a message fits in a smaller buffer. */
const KEPT_BYTES = 2 * 1024 * 1024;

/** Writes the message of `from` into `frame`, whose buffer may be replaced. `seed` is the seed of the
 *  subject hashes. */
export function rewrite(
  frame: Frame,
  from: Frame,
  { account, subject, reply, header }: Rewritten,
  seed: number,
): Frame {
  const oldHeader = Math.max(0, from.headerBytes);
  const newHeader = header?.length ?? oldHeader;
  const size = from.size - oldHeader + newHeader;
  const queuesBytes = from.queuesTo - from.queuesFrom;
  const needed = LINE_BYTES + queuesBytes + subject.length + reply.length + size;
  const isLarge = frame.buf.length > KEPT_BYTES;
  if (frame.buf.length < needed || (isLarge && needed <= KEPT_BYTES)) {
    if (isLarge) freeBytes(frame.buf);
    frame.buf = new Uint8Array(needed);
  }
  const { buf } = frame;
  frame.written++;
  frame.account = account;
  // The queue group names are stored before the line, not inside it, so that the line can be sent unchanged.
  frame.queuesFrom = 0;
  let at = copyBytes(from.buf, from.queuesFrom, from.queuesTo, buf, 0);
  frame.queuesTo = at;
  frame.subjectFrom = at;
  at = copyBytes(subject, 0, subject.length, buf, at);
  frame.subjectTo = at;
  frame.hash = hashBytes(hashStart(seed, account), buf, frame.subjectFrom, at);
  buf[at++] = SP;
  frame.replyFrom = frame.replyTo = 0;
  if (reply.length > 0) {
    frame.replyFrom = at;
    at = frame.replyTo = copyBytes(reply, 0, reply.length, buf, at);
    buf[at++] = SP;
  }
  frame.sizesFrom = at;
  frame.setHeaderBytes(newHeader > 0 ? newHeader : -1);
  if (newHeader > 0) {
    at = writeDecimal(newHeader, buf, at);
    buf[at++] = SP;
  }
  at = writeDecimal(size, buf, at);
  buf[at++] = CR;
  buf[at++] = LF;
  frame.payloadFrom = at;
  frame.size = size;
  if (header !== null) at = copyBytes(header, 0, header.length, buf, at);
  const skipped = header === null ? 0 : oldHeader;
  at = copyBytes(from.buf, from.payloadFrom + skipped, from.payloadFrom + from.size, buf, at);
  buf[at++] = CR;
  buf[at++] = LF;
  frame.end = at;
  frame.canonical = frame.tailCanonical = true;
  return frame;
}
