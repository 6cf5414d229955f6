// Decides whether this server is active or a standby, from the peer's heartbeats, the presence subscriptions
// in the cluster, and the time. It does no I/O; pair.ts acts on the role. The active server stays active
// until it fails or yields, or until the standby is better connected (reach.ts). If neither server is active,
// the better one takes over. If both are, the one with the later term stays. The smaller name breaks ties.

import { assert } from "../../../lib/assert.ts";
import type { Millis } from "../../../lib/clock.ts";
import { arePeers, namesServer } from "../../../lib/region-name.ts";
import { causesOf, Damping } from "./damping.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { PresenceEvent } from "./hub.ts";
import { Peer } from "./peer.ts";
import { accountsBehind, compareReach, type Reach, regionsBehind } from "./reach.ts";
import type { ChangeCause, PlannedCause, RegionRole } from "./status.ts";
import {
  ABSENT_MILLIS,
  AWAKE_PROBES,
  DEFER_MILLIS,
  DEGRADED_MILLIS,
  FAILOVER_TIMEOUT_MILLIS,
  LOGINS_MILLIS,
  PROBES_DESPITE_STALLS,
  PROBES_MIN,
  PROBES_WITH_PRESENCE,
  REPLACEABLE_MILLIS,
  STEP_MILLIS_MAX,
  SUSPECT_MILLIS,
} from "./times.ts";

const LONG_AGO: Millis = Number.NEGATIVE_INFINITY;

export type RegionEvent =
  /** The peer is active, and has precedence. */
  | "superseded"
  /** No server is active, and it is this server's turn to take over. */
  | "noLeader"
  /** The peer may have taken over already, or it should take over because this server can forward nothing. */
  | "uncertain"
  /** A command, a stop, a reload or a better standby makes this server stand down for its peer. */
  | "yielded";

/** The next role for each event, or null if the role ignores the event. If several events happen at once, the
 *  first in the row counts. */
export const ROLES: Readonly<Record<RegionRole, Record<RegionEvent, RegionRole | null>>> = {
  candidate: { superseded: "standby", noLeader: "active", uncertain: null, yielded: null },
  standby: { superseded: null, noLeader: "active", uncertain: null, yielded: null },
  active: { superseded: "standby", noLeader: null, uncertain: "candidate", yielded: "standby" },
};

/** The election's inputs for one step. */
export interface Situation {
  readonly now: Millis;
  /** All input that arrived before this time has been read. */
  readonly readUntil: Millis;
  readonly reach: Reach;
  /** Like `reach`, but an account counts as up while its hub may only have paused (rule 15). This decides
   *  whether the active server gives up its role of its own accord. */
  readonly lastingReach: Reach;
  /** Whether at least one connection forwards messages and the cluster responds on it. */
  readonly isForwarding: boolean;
  /** Whether this server has yielded and is still draining, so that the peer may not take over yet. */
  readonly isDraining: boolean;
  /** When a login at the cluster last succeeded while further logins were queued. */
  readonly loginsAdvancedAt: Millis;
  /** The names of the accounts that `lastingReach` counts as down. */
  downAccounts(): readonly string[];
  /** Whether the cluster had authentic presence subscriptions of the named server, and has removed all. */
  isPresenceGone(name: string): boolean;
  /** Whether the cluster has a presence subscription, authentic or not, whose author satisfies `isAuthor`. */
  hasPresence(isAuthor: (name: string) => boolean): boolean;
}

