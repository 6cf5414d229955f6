// An orderly hand-over from the active server to its heir, without a gap and without doubled messages.
//
// For a moment both carry, and the cluster gets their interest only as that of one queue group. So the server
// at which a message is published chooses one of them, and names the group in the message line. Each of them
// carries only what names the group. What one sends into the cluster does not name it, and so does not come
// back through the other. Neither does interest, because both ignore that of the group.
//
// The server itself subscribes in the system account, and in accounts that import streams here. These have no
// group: they change over when the leaving server disconnects, and lose the messages of that moment.

import { bytesOf } from "../lib/bytes.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import type { Beat } from "../region/beat.ts";
import type { Situation } from "../region/election.ts";
import { BEAT_MILLIS, PATIENCE_MILLIS, STUCK_MILLIS } from "../region/times.ts";
import type { GroupChange, HandOverGroup } from "../sessions/common/hand-over-group.ts";
import type { Session } from "../sessions/common/session.ts";
import { UNREACHABLE_MILLIS } from "../sessions/common/stream.ts";
import type { HubSession } from "../sessions/leaf/hub-session.ts";
import type { Core } from "./core.ts";

/** Time in which a change of interest reaches the other servers of a cluster, after one has read it. On busy
 *  machines it is longer: twice the time in which all peers have answered. */
const SPREAD_MILLIS = 150;
const SPREAD_MILLIS_MAX = 1_000;

/** The weight of the heir in the group. The leaving server has weight 1 and gets few of the last messages:
 *  a nats-server can lose one that it gives to a member in the moment in which that one leaves. */
const WEIGHT = 100;

/** Long lists of interest extend the time limits of a step by this much at most. */
const LISTS_MILLIS_MAX = 30_000;

type LeavingStep = "shares" | "clears" | "opens" | "withdraws" | "drains" | "left";
type HandOverStep = LeavingStep | "learns" | "joins" | "waits" | "replaces" | "ends" | "ended";

/** known: the cluster and the regions know what the step has changed. joined: the heir's beat says so.
 *  stored: the heir has all interest of the cluster. alone: the election has made this server active. */
type HandOverEvent = "known" | "stored" | "joined" | "alone";

/** An empty cell waits. `#enter` has what each step does. */
const STEPS: Readonly<Record<HandOverStep, Partial<Record<HandOverEvent, HandOverStep>>>> = {
  // The leaving server.
  shares: { known: "clears", alone: "replaces" }, // its interest as that of the group too
  clears: { known: "opens", alone: "replaces" }, // its normal interest from the cluster
  opens: { joined: "withdraws", alone: "replaces" }, // the group to the heir
  withdraws: { known: "drains" }, // all its interest
  drains: { known: "left" }, // the messages that wait for regions
  left: {},
  // Its heir, which begins during `opens`.
  learns: { stored: "joins", alone: "replaces" }, // the cluster's interest
  joins: { known: "waits", alone: "replaces" }, // the group
  waits: { alone: "replaces" }, // until the other server has left
  // The one that carries in the end.
  replaces: { known: "ends" }, // the group's interest with normal interest
  ends: { known: "ended" }, // the group
  ended: {},
};

export interface HandOverPlan {
  readonly side: "leaving" | "joining";
  /** The name of the queue group. */
  readonly group: string;
  readonly hubs: readonly HubSession[];
  /** For the marks of the heir. */
  readonly term: number;
}

export class HandOver {
  step: HandOverStep;
  readonly group: string;
  readonly #shared: HandOverGroup;
  #hubs: readonly HubSession[];
  /** When the step began, and when its lists last made progress. */
  #enteredAt: Millis = 0;
  #movedAt: Millis = 0;
  /** When we asked the peers whether they have read the change, and when all servers will know it. */
  #askedAt: Millis = NEVER;
  #knownAt: Millis = NEVER;
  /** Connections to regions that did not answer in time. Later steps do not wait for them. */
  readonly #late = new WeakSet<Session>();

