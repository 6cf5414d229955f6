// Routed replies: how a response finds its way back between clusters before interest in it has arrived there.
// Source: gateway.md §4.
//
// 1. A request leaves through a gateway soon after its sender subscribed to the reply. The reply then gets a
//    prefix that names this cluster: `_GR_.<cluster>.<server>.` (`prefixesFor`, reply-window.ts).
// 2. The cluster that gets the request removes the prefix for its clients and hubs, and each of their
//    connections remembers it (src/sessions/common/routed-replies.ts).
// 3. The response gets the prefix back, and is sent to the cluster that the prefix names, or to the leaf node
//    from which the request came (`respond`, `forward`).
// 4. That cluster removes the prefix, and delivers the response to its subscribers (`deliver`). If another
//    server of the cluster got the request, it does that (`fromRegion`).

import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { hash4, hash6 } from "../../lib/digest.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import {
  behindPrefixes,
  isServiceReply,
  MAPPED_BYTES,
  mappedPrefixBytes,
} from "../../protocol/subject/reserved.ts";
import { Source } from "../../sessions/common/kind.ts";
import type { RoutedReply } from "../../sessions/common/routed-replies.ts";
import { countDenied } from "../../sessions/gateway/outbound-account.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import type { Forwarder } from "../forward.ts";
import type { RoutingHost } from "../host.ts";
import { type MessageView, newView, viewOf } from "../message-view.ts";
import type { GatewayTarget } from "../targets.ts";

/** The prefixes that name this cluster. */
export interface ReplyPrefixes {
  readonly current: Uint8Array;
  /** `$GR.<cluster>.`, for servers before 2.1.2. */
  readonly old: Uint8Array;
}

/** Where the cluster's hash is in each of them. */
const CURRENT = { from: 5, length: 6 } as const;
const OLD = { from: 4, length: 4 } as const;
/** Where the server's hash is. */
const SERVER = { from: 12, length: 6 } as const;

const NO_QUEUE = new Uint8Array(0);

export class ReplyRouter {
  /** Dropped responses: for another cluster that is not connected, or for a leaf node that is gone. */
  lost = 0;
  readonly prefixes: ReplyPrefixes;
  readonly #sent = newView();

  constructor(
    private readonly forwarder: Forwarder,
    private readonly host: RoutingHost,
    cluster: string,
    serverId: string,
  ) {
    this.prefixes = {
      current: bytesOf(`_GR_.${hash6(cluster)}.${hash6(serverId)}.`),
      old: bytesOf(`$GR.${hash4(cluster)}.`),
    };
  }

  /** @hot Returns the prefixes for the frame's reply on gateways; null if it is sent as it is. */
  prefixesFor({ buf, account, replyFrom, replyTo }: Frame, now: Millis): ReplyPrefixes | null {
    if (replyTo === replyFrom || mappedPrefixBytes(buf, replyFrom, replyTo) > 0) return null;
    const isRecent = this.host.replyWindow(account)?.covers(buf, replyFrom, replyTo, now) === true;
    return isRecent ? this.prefixes : null;
  }

