// Decides when a new server is ready, which means that the server's peer (the other sidecar, or another
// server of the cluster) could stop now without any loss. Upgrades wait for this. See
// docs/develop/decisions/0044-readiness.md.

import type { Remote } from "../connection/dialing/remotes.ts";
import { urlKey } from "../connection/gateway/options.ts";
import type { DownReason } from "../connection/session/close.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { isOwnRegion, regionOf } from "../lib/region-name.ts";
import { OWN_CLUSTER } from "../router/known-servers/cluster-links.ts";
import type { KnownServers } from "../router/known-servers/known-servers.ts";
import type { LeafRemote } from "../router/leaf/hub-session.ts";
import type { Leafs } from "../router/peers/leafs.ts";
import type { GatewayState } from "../router/peers/reached-regions.ts";
import { dialedGateways, regionStates } from "../router/peers/region-states.ts";
import type { Routes } from "../router/peers/routes.ts";
import { peerWithOtherRules, type RulesDigest } from "../router/peers/rules-digest.ts";
import type { Failover, Pair } from "../router/sidecar/failover/failover.ts";
import type { CoreOptions } from "./options.ts";

/** How long a standby, or a clustered server with gateways, must have had all its connections before it is
 *  ready. The wait is needed because a region counts as reached as soon as its first server has dialed us.
 *  The region's other servers may need up to 2 s more: one dial that times out, and the pause after it. */
const SETTLE_MILLIS: Millis = 3_000;

/** The states of a route that suggest a running box at its other end, or that do not tell yet. A connection
 *  that merely closes is not among them, because a proxy accepts connections for a stopped box too. */
const MAY_BE_RUNNING: readonly DownReason[] = [
  "Not Connected Yet",
  "TLS Handshake Failure",
  "Authentication Failure",
  "Cluster Name Conflict",
];

const REVIEW_MILLIS: Millis = 100;
/** The maximum number of missing connections that an explanation names. */
const NAMED_MAX = 3;

interface Dependencies {
  readonly failover: Failover;
  readonly pair: Pair | null;
  readonly leafs: Leafs | null;
  readonly routes: Routes;
  readonly gateways: GatewayState | null;
  readonly knownServers: Pick<KnownServers, "cluster" | "links">;
  readonly rulesDigest: RulesDigest;
  readonly options: Pick<CoreOptions, "credentialsFiles">;
  now(): Millis;
}

export class Readiness {
  /** Whether this server has ever been ready. It is never reset, because a later outage, such as the loss of
   *  the cluster, would affect both servers of the region. A load balancer would then remove both. */
  #isReady = false;
  #completeSince: Millis = NEVER;
  #reviewAt: Millis = 0;

  constructor(private readonly core: Dependencies) {}

