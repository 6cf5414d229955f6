// Stops a requester from making somebody else call JetStream. A responder, or a consumer's server, publishes
// to a subject that the requester has chosen. Such a subject cannot begin with `$JS.`, but an import or a
// mapping may give JetStream's subjects another name. Source: rewrites.md §6.

import { Kind } from "../../../connection/session/kind.ts";
import { latin1TextOf } from "../../../lib/bytes.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { afterPrefixes, isJetStreamSubject, isServiceReply } from "../../../protocol/subject/reserved.ts";
import type { Requester } from "./request-info.ts";

/** The subjects on which a message makes JetStream act. */
const ACTS = /^\$JS\.(?:(?:API|ACK|FC|SNAPSHOT|EVENT)|[^.]+\.API)(?:\.|$)/;

/** A message's subject and reply. */
export type Addresses = Pick<Frame, "buf" | "subjectFrom" | "subjectTo" | "replyFrom" | "replyTo">;

/**
 * Reports whether a message must be dropped instead of being passed to `subject` in an exporting account.
 * `published` is the message as `from` sent it, and `mapped` is the same message after its own account's
 * mappings.
 */
export function isJetStreamCallOnBehalf(
  subject: Uint8Array,
  published: Addresses,
  mapped: Addresses,
  from: Requester,
): boolean {
  if (!makesJetStreamAct(subject, 0, subject.length)) return false;
  const { buf, subjectFrom, subjectTo, replyFrom, replyTo } = published;
  if (makesJetStreamAct(buf, subjectFrom, subjectTo)) return false;
  if (isServiceReply(buf, subjectFrom, subjectTo)) return true;
  // If the client's permissions deny the subject, the message must be a response under allow_responses.
  if (from.kind === Kind.Client) return !from.in.allows(mapped.buf, mapped.subjectFrom, mapped.subjectTo);
  // A leaf node's own request has an ordinary reply. Anything else may be a response or a consumer's message.
  return replyTo === replyFrom || isJetStreamSubject(buf, afterPrefixes(buf, replyFrom, replyTo), replyTo);
}

function makesJetStreamAct(buf: Uint8Array, from: number, to: number): boolean {
  return isJetStreamSubject(buf, from, to) && ACTS.test(latin1TextOf(buf, from, to));
}
