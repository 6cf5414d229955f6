// Decides which requests get a routing prefix before their reply subject, and where a response with such a
// prefix goes. forward.ts then delivers it. ../README.md follows a request and its response step by step.
// Source: gateway.md §4, leafnode.md §18.

import { Crossing } from "../../../access/border/traffic-meter.ts";
import { Kind, Source } from "../../../connection/session/kind.ts";
import type { ReplyPath, RoutedReply } from "../../../connection/session/routed-replies.ts";
import type { Session } from "../../../connection/session/session.ts";
import { bytesOf, rangeEquals } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { hash4, hash6 } from "../../../lib/digest.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { Frame } from "../../../protocol/frame.ts";
import {
  afterPrefixes,
  inboxPrefixBytes,
  ROUTING_PREFIX_BYTES,
  routingPrefixBytes,
} from "../../../protocol/subject/reserved.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import { countDenied } from "../../gateway/outbound-account.ts";
import type { RoutingCore } from "./core.ts";
import type { GatewayTarget, LeafTarget, RouteTarget, TargetSet } from "./targets.ts";

/** The routing prefixes that identify one cluster, in the current and the old format. */
export interface ReplyPrefixes {
  /** `_GR_.<cluster>.<server>.`, with hashes of six characters. */
  readonly current: Uint8Array;
  /** `$GR.<cluster>.`, for servers before 2.1.2. */
  readonly old: Uint8Array;
}

/** Where a response goes. */
export type ReplyDestination =
  | { readonly to: "region"; readonly target: GatewayTarget }
  | { readonly to: "leaf"; readonly target: LeafTarget }
  | { readonly to: "route"; readonly target: RouteTarget }
  | typeof HERE
  | typeof INTERESTED_LEAFS
  | typeof LOST
  | typeof DENIED;

/** The request came from this cluster, so the reply's subscribers get the response, without the prefix. */
const HERE = { to: "here" } as const;
/** We have no gateway to the cluster that the prefix names, but that cluster may be behind a leaf node with
 *  interest in the prefix. */
const INTERESTED_LEAFS = { to: "interested leafs" } as const;
/** The requester's region or leaf node is not connected. */
const LOST = { to: "lost" } as const;
/** A rule or a permission forbids sending the response to the requester. */
const DENIED = { to: "denied" } as const;

/** The range of the server's hash within a prefix in the current format. */
const SERVER = { from: 12, to: 18 } as const;

const NO_QUEUE = new Uint8Array(0);

export class ReplyRouter {
  /** The routing prefixes of this server. */
  readonly prefixes: ReplyPrefixes;
  /** Each remote gateway's routing prefixes. They are cached because computing them takes SHA-256. */
  readonly #regionPrefixes = new WeakMap<GatewayInbound | GatewayOutbound, ReplyPrefixes>();

  constructor(
    private readonly core: RoutingCore,
    cluster: string,
    serverId: string,
  ) {
    this.prefixes = prefixesOf(cluster, serverId);
  }

  /** @hot Returns the routing prefixes to put before the frame's reply when it is sent to a gateway, or null
   *  if the reply needs none. */
  prefixesFor({ buf, account, replyFrom, replyTo }: Frame, now: Millis): ReplyPrefixes | null {
    if (replyTo === replyFrom || routingPrefixBytes(buf, replyFrom, replyTo) > 0) return null;
    const isRecent = this.core.replyWindow.covers(account, buf, replyFrom, replyTo, now);
    return isRecent ? this.prefixes : null;
  }

