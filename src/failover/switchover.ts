// A switchover: the active server leaves, and its peer succeeds it. There is no gap and no duplicate, except
// for the races in docs/develop/decisions/0016-one-active-server.md.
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

import { bytesOf } from "../lib/bytes.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { arePeers } from "../lib/region-name.ts";
import { aliveAt } from "../sessions/common/keepalive.ts";
import { UNREACHABLE_MILLIS } from "../sessions/common/resumable.ts";
import type { Session } from "../sessions/common/session.ts";
import {
  type GroupChange,
  Lines,
  type SwitchoverGroup,
  type SwitchoverPhase,
  switchoverGroupName,
} from "../sessions/common/switchover-group.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import { Echo, type HubSession } from "../sessions/leaf/hub-session.ts";
import type { Situation } from "./election.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { FailoverHost } from "./host.ts";
import type { Hub } from "./hub.ts";
import { FAILOVER_TIMEOUT_MILLIS, HEARTBEAT_MILLIS, STUCK_MILLIS } from "./times.ts";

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

type LeavingStep = "shares" | "clears" | "opens" | "leaves" | "lingers" | "uncovers" | "offers";
type JoiningStep = "learns" | "joins" | "waits" | "reads" | "announces" | "serves";
type SwitchoverStep =
  | LeavingStep
  | "withdraws"
  | "drains"
  | "left"
  | JoiningStep
  | "replaces"
  | "ends"
  | "ended";

type SwitchoverEvent =
  /** The cluster or the regions know what the step has changed. */
  | "known"
  /** The successor has stored all interest of the cluster. */
  | "stored"
  /** No response is due that only this server can deliver. */
  | "answered"
  /** The election has made this server active. */
  | "alone"
  /** The successor waits, and messages that only it can forward are being lost. */
  | "urgent"
  /** The peer's heartbeat shows that step. */
  | "waits"
  | "offers"
  | "serves";

/** A step ignores the events that its row does not list. `#enter` has what each step does. */
const STEPS: Readonly<Record<SwitchoverStep, Partial<Record<SwitchoverEvent, SwitchoverStep>>>> = {
  // The leaving server.
  shares: { known: "clears", alone: "replaces" }, // joins the group, and adds the cover
  clears: { known: "opens", alone: "replaces" }, // removes the regions' queue groups from the cluster
  opens: { waits: "leaves", urgent: "uncovers", alone: "replaces" }, // invites the successor
  leaves: { known: "lingers", alone: "replaces" }, // leaves the group at the cluster
  lingers: { answered: "uncovers", alone: "replaces" }, // waits for responses to its last requests
  uncovers: { known: "offers", alone: "replaces" }, // removes the cover
  offers: { serves: "withdraws", alone: "replaces" }, // lets the successor announce itself to the regions
  withdraws: { known: "drains" }, // removes its groups from the regions
  drains: { known: "left" }, // sends the messages that wait for regions
  left: {},
  // Its successor, which begins during `opens`.
  learns: { stored: "joins", alone: "replaces" }, // stores the cluster's interest
  joins: { known: "waits", alone: "replaces" }, // joins the group at the cluster
  waits: { offers: "reads", alone: "replaces" }, // waits until the cover is gone
  reads: { known: "announces", alone: "replaces" }, // reads the lines that remove the cover
  announces: { known: "serves", alone: "replaces" }, // sends the cluster's interest to the regions
  serves: { alone: "replaces" }, // forwards both directions until the other server has left
  // The server that is active in the end.
  replaces: { known: "ends" }, // adds its normal interest
  ends: { known: "ended" }, // leaves the group
  ended: {},
};

export interface SwitchoverPlan {
  readonly side: "leaving" | "joining";
  /** What the names of the queue groups begin with. */
  readonly group: string;
  readonly hubs: readonly Hub[];
  /** For the presence subscriptions of the successor. */
  readonly term: number;
  /** The leaving server is missing a region or an account. */
  readonly isUrgent: boolean;
}

export class Switchover {
  step: SwitchoverStep;
  readonly group: string;
  /** By account. */
  readonly #groups = new Map<number, SwitchoverGroup>();
  readonly #phase: SwitchoverPhase;
  #hubs: readonly HubSession[];
  readonly #isUrgent: boolean;
  /** What the cluster has of our interest. */
  #lines: number;
  /** The connections that must answer a PING before the step is `known`. */
  #asks = { hubs: false, regions: false };
  #answeredAt: Millis = 0;
  #haveBothForwarded = false;
  /** When the step began, and when its snapshots last made progress. */
  #enteredAt: Millis = 0;
  #movedAt: Millis = 0;
  /** When they got that PING, and when all servers will know it. */
  #askedAt: Millis = NEVER;
  #knownAt: Millis = NEVER;
  /** Connections to regions that did not answer in time. Later steps do not wait for them. */
  readonly #late = new WeakSet<Session>();
  /** The regions that know this server as a member of the group; null while it is none. */
  #members: WeakSet<Session> | null = null;

