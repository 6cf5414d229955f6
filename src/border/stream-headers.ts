// Keeps a region under an allow list from the other subjects of a stream that stores one of its subjects.
// Some headers make a stream reveal or delete messages whatever their subject. The reasons are in
// docs/develop/decisions/0037-named-subjects.md.

import { allowsStored } from "../accounts/permissions/named-subjects.ts";
import type { SubjectFilter } from "../accounts/permissions/permission.ts";
import type { Frame } from "../protocol/frame.ts";
import { withHeader } from "../protocol/headers.ts";
import { ackSubjectAt, behindPrefixes } from "../protocol/subject/reserved.ts";
import { actsOnStored, HeaderUse, SUBJECT_HEADERS } from "../protocol/subject-headers.ts";

/** @hot Reports whether a stream that takes the message would act on a subject outside the allow list. */
export function actsOutside(filter: SubjectFilter, frame: Frame): boolean {
  if (frame.headerBytes <= 0) return false;
  const { count, bounds, uses } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    if (!actsOnStored(uses[i]!)) continue;
    if (uses[i] !== HeaderUse.Query) return true;
    if (!allowsStored(filter, frame.buf, bounds[2 * i]!, bounds[2 * i + 1]!)) return true;
  }
  return false;
}

/**
 * If the message is a copy of a stored one and has such headers, returns its header block with their values
 * emptied, which nats-server takes for absent. Returns null for any other message. A copy keeps the headers
 * with which it was published, and a mirror would wait forever for a copy that is dropped.
 */
export function headersOfCopy(frame: Frame): Uint8Array | null {
  if (frame.headerBytes <= 0) return null;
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
