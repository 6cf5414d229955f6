// Decides which sidecar forwards the messages between a cluster and the other regions. If two did, each
// message would arrive twice, or loop. This file is the folder's entry point, and core.ts lists what it needs
// from the server.
//
// A connection to the cluster forwards when three things hold:
//   - No sidecar with a conflicting gateway name forwards its account (conflicts.ts).
//   - This server is active. A server without a slash in its gateway name is always active. `east/1` and
//     `east/2` are *peers*, and elect the active one. election.ts has the table of roles and makes the
//     decisions, and pair.ts supplies the inputs and acts on the result.
//   - Any other server that claims the account has been disconnected, or *fenced* (fence.ts).
// A planned change is a failover too. The active server *yields*: it stands down, delivers or drops what it
// has accepted (drain.ts), and only then tells the standby to take over. Before an operator's yield, it looks
// for a backlog that the yield would drop (backlog-check.ts).
//
// Peers send each other heartbeats (peer.ts). When those stop, the cluster is the witness: the active server
// has a presence subscription there, and replies to probes (hub.ts, cluster.ts).
//
// The code follows these rules, which docs/develop/decisions/0016-one-active-server.md explains.
//   1. Fence a server that may still be connected to the cluster before forwarding in its place.
//   2. When heartbeats stop, probe at the cluster.
//   3. A heartbeat echoes our last timestamp, and its age is measured from that timestamp.
//   4. Time in which this process was stalled, or has not read its sockets, does not count as silence of
//      another server.
//   5. Time in which the cluster did not read our probes does not count as silence of the peer.
//   6. After losing all connections to the cluster, forward again only if the peer cannot have taken over.
//   7. A silent server is replaced after 2 s, whatever the load.
//   8. Any client can forge a presence subscription, but not its MAC, whose key is in the heartbeats. A
//      subscription without a valid MAC never makes an active server leave. Probes, and replies without a
//      valid MAC, count only if they arrive in more than one account.
//   9. Compare only the regions and accounts that both servers have configured.
//  10. Peers exchange heartbeats, and neither interest nor messages.
//  11. Do not send the regions their own interest, which the cluster may still hold from the old server.
//  12. Back off exponentially when yields to a better standby repeat for the same cause.
//  13. Input from the cluster is a sign of life. While a PONG is late, the peer confirms that the hub reads.
//  14. A change of role needs no login: a server that stands down keeps the connections that it can.
//  15. A hub whose connections stay open may be silent for 10 s, as long as the peer hears our heartbeats.
//  16. After a failover, leaf nodes log in when the cluster has removed the old server's interest.

import { type Millis, NEVER } from "../../../lib/clock.ts";
import { base62 } from "../../../lib/random.ts";
import { namesServer } from "../../../lib/region-name.ts";
import type { HubEvents, HubSession } from "../../leaf/hub-session.ts";
import { Conflicts } from "./conflicts.ts";
import type { FailoverCore } from "./core.ts";
import { Election } from "./election.ts";
import { Fencing } from "./fence.ts";
import { Hub, type MacKeys } from "./hub.ts";
import { Pair } from "./pair.ts";

export type { FailoverCore, Pair };

const KEY_CHARACTERS = 32;
const REVIEW_MILLIS: Millis = 50;

export class Failover implements HubEvents, MacKeys {
  /** The connections to the cluster that have logged in. */
  readonly hubs = new Map<HubSession, Hub>();
  /** Runs the election with the peer. It is null unless the gateway name has the form `region/server`. */
  readonly pair: Pair | null;
  readonly conflicts: Conflicts;
  readonly #election: Election;
  readonly #fencing: Fencing;
  /** The connections that are not yet admitted, or not yet forwarding without a rival. tick() reviews
   *  them. */
  readonly #unsettled = new Set<Hub>();
  #reviewedAt: Millis = 0;
  #key = "";

