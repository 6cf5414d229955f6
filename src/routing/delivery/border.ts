// What happens to the subject and the reply of a message at the border to a region: under an allow list,
// replies get a tag and responses lose it (src/border/reply-tag.ts). And a region may use only its
// own routing prefix. The reasons are in docs/develop/decisions/0035-allow-is-a-boundary.md.

import { enteringHeaders } from "../../border/stream-headers.ts";
import type { Millis } from "../../lib/clock.ts";
import { Frame } from "../../protocol/frame.ts";
import {
  ackSubjectAt,
  behindPrefixes,
  hasFurtherAt,
  isJetStreamAck,
  readsLastAt,
} from "../../protocol/subject/reserved.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { SubjectRules } from "../../sessions/gateway/rules.ts";
import type { RoutingHost } from "../receivers/host.ts";
import type { ReplyRouter } from "../receivers/reply-router.ts";
import type { MessageView } from "./message-view.ts";
import { rewrite } from "./rewrite.ts";

const NO_TOKENS = new Int32Array(0);

export class Border {
  readonly #frame = new Frame(NO_TOKENS);

  constructor(
    private readonly router: ReplyRouter,
    private readonly host: Pick<RoutingHost, "seed" | "leafsOf" | "routes">,
  ) {}

  /** @hot Returns a region's message as this side gets it; null if its reply is denied, which is counted. Its
   *  subject has passed the rules. The result is valid until the next call. */
  enter(frame: Frame, from: GatewayInbound, now: Millis): Frame | null {
    const { buf, account, replyFrom, replyTo } = frame;
    const rules = from.accounts.state(account).in;
    if (rules.hasAllowList && this.#isMisread(frame)) {
      from.dropInvalid(true, "nats-server before 2.10.28 and 2.11.2 misreads its @, so upgrade that server");
      return null;
    }
    const own = behindPrefixes(buf, replyFrom, replyTo);
    // Without its prefix, the response follows interest.
    const keepsPrefix =
      this.router.isWayBack(frame, from) && from.memory.budget.takeReply(buf, own, replyTo, now);
    const start = keepsPrefix ? replyFrom : own;
    return rules.tag === null && start === replyFrom ? frame : this.#change(frame, from, rules, start, now);
  }

  /** Whether a server on this side would find another stored subject in the reply than the rules check. */
  #isMisread({ buf, account, replyFrom, replyTo }: Frame): boolean {
    if (!hasFurtherAt(buf, behindPrefixes(buf, replyFrom, replyTo), replyTo)) return false;
    const leafs = this.host.leafsOf(account).values();
    return (
      leafs.some(({ remoteVersion }) => readsLastAt(remoteVersion)) ||
      this.host.routes.ready.some(({ version }) => readsLastAt(version))
    );
  }

  /** The reply begins at `replyFrom`. */
  #change(
    frame: Frame,
    from: GatewayInbound,
    rules: SubjectRules,
    replyFrom: number,
    now: Millis,
  ): Frame | null {
    const { buf, account, subjectFrom, subjectTo, replyTo } = frame;
    const inbox = rules.tag?.remove(buf, subjectFrom, subjectTo) ?? null;
    const reply = rules.tagEntering(buf, replyFrom, replyTo);
    if (reply === null && rules.tag !== null && !mayStay(frame, rules, inbox !== null)) {
      from.countDenied(account, buf, frame.replyFrom, replyTo);
      return null;
    }
    const subject = inbox ?? buf.subarray(subjectFrom, subjectTo);
    const start = rules.hasAllowList ? this.#prefixBytesToDrop(account, subject, now) : 0;
    const header = rules.hasAllowList ? enteringHeaders(frame) : null;
    const keepsReply = reply === null && replyFrom === frame.replyFrom;
    if (inbox === null && start === 0 && keepsReply && header === null) return frame;
    const changed = {
      account,
      subject: subject.subarray(start),
      reply: reply ?? buf.subarray(replyFrom, replyTo),
      header,
    };
    return rewrite(this.#frame, frame, changed, this.host.seed);
  }

  /** A message with our prefix goes on to other regions, which would take it for one of ours. So it keeps the
   *  prefix only while interest would not deliver it. A tag changes nothing: it can be used again. */
  #prefixBytesToDrop(account: number, subject: Uint8Array, now: Millis): number {
    const bytes = behindPrefixes(subject, 0, subject.length);
    return bytes > 0 && this.router.needsPrefix(account, now) ? 0 : bytes;
  }
}

/** A responder publishes to the reply in our cluster, so the region must be allowed to do that itself. The
 *  exception is a stored message that one of our clients has asked for: clients read its metadata there.
 *  They also acknowledge there, so that subject must be one that may go to the region. */
function mayStay({ buf, replyFrom, replyTo }: Frame, rules: SubjectRules, isResponse: boolean): boolean {
  if (replyTo === replyFrom || rules.passes(buf, replyFrom, replyTo)) return true;
  const from = behindPrefixes(buf, replyFrom, replyTo);
  if (!isResponse || !isJetStreamAck(buf, from, replyTo)) return false;
  const at = ackSubjectAt(buf, from, replyTo);
  return rules.opposite.passes(buf, from, at < 0 ? replyTo : at);
}

/** Returns the view of a message that leaves under an allow list, and what to write before its reply. */
export function leaving(
  { buf }: Frame,
  view: MessageView,
  prefix: Uint8Array,
  rules: SubjectRules,
): [view: MessageView, prefix: Uint8Array] {
  const changed = { ...view };
  const subject = rules.tag!.remove(view.subjectBuf, view.subjectFrom, view.subjectTo);
  if (subject !== null)
    Object.assign(changed, { subjectBuf: subject, subjectFrom: 0, subjectTo: subject.length });
  const reply = rules.tagLeaving(buf, view.replyFrom, view.replyTo);
  if (reply === null) return [changed, prefix];
  // A view has no other buffer for the reply, so all but its last byte goes into the prefix.
  changed.replyFrom = view.replyTo - 1;
  return [changed, Buffer.concat([prefix, reply.subarray(0, -1)])];
}
