// Checks the subjects that a request names besides its own against the service import that it passes. An
// exporter may tell its importers apart by subject alone, as with `account_token_position`.
// See docs/develop/decisions/0037-named-subjects.md.

import type { Frame } from "../../../protocol/frame.ts";
import { ackSubjectAt, afterPrefixes, isJetStreamAck } from "../../../protocol/subject/reserved.ts";
import { HeaderUse } from "../../../protocol/subject-headers.ts";
import type { ServiceImport } from "./imports.ts";

const AT = 0x40;

/** Reports whether the import covers the subject that the service would see, and each subject on which a
 *  header makes the exporter's stream or client act. A trace destination is disabled at the import
 *  instead. */
export function namesOnlyImported(frame: Frame, service: ServiceImport): boolean {
  if (!coversStoredSubject(frame, service)) return false;
  if (frame.headerBytes <= 0) return true;
  const { count, bounds, uses, isOverLimit } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    const use = uses[i];
    const isSubject = use === HeaderUse.Schedule || use === HeaderUse.Query || use === HeaderUse.Stalled;
    if (isSubject && !service.covers(frame.buf, bounds[2 * i]!, bounds[2 * i + 1]!)) return false;
  }
  return !isOverLimit;
}

/** An import keeps an acknowledgement as the reply, and the last server gives the service the subject behind
 *  its `@`. Old nats-servers take the last `@`, so both readings must be covered; see readsLastAt(). */
function coversStoredSubject({ buf, replyFrom, replyTo }: Frame, service: ServiceImport): boolean {
  const from = afterPrefixes(buf, replyFrom, replyTo);
  if (replyTo === replyFrom || !isJetStreamAck(buf, from, replyTo)) return true;
  const first = ackSubjectAt(buf, from, replyTo);
  if (first >= 0 && !service.covers(buf, first + 1, replyTo)) return false;
  const last = buf.subarray(from, replyTo).lastIndexOf(AT);
  return last < 0 || service.covers(buf, from + last + 1, replyTo);
}