  constructor(
    private readonly core: Core,
    { side, group, hubs, term }: HandOverPlan,
    now: Millis,
  ) {
    const joins = side === "joining";
    this.group = group;
    this.#shared = { group: bytesOf(group), id: core.queues.intern(group), isExclusive: joins };
    const isPlain = (account: number) =>
      !core.isSystem(account) && core.traffic.streamsOf(account) === undefined;
    this.#hubs = hubs.filter(({ account }) => isPlain(account));
    for (const { account, marks } of this.#hubs) {
      core.handOverGroups.set(account, this.#shared);
      core.stale(account);
      if (joins) marks?.show(term);
    }
    this.#tellRegions("add");
    this.step = joins ? "learns" : "shares";
    this.#enter(now);
  }

  /** `heir`: for the leaving server, the recent beat of its heir. */
  tick(heir: Beat | null, now: Millis): void {
    if (this.step === "ended") return;
    const isListing = (peer: Session): boolean =>
      !peer.isListed && this.#waitsFor(peer) && now - peer.blockedSince < BEAT_MILLIS;
    const isHeirListing = heir?.role === "joining" && !heir.joined && heir.accountsUp >= this.#hubs.length;
    if (isHeirListing || [...this.#hubs, ...this.core.inbounds].some(isListing))
      this.#movedAt = Math.min(now, this.#enteredAt + LISTS_MILLIS_MAX);
    if (STEPS[this.step].known !== undefined && this.#isKnown(now)) this.#on("known", now);
    if (this.#hubs.every((hub) => hub.closing !== null || hub.isListed)) this.#on("stored", now);
    if (heir?.role === "joining") this.#dropCutRegions(now);
    if (heir?.joined === true) this.#on("joined", now);
  }

  carryAlone(now: Millis): void {
    this.#on("alone", now);
  }

  progress(now: Millis): Situation["handOver"] {
    const { step } = this;
    const isStuck = now - this.#movedAt >= STUCK_MILLIS;
    if (step === "withdraws" || step === "drains") return isStuck ? "over" : "withdrawing";
    if (step === "left") return "over";
    return isStuck && step !== "ended" ? "stuck" : "running";
  }

  /** Whether the region has read all messages that the leaving server has carried to it. */
  hasDrained(outbound: Session): boolean {
    return this.step === "left" && this.#waitsFor(outbound);
  }

  /** Stops sharing, at any step. */
  end(): void {
    for (const { account } of this.#hubs) {
      this.core.handOverGroups.delete(account);
      this.core.stale(account);
    }
    this.#tellRegions("remove");
    this.step = "ended";
    this.#hubs = [];
  }

  /** Frees the name of the group. Lists of interest need it for a while after the end. */
  release(): void {
    this.core.queues.release(this.#shared.id);
  }

  #on(event: HandOverEvent, now: Millis): void {
    const next = STEPS[this.step][event];
    if (next === undefined) return;
    this.step = next;
    this.#enter(now);
  }

  /** Makes the change of interest with which the current step begins. */
  #enter(now: Millis): void {
    this.#enteredAt = this.#movedAt = now;
    this.#askedAt = this.#knownAt = NEVER;
    switch (this.step) {
      case "shares":
        return this.#tellHubs("both");
      case "clears":
        this.#shared.isExclusive = true;
        // Else the heir would take the regions' interest for the cluster's, and return it to them.
        return this.#tellHubs("group");
      case "withdraws":
        this.#tellHubs("none");
        return this.#tellRegions("withdraw");
      case "learns":
        // It draws no message yet: a job for a group that it has not stored would go to a region as well.
        for (const hub of this.#hubs) {
          hub.interestSender.startSilent(WEIGHT);
          hub.carry(now);
        }
        return;
      case "joins":
        return this.#tellHubs("group");
      case "replaces":
        return this.#tellHubs("both");
      case "ends":
        // Not before: the input may still have messages that the other server has carried.
        this.#shared.isExclusive = false;
        this.#tellHubs("normal");
        return this.#tellRegions("remove");
      case "ended":
        return this.end();
    }
  }

  /** Follows the last change: it is written, then read by all peers, and then spreads in their clusters. */
  #isKnown(now: Millis): boolean {
    if (this.#knownAt !== NEVER) return now >= this.#knownAt;
    const drains = this.step === "drains";
    const hubs = this.#hubs.filter(({ closing }) => closing === null);
    const regions = [...(drains ? this.core.outbounds : this.core.inbounds)].filter(
      (each) => each.ready && this.#waitsFor(each) && !this.core.sidecar.isPartner(each.gateway),
    );
    const hasAsked = this.#askedAt !== NEVER;
    // A PING would pass the messages that wait in lanes.
    const isWritten = (peer: Session) => (drains ? (peer.egress.lanes?.bytes ?? 0) === 0 : peer.isListed);
    const isDone = (peer: Session): boolean => (hasAsked ? peer.isSynced : isWritten(peer));
    // A hub needs each list to its end, because the next change begins another one in its place.
    if (!hubs.every(isDone)) return false;
    const slow = regions.filter((each) => !isDone(each));
    if (slow.length > 0 && now - (hasAsked ? this.#askedAt : this.#movedAt) < PATIENCE_MILLIS) return false;
    for (const each of slow) this.#late.add(each);
    if (hasAsked) {
      const spread = Math.max(SPREAD_MILLIS, slow.length > 0 ? 0 : 2 * (now - this.#askedAt));
      this.#knownAt = now + Math.min(SPREAD_MILLIS_MAX, spread);
      return drains;
    }
    for (const peer of [...hubs, ...regions]) peer.sync();
    this.#askedAt = now;
    return false;
  }

  /** What waits on a cut link would arrive behind the heir's messages if the link came back. A link that is
   *  only slow stays. */
  #dropCutRegions(now: Millis): void {
    const links = [...this.core.inbounds, ...this.core.outbounds];
    const isCut = (link: Session): boolean =>
      now - link.awaySince >= UNREACHABLE_MILLIS ||
      (this.#late.has(link) && now - link.lastActivity >= PATIENCE_MILLIS);
    const cut = new Set(links.filter(isCut).map(({ gateway }) => gateway));
    for (const link of links) if (cut.has(link.gateway)) link.close("Standby", null, true);
  }

  #waitsFor(region: Session): boolean {
    return region.awaySince === NEVER && !this.#late.has(region);
  }

  /** Sets which lines the cluster has of our interest: the normal ones, those of the group, both or none. */
  #tellHubs(lines: "normal" | "group" | "both" | "none"): void {
    const isOwn = lines === "normal" || lines === "both";
    const group = lines === "group" || lines === "both" ? this.#shared.id : 0;
    for (const hub of this.#hubs) if (hub.closing === null) hub.interestSender.tellAs(isOwn, group);
  }

  #tellRegions(what: GroupChange): void {
    for (const region of this.core.inbounds)
      for (const { account } of this.#hubs) region.tellAs(account, this.#shared.id, what);
  }
}