  /** @hot Reports whether the reply of a region's message has exactly one routing prefix, which names that
   *  region. */
  isWayBack({ buf, replyFrom, replyTo }: Frame, from: GatewayInbound): boolean {
    const start = replyFrom + routingPrefixBytes(buf, replyFrom, replyTo);
    if (start === replyFrom || routingPrefixBytes(buf, start, replyTo) > 0) return false;
    return namesCluster(this.#prefixesOf(from), buf, replyFrom, replyTo);
  }

  /** Marks the path if its reply is not an inbox, and its region is restricted or is not connected. A
   *  spoke would put the prefix before its clients' next messages on that subject, and so divert them from
   *  all other subscribers. The rules of all accounts count, because any of them may import the request. */
  guarded(path: ReplyPath): ReplyPath {
    const { account, buf, from, to, prefixBytes, leaf } = path;
    if (leaf !== 0 || inboxPrefixBytes(buf, from + prefixBytes, to) > 0) return path;
    // Allocates only for a request whose reply is not an inbox.
    const isTrusted = this.#regionOf(account, buf, from, to)?.session.rules.isRestricted === false;
    // Allocates only for a request whose reply is not an inbox.
    return isTrusted ? path : { ...path, isGuarded: true };
  }

  /** Returns where a response goes whose request had its routing prefix removed here: to the region that the
   *  prefix names, or to the leaf node from which the request came. */
  toRequester(account: number, { prefixed, leaf }: RoutedReply): ReplyDestination {
    if (leaf === 0) {
      const target = this.#regionOf(account, prefixed, 0, prefixed.length);
      if (target === undefined) return LOST;
      return target.state.out.passes(prefixed, 0, prefixed.length) ? { to: "region", target } : DENIED;
    }
    const session = this.core.leaf(leaf);
    if (session === undefined || session.closing !== null) return LOST;
    if (!session.maySend(prefixed, 0, prefixed.length)) return DENIED;
    return { to: "leaf", target: plainTarget(session) };
  }

  /** Returns the destination of a response whose subject has a routing prefix. Counts the response if a
   *  region's rule denies it. */
  byPrefix(frame: Frame, source: Source): ReplyDestination {
    const { account, buf, subjectFrom, subjectTo } = frame;
    if (namesCluster(this.prefixes, buf, subjectFrom, subjectTo))
      return source === Source.Gateway ? this.#toServer(frame) : HERE;
    // Do not relay a response from a region or route: those servers send responses directly to the cluster
    // that the prefix names.
    if (source !== Source.Local) return LOST;
    const target = this.#regionOf(account, buf, subjectFrom, subjectTo);
    if (target === undefined) return INTERESTED_LEAFS;
    if (target.state.out.passes(buf, subjectFrom, subjectTo)) return { to: "region", target };
    countDenied(target.state, buf, subjectFrom, subjectTo);
    this.core.meter?.count(Crossing.DeniedOutbound, target.session.gateway, account, frame, 1);
    return DENIED;
  }

  /** A region may send a response to any server of this cluster. Returns the route to the server that the
   *  prefix names, or HERE if there is no such route. */
  #toServer({ account, buf, subjectFrom, subjectTo }: Frame): ReplyDestination {
    if (routingPrefixBytes(buf, subjectFrom, subjectTo) !== ROUTING_PREFIX_BYTES) return HERE;
    const { routes } = this.core;
    const session = routes.ready.find(
      ({ peer, share }) =>
        rangeEquals(buf, subjectFrom + SERVER.from, subjectFrom + SERVER.to, peer.hash) && share.has(account),
    );
    if (session === undefined) return HERE;
    if (!session.out.allows(buf, afterPrefixes(buf, subjectFrom, subjectTo), subjectTo)) return DENIED;
    const name = session.share.fieldOf(account);
    const { sent } = routes.volumesOf(account);
    const target = { session, account: name, sent, origins: [""], chosenBy: NO_QUEUE, chosenBytes: 0 };
    return { to: "route", target };
  }

  /** Returns the region that the prefix of buf[from, to) names, or undefined if it is not connected. */
  #regionOf(account: number, buf: Uint8Array, from: number, to: number): GatewayTarget | undefined {
    for (const session of this.core.outbounds) {
      if (!namesCluster(this.#prefixesOf(session), buf, from, to)) continue;
      const name = bytesOf(`${this.core.accounts.text(account)} `);
      return { session, state: session.state(account), account: name, plain: true, queues: null };
    }
    return undefined;
  }

  #prefixesOf(session: GatewayInbound | GatewayOutbound): ReplyPrefixes {
    let prefixes = this.#regionPrefixes.get(session);
    if (prefixes === undefined) {
      // Allocates only for a connection's first request.
      prefixes = prefixesOf(session.gateway, session.serverId);
      this.#regionPrefixes.set(session, prefixes);
    }
    return prefixes;
  }
}

/** Reports who has interest in a response, apart from its sender. The requester's side is the region or
 *  connection that `destination` names.
 *
 *    - "none": nobody outside the requester's side has interest.
 *    - "others": other receivers have interest, but the requester's side has none.
 *    - "with requester": both other receivers and the requester's side have interest. */
export function othersWant(
  { plain, queues, leafs, routes, gateways, imports }: TargetSet,
  from: Session,
  destination: ReplyDestination,
): "none" | "others" | "with requester" {
  const requester = "target" in destination ? destination.target.session : null;
  const region = destination.to === "region" ? regionOf(destination.target.session.gateway) : null;
  const remote = gateways.filter(({ session }) => regionOf(session.gateway) !== region);
  const local = [...plain, ...leafs, ...(from.kind === Kind.Route ? [] : routes)].map(
    ({ session }) => session,
  );
  const hasOthers =
    remote.length > 0 ||
    imports !== null ||
    queues.some(({ members }) => members.length > 0) ||
    local.some((session) => session !== from && session !== requester);
  if (!hasOthers) return "none";
  return remote.length < gateways.length || local.some((each) => each === requester)
    ? "with requester"
    : "others";
}

/** Returns a target that sends a response to the leaf node regardless of its interest. */
function plainTarget(session: LeafTarget["session"]): LeafTarget {
  return { session, isImported: false, plain: true, chosenBy: NO_QUEUE, chosenBytes: 0 };
}

function prefixesOf(cluster: string, serverId: string): ReplyPrefixes {
  return {
    current: bytesOf(`_GR_.${hash6(cluster)}.${hash6(serverId)}.`),
    old: bytesOf(`$GR.${hash4(cluster)}.`),
  };
}

/** Reports whether the routing prefix of buf[from, to) names the same cluster as the given prefixes. The
 *  server hash is ignored. */
function namesCluster({ current, old }: ReplyPrefixes, buf: Uint8Array, from: number, to: number): boolean {
  const isCurrent = routingPrefixBytes(buf, from, to) === ROUTING_PREFIX_BYTES;
  const prefix = isCurrent ? current : old;
  const clusterTo = (isCurrent ? SERVER.from : old.length) - 1;
  for (let i = 0; i < clusterTo; i++) if (buf[from + i] !== prefix[i]) return false;
  return true;
}