  /** Sends the response to a request whose reply had a prefix back to where the request came from, and
   *  nowhere else. Returns false if rules forbid that: then it is handled like any other message. Source:
   *  gateway.md §4.4, leafnode.md §18. */
  respond(frame: Frame, { mapped, leaf }: RoutedReply, now: Millis): boolean {
    const sent = viewOf(this.#sent, frame, frame.subjectFrom);
    sent.subjectBuf = mapped;
    sent.subjectFrom = 0;
    sent.subjectTo = mapped.length;
    if (leaf === 0) return this.#toCluster(frame, sent, now);
    const session = this.host.leaf(leaf);
    if (session === undefined || session.closing !== null) {
      this.lost++;
      return true;
    }
    if (!session.maySend(mapped, 0, mapped.length)) return false;
    const target = { session, plain: true, chosenBy: NO_QUEUE, chosenBytes: 0 };
    this.forwarder.delivery.toLeafs(frame, sent, [target], null, now);
    return true;
  }

  /** Forwards a response that has its prefix, from a leaf node or an imported service: to this cluster's
   *  subscribers, to the cluster that it names, or to leaf nodes with interest in it. */
  forward(frame: Frame, prefixBytes: number, from: LeafSession | null, now: Millis): void {
    const { buf, subjectFrom, subjectTo } = frame;
    if (this.#isOwnCluster(buf, subjectFrom, prefixBytes)) return this.deliver(frame, prefixBytes, now);
    const sent = viewOf(this.#sent, frame, subjectFrom);
    const target = this.#targetOf(frame, sent);
    if (target !== undefined) {
      if (!this.#toCluster(frame, sent, now)) countDenied(target.state, buf, subjectFrom, subjectTo);
      return;
    }
    const { leafs } = this.forwarder.lookup(frame, Source.Local, frame.hash, buf, subjectFrom, subjectTo);
    if (this.forwarder.delivery.toLeafs(frame, sent, leafs, from, now) === 0) this.lost++;
  }

  /** A region sends the response to any server of this cluster: passes it on to the one from which the
   *  request left. Without a route to that one, its interest in the reply decides. */
  fromRegion(frame: Frame, prefixBytes: number, now: Millis): void {
    const { buf, subjectFrom, account } = frame;
    const hasServer = prefixBytes === MAPPED_BYTES && this.#isOwnCluster(buf, subjectFrom, prefixBytes);
    const session = hasServer ? this.#serverOf(account, buf, subjectFrom) : undefined;
    if (session === undefined) return this.deliver(frame, prefixBytes, now);
    if (!session.out.allows(buf, behindPrefixes(buf, subjectFrom, frame.subjectTo), frame.subjectTo)) return;
    const name = session.share.fieldOf(account);
    const { sent } = this.host.routes.flowsOf(account);
    const target = { session, account: name, sent, origins: [""], chosenBy: NO_QUEUE, chosenBytes: 0 };
    this.forwarder.delivery.toRoutes(frame, viewOf(this.#sent, frame, subjectFrom), [target], null, now);
  }

  /** Returns the route to the server that the prefix at `from` names; undefined for this server. */
  #serverOf(account: number, buf: Uint8Array, from: number): RouteSession | undefined {
    const at = from + SERVER.from;
    const to = at + SERVER.length;
    return this.host.routes.ready.find(
      (session) => rangeEquals(buf, at, to, session.hash) && session.share.has(account),
    );
  }

  /** Delivers a response for this cluster to its subscribers, without the prefix. Those for other clusters
   *  are counted and dropped. Source: gateway.md §4.5. */
  deliver(frame: Frame, prefixBytes: number, now: Millis): void {
    const { buf, account, subjectTo } = frame;
    if (!this.#isOwnCluster(buf, frame.subjectFrom, prefixBytes)) {
      this.lost++;
      return;
    }
    const start = frame.subjectFrom + prefixBytes;
    const hash = hashBytes(hashStart(this.host.seed, account), buf, start, subjectTo);
    const set = this.forwarder.lookup(frame, Source.MappedReply, hash, buf, start, subjectTo);
    const gateways = isServiceReply(buf, start, subjectTo) ? [] : set.gateways;
    this.forwarder.deliverReply(frame, set, start, gateways, now);
  }

  /** Sends to the cluster whose hash is in the subject. Returns false if a rule of that region denies it. */
  #toCluster(frame: Frame, sent: MessageView, now: Millis): boolean {
    const target = this.#targetOf(frame, sent);
    if (target === undefined) this.lost++;
    else if (!target.state.out.passes(sent.subjectBuf, sent.subjectFrom, sent.subjectTo)) return false;
    else this.forwarder.delivery.toGateways(frame, sent, [target], this.prefixesFor(frame, now), false);
    return true;
  }

  #isOwnCluster(buf: Uint8Array, from: number, prefixBytes: number): boolean {
    const isCurrent = prefixBytes === MAPPED_BYTES;
    const own = isCurrent ? this.prefixes.current : this.prefixes.old;
    const { from: first, length } = isCurrent ? CURRENT : OLD;
    return rangeEquals(buf, from + first, from + first + length, own.subarray(first, first + length));
  }

  /** Returns the gateway to the cluster that the subject names; undefined if it is not connected. */
  #targetOf(
    { account }: Frame,
    { subjectBuf, subjectFrom, subjectTo }: MessageView,
  ): GatewayTarget | undefined {
    const isCurrent = mappedPrefixBytes(subjectBuf, subjectFrom, subjectTo) === MAPPED_BYTES;
    const { from, length } = isCurrent ? CURRENT : OLD;
    const wanted = textOf(subjectBuf, subjectFrom + from, subjectFrom + from + length);
    const hash = isCurrent ? hash6 : hash4;
    const session = this.host.outbounds.find(({ gateway }) => hash(gateway) === wanted);
    if (session === undefined) return undefined;
    const name = bytesOf(`${this.host.accounts.text(account)} `);
    return { session, state: session.state(account), account: name, plain: true, queues: null };
  }
}
