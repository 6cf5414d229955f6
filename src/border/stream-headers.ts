// Keeps a region under an allow list from the other subjects of a stream that stores one of its subjects.
// Some headers make a stream reveal or delete messages whatever their subject. The reasons are in
// docs/develop/decisions/0037-named-subjects.md.

import { allowsStored } from "../accounts/permissions/named-subjects.ts";
import type { SubjectFilter } from "../accounts/permissions/permission.ts";
import { bytesOf, rangeEquals } from "../lib/bytes.ts";
import { UNTRUSTED_HEADER_BYTES_MAX } from "../lib/limits.ts";
import type { Frame } from "../protocol/frame.ts";
import { withHeader } from "../protocol/headers.ts";
import { ackSubjectAt, behindPrefixes } from "../protocol/subject/reserved.ts";
import { actsOnStored, HeaderUse, SUBJECT_HEADERS } from "../protocol/subject-headers.ts";

const CRLF = bytesOf("\r\n");
const BLOCK_END = bytesOf("\r\n\r\n");

/** @hot Reports whether a stream that takes the message would act on a subject outside the allow list. It
 *  assumes so of headers that are too large to read. */
export function actsOutside(filter: SubjectFilter, frame: Frame): boolean {
  if (frame.headerBytes <= 0) return false;
  if (frame.headerBytes > UNTRUSTED_HEADER_BYTES_MAX) return true;
  const { count, bounds, uses } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    if (!actsOnStored(uses[i]!)) continue;
    if (uses[i] !== HeaderUse.Query) return true;
    if (!allowsStored(filter, frame.buf, bounds[2 * i]!, bounds[2 * i + 1]!)) return true;
  }
  return false;
}

/** Returns the header block with which a message enters under an allow list; null if it keeps its own. */
export function enteringHeaders(frame: Frame): Uint8Array | null {
  if (frame.headerBytes <= 0 || frame.headerBytes > UNTRUSTED_HEADER_BYTES_MAX) return null;
  return headersOfCopy(frame) ?? completedHeaders(frame);
}

/** Returns the header block with the blank line that it lacks at its end; null if it has one. nats-server
 *  adds a header in place of the last two bytes, which would lengthen a value that has been checked. */
function completedHeaders({ buf, payloadFrom, headerBytes }: Frame): Uint8Array | null {
  const to = payloadFrom + headerBytes;
  if (rangeEquals(buf, Math.max(payloadFrom, to - BLOCK_END.length), to, BLOCK_END)) return null;
  const hasLineEnd = rangeEquals(buf, Math.max(payloadFrom, to - CRLF.length), to, CRLF);
  return Buffer.concat([buf.subarray(payloadFrom, to), hasLineEnd ? CRLF : BLOCK_END]);
}

/**
 * If the message is a copy of a stored one and has such headers, returns its header block with their values
 * emptied, which nats-server takes for absent. Returns null for any other message. A copy keeps the headers
 * with which it was published, and a mirror would wait forever for a copy that is dropped.
 */
function headersOfCopy(frame: Frame): Uint8Array | null {
  const { buf, payloadFrom, replyTo } = frame;
  const { count, uses, isCopy } = frame.subjectHeaders();
  if (count === 0) return null;
  const replyFrom = behindPrefixes(buf, frame.replyFrom, replyTo);
  if (!isCopy && ackSubjectAt(buf, replyFrom, replyTo) < 0) return null;
  let block: Uint8Array | null = null;
  for (const [name, use] of SUBJECT_HEADERS) {
    if (!actsOnStored(use) || !uses.subarray(0, count).includes(use)) continue;
    block ??= buf.subarray(payloadFrom, payloadFrom + frame.headerBytes);
    block = withHeader(block, 0, block.length, name, "");
  }
  return block;
}