export class Election {
  role: RegionRole;
  /** When this server took its role. */
  since: Millis;
  /** Why the role last changed. The cause says what happened to the previously active server, which may be
   *  this one. */
  cause: ChangeCause = "start";
  /** The number of the election term. A server that becomes active takes the highest term that it has seen,
   *  plus one. */
  term = 0;
  /** The other server of the region; null until they have met. */
  peer: Peer | null = null;
  /** The peer from which this server took over, while that peer may still be forwarding and so must be
   *  disconnected from the cluster (fence.ts). Otherwise null. */
  replaced: Peer | null = null;
  /** True from a yield until the peer has taken over, but for at most DEFER_MILLIS after the drain. */
  isYielding = false;
  readonly damping = new Damping();
  #steppedAt: Millis;
  #readUntil = LONG_AGO;
  /** Three timers: how long the active peer has been silent, how long this server has been without its
   *  cluster or worse connected than the standby, and how long no server has been active. */
  #silentMillis = 0;
  #degradedMillis = 0;
  #leaderlessMillis = 0;
  /** How many of our probes the cluster has read since the active peer's last sign of life
   *  (`#unansweredProbes`), and since this process last stalled or lost the cluster (`#awakeProbes`). */
  #unansweredProbes = 0;
  #awakeProbes = 0;
  /** When the last heartbeat, probe or reply of the peer arrived. */
  #peerAliveAt = LONG_AGO;
  /** When the peer last probed, which a standby does only while it gets no heartbeats. */
  #probedAt = LONG_AGO;
  /** When a server with a smaller name last probed, which shows that it is about to take over too. */
  #precededAt = LONG_AGO;
  /** The last step at which this server forwarded. */
  #forwardedAt = LONG_AGO;
  /** The last step at which this server was draining. */
  #drainedAt = LONG_AGO;
  /** A region should have only two servers. This is the name of a surplus third one, which may be this
   *  server, and the time of the last heartbeat that revealed it. */
  #third = { name: "", at: LONG_AGO };
  /** The cause of a yield that was requested for the next step. */
  #planned: PlannedCause | null = null;

  /** `name` is this server's gateway name. If it has no slash, the server has no peer and is always
   *  active. */
  constructor(
    readonly name: string,
    now: Millis,
  ) {
    this.role = namesServer(name) ? "candidate" : "active";
    this.since = this.#steppedAt = now;
  }

  /** On a standby, the peer that it regards as the active server. It is null in the other roles. */
  get leader(): Peer | null {
    return this.role === "standby" ? this.peer : null;
  }

  // ---- who the peer is ----

  /** Whether the named server is the peer, or can become it. Any other server is a conflicting one. */
  mayBePeer(name: string, now: Millis): boolean {
    return arePeers(this.name, name) && (name === this.peer?.name || !this.#isPaired(now));
  }

  /** Returns the value of `peer` in our heartbeats: the peer's name, "" if there is no peer, or null if this
   *  is a third server. */
  pairedWith(now: Millis): string | null {
    return this.#isPaired(now) ? this.peer!.name : this.#isThird(now) ? null : "";
  }

  /** Returns the name of a third server in the region, which may be this server; "" for none. */
  third(now: Millis): string {
    const { name, at } = this.#third;
    if (name !== this.name) return now - at < FAILOVER_TIMEOUT_MILLIS ? name : "";
    // If we are the surplus server, keep that status long enough for the pair's survivor to take over first.
    return now - at < ABSENT_MILLIS && !this.#isPaired(now) ? name : "";
  }

  /** Whether this server is the third one of its region. A third server does not take over. */
  #isThird(now: Millis): boolean {
    return this.third(now) === this.name;
  }

