// When a new server is ready: when its peer could stop now, and nothing would be lost. Upgrades wait for it.
// See docs/develop/decisions/0044-readiness.md.

import { type Millis, NEVER } from "../lib/clock.ts";
import { regionOf } from "../lib/region-name.ts";
import type { Remote } from "../sessions/dialing/remotes.ts";
import type { LeafRemote } from "../sessions/leaf/remotes.ts";
import type { Failover, Pair } from "../sidecar/failover/failover.ts";
import type { Tunnel } from "../tunnel/tunnel.ts";
import type { GatewayState } from "./gateways/reached-regions.ts";
import type { Leafs } from "./leafs/leafs.ts";
import type { CoreOptions } from "./options.ts";
import type { Routes } from "./routes/routes.ts";

/** How long a standby or a box of a cluster must miss nothing. A region counts as reached when the first of
 *  its servers has dialed, and the others need up to 2 s more: a dial that times out, and the next pause. */
const SETTLE_MILLIS: Millis = 3_000;

const REVIEW_MILLIS: Millis = 100;
const NAMED_MAX = 3;

interface Parts {
  readonly failover: Failover;
  readonly pair: Pair | null;
  readonly leafs: Leafs | null;
  readonly routes: Routes;
  readonly tunnel: Tunnel | null;
  readonly gateways: GatewayState | null;
  readonly options: Pick<CoreOptions, "credentialsFiles">;
  now(): Millis;
}

export class Readiness {
  /** It stays ready: a later outage hits both servers, and must not take both out of a load balancer. */
  #isReady = false;
  #completeSince: Millis = NEVER;
  #reviewAt: Millis = 0;

  constructor(private readonly core: Parts) {}

  tick(now: Millis): void {
    if (now < this.#reviewAt) return;
    this.#reviewAt = now + REVIEW_MILLIS;
    this.whyNot();
  }

  /** Returns what this server waits for; null if it is ready, or has ever been. */
  whyNot(): string | null {
    if (this.#isReady) return null;
    const now = this.core.now();
    const missing = this.missing();
    this.#completeSince = missing === null ? Math.min(this.#completeSince, now) : NEVER;
    if (missing !== null) return missing;
    const { pair, gateways, routes } = this.core;
    const isBoxOfCluster = gateways !== null && routes.remotes.all.size > 0;
    const mustSettle = pair?.isForwarding === false || isBoxOfCluster;
    this.#isReady = !mustSettle || now - this.#completeSince >= SETTLE_MILLIS;
    return this.#isReady ? null : "connected; waiting a moment for all servers of the other regions";
  }

  /** Returns what a new server would wait for in the present state; null for nothing. */
  missing(): string | null {
    const { pair, tunnel } = this.core;
    if (tunnel !== null && tunnel.cluster.state !== "connected")
      return `not connected to the cluster${detail(tunnel.cluster)}`;
    return this.#whyNoCluster() ?? (pair === null ? this.#behindBoxes() : this.#behindPeer(pair));
  }

  #whyNoCluster(): string | null {
    const { pair, failover, options } = this.core;
    const hubs = this.#hubs;
    // Only the file of an account can be compared with the peer: not a folder, or the file for `inspect`.
    const unusable = options.credentialsFiles?.find(
      ({ account, fault }) => fault !== null && (account === null || hubs.length === 0),
    );
    if (unusable !== undefined) return unusable.fault;
    if (hubs.length === 0) return null;
    const conflict = failover.conflicts.problem;
    if (conflict !== null) return conflict;
    // A connection that does not forward counts in a pair, or if it waits for another server on purpose.
    const isWaiting = failover.hubs.values().some((hub) => pair !== null || hub.conflict?.problem === null);
    const isConnected = isWaiting || hubs.some(({ session }) => session?.ready === true);
    return isConnected ? null : `not connected to the cluster${detail(hubs[0])}`;
  }

  /** A region dials only one box of a cluster, but each box dials every region. */
  #behindBoxes(): string | null {
    const { gateways, routes } = this.core;
    if (gateways === null) return null;
    const dialed = gateways.outbounds.filter(({ confirmed }) => confirmed);
    const down = new Set(gateways.options.remotes.map(({ name }) => regionOf(name)));
    for (const { gateway } of dialed) down.delete(regionOf(gateway));
    for (const { serverName, regionServers } of routes.servers) {
      const region = regionServers.map(regionOf).find((name) => down.has(name));
      if (region !== undefined)
        return `missing what "${serverName}" has: region ${region}${this.#whyDown(region)}`;
    }
    return null;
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
      ...behind.regions.map((region) => `region ${region}${this.#whyDown(region)}`),
      ...behind.accounts.map(
        (account) => `account ${account}${detail(hubs.get(account)) || this.#fileFault(account)}`,
      ),
    ];
    if (missing.length === 0) return null;
    const more = missing.length > NAMED_MAX ? `, and ${missing.length - NAMED_MAX} more` : "";
    return `missing what "${peer.name}" has: ${missing.slice(0, NAMED_MAX).join(", ")}${more}`;
  }

  /** Why a region is not connected in both directions. */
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

function detail(remote: Remote<unknown, string> | undefined): string {
  return remote === undefined || remote.lastError === "" ? "" : ` (${remote.name}: ${remote.lastError})`;
}
