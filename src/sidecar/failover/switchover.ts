// A switchover: the active server leaves, and its peer succeeds it. There is no gap and no duplicate, except
// for the races in docs/develop/decisions/0016-one-active-server.md, and for what its report names.
//
// For a moment both forward, as members of one queue group. So the server at which a message is published
// chooses one of them, and names the group in the message line. Each of them forwards only messages that name
// the group. A message that a server sends into the cluster names no such group, so it does not return
// through the peer. Each account has its own group: a nats-server merges those of an exporter and its
// importers by name.
//
// nats-server sends a message to a leaf node once, for the first matching subscription, and drops it if that
// subscription has ended since the match (2.15, client.go: addSubToRouteTargets, and isClosed in deliverMsg).
// Plain subscriptions come first. So the leaving server keeps a plain subscription for each subject until it
// has left the group: the *cover*. While the cover is there, the successor cannot distinguish the cluster's
// interest from the regions'. So the messages from the cluster switch over first, and then the messages from
// the regions.
//
// A push consumer with a deliver group pauses while the cluster has no member of that group, and its
// `inactive_threshold` runs (consumer.go: updateDeliveryInterest). So the successor restores the regions'
// queue groups as soon as it alone gets the cluster's messages.

import { bytesOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Session } from "../../sessions/common/session.ts";
import {
  type GroupChange,
  Lines,
  type SwitchoverGroup,
  type SwitchoverPhase,
  switchoverGroupName,
} from "../../sessions/common/switchover-group.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import { Echo, type HubSession } from "../../sessions/leaf/hub-session.ts";
import type { Situation } from "./election.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { FailoverHost } from "./host.ts";
import { BEGUN_MAX, type Hub } from "./hub.ts";
import { regionLinks } from "./link-sync.ts";
import type { ChangeCause } from "./status.ts";
import { type Question, SwitchoverLinks } from "./switchover-links.ts";
import type { SwitchoverReport } from "./switchover-report.ts";
import { STEPS, type SwitchoverEvent, type SwitchoverStep } from "./switchover-steps.ts";
import { HEARTBEAT_MILLIS, linkWaitMillis, STUCK_MILLIS } from "./times.ts";

/** Time in which a change of interest reaches the other servers of a cluster, after one has read it. On busy
 *  machines it is longer: twice the time in which all hubs and regions have answered. */
const SPREAD_MILLIS = 150;
const SPREAD_MILLIS_MAX = 1_000;

/** The weight of the successor in the group. The leaving server has weight 1, so few messages are on their
 *  way to it when it leaves. Its nats-server passes those on to the successor's, whose subscribers then get
 *  them twice. More would slow down nats-server 2.10, which copies a member for each unit of its weight. */
const WEIGHT = 100;

/** Long snapshots of interest extend the time limits of a step by this much at most. */
const SNAPSHOTS_MILLIS_MAX = 30_000;

export interface SwitchoverPlan {
  readonly side: "leaving" | "joining";
  /** What the names of the queue groups begin with. */
  readonly group: string;
  readonly hubs: readonly Hub[];
  /** For the presence subscriptions of the successor. */
  readonly term: number;
  /** degraded: the leaving server is missing a region or an account, and the switchover is *urgent*. */
  readonly cause: ChangeCause;
  readonly report: SwitchoverReport;
}

export class Switchover {
  step: SwitchoverStep;
  readonly group: string;
  /** By account. */
  readonly #groups = new Map<number, SwitchoverGroup>();
  readonly #phase: SwitchoverPhase;
  #hubs: HubSession[] = [];
  /** The connections that take no part yet. If the successor becomes active first, they never do. */
  readonly #waiting: Hub[];
  readonly #plan: Omit<SwitchoverPlan, "group" | "hubs">;
  readonly #links: SwitchoverLinks;
  /** What the cluster has of our interest. */
  #lines: number;
  /** Who must answer a PING before the step is `known`; null once they were asked. */
  #question: Question | null = null;
  #responsesDueUntil: Millis = 0;
  #haveBothForwarded = false;
  /** When the step began, and when its snapshots last made progress. */
  #enteredAt: Millis = 0;
  #movedAt: Millis = 0;
  /** When all servers will know its change. */
  #knownAt: Millis = NEVER;
  /** Why a yield goes no further; null while it does. */
  #obstacle: string | null = null;
  /** The regions that know this server as a member of the group; null while it is none. */
  #members: WeakSet<Session> | null = null;