  constructor(
    private readonly host: FailoverHost,
    { side, group, hubs, term, isUrgent }: SwitchoverPlan,
    now: Millis,
  ) {
    const joins = side === "joining";
    this.group = group;
    this.#phase = { prefix: bytesOf(group), isExclusive: joins, isSilent: joins };
    this.#hubs = hubs.map(({ session }) => session);
    this.#isUrgent = isUrgent;
    this.#lines = joins ? 0 : Lines.Normal;
    for (const hub of hubs) {
      const { account, interestSender } = hub.session;
      const shared = this.#groupOf(account);
      interestSender.share(shared.id, joins ? WEIGHT : 1, this.#lines);
      host.core.switchoverGroups.set(account, shared);
      host.core.stale(account);
      if (joins) hub.show(term);
    }
    this.step = joins ? "learns" : "shares";
    this.#enter(now);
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
      !peer.isSnapshotSent && this.#waitsFor(peer) && now - peer.blockedSince < HEARTBEAT_MILLIS;
    const successor = other?.role === "joining" ? other : null;
    // The heartbeat of a server in another role has a step of an earlier switchover.
    const step = successor !== null || other?.role === "leaving" ? other!.step : "";
    const isWaiting = step === "waits" || step === "serves";
    const isSuccessorBusy = successor !== null && !isWaiting && successor.accountsUp >= this.#hubs.length;
    if (isSuccessorBusy || this.#hubs.some(getsSnapshot) || this.host.inbounds().values().some(getsSnapshot))
      this.#movedAt = Math.min(now, this.#enteredAt + SNAPSHOTS_MILLIS_MAX);
    if (STEPS[this.step].known !== undefined && this.#isKnown(now)) this.#on("known", now);
    if (this.#hubs.every((hub) => hub.closing !== null || hub.isSnapshotSent)) this.#on("stored", now);
    if (now >= this.#answeredAt) this.#on("answered", now);
    this.#haveBothForwarded ||= step !== "";
    if (successor !== null) this.#dropCutRegions(now);
    if (step === "waits" && this.#isUrgent) this.#on("urgent", now);
    const isOnlyMember = this.step === "waits" && (step === "lingers" || step === "offers");
    if (isOnlyMember && this.#lines === Lines.Group) this.#advertiseToHubs(Lines.Group | Lines.Queues);
    if (isWaiting || step === "offers") this.#on(step, now);
  }

  /** The election has made this server active. */
  continueAlone(now: Millis): void {
    this.#on("alone", now);
  }

  progress(now: Millis): Situation["switchover"] {
    const { step } = this;
    const isStuck = now - this.#movedAt >= STUCK_MILLIS;
    if (step === "withdraws" || step === "drains") return isStuck ? "over" : "withdrawing";
    if (step === "left") return "over";
    return isStuck && step !== "ended" ? "stuck" : "running";
  }

  /** Whether the region has read all messages that the leaving server has forwarded to it. */
  hasDrained(outbound: Session): boolean {
    return this.step === "left" && this.#waitsFor(outbound);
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
    this.#askedAt = this.#knownAt = NEVER;
    this.#asks = { hubs: false, regions: false };
    switch (this.step) {
      case "shares":
        this.#advertiseToRegions("add");
        return this.#advertiseToHubs(Lines.Normal | Lines.Cover | Lines.Group);
      case "clears":
        this.#phase.isExclusive = true;
        // The successor would take the regions' groups for those of the cluster, and send their messages to
        // no region.
        return this.#advertiseToHubs(Lines.Cover | Lines.Group);
      case "leaves":
        return this.#advertiseToHubs(Lines.Cover | Lines.Replies);
      case "lingers":
        this.#answeredAt = this.host.responsesDueUntil();
        return this.#withholdGroups();
      case "offers":
        return this.#withholdGroups();
      case "uncovers":
        // It still forwards requests of regions, whose interest in the reply the successor may not have yet.
        return this.#advertiseToHubs(Lines.Replies);
      case "withdraws":
        return this.#advertiseToRegions("withdraw");
      case "drains":
        this.#asks.regions = true;
        return this.#advertiseToHubs(0);
      case "learns":
        // Do not subscribe yet: a message for an unknown queue group would also be forwarded.
        for (const hub of this.#hubs) {
          // Rule 11, for a region that connects meanwhile and gets a snapshot.
          hub.withhold(Echo.Api | Echo.Names);
          hub.startForwarding(now);
        }
        return;
      case "joins":
        return this.#advertiseToHubs(Lines.Group);
      case "reads":
        this.#asks.hubs = true;
        return;
      case "announces":
        for (const hub of this.#hubs) hub.withhold(0);
        return this.#announce();
      case "replaces":
        this.#announce();
        this.#asks.regions = true;
        return this.#advertiseToHubs(this.#lines | Lines.Normal | Lines.Group);
      case "ends":
        // Until now, the input could have messages that the peer has forwarded. A cut link still can.
        if (this.#haveBothForwarded) this.#dropCutRegions(now);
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

  /** Whether the last change is known. It is written, then read by hubs and regions, and then spreads in
   *  their clusters. */
  #isKnown(now: Millis): boolean {
    if (this.#knownAt !== NEVER) return now >= this.#knownAt;
    const drains = this.step === "drains";
    const hubs = this.#asks.hubs ? this.#hubs.filter(({ closing }) => closing === null) : [];
    const links = this.#asks.regions ? [...(drains ? this.host.outbounds() : this.host.inbounds())] : [];
    const regions = links.filter(
      (each) => each.ready && this.#waitsFor(each) && !arePeers(this.host.name, each.gateway),
    );
    const hasAsked = this.#askedAt !== NEVER;
    // A PING would pass the messages that wait in lanes.
    const isWritten = (peer: Session) =>
      drains ? (peer.egress.lanes?.bytes ?? 0) === 0 : peer.isSnapshotSent;
    const isDone = (peer: Session): boolean => (hasAsked ? peer.isSynced : isWritten(peer));
    const isOverdue = now - (hasAsked ? this.#askedAt : this.#movedAt) >= FAILOVER_TIMEOUT_MILLIS;
    const slowHubs = hubs.filter((each) => !isDone(each));
    if (isOverdue) this.#dropSilentHubs(slowHubs, now);
    const slow = regions.filter((each) => !isDone(each));
    if (slowHubs.length > 0 || (slow.length > 0 && !isOverdue)) return false;
    for (const each of slow) this.#late.add(each);
    if (hasAsked) {
      const spread = Math.max(SPREAD_MILLIS, slow.length > 0 ? 0 : 2 * (now - this.#askedAt));
      this.#knownAt = now + Math.min(SPREAD_MILLIS_MAX, spread);
      return drains || this.step === "reads";
    }
    for (const peer of [...hubs, ...regions]) peer.sync();
    this.#askedAt = now;
    return false;
  }

  /** A silent hub makes a planned switchover fail. But it must not delay an urgent one, or the last two
   *  steps, which cannot be given up: the keepalive needs minutes to close it. */
  #dropSilentHubs(hubs: readonly HubSession[], now: Millis): void {
    if (!this.#isUrgent && this.step !== "replaces" && this.step !== "ends") return;
    for (const hub of hubs)
      if (now - aliveAt(hub, now) >= FAILOVER_TIMEOUT_MILLIS) hub.close("Stale Connection", null, true);
  }

  /** The pending messages of a cut link would arrive behind the successor's if the link came back. A link
   *  that is only slow stays. */
  #dropCutRegions(now: Millis): void {
    const links = [...this.host.inbounds(), ...this.host.outbounds()];
    const isCut = (link: Session): boolean =>
      now - link.disconnectedAt >= UNREACHABLE_MILLIS ||
      (this.#late.has(link) && now - aliveAt(link, now) >= FAILOVER_TIMEOUT_MILLIS);
    const cut = new Set(links.filter(isCut).map(({ gateway }) => gateway));
    for (const link of links) if (cut.has(link.gateway)) link.close("Standby", null, true);
  }

  #waitsFor(region: Session): boolean {
    return region.disconnectedAt === NEVER && !this.#late.has(region);
  }

  #advertiseToHubs(lines: number): void {
    this.#lines = lines;
    this.#asks.hubs = true;
    for (const hub of this.#hubs) if (hub.closing === null) hub.interestSender.advertiseAs(lines);
  }

  #advertiseToRegions(what: GroupChange): void {
    this.#asks.regions = true;
    this.#members = what === "add" || what === "announce" ? new WeakSet() : null;
    for (const region of this.host.inbounds()) this.#advertiseToRegion(region, what);
  }

  #advertiseToRegion(region: GatewayInbound, what: GroupChange): void {
    if (!region.ready) return;
    this.#members?.add(region);
    for (const { account } of this.#hubs) region.advertiseAs(account, this.#groups.get(account)!.id, what);
  }
}
