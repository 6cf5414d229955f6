// Decides which servers are missing: those of other regions, those of our own cluster, and edge servers. The
// problems, /statusz, the metrics, the log and readiness all read the result. It never affects what the
// server forwards. Decision 74 has the reasons.

import { urlKey } from "../../connection/gateway/options.ts";
import type { LinkFault } from "../../connection/session/close.ts";
import type { ListenerKind } from "../../connection/tls/settings.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import { isSidecarLogin, namesServer, regionOf } from "../../lib/region-name.ts";
import { authority } from "../../lib/system-error.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import { type PeerChanges, peerText } from "../../protocol/route-peers.ts";
import type { ConfiguredUsers } from "../auth/configured-users.ts";
import type { GatewayRemote } from "../gateway/remotes.ts";
import type { LeafOptions } from "../leaf/options.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { GatewayState } from "../peers/reached-regions.ts";
import { dialedGateways, regionStates } from "../peers/region-states.ts";
import type { Routes } from "../peers/routes.ts";
import type { RouteSession } from "../route/session.ts";
import { ClusterLinks } from "./cluster-links.ts";
import { type ClusterServer, ClusterServers } from "./cluster-servers.ts";
import { ConnectedPeers } from "./connected-peers.ts";
import { EdgeServers } from "./edge-servers.ts";
import { RECONNECT_MILLIS, RegionServers } from "./region-servers.ts";
import { hostIn, ownNameOf, type ServerState } from "./server-state.ts";

const UPDATE_MILLIS: Millis = 1_000;

/** A refused server dials again within this time, even if it backs off. */
const REFUSAL_MILLIS: Millis = 35_000;

/** The errors of a TLS handshake that a port scanner or a health check does not cause. */
const TLS_MISTAKE = /certificate|ALERT|unknown_ca|no TLS/i;

/** How the parser's error quotes the start of a TLS handshake. */
const CLIENT_HELLO = 'at byte 0, near "\\u0016\\u0003';

interface KnownServersCore {
  readonly options: {
    readonly client: { readonly serverId: string; readonly serverName: string; readonly host: string };
    readonly leaf: LeafOptions | null;
  };
  readonly startedAt: Millis;
  readonly accounts: NameTable;
  readonly users: ConfiguredUsers;
  readonly gateways: GatewayState | null;
  readonly routes: Routes;
  readonly pair: object | null;
  readonly operator: object | null;
  now(): Millis;
}

export class KnownServers {
  readonly cluster: ClusterServers;
  readonly links: ClusterLinks;
  readonly edges = new EdgeServers();
  readonly peers: ConnectedPeers;
  /** The remote clusters by gateway name. */
  readonly #regions = new Map<string, RegionServers>();
  /** When each other region was last connected, including those that consist of sidecars. */
  readonly #upAt = new Map<string, Millis>();
  /** The latest login that our gateway port has refused, by the region that it named. A failed TLS handshake
   *  names none, and has the key "". Anyone can cause an entry, so it only explains an outage, and is no
   *  problem by itself. */
  readonly #refusals = new Map<string, LinkFault & { readonly at: Millis }>();
  #updatesAt: Millis = 0;
  /** The accounts with which the absent edge servers were last compared. */
  #users: ConfiguredUsers | null = null;

  constructor(private readonly core: KnownServersCore) {
    this.cluster = new ClusterServers(core);
    this.links = new ClusterLinks(core);
    this.peers = new ConnectedPeers(core);
  }

  // ---- called by the connections ----

  leafConnected({ id, solicited, account, peer, remote }: LeafSession): void {
    if (solicited || isSidecarLogin(peer.cluster, peer.serverName)) return;
    const names = { id: peerText(peer.serverId), name: ownNameOf(peer), address: remote.ip };
    this.peers.add({
      connection: id,
      kind: "edge",
      scope: peerText(this.core.accounts.text(account)),
      ...names,
    });
  }

  leafRefused(asked: LeafConnect, host: string): void {
    const { serverId, name: serverName, lang, gateway } = asked;
    // Only a server's CONNECT has an id. Clients and gateways that have dialed the wrong port do not count.
    if (serverId === "" || lang !== "" || gateway !== "" || isSidecarLogin(asked.cluster, serverName)) return;
    const login = { host, name: ownNameOf({ serverId, serverName }), account: this.#accountOf(asked) };
    if (this.reportsEdges) this.edges.loginFailed(login, this.core.now());
  }

  leafEnded(session: LeafSession, now: Millis): void {
    this.peers.remove(session, now);
    if (!session.solicited && session.lastError.includes(CLIENT_HELLO))
      this.handshakeFailed("leaf", session.remote.ip, "this port has no TLS");
  }

  gatewayRefused(gateway: string, host: string, fault: LinkFault): void {
    const region = regionOf(gateway);
    const isKnown = [gateway, region].some((name) => this.core.gateways?.remotes.all.has(name));
    const why = `logins from ${host} fail here: ${peerText(fault.why)}`;
    if (isKnown || gateway === "")
      this.#refusals.set(region, { reason: fault.reason, why, at: this.core.now() });
  }

  handshakeFailed(kind: ListenerKind, host: string, error: string): void {
    // Anything may cause a timeout, so it counts only from where an edge server is expected.
    const isExpected = kind === "leaf" && error.endsWith("timeout") && this.edges.isAbsentAt(host);
    if (!isExpected && !TLS_MISTAKE.test(error)) return;
    // An alert about a certificate comes from the peer, so it is about ours.
    const isOurs = /ALERT.*(CERTIFICATE|UNKNOWN_CA)/.test(error);
    const why = `TLS handshake error: ${isOurs ? "the peer refuses our certificate" : peerText(error)}`;
    const fault = { reason: "TLS Handshake Failure", why } as const;
    if (kind === "gateway") this.gatewayRefused("", host, fault);
    else if (kind === "leaf" && this.reportsEdges)
      this.edges.loginFailed({ host, name: "", account: null, fault }, this.core.now());
  }

  #accountOf({ user, nkey }: LeafConnect): string | null {
    const { users, options } = this.core;
    const account = users.leafAccountOf(options.leaf?.listen?.authorization ?? null, nkey || user);
    return account === null ? null : peerText(account);
  }