  tick(now: Millis): void {
    if (now < this.#reviewAt) return;
    this.#reviewAt = now + REVIEW_MILLIS;
    this.whyNot();
  }

  /** Returns what this server is waiting for, or null once it has become ready. */
  whyNot(): string | null {
    if (this.#isReady) return null;
    const now = this.core.now();
    const missing = this.#behind() ?? this.#refused();
    this.#completeSince = missing === null ? Math.min(this.#completeSince, now) : NEVER;
    if (missing !== null) return missing;
    const { pair, gateways, routes } = this.core;
    const isClustered = gateways !== null && routes.remotes.all.size > 0;
    const mustSettle = pair?.isForwarding === false || isClustered;
    this.#isReady = !mustSettle || now - this.#completeSince >= SETTLE_MILLIS;
    return this.#isReady ? null : "connected; waiting a moment for all servers of the other regions";
  }

  /** Returns the first requirement for readiness that is not met now, or null if all are met. Unlike
   *  whyNot(), it keeps checking after the server has become ready. It also needs another server to confirm
   *  each outage, which a load balancer cannot wait for: the first server to start has nobody to ask. */
  missing(): string | null {
    return this.#behind() ?? (this.#awaitsAccounts ? null : this.#unconfirmed());
  }

  #behind(): string | null {
    const { pair } = this.core;
    if (this.#awaitsAccounts) return this.#whyNoCluster();
    return this.#whyNoCluster() ?? (pair === null ? this.#behindCluster() : this.#behindPeer(pair));
  }

  /** A new pair gets its accounts only when a rolling update has reached the old pair's active server. */
  get #awaitsAccounts(): boolean {
    const waiting = this.core.failover.conflicts.withOtherPairs().length;
    return waiting > 0 && waiting === this.#hubs.length;
  }

  /** Returns an explanation if this server is a standby whose rules differ from the active server's; else
   *  null. Unlike `#isReady`, the result can change back at any time. That is safe because only the standby
   *  is affected, never both servers. */
  otherRules(): string | null {
    const { pair, gateways, rulesDigest } = this.core;
    if (pair === null || pair.election.role !== "standby") return null;
    const active = peerWithOtherRules(pair, rulesDigest.of(gateways!.options), this.core.now());
    const remedy = "give both servers the same rules, and reload them";
    return active && `its rules for regions differ from those of "${active}", which is active; ${remedy}`;
  }

  #whyNoCluster(): string | null {
    const { pair, failover, options } = this.core;
    const hubs = this.#hubs;
    // Two kinds of unusable credentials prevent readiness here: a folder or `inspect` file, which belongs to
    // no account, and any file if there is no remote at all. The file of a single account is otherwise left
    // to #behindPeer(), which reports it only if the peer has that account.
    const unusable = options.credentialsFiles?.find(
      ({ account, fault }) => fault !== null && (account === null || hubs.length === 0),
    );
    if (unusable !== undefined) return unusable.fault;
    if (hubs.length === 0) return null;
    const conflict = failover.conflicts.problem;
    if (conflict !== null) return conflict;
    // A connection that does not forward still counts as connected in two cases: this server is one of a
    // pair, or another server of our cluster forwards the account by design.
    const isWaiting = failover.hubs.values().some((hub) => pair !== null || hub.conflict?.problem === null);
    const isConnected = isWaiting || hubs.some(({ session }) => session?.ready === true);
    return isConnected ? null : `not connected to the cluster${detail(hubs[0])}`;
  }

