// Tracks the other servers of our own cluster: those that have had a route to this server, and those that
// `cluster.routes` lists.

import type { Millis } from "../../lib/clock.ts";
import { IMPLICIT_ROUTE_MAX } from "../../lib/limits.ts";
import { authority } from "../../lib/system-error.ts";
import type { RouteInfo } from "../../protocol/route-documents.ts";
import type { Routes } from "../peers/routes.ts";
import type { RouteRemote } from "../route/remotes.ts";
import type { RouteSession } from "../route/session.ts";
import { ABSENT_MILLIS, hostIn, ownNameOf, PLANNED_MILLIS, type ServerState } from "./server-state.ts";

/** A configured route that is first dialed later than this after the start was added by a reload. */
const START_MILLIS: Millis = 5_000;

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
}

export interface ClusterServer extends ServerState {
  /** The configured route that fails to reach it. */
  readonly remote?: RouteRemote;
}

interface Cluster {
  readonly routes: Pick<Routes, "remotes" | "options" | "isConnected">;
  readonly startedAt: Millis;
}

export class ClusterServers {
  #entries: Entry[] = [];
  /** The configured routes whose servers were dismissed, until they connect again. */
  readonly #dismissed = new WeakSet<RouteRemote>();

  constructor(private readonly core: Cluster) {}

  /** Call it when the first route to a server is ready. */
  joined({ peer, remote, solicited }: RouteSession, info: RouteInfo): void {
    const name = ownNameOf(peer);
    const host = info.url === "" ? (solicited?.url.host ?? remote.ip) : info.host;
    const address = authority(host, info.port);
    const isSame = (entry: Entry): boolean =>
      entry.id === peer.serverId ||
      (name !== "" && entry.name === name) ||
      (entry.since !== null && entry.address === address);
    const url = this.#entries.find(isSame)?.url ?? null;
    this.#entries = this.#entries.filter((entry) => !isSame(entry));
    this.#entries.push({ id: peer.serverId, name, address, url, since: null, isLeaving: false });
    const absent = this.#entries.filter(({ since }) => since !== null);
    if (absent.length > IMPLICIT_ROUTE_MAX) this.#forget(absent.slice(-1));
    this.update();
  }

  leaving(serverId: string): void {
    for (const entry of this.#entries) if (entry.id === serverId) entry.isLeaving = true;
  }

  /** Call it when the last route to a server has ended. */
  left({ peer, closing, lastActivity }: RouteSession, now: Millis): void {
    const since = closing === "Stale Connection" ? lastActivity : now;
    for (const entry of this.#entries) if (entry.id === peer.serverId) entry.since ??= since;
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
    const known = this.#entries.map(({ name, address, url, since, isLeaving }): ClusterServer => {
      const server = { name: name || hostIn(address), host: hostIn(address), since };
      if (since === null) return { ...server, state: "up" };
      const remote = failing.find((each) => each.server === url);
      return { ...server, state: absence(now - since, isLeaving), ...(remote && { remote }) };
    });
    const unknown = this.#unanswered.map((remote): ClusterServer => {
      const { host } = remote.url;
      const since = remote.outage.since ?? now;
      // A route may be added before its server is started.
      const isAdded = remote.serverId === "" && since - this.core.startedAt > START_MILLIS;
      return { name: host, host, state: absence(now - since, isAdded), since, remote };
    });
    return [...known, ...unknown];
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
    return this.#unconnected.filter(
      (remote) =>
        (remote.ownAddresses.size === 0 || remote.outage.attempts > 0) &&
        !this.#entries.some((entry) => entry.since === null && leadsTo(remote, entry)),
    );
  }

  /** This server's advertised URL is left out, because behind NAT it may be unable to dial itself. */
  get #unconnected(): RouteRemote[] {
    const { routes } = this.core;
    const own = routes.options && authority(routes.options.identity.host, routes.options.identity.port);
    return this.#configured.filter(({ serverId, server }) => !routes.isConnected(serverId) && server !== own);
  }

  /** A route counts only after a failed attempt, because the list may include this server's own URL. */
  get #failing(): RouteRemote[] {
    return this.#unconnected.filter(({ outage }) => outage.attempts > 0);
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

function leadsTo({ serverId, server }: RouteRemote, { id, address }: Entry): boolean {
  return serverId === id || server === address;
}

function absence(absentMillis: Millis, isPlanned: boolean): "away" | "missing" {
  return absentMillis < (isPlanned ? PLANNED_MILLIS : ABSENT_MILLIS) ? "away" : "missing";
}
