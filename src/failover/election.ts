// Decides the role of this server in its region. It is given heartbeats, signs at the cluster and the time,
// and finds the events of the table in roles.ts. It does no I/O: src/failover/pair.ts acts on the role.
//
// Comments here and in src/server name these rules:
//   1. Fence a server that may still be connected to the cluster before carrying in its place.
//   2. When heartbeats stop, ask at the cluster.
//   3. A heartbeat echoes our last timestamp, and its age counts from that.
//   4. Time in which this process slept is not silence of others.
//   5. Neither is time in which the cluster did not read our questions.
//   6. After losing all connections to the cluster, carry again only if no peer can have taken over.
//   7. A silent server is replaced after 2 s, whatever the load.
//   8. A mark without a proof never makes an active server leave, and one account alone decides nothing.
//   9. Compare only the regions and accounts that both servers have configured.
//  10. Peers exchange heartbeats, and neither interest nor messages.
//  11. The cluster may still hold the regions' interest from the old server. Do not send it back to them.
//  12. Switchovers to a better standby that repeat for one cause wait for a growing pause.

import type { Millis } from "../lib/clock.ts";
import { PARTNERS_MAX } from "../lib/limits.ts";
import { causesOf, Damping } from "./damping.ts";
import { accountsBehind, compareReach, type Heartbeat, type Reach, regionsBehind } from "./heartbeat.ts";
import type { MarkSign } from "./hub-presence.ts";
import { Peer } from "./peer.ts";
import { carries, type RegionEvent, ROLES } from "./roles.ts";
import type { ChangeCause, PlannedCause, RegionRole } from "./status.ts";
import {
  ABSENT_MILLIS,
  AWAKE_QUESTIONS,
  DEFER_MILLIS,
  DEGRADED_MILLIS,
  DOUBT_MILLIS,
  FAILOVER_TIMEOUT_MILLIS,
  PATIENT_QUESTIONS,
  QUESTIONS,
  QUESTIONS_MAX,
  REPLACEABLE_MILLIS,
  STEP_MILLIS_MAX,
} from "./times.ts";

const LONG_AGO: Millis = Number.NEGATIVE_INFINITY;

/** What the server sees at one step. */
export interface Situation {
  readonly now: Millis;
  readonly reach: Reach;
  /** Number of other servers that the configuration lists for the region. */
  readonly peerCount: number;
  /** A connection to the cluster carries, and the cluster answers on it. */
  readonly isCarrying: boolean;
  /** For a leaving server. withdrawing: it can no longer go back. */
  readonly switchover: "running" | "withdrawing" | "over" | "stuck";
  /** The names of the accounts that `reach` counts as down. */
  downAccounts(): readonly string[];
  /** Whether the cluster has removed all marks of the named server. */
  isMarkGone(name: string): boolean;
  /** Whether it has a mark of that server, proved or not: the key changes with a restart. */
  hasMark(name: string): boolean;
  /** The same for any other server of the region, also one that this server has not met. */
  hasPeerMark(): boolean;
}

export class Election {
  role: RegionRole = "candidate";
  /** When this server took its role. */
  since: Millis;
  /** Why the role last changed. It describes the server that was active, which may be this one. */
  cause: ChangeCause = "start";
  /** Counts failovers: a server that becomes active takes the highest term that it knows, plus one. */
  term = 0;
  readonly peers = new Map<string, Peer>();
  /** For a standby or a successor: the last server that it knew as active. That one may have failed since. */
  leader: Peer | null = null;
  /** The server to which this one switches over. */
  successor: Peer | null = null;
  /** Rule 1: the server to fence, on each connection to the cluster before it carries. */
  replaced: Peer | null = null;
  readonly damping = new Damping();
  #steppedAt: Millis;
  /** How long the leader has been silent. */
  #silentMillis = 0;
  /** How long a standby has been better than this server, or this one has had no cluster. */
  #lackMillis = 0;
  /** How long no server has been active. */
  #vacantMillis = 0;
  /** Questions that the cluster has read: since the last answer, and since this process last paused or
   *  lost the cluster. */
  #unansweredQuestions = 0;
  #awakeQuestions = 0;
  /** The last sign of life of any peer, and the last question of one that goes before this server. */
  #signAt = LONG_AGO;
  #precededAt = LONG_AGO;
  /** The last step at which this server carried. */
  #carriedAt = LONG_AGO;
  /** Heartbeats arrive from as many peers as the configuration lists. */
  #isComplete = false;
  #planned: PlannedCause | null = null;

  /** `name`: the gateway name of this server. */
  constructor(
    readonly name: string,
    now: Millis,
  ) {
    this.since = this.#steppedAt = now;
  }