  constructor(private readonly core: FailoverCore) {
    const election = new Election(core.name, core.now());
    this.#election = election;
    this.#fencing = new Fencing(core, election, () => this.pair?.stepSoon());
    this.conflicts = new Conflicts(core, election, this.hubs);
    this.pair = namesServer(core.name) ? new Pair(core, election, this.#fencing, this) : null;
  }

  /** The key for our MACs. It is random, and changes with each start of the process. */
  get key(): string {
    this.#key ||= base62(this.core.random, KEY_CHARACTERS);
    return this.#key;
  }

  keyOf(gateway: string): string | null {
    const { peer } = this.#election;
    return peer?.name === gateway ? (peer.heartbeat?.key ?? null) : null;
  }

  // ---- called by connections to the cluster ----

  loggedIn(session: HubSession, now: Millis): void {
    const hub = new Hub(session, this, this.core.random);
    this.hubs.set(session, hub);
    hub.regions = this.core.regionHashes(session.account);
    if (hub.regions.length > 0) {
      this.#unsettled.add(hub);
      hub.probe(now);
      return session.check();
    }
    // This server has no peer and the account crosses to no region, so nothing can be forwarded twice.
    hub.isAdmitted = true;
    hub.fence.term = this.#election.term;
    session.startForwarding(now);
  }

  checked(session: HubSession, now: Millis): void {
    const hub = this.hubs.get(session);
    if (hub === undefined) return;
    if (!hub.isAdmitted) this.#review(hub, now);
    this.pair?.cluster.onPong(hub);
  }

  onPresence(session: HubSession, subject: string, isThere: boolean): void {
    const hub = this.hubs.get(session);
    const now = session.lastActivity;
    if (hub === undefined) return;
    if (!isThere) {
      if (!hub.onRemoved(subject)) return;
      this.#fencing.onClaimEnded(now);
      return this.pair?.stepSoon();
    }
    const event = hub.onAdded(subject, now);
    this.#fencing.onPresence(hub, now);
    if (event === null) return;
    if (this.#election.mayBePeer(event.gateway, now)) this.pair!.onPresence(event, session.account, now);
    else if (event.presence.term !== null) this.#review(hub, now);
  }

  closing(session: HubSession): void {
    const hub = this.hubs.get(session);
    if (hub === undefined) return;
    this.hubs.delete(session);
    this.#unsettled.delete(hub);
    this.pair?.cluster.remove(hub);
  }

  // ---- called by the server ----

  /** Call it when a region connects or disconnects, or a reload changes the list of regions. */
  regionsChanged(): void {
    for (const [{ account, ready }, hub] of this.hubs) {
      const regions = this.core.regionHashes(account);
      if (regions.join() === hub.regions.join()) continue;
      hub.regions = regions;
      if (!ready) continue;
      hub.show(hub.term ?? 0);
      hub.probe(this.core.now());
    }
  }

  get deadline(): Millis {
    return this.#unsettled.size === 0 ? NEVER : this.#reviewedAt + REVIEW_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#reviewedAt = now;
    for (const hub of [...this.#unsettled]) this.#review(hub, now);
    this.conflicts.redirectRegions();
  }

  /** Admits a new connection. In a pair, Pair.tick() then activates it. A server without a peer runs no
   *  election, so this method also activates the connection. tick() repeats the call until the connection
   *  forwards and has no rival. */
  #review(hub: Hub, now: Millis): void {
    const { pair, core } = this;
    const { session, fence } = hub;
    if (!hub.isAdmitted) {
      if (!this.conflicts.admits(hub, now) || (pair === null && core.awaitsImports(session, now))) return;
      hub.isAdmitted = true;
      hub.conflict = null;
      pair?.cluster.add(hub, now);
    }
    if (pair === null) this.#fencing.activate(hub, now);
    else pair.stepSoon();
    const isAlone = session.ready && fence.rivalSince === NEVER && now >= fence.withholdsUntil;
    if (pair !== null || isAlone || session.closing !== null) this.#unsettled.delete(hub);
    else this.#unsettled.add(hub);
  }
}