  constructor(
    private readonly host: FailoverHost,
    { side, group, hubs, term, cause, report }: SwitchoverPlan,
    now: Millis,
  ) {
    const joins = side === "joining";
    this.group = group;
    this.#phase = { prefix: bytesOf(group), isExclusive: joins, isSilent: joins };
    this.#waiting = [...hubs];
    this.#plan = { side, term, cause, report };
    this.#links = new SwitchoverLinks(host, report, linkWaitMillis(cause), now);
    this.#lines = joins ? 0 : Lines.Normal;
    this.#addHubs(now);
    this.step = joins ? "learns" : "shares";
    this.#enter(now);
  }

  /** Lets the waiting connections take part: on the successor, only as many as may begin in a step. */
  #addHubs(now: Millis): void {
    const { side, term, report } = this.#plan;
    const joins = side === "joining";
    for (const hub of this.#waiting.splice(0, joins ? BEGUN_MAX : Infinity)) {
      const { session } = hub;
      if (session.closing !== null) continue;
      const shared = this.#groupOf(session.account);
      this.#hubs.push(session);
      session.interestSender.share(shared.id, joins ? WEIGHT : 1, this.#lines);
      this.host.core.switchoverGroups.set(session.account, shared);
      this.host.core.stale(session.account);
      report.watch(session, "the cluster");
      if (!joins) continue;
      hub.show(term);
      // Rule 11, for a region that connects meanwhile and gets a snapshot.
      session.withhold(Echo.Api | Echo.Names);
      // It does not subscribe yet: a message for an unknown queue group would also be forwarded.
      session.startForwarding(now);
    }
  }