  onHeartbeat(name: string, heartbeat: Heartbeat, now: Millis): void {
    this.#peer(name).onHeartbeat(heartbeat, now);
    if (heartbeat.echo !== null)
      this.damping.merge(heartbeat.damping ?? [], heartbeat.time, Math.min(heartbeat.echo, now));
    this.#signAt = now;
  }

  onSign(sign: MarkSign, now: Millis): void {
    const { gateway, mark, isProved } = sign;
    this.#signAt = now;
    const peer = this.peers.get(gateway);
    const isHeard = this.#isComplete || peer?.heard(now) != null;
    // Rule 8: a mark without a proof can only keep a server waiting that has no better source.
    const knowsActive = this.leader?.isProved === true && this.leader.heard(now)?.role !== "standby";
    const isGuessing = this.role === "candidate" || (this.role === "standby" && !knowsActive);
    if (!isProved && (isHeard || !isGuessing)) return;
    if (mark.term !== null) this.#peer(gateway).onAnswer(sign);
    else if (gateway < this.name && peer?.heard(now, DOUBT_MILLIS) == null) this.#precededAt = now;
  }

  /** The cluster has read one more of our questions. */
  onAsked(): void {
    this.#unansweredQuestions++;
    this.#awakeQuestions++;
  }

  /** Rule 2: whether to ask at the cluster who is active, because no heartbeat says it. */
  asks(now: Millis): boolean {
    if (this.role === "active" || this.role === "leaving") return false;
    return this.leader?.carries !== true || this.leader.heard(now, DOUBT_MILLIS) === null;
  }

  /** Makes the next step begin a switchover. Returns null, or why there can be none. */
  yield(cause: PlannedCause, { now, reach }: Situation): string | null {
    if (this.role === "leaving") return null;
    if (this.role !== "active") {
      const active = this.leader === null ? "" : ` but a standby; "${this.leader.name}" is active`;
      return `this server is not active${active}`;
    }
    const successor = this.#candidates(now)[0];
    if (successor === undefined)
      return "there is no standby that is connected to this server and to the cluster";
    const [lacked] = regionsBehind(successor.heartbeat!, reach);
    if (lacked !== undefined && cause !== "stop")
      return `the standby "${successor.name}" does not reach "${lacked}"`;
    this.#planned = cause;
    return null;
  }

  /** Whether a peer gave a sign of life shortly before this time, or after it. */
  hasCompany(at: Millis): boolean {
    return this.#signAt >= at - ABSENT_MILLIS;
  }

