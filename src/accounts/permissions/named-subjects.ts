// Checks the subjects that a message names besides its own: in its reply, behind `@`, and in headers.
// Regions, leaf nodes and routes all use it, in both directions. The message's own subject is checked apart,
// because that result is cached. See docs/develop/decisions/0037-named-subjects.md.

import type { Frame } from "../../protocol/frame.ts";
import {
  ackSubjectAt,
  behindPrefixes,
  inboxPrefixBytes,
  isJetStreamApi,
  isPrefixedSpace,
} from "../../protocol/subject/reserved.ts";
import { isLiteral, isValidSubject } from "../../protocol/subject/subject.ts";
import { actsOnStored, HeaderUse } from "../../protocol/subject-headers.ts";
import { SubjectFilter } from "./permission.ts";

/**
 * @hot Reports whether the filter allows each subject that a receiver could read in the message. What a
 * consumer delivers or a direct get returns is a copy of a stored message. Its stored subjects must be in the
 * allow list, but the deny list does not apply to them: that is how a subject stays at home while its stream
 * is read elsewhere.
 * `tagsInboxes`: an inbox gets a tag as the destination of a trace, so it needs no entry in the allow list.
 */
export function allowsNamedSubjects(filter: SubjectFilter, frame: Frame, tagsInboxes = false): boolean {
  if (filter.isOpen) return true;
  const { buf, replyTo } = frame;
  let isStored = false;
  if (replyTo > frame.replyFrom) {
    const replyFrom = behindPrefixes(buf, frame.replyFrom, replyTo);
    if (isJetStreamApi(buf, replyFrom, replyTo)) return false;
    const at = ackSubjectAt(buf, replyFrom, replyTo);
    isStored = at >= 0;
    if (isStored && !allowsStored(filter, buf, at + 1, replyTo)) return false;
  }
  if (frame.headerBytes <= 0) return true;
  const { count, bounds, uses, isCopy, isOverLimit } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    // These have a rule only where they enter from a region: src/border/stream-headers.ts.
    if (actsOnStored(uses[i]!)) continue;
    const from = bounds[2 * i]!;
    const to = bounds[2 * i + 1]!;
    const isTrace = uses[i] === HeaderUse.Trace;
    if (
      isTrace &&
      tagsInboxes &&
      inboxPrefixBytes(buf, from, to) > 0 &&
      allowsDestination(SubjectFilter.ALL, buf, from, to) &&
      !filter.denies(buf, from, to)
    )
      continue;
    const isOfCopy = isStored ? !isTrace : isCopy && uses[i] === HeaderUse.Schedule;
    if (!(isOfCopy ? allowsStored(filter, buf, from, to) : allowsDestination(filter, buf, from, to)))
      return false;
  }
  return !isOverLimit;
}

/** @hot Reports whether the allow list, if there is one, covers this subject or pattern of a stream. */
export function allowsStored(filter: SubjectFilter, buf: Uint8Array, from: number, to: number): boolean {
  return !filter.hasAllowList || (isValidSubject(buf, from, to) && filter.allowsAll(buf, from, to));
}

/** @hot Reports whether a sender with this filter may ask a server to publish to buf[from, to). Servers
 *  differ in what they make of an invalid subject, so that is refused. */
export function allowsDestination(filter: SubjectFilter, buf: Uint8Array, from: number, to: number): boolean {
  if (!isValidSubject(buf, from, to) || !isLiteral(buf, from, to)) return false;
  return !isPrefixedSpace(buf, from, to) && !isJetStreamApi(buf, from, to) && filter.allows(buf, from, to);
}
