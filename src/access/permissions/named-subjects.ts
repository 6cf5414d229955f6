// Checks the subjects that a message names besides its own subject: its reply, the stored subject that
// JetStream appends to an acknowledgement reply after `@`, and subjects in headers such as Nats-Trace-Dest.
// The check applies to regions, leaf nodes and routes, in both directions. The message's own subject is
// checked separately, because that result is cached. See docs/develop/decisions/0037-named-subjects.md.

import { DEL, SP } from "../../lib/ascii.ts";
import type { Frame } from "../../protocol/frame.ts";
import {
  ackSubjectAt,
  afterPrefixes,
  hasRoutingPrefix,
  inboxPrefixBytes,
  isJetStreamApi,
} from "../../protocol/subject/reserved.ts";
import { isLiteral, isValidSubject } from "../../protocol/subject/subject.ts";
import { actsOnStored, HeaderUse } from "../../protocol/subject-headers.ts";
import { SubjectFilter } from "./permission.ts";

/** @hot Reports whether the filter allows every subject in the message's reply and headers.
 *
 *  A message from a consumer or a direct get is a copy of a stored message. The subjects stored with it must
 *  be in the allow list, but the deny list does not apply to them. This lets a region read a stream whose
 *  subjects are denied to it as live messages.
 *
 *  `tagsInboxes` is set for messages to a region. A trace destination that is an inbox then needs no entry in
 *  the allow list, because it will get a reply tag (src/access/border/reply-tag.ts), which lets the trace
 *  reports come back. */
export function allowsNamedSubjects(filter: SubjectFilter, frame: Frame, tagsInboxes = false): boolean {
  if (filter.isOpen) return true;
  const { buf, replyTo } = frame;
  let isStored = false;
  if (replyTo > frame.replyFrom) {
    const replyFrom = afterPrefixes(buf, frame.replyFrom, replyTo);
    if (isJetStreamApi(buf, replyFrom, replyTo)) return false;
    const at = ackSubjectAt(buf, replyFrom, replyTo);
    isStored = at >= 0;
    if (isStored && !allowsStored(filter, buf, at + 1, replyTo)) return false;
  }
  if (frame.headerBytes <= 0) return true;
  const { count, bounds, uses, isCopy, isOverLimit } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    // Headers that act on stored messages, such as Nats-Rollup, are checked only when a message arrives from
    // a region, by src/access/border/stream-headers.ts.
    if (actsOnStored(uses[i]!)) continue;
    const from = bounds[2 * i]!;
    const to = bounds[2 * i + 1]!;
    if (uses[i] === HeaderUse.Stalled && (mayBeSpace(buf[from]!) || mayBeSpace(buf[to - 1]!))) return false;
    const isTrace = uses[i] === HeaderUse.Trace;
    if (
      isTrace &&
      tagsInboxes &&
      inboxPrefixBytes(buf, from, to) > 0 &&
      allowsDestination(SubjectFilter.ALL, buf, from, to) &&
      !filter.denies(buf, from, to)
    )
      continue;
    const isOfCopy = (isStored || isCopy) && uses[i] === HeaderUse.Schedule;
    if (!(isOfCopy ? allowsStored(filter, buf, from, to) : allowsDestination(filter, buf, from, to)))
      return false;
  }
  return !isOverLimit;
}

/** @hot Reports whether the byte may belong to a Unicode space. Clients such as nats.js trim those from a
 *  header's value, and would then publish to another subject than the one that was checked. */
function mayBeSpace(byte: number): boolean {
  return byte <= SP || byte >= DEL;
}

/** @hot Reports whether the allow list, if there is one, covers this subject or pattern of stored
 *  messages. */
export function allowsStored(filter: SubjectFilter, buf: Uint8Array, from: number, to: number): boolean {
  return !filter.hasAllowList || (isValidSubject(buf, from, to) && filter.allowsAll(buf, from, to));
}

/** @hot Reports whether a sender with this filter may ask a server to publish to buf[from, to). Invalid
 *  subjects are refused, because servers interpret them differently. */
export function allowsDestination(filter: SubjectFilter, buf: Uint8Array, from: number, to: number): boolean {
  if (!isValidSubject(buf, from, to) || !isLiteral(buf, from, to)) return false;
  return !hasRoutingPrefix(buf, from, to) && !isJetStreamApi(buf, from, to) && filter.allows(buf, from, to);
}