  /** Rule 4: the time since the last step, without that in which this process slept. */
  awakeMillis(now: Millis): Millis {
    return Math.min(now - this.#steppedAt, STEP_MILLIS_MAX);
  }

  /** Makes at most one transition, and returns its event. Call it at least five times a second. */
  step(seen: Situation): RegionEvent | null {
    this.#observe(seen);
    let happened: RegionEvent | null = null;
    for (const [event, role] of Object.entries(ROLES[this.role]) as [RegionEvent, RegionRole][]) {
      const cause = this.#events[event](seen);
      if (cause === null) continue;
      if (this.role === "active" && cause === "degraded" && seen.reach.accountsUp > 0)
        for (const each of this.#whyOutdone(seen)) this.damping.count(each, seen.now);
      this.#enter(role, cause, seen.now);
      happened = event;
      break;
    }
    this.#planned = null;
    this.#steppedAt = seen.now;
    if (seen.isCarrying) this.#carriedAt = seen.now;
    return happened;
  }

  /** Each returns the cause if its event has happened, else null. */
  readonly #events: Record<RegionEvent, (seen: Situation) => ChangeCause | null> = {
    outranked: ({ now }) => (this.#isOutranked(now) ? "conflict" : null),
    vacant: (seen) => (this.#isOurTurn(seen) ? this.#whyVacant(seen) : null),
    unsure: (seen) => this.#whyUnsure(seen),
    yields: (seen) => this.#planned ?? (this.#hasLacked && this.#isOutdone(seen) ? "degraded" : null),
    named: (seen) => this.#whyNamed(seen),
    left: ({ switchover }) => (switchover === "over" ? this.cause : null),
    stuck: ({ switchover, now }) =>
      switchover === "stuck" || (switchover === "running" && this.successor?.heard(now) === null)
        ? "silent"
        : null,
  };

  #enter(role: RegionRole, cause: ChangeCause, now: Millis): void {
    const hasLeft =
      cause === "gone" || (this.role === "joining" && this.leader?.heartbeat?.role === "standby");
    this.replaced = role === "active" && !hasLeft ? (this.successor ?? this.leader) : null;
    if (role === "active") this.term = Math.max(this.term, ...this.#all.map(({ term }) => term)) + 1;
    if (role === "joining") this.term = this.leader!.term;
    if (role === "standby") this.leader = this.#claimant(now) ?? this.successor;
    else if (role !== "joining") this.leader = null;
    this.successor = role === "leaving" ? this.#candidates(now)[0]! : null;
    this.role = role;
    this.cause = cause;
    this.since = now;
    this.#silentMillis = this.#lackMillis = this.#vacantMillis = this.#unansweredQuestions = 0;
  }

  /** Follows the server that carries, and lets the times run. */
  #observe(seen: Situation): void {
    const { now, reach } = seen;
    const awake = this.awakeMillis(now);
    // Rule 4: the leader may have spoken during the sleep, in heartbeats that are too old to count now.
    if (this.#hasSlept(now)) this.#silentMillis = this.#unansweredQuestions = 0;
    if (awake < now - this.#steppedAt || reach.accountsUp === 0) this.#awakeQuestions = 0;
    const heard = this.#all.filter((each) => each.heard(now) !== null);
    this.#isComplete = seen.peerCount > 0 && heard.length >= seen.peerCount;
    if (this.role === "standby") this.leader = this.#claimant(now) ?? this.leader;
    const { leader, replaced } = this;
    this.#silentMillis = Math.min(this.#silentMillis + awake, now - (leader?.spokeAt ?? LONG_AGO));
    const isAnswered = leader?.carries === true && now - leader.spokeAt < DOUBT_MILLIS;
    if (isAnswered || reach.accountsUp === 0) this.#unansweredQuestions = 0;
    // Rule 5: the questions that waited reach the leader only when the cluster is back.
    if (reach.accountsUp === 0) this.#silentMillis = 0;
    this.#lackMillis = reach.accountsUp === 0 || this.#isOutdone(seen) ? this.#lackMillis + awake : 0;
    this.#vacantMillis =
      carries(this.role) || this.#whyVacant(seen) === null ? 0 : this.#vacantMillis + awake;
    if (replaced?.carries === false && replaced.spokeAt > this.since + DOUBT_MILLIS) this.replaced = null;
  }

  /** Of two active servers, the later term stays, and then the smaller name. */
  #isOutranked(now: Millis): boolean {
    const other = this.#claimant(now);
    if (other === null || this.role === "candidate") return other !== null;
    if (other.term !== this.term) return other.term > this.term;
    // Both servers of a switchover carry in one term.
    return other !== this.successor && other !== this.leader && other.name < this.name;
  }

  /** Returns why no other server is active; null if one is, or may be. */
  #whyVacant(seen: Situation): ChangeCause | null {
    const { now, reach, isMarkGone, hasMark } = seen;
    const { leader } = this;
    const hasThirdClaim = this.#all.some((each) => each !== leader && each.claims(now));
    if (reach.accountsUp === 0 || hasThirdClaim) return null;
    // Rule 5.
    const isUpToDate = this.#awakeQuestions >= AWAKE_QUESTIONS || this.#unansweredQuestions >= QUESTIONS_MAX;
    const hasAsked = this.#unansweredQuestions >= QUESTIONS && isUpToDate;
    // A mark shows that a server was active a moment ago. It gets the same patience as a leader.
    const wasPatient = this.#unansweredQuestions >= PATIENT_QUESTIONS;
    if (leader === null) {
      const hasWaited = !seen.hasPeerMark() || wasPatient;
      return (hasAsked && hasWaited) || this.#hearsAllPeers(seen) ? this.cause : null;
    }
    // A third server may have taken over unheard. Its mark can be forged, so it has to answer.
    const unheard = this.#all.filter((each) => each !== leader && each.heard(now, DOUBT_MILLIS) === null);
    if (unheard.some(({ name }) => !isUpToDate || (hasMark(name) && !wasPatient))) return null;
    // A leader that carries again after an old resignation would have answered.
    const resignation = leader.carries
      ? null
      : leader.heard(now, hasAsked ? FAILOVER_TIMEOUT_MILLIS : DOUBT_MILLIS);
    if (resignation !== null) {
      const { role, cause } = resignation;
      // In a region of three, the leader may have left for the third server, whose heartbeat we still miss.
      const followsThird = this.role === "joining" ? cause === "conflict" : role === "standby";
      if (followsThird) return hasAsked ? "silent" : null;
      const hasRestarted = cause === "start";
      return hasRestarted ? "gone" : cause;
    }
    // A mark without a proof may be that of its next process, which started while we slept.
    if (!leader.isLinked && isMarkGone(leader.name) && !hasMark(leader.name)) return "gone";
    return hasAsked && this.#silentMillis >= FAILOVER_TIMEOUT_MILLIS ? "silent" : null;
  }

  /** Whether each peer, configured or met, has sent a heartbeat since this server took its role. */
  #hearsAllPeers({ now, peerCount }: Situation): boolean {
    const heard = this.#all.filter((each) => each.heard(now) !== null && each.heartbeatAt >= this.since);
    return heard.length >= Math.max(1, peerCount, this.peers.size);
  }

  /** The server that lacks least goes first, and then the smaller name. */
  #isOurTurn({ now, reach }: Situation): boolean {
    if (this.role === "joining" || this.#vacantMillis >= DEFER_MILLIS) return true;
    if (now - this.#precededAt < DOUBT_MILLIS) return false;
    const [best] = this.#candidates(now);
    return best === undefined || (compareReach(reach, best.heartbeat!) || compareNames(this, best)) < 0;
  }

  /** Returns the cause for which a peer may take over from this server now; null if none can. */
  #whyUnsure({ now, reach, isCarrying }: Situation): ChangeCause | null {
    const isAlone = !this.hasCompany(Math.max(this.#carriedAt, this.since));
    if (isAlone) return null;
    // In both cases, what has waited in our sockets would arrive behind what the peer has carried.
    const isCutOff = reach.accountsUp === 0 && now - this.#signAt >= REPLACEABLE_MILLIS;
    if (this.#hasSlept(now) || isCutOff) return "silent";
    const hasNothingToCarry = reach.accountsUp === 0 || reach.reaches.length === 0;
    if (this.#hasLacked && hasNothingToCarry) return "degraded";
    // Without this, `stuck` would make a server active that has lost the cluster, and has not asked who is.
    if (this.role === "leaving" && !isCarrying) return this.cause;
    // Rule 6: our connections had ended, and a new one waits.
    const isBack = !isCarrying && reach.accountsUp > 0 && this.#carriedAt >= this.since;
    return isBack && !this.#allStandBy(now) ? "gone" : null;
  }

  /** Whether all peers that were there when we last carried have just said that they do not. */
  #allStandBy(now: Millis): boolean {
    const present = this.#all.filter(({ spokeAt }) => spokeAt >= this.#carriedAt - ABSENT_MILLIS);
    return (
      present.length > 0 && present.every((each) => !each.carries && each.heard(now, DOUBT_MILLIS) !== null)
    );
  }

  /** Returns why the leader switches over to this server; null if it does not, or we lack more than it
   *  does. */
  #whyNamed({ now, reach }: Situation): ChangeCause | null {
    const heartbeat = this.leader?.heard(now) ?? null;
    if (heartbeat?.role !== "leaving" || heartbeat.successor !== this.name || heartbeat.group === "")
      return null;
    const isReady =
      reach.accountsUp > 0 && (heartbeat.cause === "stop" || compareReach(reach, heartbeat) <= 0);
    return isReady ? heartbeat.cause : null;
  }

  #hasSlept(now: Millis): boolean {
    return now - this.#steppedAt >= REPLACEABLE_MILLIS;
  }

  get #hasLacked(): boolean {
    return this.#lackMillis >= DEGRADED_MILLIS;
  }

  /** Rule 12: whether a standby is better, for a cause that need not wait. */
  #isOutdone(seen: Situation): boolean {
    return this.#whyOutdone(seen).some((cause) => this.damping.pauseMillis(cause, seen.now) === 0);
  }

