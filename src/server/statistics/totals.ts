// Sums the counters of open and closed connections by kind, by link, and by account on a gateway link. Closed
// connections stay counted, so that totals continue after a reconnect.

import type { TransitionCause } from "../../connection/gateway/mode-history.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { KIND_WORDS, Kind } from "../../connection/session/kind.ts";
import type { Session } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import { addCounters, Count, makeCounters } from "../../lib/counters.ts";
import type { NameTable } from "../../lib/intern.ts";
import { CLOSED_MAX } from "../../lib/limits.ts";
import { Ring } from "../../lib/ring.ts";
import { AccountVolumes, type CountedKind } from "../../router/account-volumes.ts";
import { GatewayInbound } from "../../router/gateway/inbound.ts";
import { GatewayOutbound } from "../../router/gateway/outbound.ts";
import { CompressibleSession } from "../../router/inter-server/compressible-session.ts";
import { LeafSession } from "../../router/leaf/session.ts";
import { RouteSession } from "../../router/route/session.ts";
import { Losses } from "../../wan/queueing/losses.ts";
import { type Closed, EndedSession } from "./ended.ts";
import {
  type Direction,
  deniedByRule,
  type GatewayAccount,
  ownConnection,
  type RegionConnection,
} from "./region-connection.ts";

/** Counters by kind of connection, and of all kinds. */
export type Totals = Readonly<Record<CountedKind | "all", Float64Array>>;

function countedKind({ kind }: Session): CountedKind {
  if (kind === Kind.Leaf) return "leafs";
  if (kind === Kind.Route) return "routes";
  return kind === Kind.Client ? "clients" : "gateways";
}

/** Returns the combined counters of closed and open connections. */
export function totalsOf(past: Readonly<Record<CountedKind, Float64Array>>, open: Iterable<Session>): Totals {
  const totals = {
    clients: past.clients.slice(),
    gateways: past.gateways.slice(),
    leafs: past.leafs.slice(),
    routes: past.routes.slice(),
    all: makeCounters(),
  };
  for (const session of open) addCounters(totals[countedKind(session)], session.counters);
  for (const kind of ["clients", "gateways", "leafs", "routes"] as const)
    addCounters(totals.all, totals[kind]);
  return totals;
}

/** Maximum number of remembered links, and of accounts on links. Further links and accounts are counted only
 *  while their connections are open. */
const LINKS_MAX = 4_096;
const ACCOUNTS_MAX = 65_536;
/** Maximum length of a link's key, in characters. It is bounded because peers choose their names. */
const KEY_LENGTH_MAX = 512;

export interface AccountTotals {
  messages: number;
  bytes: number;
  wireBytes: number;
  suppressed: number;
  /** Denied messages, by the name of the rule. */
  readonly refused: Map<string, number>;
  /** Only for a tunnel: how many of the denied messages were meant for a queue group. */
  refusedQueueMessages: number;
  refusedInterest: number;
  readonly transitions: Map<TransitionCause, number>;
  transitionMillis: Millis;
}

/** The totals of one link's connections. A link is one direction to or from a region, or the path to a leaf
 *  node or another server of the cluster. */
export class LinkTotals {
  readonly counters = makeCounters();
  /** The messages that were dropped while they waited for the link. */
  readonly losses = new Losses();
  /** Bytes written to sockets, after (`wireBytes`) and before (`plainBytes`) a resumable link's
   *  compression. */
  wireBytes = 0;
  plainBytes = 0;
  /** Bytes before and after S2; 0 without it. */
  readonly s2 = { plainIn: 0, wireIn: 0, plainOut: 0, wireOut: 0 };
  /** Closed connections by reason. */
  readonly closed = new Map<string, number>();

  /** Starts with the totals of closed connections, and adds open ones. */
  constructor(past?: LinkTotals, open: Iterable<Session> = []) {
    if (past !== undefined) {
      this.counters.set(past.counters);
      this.losses.addAll(past.losses);
      this.wireBytes = past.wireBytes;
      this.plainBytes = past.plainBytes;
      this.s2 = { ...past.s2 };
      this.closed = new Map(past.closed);
    }
    for (const session of open) this.add(session);
  }

  /** Adds a connection. For an outbound tunneled connection, it also adds the drops on the socket from the
   *  local cluster, because a tunnel drops an oversized message at the socket on which it arrives. */
  addConnection({ session, tunneled }: RegionConnection): void {
    this.add(session);
    if (tunneled?.direction !== "outbound") return;
    for (const count of [Count.Dropped, Count.TooLarge])
      this.counters[count]! += tunneled.accepted.counters[count]!;
  }

  add(session: Session): void {
    const { counters, egress } = session;
    addCounters(this.counters, counters);
    this.wireBytes += egress.wireBytes;
    this.plainBytes += egress.sentBytes;
    if (egress.queue !== null) this.losses.addAll(egress.queue.drops.losses);
    if (!(session instanceof CompressibleSession)) return;
    const { encoder, decoder } = session;
    this.s2.plainOut += encoder?.inBytes ?? 0;
    this.s2.wireOut += encoder?.outBytes ?? 0;
    this.s2.plainIn += decoder?.outBytes ?? 0;
    this.s2.wireIn += decoder?.inBytes ?? 0;
  }
}

/** Joins the parts with a newline, which cannot occur in the names that peers choose. */
function keyOf(...parts: readonly (string | number)[]): string {
  return parts.join("\n");
}

export function gatewayKey(name: string, direction: Direction): string {
  return keyOf(direction, name);
}

export function accountKey(gateway: string, direction: Direction, account: string): string {
  return keyOf(direction, account, gateway);
}

