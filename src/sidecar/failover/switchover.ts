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
import { HEARTBEAT_MILLIS, linkWaitMillis, STUCK_MILLIS, spreadMillis } from "./times.ts";

/** The successor's weight in the group. The leaving server has weight 1, so few messages are in flight to it
 *  when it leaves. Those are passed on to the successor's nats-server, whose subscribers get them twice. A
 *  higher weight would slow nats-server 2.10, which copies a member for each unit of weight. */
const WEIGHT = 100;

/** Long snapshots of interest extend the time limits of a step by this much at most. */
const SNAPSHOTS_MILLIS_MAX = 30_000;

export interface SwitchoverPlan {
  readonly side: "leaving" | "joining";
  /** The prefix of the names of the queue groups. */
  readonly group: string;
  readonly hubs: readonly Hub[];
  /** The term to show in the presence subscriptions of the successor. */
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
  /** The connections not yet in the switchover. If the successor becomes active first, they never join it. */
  readonly #waiting: Hub[];
  readonly #plan: Omit<SwitchoverPlan, "group" | "hubs">;
  readonly #links: SwitchoverLinks;
  /** Which kinds of interest we advertise to the cluster, as `Lines` flags. */
  #lines: number;
  /** The hubs and regions whose PONGs must confirm this step's change of interest; null once PINGs begin. */
  #question: Question | null = null;
  #responsesDueUntil: Millis = 0;
  #haveBothForwarded = false;
  /** When the step began, and when its snapshots last made progress. */
  #enteredAt: Millis = 0;
  #movedAt: Millis = 0;
  /** When all servers will know the current step's change of interest. */
  #knownAt: Millis = NEVER;
  /** Why a requested yield cannot go on; null while it can. */
  #obstacle: string | null = null;
  /** The inbound connections on which we advertise the group; null while this server is not a member. */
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
    this.step = joins ? "StoringInterest" : "AddingCover";
    this.#enter(now);
  }

  /** Adds the waiting connections to the switchover. The successor adds at most BEGUN_MAX in one call. */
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
      // Rule 11: a region that connects meanwhile must not get the regions' own interest in its snapshot.
      session.withhold(Echo.Api | Echo.Names);
      // Do not subscribe yet: a message for an unknown queue group would also be forwarded.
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
    if (this.step === "Ended") return;
    // Advertise the queue group to regions that connected later. We forward only messages that name it.
    for (const region of this.host.inbounds())
      if (this.#members?.has(region) === false) this.#advertiseToRegion(region, "add");
    const getsSnapshot = (peer: Session): boolean =>
      !peer.isSnapshotSent && this.#links.isInStep(peer) && now - peer.blockedSince < HEARTBEAT_MILLIS;
    const successor = other?.role === "joining" ? other : null;
    // In any other role, the step in the heartbeat belongs to an earlier switchover.
    const step = successor !== null || other?.role === "leaving" ? other!.step : "";
    const isWaiting = step === "AwaitingOffer" || step === "AwaitingDeparture";
    const isSuccessorBusy = successor !== null && !isWaiting && successor.accountsUp >= this.#hubs.length;
    if (isSuccessorBusy || this.#hubs.some(getsSnapshot) || this.host.inbounds().values().some(getsSnapshot))
      this.#movedAt = Math.min(now, this.#enteredAt + SNAPSHOTS_MILLIS_MAX);
    if (STEPS[this.step].changeKnown !== undefined && this.#isKnown(now)) this.#on("changeKnown", now);
    if (this.step === "StoringInterest") {
      if (this.#waiting.length > 0) this.#addHubs(now);
      else if (this.#hubs.every(isSnapshotOver)) this.#on("interestStored", now);
    }
    if (this.step === "AwaitingResponses" && this.#mayOffer(successor, now)) this.#on("responsesOver", now);
    this.#haveBothForwarded ||= step !== "";
    if (successor !== null) this.#dropOvertaken(now);
    if (step === "AwaitingOffer" && this.#isUrgent) this.#on("urgentSuccessorJoined", now);
    const isOnlyMember =
      this.step === "AwaitingOffer" && (step === "AwaitingResponses" || step === "Offering");
    if (isOnlyMember && this.#lines === Lines.Group) this.#advertiseToHubs(Lines.Group | Lines.Queues);
    if (step === "AwaitingOffer") this.#on("successorJoined", now);
    if (step === "Offering") this.#on("offerReceived", now);
    if (step === "AwaitingDeparture") this.#on("successorAnnounced", now);
  }

  /** The election has made this server active. */
  continueAlone(now: Millis): void {
    // If the successor never joined, no message can be lost, so stop waiting for slow links.
    if (this.#plan.side === "leaving" && !this.#haveBothForwarded) this.#links.waitsUntil = now;
    this.#on("becameActive", now);
  }

  /** Records that the leaving server gives up, and returns why. `silence`: set if the peer is silent. */
  giveUp(silence: string | null): string {
    const { step } = this;
    const waitsForPeer = step === "AwaitingSuccessor" || step === "Offering";
    const slow = waitsForPeer ? "the standby did not take over; see its log" : "the cluster does not respond";
    const why = this.#obstacle ?? silence ?? slow;
    // A silent peer may have joined the group, although no heartbeat has reported that.
    if (this.#haveBothForwarded || (step === "AwaitingSuccessor" && silence !== null))
      this.#plan.report.add(`it was given up while both servers could forward (${why})`);
    return why;
  }

  progress(now: Millis): Situation["switchover"] {
    const { step } = this;
    if (step === "Ended" || step === "Left") return step === "Left" ? "over" : "none";
    const isStuck = now - Math.max(this.#movedAt, this.#links.waitedAt) >= STUCK_MILLIS;
    if (step === "Withdrawing" || step === "Draining") return isStuck ? "over" : "withdrawing";
    return isStuck || this.#obstacle !== null ? "stuck" : "running";
  }

  /** Whether the region has read all messages that the leaving server has forwarded to it. */
  hasDrained(outbound: Session): boolean {
    return this.step === "Left" && this.#links.isInStep(outbound);
  }

  /** Whether the connection forwards, but is not part of the switchover. */
  hasLeftOut({ ready, account }: HubSession): boolean {
    return ready && !this.#groups.has(account);
  }

  /** Ends the switchover and leaves its queue groups. It may be called at any step. */
  end(): void {
    for (const { account } of this.#hubs) {
      this.host.core.switchoverGroups.delete(account);
      this.host.core.stale(account);
    }
    this.#advertiseToRegions("remove");
    this.step = "Ended";
    // The pair keeps this object until the next switchover, so it must not keep connections in memory.
    this.#hubs = [];
    this.#waiting.length = 0;
    this.#question = null;
    this.#links.forget();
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
      case "AddingCover":
        this.#advertiseToRegions("add");
        this.#ask({ regions: this.#waitsUntilClear ? "clear" : "interest" });
        return this.#advertiseToHubs(Lines.Normal | Lines.Cover | Lines.Group);
      case "RemovingQueueGroups":
        // Remove the regions' queue groups. The successor would mistake them for the cluster's own groups,
        // and would not forward their messages to any region.
        return this.#advertiseToHubs(Lines.Cover | Lines.Group);
      case "AwaitingSuccessor":
        // Require the group's name in messages only now, because some servers learn of the group late.
        this.#phase.isExclusive = true;
        return;
      case "LeavingGroup":
        return this.#advertiseToHubs(Lines.Cover | Lines.Replies);
      case "AwaitingResponses":
        this.#responsesDueUntil = this.host.responsesDueUntil();
        if (this.#waitsUntilClear) this.#ask({ regions: "clear" });
        return this.#withholdGroups();
      case "Offering":
        return this.#withholdGroups();
      case "RemovingCover":
        // Keep the reply subscriptions: we still forward requests whose replies the successor may not know.
        return this.#advertiseToHubs(Lines.Replies);
      case "Withdrawing":
        return this.#advertiseToRegions("withdraw");
      case "Draining":
        this.#ask({ regions: "messages" });
        return this.#advertiseToHubs(0);
      case "Left":
        for (const link of [...this.#hubs, ...regionLinks(this.host)])
          if (link.closing === null && this.#links.hasAnswered(link)) this.#plan.report.release(link);
        return;
      case "JoiningGroup":
        return this.#advertiseToHubs(Lines.Group);
      case "ReadingCoverRemoval":
        return this.#ask({ hubs: this.#hubs });
      case "Announcing":
        for (const hub of this.#hubs) hub.withhold(0);
        return this.#announce();
      case "AddingNormalInterest":
        this.#announce();
        this.#ask({ regions: "interest" });
        return this.#advertiseToHubs(this.#lines | Lines.Normal | Lines.Group);
      case "Ending":
        // Drop cut links: they could still deliver messages that the peer has already forwarded.
        if (this.#haveBothForwarded) this.#links.dropCut(regionLinks(this.host, this.#staleDirection), now);
        this.#phase.isExclusive = false;
        this.#advertiseToHubs(Lines.Normal);
        return this.#advertiseToRegions("remove");
      case "Ended":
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

  /** Whether steps wait for clear links. They do not in an urgent switchover, or once loss is possible. */
  get #waitsUntilClear(): boolean {
    return !this.#isUrgent && this.#plan.report.loss === null;
  }

  /** Which cut links to drop; undefined: both directions. A successor's outbound messages are not stale. */
  get #staleDirection(): "inbound" | undefined {
    return this.#plan.side === "joining" ? "inbound" : undefined;
  }

  #ask(more: Question): void {
    this.#question = { ...this.#question, ...more };
  }

  /** Whether the whole cluster and all regions know the last change of interest. That takes their PONGs, and
   *  then some time for the change to spread to their other servers. */
  #isKnown(now: Millis): boolean {
    // If a link is cut, wait for clear links again. That reorders nothing: the successor does not forward.
    const mayWait =
      (this.step === "AddingCover" || this.step === "RemovingQueueGroups") && this.#waitsUntilClear;
    if (mayWait && this.#knownAt !== NEVER && this.#links.hasNewCut) {
      this.#knownAt = NEVER;
      this.#ask({ regions: "clear" });
    }
    if (this.#knownAt !== NEVER) return now >= this.#knownAt;
    if (!this.#haveAnswered(now)) return false;
    this.#knownAt = now + spreadMillis(this.#links.answerMillis);
    return this.step === "Draining" || this.step === "ReadingCoverRemoval";
  }

  #haveAnswered(now: Millis): boolean {
    const { step } = this;
    const links = this.#links;
    if (this.#question !== null) links.ask(this.#question, now);
    this.#question = null;
    const haveAnswered = links.haveAnswered(this.#movedAt, now, (obstacle) => {
      // Until the successor is invited, a yield can be given up without a loss.
      if ((step === "AddingCover" || step === "RemovingQueueGroups") && this.#plan.cause === "yield")
        this.#obstacle = obstacle;
      else this.#plan.report.addOwn(obstacle);
    });
    // A silent hub makes a planned switchover fail. But it must not delay an urgent one, or the last two
    // steps, which cannot be given up.
    if (this.#isUrgent || step === "AddingNormalInterest" || step === "Ending") links.dropSilentHubs();
    return haveAnswered && this.#obstacle === null;
  }

  /** Whether the regions may switch to the successor. Waiting in this step cannot reorder their messages, so
   *  it waits until our links to them are clear, and then until the successor reaches them too. */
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

  /** Drops cut links whose traffic has moved to the successor: outbound links once it has joined, and inbound
   *  links after the offer, or at once in an urgent switchover. */
  #dropOvertaken(now: Millis): void {
    const { step } = this;
    const isOffered = this.#isUrgent || step === "Offering" || step === "Withdrawing" || step === "Draining";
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