  /** Whether this server has a current peer. The peer must have been seen recently and must not be paired
   *  with another server. It must also be connected to us, unless it forwards and we do not. */
  #isPaired(now: Millis): boolean {
    if (this.peer?.heartbeat == null) return false;
    const { heartbeat, isLinked, isForwarding, seenAt } = this.peer;
    const isThere = isLinked || (isForwarding && this.role !== "active");
    return isThere && now - seenAt < ABSENT_MILLIS && this.#acceptsUs(heartbeat);
  }

  /** Whether the author of the heartbeat has this server as its peer, or has none. */
  #acceptsUs({ peer }: Heartbeat): boolean {
    return peer === "" || peer === this.name;
  }

  #adopt(name: string): Peer {
    if (this.peer?.name === name) return this.peer;
    this.replaced = null;
    this.peer = new Peer(name);
    return this.peer;
  }

  // ---- inputs ----

  /** Handles a heartbeat from the named server of this region. Returns false if that server is not the
   *  peer. */
  onHeartbeat(name: string, heartbeat: Heartbeat, now: Millis): boolean {
    if (!this.#isPaired(now)) {
      const acceptsUs = this.#acceptsUs(heartbeat);
      if (!acceptsUs && heartbeat.peer !== null) this.#third = { name: this.name, at: now };
      // A surplus third server pairs only with an active server. An idle server may belong to the existing
      // pair, and have just restarted.
      if (heartbeat.role === "active" || (acceptsUs && !this.#isThird(now))) this.#adopt(name);
    } else if (name !== this.peer!.name) this.#third = { name, at: now };
    if (name !== this.peer?.name) return false;
    this.peer.onHeartbeat(heartbeat, now);
    const { echo, time, damping = [] } = heartbeat;
    if (echo !== null) this.damping.merge(damping, time, Math.min(echo, now));
    this.#peerAliveAt = now;
    return true;
  }

  /** Handles a probe or a probe reply from a server for which mayBePeer() is true. */
  onPresence(event: PresenceEvent, now: Millis): void {
    const { gateway, presence, isAuthentic } = event;
    const { peer, role } = this;
    this.#peerAliveAt = now;
    if (presence.term === null) this.#probedAt = now;
    // An event without a valid MAC may be forged. Use it only if we have no recent heartbeat and do not know
    // which server is active.
    const knowsLeader =
      peer?.isAuthentic === true && peer.recentHeartbeat(now)?.role !== "standby" && !this.#isThird(now);
    const isGuessing = role === "candidate" || (role === "standby" && !knowsLeader);
    if (!isAuthentic && (peer?.recentHeartbeat(now) != null || !isGuessing)) return;
    if (presence.term !== null) this.#adopt(gateway).onReply(event);
    else if (gateway < this.name && peer?.recentHeartbeat(now, SUSPECT_MILLIS) == null)
      this.#precededAt = now;
  }

  /** Call it each time the cluster confirms that it has read a round of our probes. */
  onProbeRead(): void {
    this.#unansweredProbes++;
    this.#awakeProbes++;
  }

  /** Makes this server yield at the next step. Returns null, or why it cannot yield. */
  yield(cause: PlannedCause, reach: Reach, now: Millis): string | null {
    if (this.isYielding) return null;
    const refusal = this.whyNoYield(cause, reach, now);
    if (refusal === null) this.#planned = cause;
    return refusal;
  }

  /** Returns why the standby could not take over now, or null if it could. */
  whyNoYield(cause: PlannedCause, reach: Reach, now: Millis): string | null {
    if (this.role !== "active") {
      const active = this.leader === null ? "" : ` but a standby; "${this.leader.name}" is active`;
      return `this server is not active${active}`;
    }
    const standby = this.#eligibleStandby(now);
    if (standby === null) return "there is no standby that is connected to this server and to the cluster";
    // A stopping server yields even to a worse standby, because that standby would take over anyway.
    if (cause !== "stop") {
      const [region] = regionsBehind(standby, reach);
      if (region !== undefined) return `the standby "${this.peer!.name}" cannot reach "${region}"`;
      if (compareReach(standby, reach) > 0) return `the standby "${this.peer!.name}" is missing an account`;
    }
    return null;
  }

  // ---- outputs ----

  /** Whether to send probes through the cluster, because no heartbeat says which server is active. */
  needsProbes(now: Millis): boolean {
    if (this.role === "active") return false;
    return this.leader?.isForwarding !== true || this.leader.recentHeartbeat(now, SUSPECT_MILLIS) === null;
  }

  /** Whether the peer's last sign of life came no more than ABSENT_MILLIS before `at`. */
  hadPeerAt(at: Millis): boolean {
    return this.#peerAliveAt >= at - ABSENT_MILLIS;
  }

  /** Whether the peer has just probed, which means that it is alive but gets no heartbeats from us. */
  isProbed(now: Millis): boolean {
    return now - this.#probedAt < SUSPECT_MILLIS;
  }

  /** Returns the time to add to the timers: how far `readUntil` has advanced since the last step. It is
   *  capped, so that a stall of this process does not count as silence of another server. */
  awakeMillis(readUntil: Millis): Millis {
    return Math.min(readUntil - this.#readUntil, STEP_MILLIS_MAX);
  }

  // ---- steps ----

  /** Makes at most one transition, and returns its event. Call it at least five times a second. */
  step(seen: Situation): RegionEvent | null {
    this.#assertInvariants();
    this.#advanceTimers(seen);
    let happened: RegionEvent | null = null;
    for (const [event, role] of Object.entries(ROLES[this.role]) as [RegionEvent, RegionRole | null][]) {
      if (role === null) continue;
      const cause = this.#events[event](seen);
      if (cause === null) continue;
      if (this.role === "active" && cause === "degraded" && seen.reach.accountsUp > 0)
        for (const each of this.#whyWorse(seen)) this.damping.count(each, seen.now);
      this.#enter(role, cause, seen.now);
      this.isYielding = event === "yielded";
      happened = event;
      break;
    }
    this.#planned = null;
    this.#steppedAt = seen.now;
    this.#readUntil = seen.readUntil;
    if (seen.isForwarding) this.#forwardedAt = seen.now;
    this.#assertInvariants();
    return happened;
  }

  /** Runs before a step, to check what the inputs have changed since the last one, and again after it. */
  #assertInvariants(): void {
    const { role, peer, replaced } = this;
    assert(role !== "standby" || peer !== null, "a standby has a peer");
    assert(role === "standby" || !this.isYielding, "only a standby waits for its peer to take over");
    assert(role === "active" || this.#planned === null, "only the active server plans a yield");
    assert(role === "active" || replaced === null, "only the active server has replaced its peer");
    assert(replaced === null || replaced === peer, "only the current peer is fenced");
    assert(peer === null || peer.heartbeatAt <= peer.seenAt, "a heartbeat counts as a sign of life");
  }

  /** A detector for each event. It returns the cause if the event has happened, else null. */
  readonly #events: Record<RegionEvent, (seen: Situation) => ChangeCause | null> = {
    superseded: ({ now }) => (this.#isSuperseded(now) ? "conflict" : null),
    noLeader: (seen) => (this.#isOurTurn(seen) ? this.#whyNoLeader(seen) : null),
    uncertain: (seen) => this.#whyUncertain(seen),
    yielded: (seen) => this.#planned ?? (this.#isLongDegraded && this.#isWorse(seen) ? "degraded" : null),
  };

  #enter(role: RegionRole, cause: ChangeCause, now: Millis): void {
    const { peer, role: before } = this;
    assert(role !== "active" || !this.#isThird(now), "a third server stays out");
    this.replaced = role === "active" && before !== "candidate" && cause !== "gone" ? peer : null;
    if (role === "active") this.term = Math.max(this.term, peer?.term ?? 0) + 1;
    this.role = role;
    this.cause = cause;
    this.since = now;
    this.#silentMillis = this.#degradedMillis = this.#leaderlessMillis = this.#unansweredProbes = 0;
  }

  #advanceTimers(seen: Situation): void {
    const { now, reach } = seen;
    const { leader, replaced } = this;
    const isReplaced = leader !== null && (leader.isForwarding || leader.term > this.term);
    if (seen.isDraining) this.#drainedAt = now;
    if (isReplaced || now - Math.max(this.since, this.#drainedAt) >= DEFER_MILLIS) this.isYielding = false;
    const awake = this.awakeMillis(seen.readUntil);
    const hasNoCluster = reach.accountsUp === 0;
    // After a long stall of this process, start counting silence anew. The active peer may have sent
    // heartbeats meanwhile, which are now too old to count as signs of life.
    if (now - this.#steppedAt >= REPLACEABLE_MILLIS) this.#silentMillis = this.#unansweredProbes = 0;
    if (now - this.#steppedAt > STEP_MILLIS_MAX || hasNoCluster) this.#awakeProbes = 0;
    this.#silentMillis = Math.min(this.#silentMillis + awake, now - (leader?.seenAt ?? LONG_AGO));
    if (leader?.isForwarding === true && now - leader.seenAt < SUSPECT_MILLIS) this.#unansweredProbes = 0;
    // Without the cluster, our probes cannot reach the active peer, so its silence proves nothing.
    if (hasNoCluster) this.#silentMillis = this.#unansweredProbes = 0;
    const isDegraded = seen.lastingReach.accountsUp === 0 || this.#isWorse(seen);
    this.#degradedMillis = isDegraded ? this.#degradedMillis + awake : 0;
    const hasLeader = this.role === "active" || seen.isDraining || this.#whyNoLeader(seen) === null;
    this.#leaderlessMillis = hasLeader ? 0 : this.#leaderlessMillis + awake;
    if (replaced?.isForwarding === false && replaced.seenAt > this.since + SUSPECT_MILLIS)
      this.replaced = null;
  }

  /** Whether the peer forwards and has precedence: the later term wins, and then the smaller name. */
  #isSuperseded(now: Millis): boolean {
    const { peer, role } = this;
    if (peer?.claimsToForward(now) !== true) return false;
    if (role === "candidate") return true;
    return peer.term === this.term ? peer.name < this.name : peer.term > this.term;
  }

  /** Returns why no server is active. Returns null if the peer is or may be active, or if this server could
   *  not replace it. */
  #whyNoLeader({ now, reach, isPresenceGone, hasPresence }: Situation): ChangeCause | null {
    const { peer, leader } = this;
    if (reach.accountsUp === 0 || this.#isThird(now)) return null;
    // Unanswered probes prove something only if the cluster has read enough of them, including some after
    // this process last stalled.
    const isUpToDate = this.#awakeProbes >= AWAKE_PROBES || this.#unansweredProbes >= PROBES_DESPITE_STALLS;
    const hasProbed = this.#unansweredProbes >= PROBES_MIN && isUpToDate;
    // Input can have waited through a stall, during which an idle or restarted peer has become active. So act
    // on it only if we have just seen the peer, or if the cluster has read our probes.
    const hasJustSeenPeer = now - (peer?.seenAt ?? LONG_AGO) < SUSPECT_MILLIS;
    const isCurrent = hasJustSeenPeer || this.#unansweredProbes >= AWAKE_PROBES;
    if (leader === null) {
      if (peer?.claimsToForward(now) === true) return null;
      const isIdle = peer?.recentHeartbeat(now) != null && peer.heartbeatAt >= this.since;
      if (isIdle && isCurrent) return this.cause;
      // A presence subscription shows that a server was just active, so wait the full failover timeout.
      const isPeer = (name: string): boolean => this.mayBePeer(name, now);
      return hasProbed && (this.#unansweredProbes >= PROBES_WITH_PRESENCE || !hasPresence(isPeer))
        ? this.cause
        : null;
    }
    // The active peer may have said in a heartbeat that it has stood down. If it has also ignored our probes,
    // we accept an older heartbeat, because it would have replied had it become active again.
    const resignation = leader.idleHeartbeat(now, hasProbed ? FAILOVER_TIMEOUT_MILLIS : SUSPECT_MILLIS);
    // The cause "start" means that the peer has restarted, so its old process is gone.
    if (resignation !== null) return resignation.cause === "start" ? "gone" : resignation.cause;
    // Check unauthenticated presence subscriptions too: a restarted peer has a MAC key that we do not know.
    const isLeader = (name: string): boolean => name === leader.name;
    if (isCurrent && !leader.isLinked && isPresenceGone(leader.name) && !hasPresence(isLeader)) return "gone";
    return hasProbed && this.#silentMillis >= FAILOVER_TIMEOUT_MILLIS ? "silent" : null;
  }

  /** Whether this server may take over now. If both servers could, one that has just yielded lets the other
   *  go first. Otherwise the better connected server goes first, and the smaller name breaks a tie. */
  #isOurTurn({ now, reach }: Situation): boolean {
    if (this.#leaderlessMillis >= DEFER_MILLIS) return true;
    if (now - this.#precededAt < SUSPECT_MILLIS) return false;
    const other = this.#eligibleStandby(now);
    if (other === null) return true;
    if (this.isYielding !== other.isYielding) return other.isYielding;
    const order = compareReach(reach, other);
    return order === 0 ? this.name < this.peer!.name : order < 0;
  }

  /** Returns why the peer may be taking over, or should; null if this server can safely stay active. */
  #whyUncertain({ now, reach, lastingReach, isForwarding }: Situation): ChangeCause | null {
    if (!this.hadPeerAt(Math.max(this.#forwardedAt, this.since))) return null;
    // After a stall or a network failure, messages in our sockets would arrive after the peer's newer ones.
    const isCutOff = reach.accountsUp === 0 && now - this.#peerAliveAt >= REPLACEABLE_MILLIS;
    if (now - this.#steppedAt >= REPLACEABLE_MILLIS || isCutOff) return "silent";
    const hasNothingToForward = lastingReach.accountsUp === 0 || reach.reaches.length === 0;
    if (this.#isLongDegraded && hasNothingToForward) return "degraded";
    // We lost all connections to the cluster and have just reconnected. The peer may have taken over
    // meanwhile.
    const isBack = !isForwarding && reach.accountsUp > 0 && this.#forwardedAt >= this.since;
    return isBack && !this.#isPeerIdle(now) ? "gone" : null;
  }

  /** Whether the peer has just said that it does not forward. */
  #isPeerIdle(now: Millis): boolean {
    return this.peer?.idleHeartbeat(now, SUSPECT_MILLIS) != null;
  }

  /** Whether this server has had no cluster, or has been worse than the standby, for DEGRADED_MILLIS. */
  get #isLongDegraded(): boolean {
    return this.#degradedMillis >= DEGRADED_MILLIS;
  }

  /** Whether the standby has a region or account that we are missing, and we may yield for it now. Repeated
   *  yields for the same cause must wait (damping.ts). */
  #isWorse(seen: Situation): boolean {
    return this.#whyWorse(seen).some((cause) => this.damping.pauseMillis(cause, seen.now) === 0);
  }

  /** If the standby is better, lists the regions and accounts that we are missing. Only a recent heartbeat
   *  counts as evidence. */
  #whyWorse({ now, lastingReach: all, loginsAdvancedAt, downAccounts }: Situation): string[] {
    // Ignore down accounts while logins make progress. A failover would slow both servers' logins.
    const reach = now - loginsAdvancedAt < LOGINS_MILLIS ? { ...all, accountsDown: 0 } : all;
    const standby = this.#eligibleStandby(now, DEGRADED_MILLIS);
    if (standby === null || compareReach(reach, standby) <= 0) return [];
    return causesOf(regionsBehind(reach, standby), accountsBehind(reach, standby) > 0 ? downAccounts() : []);
  }

  /** Returns the peer's recent heartbeat if the peer is not active and is connected to the cluster; otherwise
   *  null. */
  #eligibleStandby(now: Millis, withinMillis?: Millis): Heartbeat | null {
    const heartbeat = this.peer?.idleHeartbeat(now, withinMillis) ?? null;
    return heartbeat !== null && heartbeat.accountsUp > 0 ? heartbeat : null;
  }
}
