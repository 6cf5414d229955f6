// Sums of the counters of connections, open and closed: by kind, by link, and by account on a gateway link.
// Closed connections stay counted, so that totals continue after a reconnect.

import type { Millis } from "../lib/clock.ts";
import type { CompressibleSession } from "../sessions/common/compressible-session.ts";
import { addCounters, Count, makeCounters } from "../sessions/common/counters.ts";
import { Kind } from "../sessions/common/kind.ts";
import { Losses } from "../sessions/common/lanes/losses.ts";
import type { Session } from "../sessions/common/session.ts";
import { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { InboundAccount } from "../sessions/gateway/inbound-account.ts";
import type { TransitionCause } from "../sessions/gateway/mode-history.ts";
import { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import type { OutboundAccount } from "../sessions/gateway/outbound-account.ts";
import { LeafSession } from "../sessions/leaf/session.ts";
import { RouteSession } from "../sessions/route/session.ts";
import { Flows } from "./flows.ts";

export type CountedKind = "clients" | "gateways" | "leafs" | "routes";

/** Counters by kind of connection, and of all kinds. */
export type Totals = Readonly<Record<CountedKind | "all", Float64Array>>;

function countedKind({ kind }: Session): CountedKind {
  if (kind === Kind.Leaf) return "leafs";
  if (kind === Kind.Route) return "routes";
  return kind === Kind.Client ? "clients" : "gateways";
}

/** The counters of closed and open connections together. */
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

/** Maximum number of remembered links, and of accounts on links. Any further ones are counted only while they
 *  are open. */
const LINKS_MAX = 4_096;
const ACCOUNTS_MAX = 65_536;
/** In characters. Bounded because peers choose their names. */
const KEY_LENGTH_MAX = 512;

export interface AccountTotals {
  messages: number;
  bytes: number;
  wireBytes: number;
  suppressed: number;
  /** Messages by rule name. */
  readonly refused: Map<string, number>;
  refusedInterest: number;
  readonly transitions: Map<TransitionCause, number>;
  transitionMillis: Millis;
}

export interface LinkTotals {
  inMessages: number;
  outMessages: number;
  inBytes: number;
  outBytes: number;
  dropped: number;
  tooLarge: number;
  refused: number;
  wireBytes: number;
  /** Bytes before and after compression; 0 without compression. */
  plainIn: number;
  wireIn: number;
  plainOut: number;
  wireOut: number;
}

export interface PastLink {
  readonly totals: LinkTotals;
  readonly closed: Map<string, number>;
  /** What was dropped while it waited for the link. */
  readonly losses: Losses;
}

export type GatewaySession = GatewayInbound | GatewayOutbound;
export type Direction = "outbound" | "inbound";

function directionOf(session: GatewaySession): Direction {
  return session instanceof GatewayOutbound ? "outbound" : "inbound";
}

/** Joins names that peers chose with a character that no name contains. */
export function keyOf(...parts: readonly (string | number)[]): string {
  return parts.join("\n");
}

export function gatewayKey(name: string, direction: Direction): string {
  return keyOf(direction, name);
}

export function leafKey({ account, remoteName, isHub }: LeafSession): string {
  return keyOf(isHub ? "hub" : "spoke", account, remoteName);
}

export class PastTraffic {
  readonly gateways = new Map<string, PastLink>();
  readonly accounts = new Map<string, AccountTotals>();
  readonly leafs = new Map<string, PastLink>();
  /** By name of the other server. */
  readonly routes = new Map<string, PastLink>();
  /** Closed connections by kind and reason, as `kind\nreason`. */
  readonly closed = new Map<string, number>();
  readonly counters = {
    clients: makeCounters(),
    gateways: makeCounters(),
    leafs: makeCounters(),
    routes: makeCounters(),
  };
  readonly flows = new Flows();

  /** Adds the counters of a closed connection. `own`: the local accounts. */
  add(kind: CountedKind, session: Session, reason: string, own: Iterable<number>): void {
    addCounters(this.counters[kind], session.counters);
    this.flows.add(session);
    add(this.closed, keyOf(kindName(session), reason), 1);
    if (session instanceof GatewayInbound || session instanceof GatewayOutbound) {
      if (session.ready) this.#addGateway(session, reason, own);
    } else if (session instanceof LeafSession && session.ready) {
      const link = pastLink(this.leafs, leafKey(session));
      if (link === null) return;
      addClosed(link, session, reason);
      addCompression(link.totals, session);
    } else if (session instanceof RouteSession && session.ready) {
      const link = pastLink(this.routes, session.serverName);
      if (link !== null) addCompression(link.totals, session);
    }
  }

  /** Counts local accounts only: nothing crosses for accounts that only the remote has. */
  #addGateway(session: GatewaySession, reason: string, own: Iterable<number>): void {
    const direction = directionOf(session);
    const link = pastLink(this.gateways, gatewayKey(session.gateway, direction));
    if (link === null) return;
    addClosed(link, session, reason);
    for (const account of own) {
      const state = session.accounts.get(account);
      if (state === undefined) continue;
      const key = keyOf(direction, account, session.gateway);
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

function kindName({ kind }: Session): "client" | "gateway" | "leaf" | "route" {
  if (kind === Kind.Leaf) return "leaf";
  if (kind === Kind.Route) return "route";
  return kind === Kind.Client ? "client" : "gateway";
}

export function emptyAccountTotals(): AccountTotals {
  const plain = { messages: 0, bytes: 0, wireBytes: 0, suppressed: 0, refusedInterest: 0 };
  return { ...plain, refused: new Map(), transitions: new Map(), transitionMillis: 0 };
}

export function emptyLinkTotals(): LinkTotals {
  const wire = { wireBytes: 0, plainIn: 0, wireIn: 0, plainOut: 0, wireOut: 0 };
  const dropped = { dropped: 0, tooLarge: 0, refused: 0 };
  return { inMessages: 0, outMessages: 0, inBytes: 0, outBytes: 0, ...dropped, ...wire };
}

/** Adds what one connection counted for an account. */
export function addAccount(to: AccountTotals, state: GatewayAccount): void {
  to.messages += state.messages;
  to.bytes += state.bytes;
  to.suppressed += "suppressed" in state ? state.suppressed : state.undelivered;
  to.wireBytes += state.wireBytes;
  for (const [rule, messages] of state.ruleHits.byRule()) add(to.refused, rule, messages);
  to.refusedInterest += "deniedInterest" in state ? state.deniedInterest : 0;
  for (const [cause, times] of state.transitions.byCause) add(to.transitions, cause, times);
  to.transitionMillis += state.transitions.totalMillis;
}

/** A copy with its own maps. */
export function copyOf(totals: AccountTotals): AccountTotals {
  return { ...totals, refused: new Map(totals.refused), transitions: new Map(totals.transitions) };
}

function addClosed({ totals, closed, losses }: PastLink, session: Session, reason: string): void {
  addLink(totals, session);
  add(closed, reason, 1);
  if (session.egress.lanes !== null) losses.addAll(session.egress.lanes.losses);
}

/** What was dropped while it waited for a link, over open and closed connections. */
export function lossesOf(before: PastLink | undefined, open: Iterable<Session>): Losses {
  const losses = new Losses();
  if (before !== undefined) losses.addAll(before.losses);
  for (const { egress } of open) if (egress.lanes !== null) losses.addAll(egress.lanes.losses);
  return losses;
}

export type GatewayAccount = InboundAccount | OutboundAccount;

export function addLink(to: LinkTotals, { counters, egress }: Session): void {
  to.inMessages += counters[Count.InMessages]!;
  to.outMessages += counters[Count.OutMessages]!;
  to.inBytes += counters[Count.InBytes]!;
  to.outBytes += counters[Count.OutBytes]!;
  to.dropped += counters[Count.Dropped]!;
  to.tooLarge += counters[Count.TooLarge]!;
  to.refused += counters[Count.Refused]!;
  to.wireBytes += egress.wireBytes;
}

/** Adds what S2 saved on a leaf node connection or a route. */
export function addCompression(to: LinkTotals, { encoder, decoder }: CompressibleSession): void {
  to.plainOut += encoder?.inBytes ?? 0;
  to.wireOut += encoder?.outBytes ?? 0;
  to.plainIn += decoder?.outBytes ?? 0;
  to.wireIn += decoder?.inBytes ?? 0;
}

/** null: too many links are remembered already, or the name is too long. */
function pastLink(links: Map<string, PastLink>, key: string): PastLink | null {
  const known = links.get(key);
  if (known !== undefined) return known;
  if (links.size >= LINKS_MAX || key.length > KEY_LENGTH_MAX) return null;
  const link = { totals: emptyLinkTotals(), closed: new Map<string, number>(), losses: new Losses() };
  links.set(key, link);
  return link;
}

function add<K>(counts: Map<K, number>, name: K, more: number): void {
  counts.set(name, (counts.get(name) ?? 0) + more);
}