/** Returns the parts of an `accountKey`. */
export function partsOfAccountKey(key: string): { gateway: string; direction: Direction; account: string } {
  const [direction, account, ...rest] = key.split("\n") as [Direction, string, ...string[]];
  return { gateway: rest.join("\n"), direction, account };
}

export function leafKey({ account, peer }: LeafSession): string {
  return keyOf(peer.isSpoke ? "hub" : "spoke", account, peer.serverName);
}

/** The totals of all connections that have closed. */
export class PastTraffic {
  readonly gateways = new Map<string, LinkTotals>();
  /** The totals of each account on each gateway link, keyed by `accountKey`. */
  readonly accounts = new Map<string, AccountTotals>();
  readonly leafs = new Map<string, LinkTotals>();
  /** By name of the other server. */
  readonly routes = new Map<string, LinkTotals>();
  /** Closed connections by kind and reason, as `kind\nreason`. */
  readonly closed = new Map<string, number>();
  readonly counters = {
    clients: makeCounters(),
    gateways: makeCounters(),
    leafs: makeCounters(),
    routes: makeCounters(),
  };
  /** Traffic by account. It also includes open routes, which have no per-account counters of their own. */
  readonly volumes = new AccountVolumes();
  /** The connections that closed last. */
  readonly recent = new Ring<Closed>(CLOSED_MAX);
  readonly slowConsumers = { clients: 0, gateways: 0, leafs: 0, routes: 0 };
  readonly staleConnections = { clients: 0, gateways: 0, leafs: 0, routes: 0 };
  /** Bytes that were pending when their connections closed. */
  lostBytes = 0;
  /** Called for each closed connection, while the session still has its state. */
  onAdded: (session: Session, now: Millis) => void = () => {};

  constructor(private readonly names: Pick<NameTable, "text">) {}

  /** Adds the counters of a closed connection. `own` lists the ids of the local accounts. */
  add(session: Session, reason: CloseReason, own: Iterable<number>, now: Millis): void {
    const kind = countedKind(session);
    if (reason.startsWith("Slow Consumer")) this.slowConsumers[kind]++;
    if (reason === "Stale Connection") this.staleConnections[kind]++;
    this.lostBytes += session.lostBytes;
    this.recent.pushOver({ session: new EndedSession(session), reason, at: now });
    addCounters(this.counters[kind], session.counters);
    this.volumes.add(session);
    add(this.closed, keyOf(KIND_WORDS[session.kind], reason), 1);
    if (session instanceof GatewayInbound || session instanceof GatewayOutbound) {
      // Only local accounts are counted: nothing crosses for accounts that only the remote has.
      if (session.ready) this.addConnection(ownConnection(session), reason, own);
    } else if (session instanceof LeafSession && session.wasReady) {
      countClosed(this.leafs, leafKey(session), reason)?.add(session);
    } else if (session instanceof RouteSession && session.ready) {
      countClosed(this.routes, session.peer.serverName, reason)?.add(session);
    }
    this.onAdded(session, now);
  }

  /** Adds a closed connection to the totals of its link, and to the totals of each of these accounts. */
  addConnection(connection: RegionConnection, reason: string, accounts: Iterable<number>): void {
    const { gateway, direction } = connection;
    const link = countClosed(this.gateways, gatewayKey(gateway, direction), reason);
    if (link === null) return;
    link.addConnection(connection);
    for (const account of accounts) {
      const state = connection.accounts.get(account);
      if (state === undefined) continue;
      const key = accountKey(gateway, direction, this.names.text(account));
      let totals = this.accounts.get(key);
      if (totals === undefined) {
        if (this.accounts.size >= ACCOUNTS_MAX) continue;
        totals = emptyAccountTotals();
        this.accounts.set(key, totals);
      }
      addAccount(totals, state);
    }
  }
}

export function emptyAccountTotals(): AccountTotals {
  const plain = {
    messages: 0,
    bytes: 0,
    wireBytes: 0,
    suppressed: 0,
    refusedQueueMessages: 0,
    refusedInterest: 0,
  };
  return { ...plain, refused: new Map(), transitions: new Map(), transitionMillis: 0 };
}

/** Adds what one connection counted for an account. */
export function addAccount(to: AccountTotals, state: GatewayAccount): void {
  to.messages += state.messages;
  to.bytes += state.bytes;
  if ("deniedQueueMessages" in state) to.refusedQueueMessages += state.deniedQueueMessages;
  else to.suppressed += "suppressed" in state ? state.suppressed : state.undelivered;
  to.wireBytes += state.wireBytes;
  for (const [rule, messages] of deniedByRule(state)) add(to.refused, rule, messages);
  to.refusedInterest += "deniedInterest" in state ? state.deniedInterest : 0;
  for (const [cause, times] of state.transitions.byCause) add(to.transitions, cause, times);
  to.transitionMillis += state.transitions.totalMillis;
}

/** Returns a copy that shares no maps with the original. */
export function copyOf(totals: AccountTotals): AccountTotals {
  return { ...totals, refused: new Map(totals.refused), transitions: new Map(totals.transitions) };
}

/** Counts a closed connection, and returns the totals of its link; null if too many links are remembered
 *  already, or the name is too long. */
function countClosed(links: Map<string, LinkTotals>, key: string, reason: string): LinkTotals | null {
  if (!links.has(key) && (links.size >= LINKS_MAX || key.length > KEY_LENGTH_MAX)) return null;
  const link = links.get(key) ?? new LinkTotals();
  links.set(key, link);
  add(link.closed, reason, 1);
  return link;
}

function add<K>(counts: Map<K, number>, name: K, more: number): void {
  counts.set(name, (counts.get(name) ?? 0) + more);
}
