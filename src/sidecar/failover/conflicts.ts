// Keeps a new connection to the cluster out while a *conflicting server* forwards its account: a sidecar that
// shares a region with this server, but is not its peer. That is a mistake in the gateway names.
//
// Such servers have no key of each other, so only replies to probes count. This file elects nothing. If the
// conflicting server falls silent, or if both already forward, fence.ts removes one of them like any rival.

import type { Millis } from "../../lib/clock.ts";
import { arePeers, namesServer, regionOf } from "../../lib/region-name.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
import type { Election } from "./election.ts";
import type { FailoverHost } from "./host.ts";
import type { Claim, Hub } from "./hub.ts";
import { DOUBT_MILLIS, FAILOVER_TIMEOUT_MILLIS, HEARTBEAT_MILLIS } from "./times.ts";

/** Time for a reply, if the hub's snapshot of interest leaves it open whether there is a conflict. */
const REPLY_MILLIS: Millis = 250;

/** Time in which a server that has left the cluster withdraws the cluster's interest from its gateways. */
const WITHDRAW_MILLIS: Millis = 500;

export class Conflicts {
  constructor(
    private readonly host: FailoverHost,
    private readonly election: Election,
    private readonly hubs: ReadonlyMap<HubSession, Hub>,
  ) {}

  /** Whether a new connection may take part in the election. Call it often until it returns true. */
  admits(hub: Hub, now: Millis): boolean {
    const { session } = hub;
    if (!session.isStandby) return false;
    const claims = this.#claimsAt(hub, now);
    // A subscription stays when its author freezes, or when a client has copied it.
    const alive = claims.find(
      ({ hasReplied, unansweredProbes }) =>
        hasReplied && unansweredProbes * DOUBT_MILLIS <= FAILOVER_TIMEOUT_MILLIS,
    );
    const probeMillis = alive === undefined ? HEARTBEAT_MILLIS : DOUBT_MILLIS;
    if (claims.length > 0 && now - hub.probedAt >= probeMillis) hub.probe(now);
    if (alive !== undefined) this.#record(hub, alive.gateway, now);
    if (hub.conflict !== null && now < hub.conflict.seenAt + WITHDRAW_MILLIS) return false;
    // A hub sends a user with permissions no existing presence subscriptions, but it passes on replies.
    const mayHaveConflict = claims.length > 0 || session.hasPermissions || session.entry.wasFenced;
    return now >= session.snapshotAt + (mayHaveConflict ? REPLY_MILLIS : 0);
  }

  /** A server of another region has one connection for our gateway name. If the conflicting server has the
   *  same name, that connection must lead there. */
  redirectRegions(): void {
    const { name } = this.host;
    const isOther = ({ isAdmitted, conflict }: Hub): boolean => !isAdmitted && conflict?.gateway !== name;
    if (this.problem === null || this.hubs.values().some(isOther)) return;
    for (const inbound of this.host.inbounds()) inbound.close("Cluster Name Conflict");
  }

  /** The mistake for which this server forwards no account at all, and what to do; else null. A leaf node can
   *  pose as a conflicting server in its own account, which must not make the whole server unhealthy. */
  get problem(): string | null {
    const hubs = [...this.hubs.values()].filter(({ regions }) => regions.length > 0);
    return hubs.every(({ conflict }) => conflict?.problem != null)
      ? (hubs[0]?.conflict?.problem ?? null)
      : null;
  }

  /** The accounts that a mistake keeps out, and what to do. */
  *problems(): Iterable<{ readonly account: string; readonly reason: string }> {
    for (const { session, conflict } of this.hubs.values())
      if (conflict?.problem != null) yield { account: session.options.account, reason: conflict.problem };
  }

  /** Returns the gateway name of the server that keeps this account out; "" for none. */
  serverIn(account: string): string {
    return (
      this.hubs.values().find(({ session }) => session.options.account === account)?.conflict?.gateway ?? ""
    );
  }

  /** Conflicting servers that no fence has removed. They are at another cluster, which leaf nodes join to
   *  ours. */
  *unfenced(now: Millis): Iterable<{ readonly account: string; readonly gateway: string }> {
    for (const hub of this.hubs.values()) {
      if (!hub.session.ready || now - hub.fence.rivalSince < FAILOVER_TIMEOUT_MILLIS) continue;
      const rival = this.#claimsAt(hub, now).find(({ hasReplied, isFenced }) => hasReplied && !isFenced);
      if (rival !== undefined) yield { account: hub.session.options.account, gateway: rival.gateway };
    }
  }

  #claimsAt(hub: Hub, now: Millis): Claim[] {
    return hub.claims.filter(
      ({ gateway, presence }) => !this.election.mayBePeer(gateway, now) && hub.sharesRegion(presence),
    );
  }

  #record(hub: Hub, gateway: string, now: Millis): void {
    if (hub.conflict?.gateway === gateway) {
      hub.conflict.seenAt = now;
      return;
    }
    const { session } = hub;
    const own = this.host.name;
    const who = gateway === own ? `Another server named "${own}"` : `"${gateway}"`;
    const fact = `${who} forwards the messages of this cluster`;
    // The servers of a cluster share their name, and reach the hub through the one that forwards.
    const isIntended = gateway === own && this.host.isClustered();
    const region = namesServer(own) || !namesServer(gateway) ? stemOf(own) : regionOf(gateway);
    const advice = arePeers(own, gateway)
      ? "stop one of the three sidecars of this region"
      : `write gateway.name "${region}/1" on one and "${region}/2" on the other`;
    const problem = isIntended ? null : `${fact}, so this server forwards none: ${advice}`;
    const isNew =
      problem !== null && this.hubs.values().every(({ conflict }) => conflict?.problem !== problem);
    if (isNew) this.host.log.error(problem, { kind: "leaf", account: session.options.account });
    hub.conflict = { gateway, seenAt: now, problem };
    session.host.remotes.standsBy(session, problem ?? fact, now);
  }
}

/** Guesses the region in a name like `east/1`, `east-1` or `east-gw-1`. */
function stemOf(gateway: string): string {
  return namesServer(gateway) ? regionOf(gateway) : gateway.replace(/(?<=.)(-gw)?-\d+$/, "");
}
