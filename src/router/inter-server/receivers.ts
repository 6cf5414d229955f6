// Defines which kinds of receivers get messages from each kind of sender. A sender must know its receivers'
// interest, so the same table also says whose interest each peer is sent. routing/receivers/resolve.ts reads
// the table for messages, and routing/propagate.ts reads it for interest.
//
// Sources: gateway.md §7.10, leafnode.md §18, route.md §4, and
// docs/develop/decisions/0004-interest-between-hubs-and-gateways.md.

import { InterestKind, Source } from "../../connection/session/kind.ts";

/** Leaf nodes of another server of the cluster. The store files their interest under InterestKind.Route. */
export const ROUTED_LEAF = 9;

/** A set of *holders*, the kinds of subscribers that can hold interest. Bit n stands for InterestKind n, or
 *  for ROUTED_LEAF. */
export type Holders = number;

const { Client, Import, Internal, Spoke, Hub, Route, Gateway, Service, HubImport } = InterestKind;

/** The receivers, in the order of the table's columns. */
export const COLUMNS = {
  /** Clients, subscribers in accounts that import a stream, and the server itself. */
  local: setOf(Client, Import, Internal),
  spoke: setOf(Spoke),
  hub: setOf(Hub),
  route: setOf(Route),
  routedLeaf: setOf(ROUTED_LEAF),
  region: setOf(Gateway),
  /** Service imports and mappings. */
  service: setOf(Service),
  /** Hubs in accounts that import a stream. */
  hubImport: setOf(HubImport),
} as const;

/** - yes: the receiver gets the sender's messages, and the sender gets the receiver's interest.
 *  - hidden: the sender does not get the receiver's interest. If the sender sends a matching message for
 *    another reason, the receiver gets it too.
 *  - no: the receiver gets no messages, and the sender gets no interest. */
type Cell = "yes" | "hidden" | "no";

/** One row of the table. */
export interface Receivers {
  /** The holders that get the sender's messages. */
  readonly messages: Holders;
  /** The holders whose interest the sender gets. */
  readonly interest: Holders;
}

/** One row for each kind of sender. A message that follows interest crosses at most one gateway, and never
 *  two routes in a row. Only the server at which a request is published applies the service imports, so
 *  routes and regions have "no" in that column. Clients are never sent interest, so their row matters only
 *  for messages. */
// biome-ignore format: a table
export const RECEIVERS = {
  //                 local  spoke     hub       route  routedLeaf region service hubImport
  client:        row("yes", "yes",    "yes",    "yes", "yes",     "yes", "yes",  "yes"),
  spoke:         row("yes", "yes",    "yes",    "yes", "yes",     "yes", "yes",  "yes"),
  isolatedSpoke: row("yes", "hidden", "yes",    "yes", "hidden",  "yes", "yes",  "yes"),
  hub:           row("yes", "yes",    "hidden", "yes", "yes",     "yes", "yes",  "hidden"),
  isolatedHub:   row("yes", "hidden", "hidden", "yes", "hidden",  "yes", "yes",  "hidden"),
  route:         row("yes", "yes",    "yes",    "no",  "no",      "no",  "no",   "hidden"),
  region:        row("yes", "yes",    "yes",    "yes", "yes",     "no",  "no",   "hidden"),
} as const;

/** Returns the row of RECEIVERS for a source of messages. Messages from leaf nodes go to the same receivers
 *  as messages from clients, so both use the `client` row and share cached results. */
export function receiversOf(source: Source): Receivers {
  if (source === Source.Route) return RECEIVERS.route;
  if (source === Source.Gateway) return RECEIVERS.region;
  return RECEIVERS.client;
}

/** Returns the holders whose interest a leaf node connection gets.
 *  A hub does not normally get the interest of our other hubs. Loop detection subjects are the exception:
 *  without them, the hubs could not detect a loop. */
export function interestForLeaf(isPeerSpoke: boolean, isIsolated: boolean, isLoopSubject: boolean): Holders {
  if (isPeerSpoke) return (isIsolated ? RECEIVERS.isolatedSpoke : RECEIVERS.spoke).interest;
  if (isIsolated) return RECEIVERS.isolatedHub.interest;
  return RECEIVERS.hub.interest | (isLoopSubject ? COLUMNS.hub : 0);
}

export function hasHolder(holders: Holders, holder: number): boolean {
  return (holders & (1 << holder)) !== 0;
}

function setOf(...holders: readonly number[]): Holders {
  return holders.reduce((set, holder) => set | (1 << holder), 0);
}

function row(...cells: readonly Cell[]): Receivers {
  const columnsWith = (wanted: Cell): Holders =>
    Object.values(COLUMNS).reduce((set, column, i) => (cells[i] === wanted ? set | column : set), 0);
  return { messages: columnsWith("yes") | columnsWith("hidden"), interest: columnsWith("yes") };
}
