// Keeps a new connection to the cluster from forwarding while a *conflicting server* forwards its account: a
// sidecar that shares a region with this server, but is not its peer. That is a mistake in the gateway names,
// unless the sidecar belongs to another pair of our region, from which the account is moving to ours.
//
// Such servers do not know each other's MAC key, so they detect each other only by replies to probes. This
// file elects nothing. If the conflicting server falls silent, or if both already forward, fence.ts removes
// one of them like any rival.

import type { Millis } from "../../../lib/clock.ts";
import { areInOtherPairs } from "../../../lib/pair-name.ts";
import { arePeers, namesServer, regionOf } from "../../../lib/region-name.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import type { FailoverCore } from "./core.ts";
import type { Election } from "./election.ts";
import type { Claim, Hub } from "./hub.ts";
import { FAILOVER_TIMEOUT_MILLIS, HEARTBEAT_MILLIS, SUSPECT_MILLIS } from "./times.ts";

/** How long a new connection waits for a probe reply before it is admitted. It waits only if the hub's
 *  snapshot of interest does not rule out a conflicting server. */
const REPLY_MILLIS: Millis = 250;

/** The time that a conflicting server needs, after it has left the cluster, to withdraw the cluster's
 *  interest from its gateways. */
const WITHDRAW_MILLIS: Millis = 500;

export class Conflicts {
  constructor(
    private readonly core: FailoverCore,
    private readonly election: Election,
    private readonly hubs: ReadonlyMap<HubSession, Hub>,
  ) {}

  /** Whether a new connection may take part in the election. Call it often until it returns true. */
  admits(hub: Hub, now: Millis): boolean {
    const { session } = hub;
    if (!session.isStandby) return false;
    const claims = this.#claimsAt(hub, now);
    // Require a recent reply: a presence subscription remains if its server freezes or a client copies it.
    const alive = claims.find(
      ({ hasReplied, unansweredProbes }) =>
        hasReplied && unansweredProbes * SUSPECT_MILLIS <= FAILOVER_TIMEOUT_MILLIS,
    );
    const probeMillis = alive === undefined ? HEARTBEAT_MILLIS : SUSPECT_MILLIS;
    if (claims.length > 0 && now - hub.probedAt >= probeMillis) hub.probe(now);
    if (alive !== undefined) this.#record(hub, alive.gateway, now);
    if (hub.conflict !== null && now < hub.conflict.seenAt + WITHDRAW_MILLIS) return false;
    // If our user has permissions, the hub does not send us existing presence subscriptions, so an empty
    // `claims` proves nothing. The hub still passes on replies to probes, so wait for one.
    const mayHaveConflict = claims.length > 0 || session.rights.hasPermissions || session.entry.wasFenced;
    if (!mayHaveConflict) return true;
    // Another pair shares our host, and may be slow to reply just because this process is starting.
    const isMoving = claims.some(({ gateway }) => areInOtherPairs(this.core.name, gateway));
    return this.core.readUntil() >= session.snapshotAt + (isMoving ? FAILOVER_TIMEOUT_MILLIS : REPLY_MILLIS);
  }

  /** Closes our inbound gateway connections if a conflicting server has our gateway name. A server of another
   *  region keeps only one connection for each gateway name, and that connection must lead to the conflicting
   *  server, which forwards, not to us. */
  redirectRegions(): void {
    const { name } = this.core;
    const isOther = ({ isAdmitted, conflict }: Hub): boolean => !isAdmitted && conflict?.gateway !== name;
    if (this.problem === null || this.hubs.values().some(isOther)) return;
    for (const inbound of this.core.inbounds()) inbound.close("Cluster Name Conflict");
  }

  /** The configuration error, with advice, if every account is blocked by a conflicting server; otherwise
   *  null. A conflict in only some accounts must not make the whole server unhealthy, because a leaf node can
   *  fake one in its own account. */
  get problem(): string | null {
    const hubs = [...this.hubs.values()].filter(({ regions }) => regions.length > 0);
    return hubs.every(({ conflict }) => conflict?.problem != null)
      ? (hubs[0]?.conflict?.problem ?? null)
      : null;
  }

  /** The accounts that are not forwarded because of a wrong gateway name, each with advice. */
  *problems(): Iterable<{ readonly account: string; readonly reason: string }> {
    for (const { session, conflict } of this.hubs.values())
      if (conflict?.problem != null) yield { account: session.options.account, reason: conflict.problem };
  }

  /** The accounts that wait until another pair of our region stops forwarding them. */
  withOtherPairs(): { readonly account: string; readonly reason: string }[] {
    const { name } = this.core;
    return [...this.hubs.values()].flatMap(({ session, conflict }) => {
      if (conflict === null || !areInOtherPairs(name, conflict.gateway)) return [];
      const reason = `"${conflict.gateway}" still forwards this account, so "${name}" does not`;
      return [{ account: session.options.account, reason }];
    });
  }

  /** Returns the gateway name of the conflicting server that forwards this account; "" for none. */
  serverIn(account: string): string {
    return (
      this.hubs.values().find(({ session }) => session.options.account === account)?.conflict?.gateway ?? ""
    );
  }

  /** Conflicting servers that fencing could not remove. They are connected to another cluster, which is
   *  joined to ours by leaf nodes. */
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
    const own = this.core.name;
    const who = gateway === own ? `Another server named "${own}"` : `"${gateway}"`;
    const fact = `${who} forwards the messages of this cluster`;
    // Clustered Isthmus servers share a gateway name on purpose, and reach the hub through one of them.
    const isIntended = gateway === own && this.core.isClustered();
    const region = namesServer(own) || !namesServer(gateway) ? stemOf(own) : regionOf(gateway);
    const advice = arePeers(own, gateway)
      ? "stop one of the three sidecars of this region"
      : `set gateway.name to "${region}/1" on one and "${region}/2" on the other`;
    const problem =
      isIntended || areInOtherPairs(own, gateway) ? null : `${fact}, so this server forwards none: ${advice}`;
    const isNew =
      problem !== null && this.hubs.values().every(({ conflict }) => conflict?.problem !== problem);
    if (isNew) this.core.log.error(problem, { kind: "leaf", account: session.options.account });
    hub.conflict = { gateway, seenAt: now, problem };
    session.host.remotes.standsBy(session, problem ?? fact, now);
  }
}

/** Guesses the region in a name like `east/1`, `east-1` or `east-gw-1`. */
function stemOf(gateway: string): string {
  return namesServer(gateway) ? regionOf(gateway) : gateway.replace(/(?<=.)(-gw)?-\d+$/, "");
}