  /** Names a listed box or region that another box reaches and this one does not. Only outbound gateway
   *  connections count. Each box dials every region, whereas a region dials only one of the boxes. */
  #behindCluster(): string | null {
    const { routes, knownServers } = this.core;
    const down = this.#undialedRegions.map((region) => [region, this.#describe(region)] as const);
    const [box] = knownServers.cluster.unreached;
    if (box !== undefined) down.push([OWN_CLUSTER, describeRoute(box)]);
    if (down.length === 0) return null;
    for (const route of routes.servers) {
      const report = knownServers.links.reportOf(route);
      // The first report follows the handshake within a second, and the latch must not close before it.
      const isDue = route.peer.isIsthmus && this.core.now() - route.startedAt < SETTLE_MILLIS;
      if (report === undefined && isDue) return `waiting for the report of "${route.peer.serverName}"`;
      const found = report && down.find(([region]) => knownServers.links.isBehind(report, region));
      if (found !== undefined) return `missing connections that "${route.peer.serverName}" has: ${found[1]}`;
    }
    return null;
  }

  /** Names the listed boxes and regions that are down, unless other servers report what they reach. #behind()
   *  has then found that the same ones are down for them too. */
  #unconfirmed(): string | null {
    const { pair, routes, knownServers } = this.core;
    if (this.#isOnlySidecar) return null;
    // A server sends its INFO before it checks our login, and checking a hashed password takes a while.
    const early = routes.servers.find(({ solicited, isMutual }) => solicited !== null && !isMutual);
    if (early !== undefined) return `waiting for "${early.peer.serverName}" to accept the route`;
    const silent = routes.servers.find((route) => knownServers.links.reportOf(route) === undefined);
    if (pair === null ? routes.servers.length > 0 && silent === undefined : pair.behindPeer !== null)
      return null;
    const boxes = knownServers.cluster.unreached;
    const notUp = [...regionStates(this.core)]
      .filter(([, { state, configured }]) => configured && state !== "up")
      .map(([region]) => region);
    // A region that has not dialed this box may well have dialed one to which we have no route.
    const regions = notUp.filter((region) => boxes.length === 0 || this.#undialedRegions.includes(region));
    const down = [...boxes.map(describeRoute), ...regions.map((region) => this.#describe(region))];
    if (down.length === 0) return null;
    const why =
      silent === undefined
        ? "no other server confirms an outage"
        : `it is unknown what "${silent.peer.serverName}" reaches`;
    return `missing connections, and ${why}: ${firstOf(down)}`;
  }

  /** A sidecar that neither lists nor has met another one has no successor to protect, and nobody who could
   *  confirm an outage. */
  get #isOnlySidecar(): boolean {
    const { pair, failover, gateways } = this.core;
    if (!failover.hubs.keys().some(({ isSidecarLink }) => isSidecarLink)) return false;
    const { identity, remotes } = gateways!.options;
    const urls = remotes.flatMap(({ name, urls }) => (isOwnRegion(identity.gateway, name) ? urls : []));
    return (pair?.election.peer ?? null) === null && urls.every((url) => urlKey(url) === identity.url);
  }

  /** Explains why a box without any route is not merely the first to start: another box is running, but the
   *  handshake with it fails. A box that reaches all its regions can serve clients nevertheless. */
  #refused(): string | null {
    const { routes, knownServers } = this.core;
    const [region] = this.#undialedRegions;
    if (routes.servers.length > 0 || region === undefined) return null;
    const box = knownServers.cluster.unreached.find(({ reason }) => MAY_BE_RUNNING.includes(reason));
    return box === undefined ? null : `missing connections: ${describeRoute(box)}, ${this.#describe(region)}`;
  }

  /** The listed regions with a gateway to which this server has no working outbound connection. */
  get #undialedRegions(): string[] {
    const { gateways } = this.core;
    if (gateways === null) return [];
    const [own, dialed] = [gateways.options.identity.gateway, dialedGateways(gateways)];
    const down = [...gateways.remotes.all.values()].filter(
      ({ name, explicit }) => explicit && !dialed.has(name) && !isOwnRegion(own, name),
    );
    return [...new Set(down.map(({ name }) => regionOf(name)))];
  }

  #behindPeer(pair: Pair): string | null {
    const { name, active, third, role } = pair.status;
    const behind = pair.behindPeer;
    if (third === pair.election.name) return `region "${name}" has two other servers`;
    if (role === "candidate" || active === "") return `no server of region "${name}" is active yet`;
    if (behind === null)
      return pair.isForwarding
        ? null
        : `no gateway connection to "${active}", which is active${this.#whyDown(name)}`;
    const hubs = new Map(this.#hubs.map((remote) => [remote.options.account, remote]));
    const peer = pair.election.peer!;
    if (hubs.size === 0 && peer.heartbeat!.accountsUp > 0)
      return `no account is configured, but "${peer.name}" has some; check leafnodes.remotes and its credentials`;
    const missing = [
      ...behind.regions.map((region) => this.#describe(region)),
      ...behind.accounts.map(
        (account) => `account ${account}${detail(hubs.get(account)) || this.#fileFault(account)}`,
      ),
    ];
    return missing.length === 0 ? null : `missing connections that "${peer.name}" has: ${firstOf(missing)}`;
  }

  #describe(region: string): string {
    return `region ${region}${this.#whyDown(region)}`;
  }

  /** Explains why a region is not connected in both directions. */
  #whyDown(region: string): string {
    const remotes = [...this.core.gateways!.remotes.all.values()].filter(
      ({ name }) => regionOf(name) === region,
    );
    const failed = remotes.find(({ lastError }) => lastError !== "");
    if (failed !== undefined || remotes.every(({ session }) => session === null)) return detail(failed);
    return " (it has not dialed this server: check its URL there, and the load balancer)";
  }

  #fileFault(name: string): string {
    const fault = this.core.options.credentialsFiles?.find(({ account }) => account === name)?.fault ?? null;
    return fault === null ? "" : ` (${fault})`;
  }

  get #hubs(): LeafRemote[] {
    return (this.core.leafs?.remotes.ofAccounts ?? []).filter(({ state }) => state !== "disabled");
  }
}

function firstOf(missing: readonly string[]): string {
  const more = missing.length > NAMED_MAX ? `, and ${missing.length - NAMED_MAX} more` : "";
  return missing.slice(0, NAMED_MAX).join(", ") + more;
}

function describeRoute({ name, lastError }: Remote<unknown, string>): string {
  return `route ${name}${lastError === "" ? "" : ` (${lastError})`}`;
}

function detail(remote: Remote<unknown, string> | undefined): string {
  return remote === undefined || remote.lastError === "" ? "" : ` (${remote.name}: ${remote.lastError})`;
}