  changesReceived(route: RouteSession, changes: PeerChanges, now: Millis): void {
    this.peers.received(route, changes, now);
    if (changes.links !== null && route.peer.isIsthmus) this.links.received(route, changes.links);
    if (changes.routes !== null && route.peer.isIsthmus) this.cluster.routesReceived(route, changes.routes);
    for (const name of changes.dismissed) this.#dismissHere(name);
  }

  tick(now: Millis): void {
    if (now < this.#updatesAt) return;
    this.#updatesAt = now + UPDATE_MILLIS;
    const isComplete = this.peers.isComplete(now);
    this.cluster.tick(now);
    for (const [region, { at }] of this.#refusals)
      if (now - at >= REFUSAL_MILLIS) this.#refusals.delete(region);
    this.#updateInbounds(now);
    this.peers.share(now);
    this.links.share();
    this.#updateRegions(isComplete, now);
    this.#updateEdges(isComplete, now);
  }

  #updateEdges(isComplete: boolean, now: Millis): void {
    const { edges, peers, core } = this;
    const changes = peers.takeEdgeChanges();
    edges.update(changes, now);
    if (changes.left.length > 0 || this.#users !== core.users) {
      this.#users = core.users;
      const removed = new Map<string, boolean>();
      const isRemoved = (account: string): boolean => this.#isRemoved(account);
      edges.forgetAbsent(
        ({ account }) => account !== null && removed.getOrInsertComputed(account, isRemoved),
      );
    }
    edges.review(now);
    // An edge server that has left may now be connected to a server that does not tell us.
    if (!isComplete || !this.reportsEdges) edges.forgetAbsent(() => true);
  }

  /** The edge servers of a removed account cannot return. An operator's accounts are loaded only on demand,
   *  and a shortened name cannot be looked up. */
  #isRemoved(account: string): boolean {
    const { operator, users, accounts } = this.core;
    return operator === null && !/[\\…]/.test(account) && !users.own.has(accounts.idOf(account));
  }

  /** The edge servers of a pair of sidecars move to the other sidecar at each failover. */
  get reportsEdges(): boolean {
    return this.core.pair === null && this.core.options.leaf?.listen?.reportsMissing === true;
  }

