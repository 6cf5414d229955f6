// A stream may store both subjects that a region's allow list permits and subjects that it does not. Some
// headers make a stream reveal or delete stored messages whatever their subject. This file keeps the region
// from using such headers to reach subjects outside its list. The reasons are in
// docs/develop/decisions/0037-named-subjects.md.

import { bytesOf, rangeEquals } from "../../lib/bytes.ts";
import { UNTRUSTED_HEADER_BYTES_MAX } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import { withHeader } from "../../protocol/headers.ts";
import { ackSubjectAt, afterPrefixes } from "../../protocol/subject/reserved.ts";
import { actsOnStored, HeaderUse, SUBJECT_HEADERS } from "../../protocol/subject-headers.ts";
import { allowsStored } from "../permissions/named-subjects.ts";
import type { SubjectFilter } from "../permissions/permission.ts";

const CRLF = bytesOf("\r\n");
const BLOCK_END = bytesOf("\r\n\r\n");

/** @hot Reports whether a stream that stores the message would act on a subject outside the allow list.
 *  Headers that are too large to inspect are assumed to do so. */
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

/** Returns the rewritten headers for a message that enters under an allow list, or null if they need no
 *  change. */
export function enteringHeaders(frame: Frame): Uint8Array | null {
  if (frame.headerBytes <= 0 || frame.headerBytes > UNTRUSTED_HEADER_BYTES_MAX) return null;
  return headersOfCopy(frame) ?? completedHeaders(frame);
}

/** If the header block lacks its final blank line, returns a copy with that line added; otherwise null. When
 *  nats-server appends a header, it overwrites the last two bytes of the block. Without the blank line, the
 *  new text would extend a header value that we have already checked. */
function completedHeaders({ buf, payloadFrom, headerBytes }: Frame): Uint8Array | null {
  const to = payloadFrom + headerBytes;
  if (rangeEquals(buf, Math.max(payloadFrom, to - BLOCK_END.length), to, BLOCK_END)) return null;
  const hasLineEnd = rangeEquals(buf, Math.max(payloadFrom, to - CRLF.length), to, CRLF);
  return Buffer.concat([buf.subarray(payloadFrom, to), hasLineEnd ? CRLF : BLOCK_END]);
}

/** Disables the headers that act on stored messages, in a message that is itself a copy of a stored message,
 *  such as a delivery to a mirror. Such a copy still has the original's headers, and dropping it would make
 *  the mirror wait forever. Returns the header block with those headers' values emptied, which nats-server
 *  treats as absent. Returns null if the message is not a copy, or has no such headers. */
function headersOfCopy(frame: Frame): Uint8Array | null {
  const { buf, payloadFrom, replyTo } = frame;
  const { count, uses, isCopy } = frame.subjectHeaders();
  if (count === 0) return null;
  const replyFrom = afterPrefixes(buf, frame.replyFrom, replyTo);
  if (!isCopy && ackSubjectAt(buf, replyFrom, replyTo) < 0) return null;
  let block: Uint8Array | null = null;
  for (const [name, use] of SUBJECT_HEADERS) {
    if (!actsOnStored(use) || !uses.subarray(0, count).includes(use)) continue;
    block ??= buf.subarray(payloadFrom, payloadFrom + frame.headerBytes);
    block = withHeader(block, 0, block.length, name, "");
  }
  return block;
}
