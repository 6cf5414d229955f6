// Checks whether a client may publish a message: permissions and subjects reserved for servers.

import { textOf } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import { forbiddenReply, forbiddenSubject, isRaftSubject } from "../../protocol/subject/reserved.ts";
import type { ClientSession } from "./session.ts";

/** @hot Returns what the message in the frame does without permission, in the words of the -ERR, and the
 *  subject; null if it is allowed. */
export function violationOf(
  from: ClientSession,
  frame: Frame,
  isInSystemAccount: boolean,
): readonly [what: string, subject: string] | null {
  const { buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
  const isServers =
    forbiddenSubject(buf, subjectFrom, subjectTo) ||
    (!isInSystemAccount && isRaftSubject(buf, subjectFrom, subjectTo));
  if (isServers || !mayPublish(from, buf, subjectFrom, subjectTo)) {
    // Allocates only for a refusal.
    return ["Publish to", textOf(buf, subjectFrom, subjectTo)];
  }
  if (replyTo === replyFrom || !forbiddenReply(buf, replyFrom, replyTo)) return null;
  // Allocates only for a refusal.
  return ["Publish with Reply of", textOf(buf, replyFrom, replyTo)];
}

/** Acknowledgements need permission like all messages: nats-server makes no exception for `$JS.ACK.`. */
function mayPublish({ in: own, answers }: ClientSession, buf: Uint8Array, from: number, to: number): boolean {
  if (own.isOpen || own.allows(buf, from, to)) return true;
  return answers?.use(textOf(buf, from, to)) ?? false;
}