  #updateInbounds(now: Millis): void {
    for (const session of this.core.gateways?.inbounds ?? []) {
      const { id, ready, disconnectedAt, gateway, peer, remote } = session;
      if (!ready || disconnectedAt !== NEVER) this.peers.remove(session, now);
      else if (!this.peers.has(session)) {
        const address = peerText(peer.url) || authority(remote.ip, remote.port);
        const names = { id: peerText(peer.serverId), name: ownNameOf(peer), address };
        this.peers.add({ connection: id, kind: "gateway", scope: peerText(gateway), ...names });
      }
    }
  }

  #updateRegions(isComplete: boolean, now: Millis): void {
    const remotes = this.core.gateways?.remotes.all;
    if (remotes === undefined) return;
    for (const name of this.#regions.keys()) if (!remotes.has(name)) this.#regions.delete(name);
    const states = regionStates(this.core);
    for (const region of this.#upAt.keys()) if (!states.has(region)) this.#upAt.delete(region);
    for (const [region, { state }] of states) if (state === "up") this.#upAt.set(region, now);
    const connected = Map.groupBy(this.peers.gateways, ({ scope }) => scope);
    for (const [name, { listed, session }] of remotes) {
      if (namesServer(name)) continue;
      const sighting = {
        isUp: states.get(name)?.state === "up",
        listed: isComplete ? listed : null,
        hasReports: session?.peer.hasReports === true,
        connected: connected.get(peerText(name)) ?? [],
      };
      this.#regions.getOrInsertComputed(name, () => new RegionServers()).update(sighting, now);
    }
  }

  // ---- called by monitoring ----

  /** Returns the servers of another region, sorted by name. */
  ofRegion(region: string): ServerState[] {
    const states = this.#regions.get(region)?.states(this.core.now()) ?? [];
    const shown = states.map((server): ServerState => {
      const isUnseen = server.state === "cut off" && this.#mayBeUnseen(region, server.since!);
      return isUnseen ? { ...server, state: "unseen" } : server;
    });
    return [...shown, ...this.#sidecarsOf(region)].sort(byName);
  }

  edgeStates(): ReturnType<EdgeServers["states"]> {
    const now = this.core.now();
    return this.edges.states(now, this.cluster.unseenSince(now) !== NEVER);
  }

  /** Why the servers of a region fail to log in here; undefined if none has failed recently. */
  refusalOf(region: string): LinkFault | undefined {
    return this.#refusals.get(region) ?? this.#refusals.get("");
  }

  /** Whether a region that we reach has no connection to us, but may have one to an absent box. */
  isUnseen(region: string): boolean {
    const { gateways } = this.core;
    const isDialed = gateways !== null && [...dialedGateways(gateways)].map(regionOf).includes(region);
    if (!isDialed || this.isReconnecting(region)) return false;
    return this.#mayBeUnseen(region, this.#upAt.get(region) ?? this.core.now());
  }

  /** Names the regions and servers whose messages do not arrive, and that may be connected to such a box. */
  unseen(): string[] {
    const isUnseen = ({ state }: ServerState): boolean => state === "unseen";
    const ofRegions = [...regionStates(this.core)].flatMap(([region, { state }]) => {
      if (state !== "up") return this.isUnseen(region) ? [peerText(region)] : [];
      return this.ofRegion(region).flatMap((server) => (isUnseen(server) ? server.name : []));
    });
    return [...ofRegions, ...this.edgeStates().absent.flatMap((edge) => (isUnseen(edge) ? edge.name : []))];
  }

  /** A missing route explains neither what was missing before it, nor what we refuse ourselves. */
  #mayBeUnseen(region: string, since: Millis): boolean {
    const lostAt = this.cluster.unseenSince(this.core.now());
    return since >= lostAt - 2 * UPDATE_MILLIS && this.refusalOf(region) === undefined;
  }

  /** Returns this server and the others of its cluster or pair, sorted by name. */
  ofCluster(): ClusterServer[] {
    const { options, routes, gateways } = this.core;
    const identity = gateways?.options.identity;
    const { host } = identity ?? routes.options?.identity ?? options.client;
    const name = identity && namesServer(identity.gateway) ? identity.gateway : ownNameOf(options.client);
    const own: ServerState = { name: name || host, host, state: "up", since: null };
    const peer = identity === undefined ? [] : this.#sidecarsOf(regionOf(identity.gateway));
    return [own, ...peer, ...this.cluster.states(this.core.now())].sort(byName);
  }

  /** Each sidecar of a pair is a gateway of its own, which we dial and report like any other. */
  #sidecarsOf(region: string): ServerState[] {
    const remotes = [...(this.core.gateways?.remotes.all.values() ?? [])];
    return remotes.filter(({ name }) => namesServer(name) && regionOf(name) === region).map(sidecarState);
  }

  /** Whether the region was connected a moment ago, and another server at either end is about to take over
   *  from one that has stopped. A server that has just joined a cluster assumes so, because it has yet to
   *  learn which regions are connected to the others. */
  isReconnecting(region: string): boolean {
    const { gateways, routes, startedAt } = this.core;
    const isClustered = routes.options !== null;
    const hasOthers = isClustered || (gateways?.remotes.all.get(region)?.listed?.length ?? 0) > 1;
    const upAt = this.#upAt.get(region) ?? (isClustered ? startedAt : Number.NEGATIVE_INFINITY);
    return hasOthers && this.core.now() - upAt < RECONNECT_MILLIS;
  }

  /** Makes all servers of the cluster forget the absent servers with this name or host. Returns their region,
   *  which is "" for an edge server, or null if this server knows none. */
  dismiss(nameOrHost: string): string | null {
    const region = this.#dismissHere(nameOrHost);
    if (region !== null) this.peers.shareDismissal(nameOrHost);
    return region;
  }

  #dismissHere(name: string): string | null {
    if (name === "") return null;
    const own = this.core.routes.options?.identity.cluster ?? "";
    const regions = [
      ...[...this.#regions].filter(([, servers]) => servers.dismiss(name)).map(([region]) => region),
      ...(this.cluster.dismiss(name) ? [own] : []),
      ...(this.edges.dismiss(name) ? [""] : []),
    ];
    return regions[0] ?? null;
  }
}

function sidecarState({ name, urls, session, outage }: GatewayRemote): ServerState {
  const [url] = urls.all;
  const server = { name: peerText(name), host: url === undefined ? "" : hostIn(urlKey(url)) };
  const isUp = session?.confirmed === true && session.disconnectedAt === NEVER;
  return isUp ? { ...server, state: "up", since: null } : { ...server, state: "away", since: outage.since };
}

function byName(one: ServerState, other: ServerState): number {
  return one.name.localeCompare(other.name, "en", { numeric: true });
}
