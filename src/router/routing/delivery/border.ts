// Rewrites the subject and reply of messages that cross the border to or from a region. Under an allow list,
// a request's reply subject gets a tag, which lets the response pass the list. The tag is removed from the
// response's subject when it crosses back (src/access/border/reply-tag.ts). A routing prefix in an incoming
// reply is removed unless it names the sending region.
// See docs/develop/decisions/0035-allow-is-a-boundary.md.

import type { SubjectRules } from "../../../access/border/rules.ts";
import { enteringHeaders } from "../../../access/border/stream-headers.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Frame } from "../../../protocol/frame.ts";
import {
  ackSubjectAt,
  afterPrefixes,
  hasFurtherAt,
  isJetStreamAck,
  mayBeImportedReply,
  readsLastAt,
  serverReplyAt,
} from "../../../protocol/subject/reserved.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { RoutingCore } from "../receivers/core.ts";
import type { ReplyRouter } from "../receivers/reply-router.ts";
import type { MessageView } from "./message-view.ts";
import { rewrite } from "./rewrite.ts";

const NO_TOKENS = new Int32Array(0);

export class Border {
  readonly #frame = new Frame(NO_TOKENS);

  constructor(
    private readonly router: ReplyRouter,
    private readonly core: Pick<RoutingCore, "seed" | "leafsOf" | "routes">,
  ) {}

  /** @hot Returns a region's message in the form that local receivers must see. The result is valid until the
   *  next call. Returns null, and counts the message, if its reply is denied. The caller has already checked
   *  the subject against the rules. */
  enter(frame: Frame, from: GatewayInbound, now: Millis): Frame | null {
    const { buf, account, replyFrom, replyTo } = frame;
    const rules = from.accounts.state(account).in;
    // Allocates only under an allow list.
    if (rules.hasAllowList && this.#isMisread(frame)) {
      from.dropInvalid(true, "nats-server before 2.10.28 and 2.11.2 misreads its @, so upgrade that server");
      return null;
    }
    const own = afterPrefixes(buf, replyFrom, replyTo);
    if (own > replyFrom && posesAsImported(frame, own)) {
      from.dropInvalid(true);
      return null;
    }
    // If the reply loses its routing prefix here, the response is routed by interest instead.
    const keepsPrefix =
      this.router.isWayBack(frame, from) && from.memory.budget.takeReply(buf, own, replyTo, now);
    const start = keepsPrefix ? replyFrom : own;
    // Allocates only under an allow list, or to remove a routing prefix.
    return rules.tag === null && start === replyFrom ? frame : this.#change(frame, from, rules, start);
  }

  /** Reports whether a connected leaf node or route could misread the reply. Old nats-servers take the
   *  subject from after the last `@` of a JetStream acknowledgement. If the reply has a second `@`, they
   *  would deliver to a different subject from the one that the rules checked. */
  #isMisread({ buf, account, replyFrom, replyTo }: Frame): boolean {
    if (!hasFurtherAt(buf, afterPrefixes(buf, replyFrom, replyTo), replyTo)) return false;
    const leafs = this.core.leafsOf(account).values();
    return (
      leafs.some(({ peer }) => readsLastAt(peer.version)) ||
      this.core.routes.ready.some(({ peer }) => readsLastAt(peer.version))
    );
  }

  /** Returns the incoming frame with its tags, routing prefixes and headers adjusted, or null if its reply is
   *  denied. The part of the reply before `replyFrom` is dropped. */
  #change(frame: Frame, from: GatewayInbound, rules: SubjectRules, replyFrom: number): Frame | null {
    const { buf, account, subjectFrom, subjectTo, replyTo } = frame;
    const inbox = rules.tag?.remove(buf, subjectFrom, subjectTo) ?? null;
    const reply = rules.tagEntering(buf, replyFrom, replyTo);
    if (reply === null && rules.tag !== null && !mayStay(frame, rules, inbox !== null)) {
      from.countDenied(account, buf, frame.replyFrom, replyTo);
      return null;
    }
    const subject = inbox ?? buf.subarray(subjectFrom, subjectTo);
    // Under an allow list, remove the subject's routing prefixes. Otherwise we could pass the message on to
    // other regions, which would trust it as our own. A valid reply tag is no exception, because tags can be
    // replayed.
    const start = rules.hasAllowList ? afterPrefixes(subject, 0, subject.length) : 0;
    const header = rules.hasAllowList ? enteringHeaders(frame) : null;
    const keepsReply = reply === null && replyFrom === frame.replyFrom;
    if (inbox === null && start === 0 && keepsReply && header === null) return frame;
    const changed = {
      account,
      subject: subject.subarray(start),
      reply: reply ?? buf.subarray(replyFrom, replyTo),
      header,
    };
    return rewrite(this.#frame, frame, changed, this.core.seed);
  }
}

/** @hot Reports whether a client has hidden an import's reply behind the old routing prefix, which older
 *  nats-servers accept from clients. Without that prefix, the client's own caller header would pass for an
 *  import's. `own` is where the reply begins after all prefixes. */
function posesAsImported(frame: Frame, own: number): boolean {
  const { buf, replyFrom, replyTo, headerBytes } = frame;
  if (headerBytes <= 0 || !mayBeImportedReply(buf, own, replyTo)) return false;
  let at = replyFrom;
  while (serverReplyAt(buf, at, replyTo) > at) at = serverReplyAt(buf, at, replyTo);
  return at < own && frame.subjectHeaders().mentionsTrusted;
}

/** Reports whether an untagged reply may enter unchanged. A responder in our cluster will publish to the
 *  reply, so normally it must be a subject that the region itself may publish to.
 *
 *  A stored message that one of our clients requested may also keep its `$JS.ACK.` reply, because clients
 *  read the message's metadata from it. This requires that the rules let the acknowledgement out to the
 *  region.
 *
 *  The rules apply to the reply without its `@subject`, which the responder never sees. The tokens of that
 *  subject could otherwise make a v1 acknowledgement long enough to match another stream's entry for v2. */
function mayStay({ buf, replyFrom, replyTo }: Frame, rules: SubjectRules, isResponse: boolean): boolean {
  if (replyTo === replyFrom) return true;
  const from = afterPrefixes(buf, replyFrom, replyTo);
  const at = ackSubjectAt(buf, from, replyTo);
  const to = at < 0 ? replyTo : at;
  if (rules.passes(buf, from, to)) return true;
  return isResponse && isJetStreamAck(buf, from, to) && rules.opposite.passes(buf, from, to);
}

/** Prepares a message for a region with an allow list: removes a tag from its subject, and tags its reply if
 *  needed. Returns the new view, and the bytes to write before the view's reply. */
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
  // A view's reply must lie in the frame's buffer. So the tagged reply is returned as part of the prefix,
  // except for its last byte, which the view keeps.
  changed.replyFrom = view.replyTo - 1;
  return [changed, Buffer.concat([prefix, reply.subarray(0, -1)])];
}
