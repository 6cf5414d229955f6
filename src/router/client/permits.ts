
import { allowsDestination } from "../../access/permissions/named-subjects.ts";
import { textOf } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import { forbiddenReply, forbiddenSubject, isRaftSubject } from "../../protocol/subject/reserved.ts";
import type { ClientSession } from "./session.ts";

/** @hot Checks the message in the frame against the client's permissions and the subjects reserved for
 *  servers. Returns null if it is allowed. Otherwise returns the denied action, as the -ERR words it, and the
 *  subject. */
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
  if (replyTo > replyFrom && forbiddenReply(buf, replyFrom, replyTo)) {
    // Allocates only for a refusal.
    return ["Publish with Reply of", textOf(buf, replyFrom, replyTo)];
  }
  return from.in.isOpen || frame.headerBytes <= 0 ? null : traceViolationOf(from, frame);
}

/** A client needs permission to publish to each trace destination in the headers. As in nats-server, it needs
 *  no permission for the subjects in the headers of a message schedule. */
function traceViolationOf(from: ClientSession, frame: Frame): readonly [string, string] | null {
  const { count, bounds, traceBits, isTraced, isOverLimit } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    const [start, end] = [bounds[2 * i]!, bounds[2 * i + 1]!];
    // An invalid value may contain a line end, which must not get into the -ERR.
    if (traceBits & (1 << i) && !allowsDestination(from.in, frame.buf, start, end))
      return ["Publish to", textOf(frame.buf, start, end).replaceAll(/\p{Cc}/gu, " ")];
  }
  if (!isTraced || !isOverLimit) return null;
  return [
    "Publish with too many or too long trace headers to",
    textOf(frame.buf, frame.subjectFrom, frame.subjectTo),
  ];
}

/** Acknowledgements need permission like all messages: nats-server makes no exception for `$JS.ACK.`. */
function mayPublish({ in: own, answers }: ClientSession, buf: Uint8Array, from: number, to: number): boolean {
  if (own.isOpen || own.allows(buf, from, to)) return true;
  return answers?.use(textOf(buf, from, to)) ?? false;
}
