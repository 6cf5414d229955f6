// Tracks the other servers of our own cluster: those that have had a route to this server, those that another
// server has introduced or has a route to, and those that `cluster.routes` lists.

import type { LinkFault } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { IMPLICIT_ROUTE_MAX } from "../../lib/limits.ts";
import { authority } from "../../lib/system-error.ts";
import type { RouteInfo } from "../../protocol/route-documents.ts";
import { peerText, type RoutedServer } from "../../protocol/route-peers.ts";
import type { GatewayState } from "../peers/reached-regions.ts";
import type { Routes } from "../peers/routes.ts";
import { RouteRemote } from "../route/remotes.ts";
import type { RouteSession } from "../route/session.ts";
import { ABSENT_MILLIS, hostIn, ownNameOf, PLANNED_MILLIS, type ServerState } from "./server-state.ts";

/** A configured route that is first dialed later than this after the start was added by a reload. */
const START_MILLIS: Millis = 5_000;

/** A server that has announced its stop closes its routes. If it refuses a new one, it is running again, and
 *  its absence is no longer planned. */
const CLOSES: readonly unknown[] = ["Client Closed", "Read Error"] satisfies LinkFault["reason"][];
const REFUSALS: readonly unknown[] = [
  "TLS Handshake Failure",
  "Authentication Failure",
  "Cluster Name Conflict",
] satisfies LinkFault["reason"][];

interface Entry {
  readonly id: string;
  readonly name: string;
  /** The `host:port` of its route listener. */
  readonly address: string;
  /** The configured route that has led to it most recently. */
  url: string | null;
  since: Millis | null;
  /** It has announced that it is about to stop. */
  isLeaving: boolean;
  /** How its last route ended, and the learned route that dials it or has given up. */
  closed?: LinkFault;
  learned?: RouteRemote;
}

export interface ClusterServer extends ServerState {
  /** The `host:port` that it advertises, if we have never reached it and know no other. */
  readonly advertised?: string;
  /** The `host:port` that we advertise, if it is up to that server to dial us. */
  readonly awaitedAt?: string;
  readonly isLeaving?: boolean;
}

interface Cluster {
  readonly routes: Pick<Routes, "remotes" | "options" | "hasPool" | "servers">;
  readonly gateways: GatewayState | null;
  readonly startedAt: Millis;
}

export class ClusterServers {
  #entries: Entry[] = [];
  /** The configured routes whose servers were dismissed, until they connect again. */
  readonly #dismissed = new WeakSet<RouteRemote>();
  /** The servers to which each other box has a route, and by id those of them that are unknown here. */
  readonly #routed = new WeakMap<RouteSession, readonly RoutedServer[]>();
  #awaited = new Map<string, { readonly name: string; readonly since: Millis }>();

  constructor(private readonly core: Cluster) {}