  #groupOf(account: number): SwitchoverGroup {
    const { accounts, queues } = this.host.core;
    const name = switchoverGroupName(this.group, accounts.text(account));
    const shared = this.#groups.get(account) ?? {
      group: bytesOf(name),
      id: queues.intern(name),
      phase: this.#phase,
    };
    this.#groups.set(account, shared);
    return shared;
  }

  /** `other`: the recent heartbeat of the other server. */
  tick(other: Heartbeat | null, now: Millis): void {
    if (this.step === "ended") return;
    // A region that has connected since would not name the group.
    for (const region of this.host.inbounds())
      if (this.#members?.has(region) === false) this.#advertiseToRegion(region, "add");
    const getsSnapshot = (peer: Session): boolean =>
      !peer.isSnapshotSent && this.#links.isInStep(peer) && now - peer.blockedSince < HEARTBEAT_MILLIS;
    const successor = other?.role === "joining" ? other : null;
    // The heartbeat of a server in another role has a step of an earlier switchover.
    const step = successor !== null || other?.role === "leaving" ? other!.step : "";
    const isWaiting = step === "waits" || step === "serves";
    const isSuccessorBusy = successor !== null && !isWaiting && successor.accountsUp >= this.#hubs.length;
    if (isSuccessorBusy || this.#hubs.some(getsSnapshot) || this.host.inbounds().values().some(getsSnapshot))
      this.#movedAt = Math.min(now, this.#enteredAt + SNAPSHOTS_MILLIS_MAX);
    if (STEPS[this.step].known !== undefined && this.#isKnown(now)) this.#on("known", now);
    if (this.step === "learns") {
      if (this.#waiting.length > 0) this.#addHubs(now);
      else if (this.#hubs.every(isSnapshotOver)) this.#on("stored", now);
    }
    if (this.step === "lingers" && this.#mayOffer(successor, now)) this.#on("answered", now);
    this.#haveBothForwarded ||= step !== "";
    if (successor !== null) this.#dropOvertaken(now);
    if (step === "waits" && this.#isUrgent) this.#on("urgent", now);
    const isOnlyMember = this.step === "waits" && (step === "lingers" || step === "offers");
    if (isOnlyMember && this.#lines === Lines.Group) this.#advertiseToHubs(Lines.Group | Lines.Queues);
    if (isWaiting || step === "offers") this.#on(step, now);
  }

  /** The election has made this server active. */
  continueAlone(now: Millis): void {
    // Nothing is left to lose in a switchover that the successor has not joined.
    if (this.#plan.side === "leaving" && !this.#haveBothForwarded) this.#links.waitsUntil = now;
    this.#on("alone", now);
  }

  /** Reports that the leaving server gives up, and returns why. `silence` says that the peer is silent. */
  giveUp(silence: string | null): string {
    const { step } = this;
    const waitsForPeer = step === "opens" || step === "offers";
    const slow = waitsForPeer ? "the standby did not take over; see its log" : "the cluster does not respond";
    const why = this.#obstacle ?? silence ?? slow;
    // A silent peer may have joined.
    if (this.#haveBothForwarded || (step === "opens" && silence !== null))
      this.#plan.report.add(`it was given up while both servers could forward (${why})`);
    return why;
  }

  progress(now: Millis): Situation["switchover"] {
    const { step } = this;
    if (step === "ended" || step === "left") return step === "left" ? "over" : "none";
    const isStuck = now - Math.max(this.#movedAt, this.#links.waitedAt) >= STUCK_MILLIS;
    if (step === "withdraws" || step === "drains") return isStuck ? "over" : "withdrawing";
    return isStuck || this.#obstacle !== null ? "stuck" : "running";
  }

  /** Whether the region has read all messages that the leaving server has forwarded to it. */
  hasDrained(outbound: Session): boolean {
    return this.step === "left" && this.#links.isInStep(outbound);
  }

  /** Whether the connection forwards, but takes no part. */
  hasLeftOut({ ready, account }: HubSession): boolean {
    return ready && !this.#groups.has(account);
  }

  /** Stops sharing, at any step. */
  end(): void {
    for (const { account } of this.#hubs) {
      this.host.core.switchoverGroups.delete(account);
      this.host.core.stale(account);
    }
    this.#advertiseToRegions("remove");
    this.step = "ended";
    this.#hubs = [];
  }

  /** Frees the names of the groups. Snapshots of interest need them for a while after the end. */
  release(): void {
    for (const { id } of this.#groups.values()) this.host.core.queues.release(id);
  }

  #on(event: SwitchoverEvent, now: Millis): void {
    const next = STEPS[this.step][event];
    if (next === undefined) return;
    this.step = next;
    this.#enter(now);
  }

  /** Makes the change of interest with which the current step begins. */
  #enter(now: Millis): void {
    this.#enteredAt = this.#movedAt = now;
    this.#knownAt = NEVER;
    this.#question = {};
    this.#obstacle = null;
    switch (this.step) {
      case "shares":
        this.#advertiseToRegions("add");
        this.#ask({ regions: this.#waitsUntilClear ? "clear" : "interest" });
        return this.#advertiseToHubs(Lines.Normal | Lines.Cover | Lines.Group);
      case "clears":
        // The successor would take the regions' groups for those of the cluster, and send their messages to
        // no region.
        return this.#advertiseToHubs(Lines.Cover | Lines.Group);
      case "opens":
        // As late as possible: a server that learns of the group late sends messages that do not name it.
        this.#phase.isExclusive = true;
        return;
      case "leaves":
        return this.#advertiseToHubs(Lines.Cover | Lines.Replies);
      case "lingers":
        this.#responsesDueUntil = this.host.responsesDueUntil();
        if (this.#waitsUntilClear) this.#ask({ regions: "clear" });
        return this.#withholdGroups();
      case "offers":
        return this.#withholdGroups();
      case "uncovers":
        // It still forwards requests of regions, whose interest in the reply the successor may not have yet.
        return this.#advertiseToHubs(Lines.Replies);
      case "withdraws":
        return this.#advertiseToRegions("withdraw");
      case "drains":
        this.#ask({ regions: "messages" });
        return this.#advertiseToHubs(0);
      case "left":
        for (const link of [...this.#hubs, ...regionLinks(this.host)])
          if (link.closing === null && this.#links.hasAnswered(link)) this.#plan.report.release(link);
        return;
      case "joins":
        return this.#advertiseToHubs(Lines.Group);
      case "reads":
        return this.#ask({ hubs: this.#hubs });
      case "announces":
        for (const hub of this.#hubs) hub.withhold(0);
        return this.#announce();
      case "replaces":
        this.#announce();
        this.#ask({ regions: "interest" });
        return this.#advertiseToHubs(this.#lines | Lines.Normal | Lines.Group);
      case "ends":
        // Until now, the input could have messages that the peer has forwarded. A cut link still can.
        if (this.#haveBothForwarded) this.#links.dropCut(regionLinks(this.host, this.#staleDirection), now);
        this.#phase.isExclusive = false;
        this.#advertiseToHubs(Lines.Normal);
        return this.#advertiseToRegions("remove");
      case "ended":
        return this.end();
    }
  }

  /** Rule 11: the successor is about to restore the regions' queue groups at the cluster. */
  #withholdGroups(): void {
    for (const hub of this.#hubs) hub.withhold(Echo.Groups);
  }

  #announce(): void {
    if (this.#phase.isSilent) this.#advertiseToRegions("announce");
    this.#phase.isSilent = false;
  }

  get #isUrgent(): boolean {
    return this.#plan.cause === "degraded";
  }

  /** Waiting is pointless once messages may be lost, as when a stop has begun in spite of a full link. */
  get #waitsUntilClear(): boolean {
    return !this.#isUrgent && this.#plan.report.loss === null;
  }

  /** The successor's own messages are the newest ones, so they may wait for a cut link. undefined: both. */
  get #staleDirection(): "inbound" | undefined {
    return this.#plan.side === "joining" ? "inbound" : undefined;
  }

  #ask(more: Question): void {
    this.#question = { ...this.#question, ...more };
  }

  /** Whether the last change is known. It is written, then read by hubs and regions, and then spreads in
   *  their clusters. */
  #isKnown(now: Millis): boolean {
    // The step waits again if a link is cut. The successor forwards nothing yet, so no message can overtake.
    const mayWait = (this.step === "shares" || this.step === "clears") && this.#waitsUntilClear;
    if (mayWait && this.#knownAt !== NEVER && this.#links.hasNewCut) {
      this.#knownAt = NEVER;
      this.#ask({ regions: "clear" });
    }
    if (this.#knownAt !== NEVER) return now >= this.#knownAt;
    if (!this.#haveAnswered(now)) return false;
    this.#knownAt = now + Math.min(SPREAD_MILLIS_MAX, Math.max(SPREAD_MILLIS, 2 * this.#links.answerMillis));
    return this.step === "drains" || this.step === "reads";
  }

  #haveAnswered(now: Millis): boolean {
    const { step } = this;
    const links = this.#links;
    if (this.#question !== null) links.ask(this.#question, now);
    this.#question = null;
    const haveAnswered = links.haveAnswered(this.#movedAt, now, (obstacle) => {
      // Until the successor is invited, a yield can be given up without a loss.
      if ((step === "shares" || step === "clears") && this.#plan.cause === "yield") this.#obstacle = obstacle;
      else this.#plan.report.addOwn(obstacle);
    });
    // A silent hub makes a planned switchover fail. But it must not delay an urgent one, or the last two
    // steps, which cannot be given up.
    if (this.#isUrgent || step === "replaces" || step === "ends") links.dropSilentHubs(now);
    return haveAnswered && this.#obstacle === null;
  }

  /** Whether the regions may turn to the successor. Nothing overtakes their messages while this step lasts,
   *  so it waits for our links to them, and then for those of the successor. */
  #mayOffer(successor: Heartbeat | null, now: Millis): boolean {
    if (now < this.#responsesDueUntil || !this.#haveAnswered(now) || successor === null) return false;
    const reached = regionLinks(this.host, "inbound").map(({ gateway }) => regionOf(gateway));
    const missing = successor.missing.find((region) => reached.includes(region));
    if (missing === undefined) return true;
    const since = Math.max(this.#enteredAt, this.#responsesDueUntil, this.#links.waitedAt);
    this.#movedAt = now;
    if (this.#waitsUntilClear && now - since < STUCK_MILLIS) return false;
    this.#plan.report.add(`the successor does not reach "${missing}"`);
    return true;
  }

  /** The cluster's messages take the successor's links as soon as it has joined, and those of the regions
   *  after the offer. An urgent switchover waits for neither. */
  #dropOvertaken(now: Millis): void {
    const isOffered = this.#isUrgent || ["offers", "withdraws", "drains"].includes(this.step);
    this.#links.dropCut(regionLinks(this.host, isOffered ? undefined : "outbound"), now);
  }

  #advertiseToHubs(lines: number): void {
    this.#lines = lines;
    this.#ask({ hubs: this.#hubs });
    for (const hub of this.#hubs) if (hub.closing === null) hub.interestSender.advertiseAs(lines);
  }

  #advertiseToRegions(what: GroupChange): void {
    this.#ask({ regions: "interest" });
    this.#members = what === "add" || what === "announce" ? new WeakSet() : null;
    for (const region of this.host.inbounds()) this.#advertiseToRegion(region, what);
  }

  #advertiseToRegion(region: GatewayInbound, what: GroupChange): void {
    if (!region.ready) return;
    this.#members?.add(region);
    for (const { account } of this.#hubs) region.advertiseAs(account, this.#groups.get(account)!.id, what);
  }
}

function isSnapshotOver({ closing, isSnapshotSent }: HubSession): boolean {
  return closing !== null || isSnapshotSent;
}