  /** What we lack, if the best standby lacks less. Its heartbeat must be recent, so that it has checked
   *  that. */
  #whyOutdone({ now, reach, downAccounts }: Situation): string[] {
    const heartbeat = this.#candidates(now)[0]?.heard(now, DEGRADED_MILLIS) ?? null;
    if (heartbeat === null || compareReach(reach, heartbeat) <= 0) return [];
    return causesOf(
      regionsBehind(reach, heartbeat),
      accountsBehind(reach, heartbeat) > 0 ? downAccounts() : [],
    );
  }

  /** The peer with the best claim to be active. */
  #claimant(now: Millis): Peer | null {
    const claiming = this.#all.filter((each) => each.claims(now));
    return claiming.sort((a, b) => b.term - a.term || compareNames(a, b))[0] ?? null;
  }

  /** The peers that could take over, best first. */
  #candidates(now: Millis): Peer[] {
    const able = this.#all.filter((each) => !each.carries && (each.heard(now)?.accountsUp ?? 0) > 0);
    return able.sort((a, b) => compareReach(a.heartbeat!, b.heartbeat!) || compareNames(a, b));
  }

  get #all(): Peer[] {
    return [...this.peers.values()];
  }

  #peer(name: string): Peer {
    const peer = this.peers.get(name) ?? new Peer(name);
    if (!this.peers.has(name) && this.peers.size >= PARTNERS_MAX) {
      const [least] = this.#all.sort((a, b) => Number(a.isLinked) - Number(b.isLinked));
      this.peers.delete(least!.name);
    }
    this.peers.set(name, peer);
    return peer;
  }
}

function compareNames(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : 1;
}