  /** Call it when the login of a route has succeeded, and its pool is complete. */
  joined(route: RouteSession): void {
    const { peer, solicited } = route;
    if (this.#entries.some(({ id, since }) => id === peer.serverId && since === null)) return;
    const learned = solicited instanceof RouteRemote && !solicited.isExplicit && { learned: solicited };
    this.#add(peer, { address: listenerOf(route), since: null, ...learned });
  }

  /** Like joined(), for a pool that is incomplete. A new server is absent until the rest has connected. */
  joining(route: RouteSession, now: Millis): void {
    const [{ peer }, name] = [route, ownNameOf(route.peer)];
    if (!this.#entries.some((entry) => entry.id === peer.serverId || (name !== "" && entry.name === name)))
      this.#add(peer, { address: listenerOf(route), since: now });
  }

  /** Call it when we dial a server that another one has introduced. It is absent until it has joined. */
  introduced(info: RouteInfo, learned: RouteRemote, now: Millis): void {
    const [name, known] = [ownNameOf(info), this.#entries.find(({ id }) => id === info.serverId)];
    if (known !== undefined) known.learned = learned;
    else if (!this.#entries.some((entry) => entry.since === null && name !== "" && entry.name === name))
      this.#add(info, { address: learned.server, since: now, learned });
  }

  #add(peer: RouteInfo | RouteSession["peer"], facts: Pick<Entry, "address" | "since" | "learned">): void {
    const [name, { address }] = [ownNameOf(peer), facts];
    const isSame = (entry: Entry): boolean =>
      entry.id === peer.serverId ||
      (name !== "" && entry.name === name) ||
      (entry.since !== null && entry.address === address);
    const url = this.#entries.find(isSame)?.url ?? null;
    this.#entries = this.#entries.filter((entry) => !isSame(entry));
    this.#entries.push({ id: peer.serverId, name, url, isLeaving: false, ...facts });
    const absent = this.#entries.filter(({ since }) => since !== null);
    if (absent.length > IMPLICIT_ROUTE_MAX) this.#forget(absent.slice(-1));
    this.update();
  }

  leaving(serverId: string): void {
    for (const entry of this.#entries) if (entry.id === serverId) entry.isLeaving = true;
  }

  /** Call it when a route has ended that no other replaces. Some accounts then cannot reach the server. */
  left({ peer, closing, lastError, lastActivity }: RouteSession, now: Millis): void {
    const since = closing === "Stale Connection" ? lastActivity : now;
    const entry = this.#entries.find(({ id }) => id === peer.serverId);
    if (entry?.since === null) Object.assign(entry, { since, closed: { reason: closing, why: lastError } });
  }

  routesReceived(route: RouteSession, servers: readonly RoutedServer[]): void {
    this.#routed.set(route, servers);
  }

  /** A server that joins is introduced to the others, but they are not introduced to it. So if they cannot
   *  dial it, it learns of them only from the routes of another box. */
  tick(now: Millis): void {
    this.update();
    const { servers, options } = this.core.routes;
    const ids = new Set(["", options?.identity.serverId, ...this.#entries.map(({ id }) => id)].map(peerText));
    const unknown = servers
      .flatMap((route) => this.#routed.get(route) ?? [])
      .filter(
        ([id, name]) => !ids.has(id) && !this.#entries.some((entry) => name !== "" && entry.name === name),
      );
    this.#awaited = new Map(
      unknown.map(([id, name]) => [id, this.#awaited.get(id) ?? { name: name || id, since: now }]),
    );
  }

  /** Matches the configured routes with their servers, and forgets the servers that were removed on purpose:
   *  those whose route a reload has removed, and those without a configured route that stopped gracefully. */
  update(): void {
    const configured = this.#configured;
    const removed: Entry[] = [];
    for (const remote of configured) {
      const present = this.#entries.find((entry) => entry.since === null && leadsTo(remote, entry));
      if (present === undefined) continue;
      this.#dismissed.delete(remote);
      for (const entry of this.#entries) {
        if (entry === present || entry.url !== remote.server) continue;
        entry.url = null;
        // A server without a name cannot be recognized after a restart, except by its route.
        if (entry.name === "" && entry.since !== null) removed.push(entry);
      }
      present.url = remote.server;
    }
    for (const entry of this.#entries) {
      const remote = configured.find(({ server }) => server === entry.url);
      const isListed = remote !== undefined && remote.state !== "itself";
      const wasUnlisted = entry.url !== null && remote === undefined;
      if (entry.since !== null && !isListed && (entry.isLeaving || wasUnlisted)) removed.push(entry);
    }
    this.#forget(this.core.routes.options === null ? this.#entries : removed);
  }

  states(now: Millis): ClusterServer[] {
    this.update();
    const failing = this.#failing;
    const known = this.#entries.map((entry): ClusterServer => {
      const { name, address, url, since, closed, learned } = entry;
      const server = { name: name || hostIn(address), host: hostIn(address), since };
      if (since === null) return { ...server, state: "up" };
      const listed = failing.find((each) => each.server === url || leadsTo(each, entry));
      const isUnmet = closed === undefined && learned?.isExplicit === false && listed === undefined;
      const remote = listed ?? (isUnmet || learned?.outage.attempts ? learned : undefined);
      const failure = remote === undefined ? closed : faultOf(remote);
      const isLeaving = entry.isLeaving && !REFUSALS.includes(failure?.reason);
      const state = absence(now - since, isLeaving);
      const fault = isLeaving && state === "away" && CLOSES.includes(failure?.reason) ? undefined : failure;
      return { ...server, state, isLeaving, fault, ...(isUnmet && { advertised: address }) };
    });
    const unknown = this.#unanswered.map((remote): ClusterServer => {
      const { host } = remote.url;
      const since = remote.outage.since ?? now;
      // A route may be added before its server is started.
      const isAdded = remote.serverId === "" && since - this.core.startedAt > START_MILLIS;
      return { name: host, host, state: absence(now - since, isAdded), since, fault: faultOf(remote) };
    });
    // A configured route that fails may lead to an awaited server, and says more about the cause.
    if (unknown.length === 0) return [...known, ...this.#overdue(now)];
    // A wrong URL of our own host costs no messages, so it comes last.
    const ownHost = hostIn(this.core.gateways?.options.identity.url ?? "");
    return [...known, ...unknown.sort((a, b) => Number(a.host === ownHost) - Number(b.host === ownHost))];
  }

  #overdue(now: Millis): ClusterServer[] {
    const overdue = [...this.#awaited.values()].filter(({ since }) => now - since >= ABSENT_MILLIS);
    const identity = this.core.routes.options?.identity;
    if (identity === undefined) return [];
    const awaitedAt = authority(identity.host, identity.port);
    return overdue.map(({ name, since }) => ({ name, host: name, state: "missing", since, awaitedAt }));
  }

  /** Since when a server has been absent that may still be running; NEVER if there is none. */
  unseenSince(now: Millis): Millis {
    return Math.min(
      NEVER,
      ...this.states(now).map(({ since, isLeaving }) => (isLeaving ? NEVER : (since ?? NEVER))),
    );
  }

  /** Stops reporting the absent servers with this name or host until they connect again. */
  dismiss(nameOrHost: string): boolean {
    this.update();
    const entries = this.#entries.filter(
      ({ name, address, since }) => since !== null && [name, hostIn(address)].includes(nameOrHost),
    );
    const remotes = [
      ...this.#unanswered.filter(({ url }) => url.host === nameOrHost),
      ...this.#configured.filter(({ server }) => entries.some(({ url }) => url === server)),
    ];
    for (const remote of remotes) this.#dismissed.add(remote);
    this.#forget(entries);
    return entries.length + remotes.length > 0;
  }

  #forget(entries: readonly Entry[]): void {
    this.#entries = this.#entries.filter((entry) => !entries.includes(entry));
  }

  get #configured(): RouteRemote[] {
    return [...this.core.routes.remotes.all.values()].filter(
      ({ isExplicit, slot }) => isExplicit && slot === 0,
    );
  }

  /** The configured routes that are not known to lead to this server or to a connected one. Unlike states(),
   *  this includes the routes that are still being dialed for the first time, and the dismissed ones. */
  get unreached(): RouteRemote[] {
    return this.#ofOthers.filter(
      (remote) =>
        !this.core.routes.hasPool(remote.serverId) &&
        (remote.ownAddresses.size === 0 || remote.outage.attempts > 0) &&
        !this.#entries.some((entry) => entry.since === null && leadsTo(remote, entry)),
    );
  }

  /** This server's advertised URL is left out, because behind NAT it may be unable to dial itself. */
  get #ofOthers(): RouteRemote[] {
    const { routes } = this.core;
    const own = routes.options && authority(routes.options.identity.host, routes.options.identity.port);
    return this.#configured.filter(({ server }) => server !== own);
  }

  /** A route counts only after a failed attempt, because the list may include this server's own URL. */
  get #failing(): RouteRemote[] {
    return this.#ofOthers.filter(
      ({ outage, serverId }) =>
        outage.attempts > 0 && !this.#entries.some(({ id, since }) => id === serverId && since === null),
    );
  }

  /** The failing routes that belong to no known server. */
  get #unanswered(): RouteRemote[] {
    return this.#failing.filter(
      (remote) =>
        !this.#dismissed.has(remote) &&
        !this.#entries.some((entry) => entry.url === remote.server || leadsTo(remote, entry)),
    );
  }
}

function listenerOf({ peer, remote, solicited }: RouteSession): string {
  return authority(peer.url === "" ? (solicited?.url.host ?? remote.ip) : peer.host, peer.port);
}

function leadsTo({ serverId, server }: RouteRemote, { id, address }: Entry): boolean {
  return serverId === id || server === address;
}

function faultOf({ reason, lastError: why }: RouteRemote): LinkFault {
  return { reason, why };
}

function absence(absentMillis: Millis, isPlanned: boolean): "away" | "missing" {
  return absentMillis < (isPlanned ? PLANNED_MILLIS : ABSENT_MILLIS) ? "away" : "missing";
}
