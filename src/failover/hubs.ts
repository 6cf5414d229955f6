// What a server of a region does on its connections to the cluster: it checks that the cluster answers, asks
// who is active, fences, and lets the connections carry. The rules are those of src/failover/election.ts.

import { type Millis, NEVER } from "../lib/clock.ts";
import { MARKS_MAX } from "../lib/limits.ts";
import { Echo, type HubSession } from "../sessions/leaf/hub-session.ts";
import type { Election } from "./election.ts";
import type { FenceTarget, Sidecar } from "./failover.ts";
import { type Claim, type HubMarks, isCredible, type MarkSign } from "./hub-presence.ts";
import { carries } from "./roles.ts";
import { DOUBT_MILLIS, FORGET_MILLIS, HEARTBEAT_MILLIS } from "./times.ts";

/** Questions go out in this many accounts. */
const WITNESSES = 4;
/** Marks for which one connection fences at a time. */
const FENCES_MAX = 4;
/** While messages arrive, a PONG may be this late: it waits behind them. */
const BUSY_MILLIS: Millis = 3_000;
/** After this time without a PONG, a standby tries another hub. */
const ABANDON_MILLIS: Millis = 5_000;

interface WatchedHub {
  readonly session: HubSession;
  readonly marks: HubMarks;
  probedAt: Millis;
  /** How long we have been awake since then without an answer, and without any input. */
  waitedMillis: Millis;
  quietMillis: Millis;
  /** That of the session at the last step. It advances when the hub reads. */
  blockedSince: Millis;
  /** The round of questions that the probe follows; 0 for none. */
  round: number;
  /** The term for which its fence has begun. */
  fencedTerm: number;
  /** Since when the mark of another active server is there. */
  rivalSince: Millis;
  withholdsUntil: Millis;
  /** When a peer's mark was last there. Behind a cut route, its interest stays as long. */
  markedAt: Millis;
  /** Monitoring shows it as a standby. */
  standsBy: boolean;
}

export class RegionHubs {
  readonly #hubs = new Map<HubSession, WatchedHub>();
  /** The same as a list; null after a change. */
  #list: readonly WatchedHub[] | null = null;
  /** The round of questions that the cluster has not confirmed yet. */
  #round = 1;
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The account of the latest question, and of the latest unproved answer, of each server. */
  readonly #signAccounts = new Map<string, number>();

  constructor(
    private readonly sidecar: Sidecar,
    private readonly election: Election,
    private readonly changed: () => void,
  ) {}

  add(session: HubSession, now: Millis): void {
    const probe = { probedAt: now, waitedMillis: 0, quietMillis: 0, blockedSince: NEVER, round: 0 };
    const fence = { fencedTerm: 0, rivalSince: NEVER, withholdsUntil: 0, markedAt: -FORGET_MILLIS };
    this.#hubs.set(session, { session, marks: session.marks!, ...probe, ...fence, standsBy: false });
    this.#list = null;
    this.changed();
  }

  remove(session: HubSession): void {
    if (!this.#hubs.delete(session)) return;
    this.#list = null;
    this.changed();
  }

  get count(): number {
    return this.#hubs.size;
  }

  /** The connections on which the cluster answers. */
  get answering(): HubSession[] {
    return this.#all.filter(answers).map(({ session }) => session);
  }

  shows(gateway: string): boolean {
    return this.#all.some(({ marks }) => marks.shows(gateway));
  }

  /** Unlike shows(), it also counts marks without a proof. */
  hasMark(isAuthor: (gateway: string) => boolean): boolean {
    return this.#all.some(({ marks }) => marks.claims.some(({ gateway }) => isAuthor(gateway)));
  }

  /** A new connection that has no mark proves nothing: a hub may not list marks. */
  isMarkGone(gateway: string): boolean {
    return !this.shows(gateway) && this.#all.some(({ marks }) => marks.removed.has(gateway));
  }

  /** Rule 8: whether a sign may count in the election. A leaf node can forge answers and repeat questions in
   *  its own account. A real server shows both in several, so the previous one must be from another account,
   *  unless we have no other. */
  confirms({ gateway, mark, isProved }: MarkSign, account: number): boolean {
    if (isProved && mark.term !== null) return true;
    const accounts = this.#signAccounts;
    const key = `${mark.term === null ? "question" : "answer"} ${gateway}`;
    const before = accounts.get(key) ?? account;
    accounts.set(key, account);
    // An account that invents names displaces its own entries.
    if (accounts.size > MARKS_MAX) {
      const own = accounts.keys().find((each) => each !== key && accounts.get(each) === account);
      accounts.delete(own ?? accounts.keys().next().value!);
    }
    return before !== account || !this.#all.some((hub) => hub.session.account !== account && answers(hub));
  }

  /** Lets time pass for the probes that are not answered. */
  wait(awakeMillis: Millis, now: Millis): void {
    for (const hub of this.#all) {
      const { session } = hub;
      if (!session.isProbing) continue;
      // The PING may wait behind other output, of which the hub has just taken a part.
      const isRead = session.blockedSince > hub.blockedSince && session.blockedSince !== NEVER;
      hub.blockedSince = session.blockedSince;
      if (isRead) hub.waitedMillis = hub.quietMillis = 0;
      hub.waitedMillis += awakeMillis;
      hub.quietMillis = Math.min(hub.quietMillis + awakeMillis, now - session.lastActivity);
      if (!session.ready && hub.waitedMillis >= ABANDON_MILLIS) session.close("Stale Connection", null, true);
    }
  }

  /** Sends the questions and probes that are due. One connection to each hub shows soon that it is lost. The
   *  others get a hundred probes a second, or a thousand while any does not answer. */
  probe(now: Millis): void {
    const idle = this.#all.filter(({ session }) => !session.isProbing);
    const witnesses = this.#witnesses(idle, now);
    const othersMillis = Math.max(HEARTBEAT_MILLIS, this.count * (this.#all.every(answers) ? 10 : 1));
    const watched = new Set<string>();
    for (const hub of idle) {
      const asks = witnesses.includes(hub);
      const millis = watched.has(hub.session.remoteServerId) ? othersMillis : HEARTBEAT_MILLIS;
      watched.add(hub.session.remoteServerId);
      if (!asks && now - hub.probedAt < millis) continue;
      if (asks) hub.marks.ask(now);
      hub.round = asks ? this.#round : 0;
      hub.probedAt = now;
      hub.session.probe();
    }
  }

  /** Prefers accounts in which another server has answered or proved its mark. */
  #witnesses(idle: readonly WatchedHub[], now: Millis): readonly WatchedHub[] {
    if (idle.length === 0 || now - this.#askedAt < HEARTBEAT_MILLIS || !this.election.asks(now)) return [];
    this.#askedAt = now;
    const marked = idle.filter(({ marks }) => marks.claims.some(isCredible));
    return [...new Set([...marked, ...idle])].slice(0, WITNESSES);
  }

  probed(session: HubSession): void {
    const hub = this.#hubs.get(session);
    if (hub === undefined) return;
    if (!answers(hub)) this.changed();
    hub.waitedMillis = hub.quietMillis = 0;
    if (hub.round !== this.#round) return;
    this.#round++;
    this.election.onAsked();
  }

  standBy(now: Millis): void {
    for (const hub of this.#all) {
      if (!hub.standsBy) hub.session.host.remotes.standsBy(hub.session, "", now);
      hub.standsBy = true;
    }
  }

  /** The interest of another active server comes right behind its mark, before the next step. */
  markAdded(session: HubSession, now: Millis): void {
    const hub = this.#hubs.get(session);
    if (hub === undefined || this.election.role !== "active") return;
    if (this.#rivalsAt(hub, now).some(isCredible)) this.#withhold(hub, now + FORGET_MILLIS, now);
  }

  #withhold(hub: WatchedHub, until: Millis, now: Millis): void {
    const { session, marks } = hub;
    hub.withholdsUntil = until;
    if (marks.claims.some((claim) => isCredible(claim) && this.sidecar.isRegionPeer(claim.gateway)))
      hub.markedAt = now;
    if (now < until) session.withhold(Echo.Api | Echo.Names);
    else session.withhold(now < hub.markedAt + FORGET_MILLIS ? Echo.Names : 0);
  }

  /** For the active server: each connection carries as soon as its fence is done. */
  carry(now: Millis): void {
    const { term } = this.election;
    for (const hub of this.#all) {
      const { session, marks } = hub;
      const rivals = this.#rivalsAt(hub, now);
      hub.rivalSince = rivals.length === 0 ? NEVER : Math.min(hub.rivalSince, now);
      if (hub.fencedTerm !== term) this.#fenceFirst(hub, rivals, now);
      else if (session.ready && rivals.length > 0) this.#fenceAgain(hub, rivals, now);
      if (!session.ready && (hub.fencedTerm !== term || this.sidecar.isFencing(session))) continue;
      if (!session.ready && this.sidecar.inspector.isAwaited(session, now)) continue;
      const takesOver = !session.ready && (this.election.replaced !== null || marks.hasMet);
      this.#withhold(
        hub,
        takesOver || rivals.some(isCredible) ? now + FORGET_MILLIS : hub.withholdsUntil,
        now,
      );
      if (marks.term !== term) marks.show(term);
      if (!session.ready) session.carry(now);
    }
  }

  /** Rule 1: fences the replaced server, and any other whose mark is there. */
  #fenceFirst(hub: WatchedHub, rivals: readonly Claim[], now: Millis): void {
    const { replaced, term } = this.election;
    // A server that says that it has left needs no fence, if its mark goes in a moment.
    const haveLeft = rivals.length > 0 && rivals.every(({ gateway }) => this.#hasLeft(gateway, now));
    if (haveLeft && now - hub.rivalSince < HEARTBEAT_MILLIS) return;
    hub.fencedTerm = term;
    const targets: FenceTarget[] = [...rivals];
    if (replaced !== null && !rivals.some((claim) => claim.gateway === replaced.name && isCredible(claim))) {
      const target = { gateway: replaced.name, mark: { ...replaced.login, hub: "" }, isFenced: false };
      if (!this.#isOut(hub, target, now)) targets.push(target);
    }
    this.#fence(hub, rivals, targets, now);
  }

  /** Rules 1 and 8: fences each second while the mark of another active server stays. With proofs, one of the
   *  two has left before that. Without, the smaller name fences first. */
  #fenceAgain(hub: WatchedHub, rivals: readonly Claim[], now: Millis): void {
    const goesFirst = ({ hasAnswered, isProved, gateway }: Claim): boolean =>
      hasAnswered && !isProved && this.election.name < gateway;
    const isDue = now - hub.rivalSince >= DOUBT_MILLIS || rivals.some(goesFirst);
    if (!isDue || !this.sidecar.mayFenceAgain(hub.session, now)) return;
    // Clients can invent marks without end, so the author of a mark without a proof must answer first.
    const credible = rivals.filter(isCredible);
    if (credible.length > 0) this.#fence(hub, credible, credible, now);
    else if (now - hub.marks.askedAt >= DOUBT_MILLIS) hub.marks.ask(now);
  }

  #fence(hub: WatchedHub, rivals: readonly Claim[], targets: readonly FenceTarget[], now: Millis) {
    // A mark that any client can have invented gets one attempt.
    for (const claim of rivals) claim.isFenced = !isCredible(claim);
    // A login that has waited for its turn must not close a later connection of that server.
    const isNeeded = (target: FenceTarget, at: Millis): boolean =>
      carries(this.election.role) && !this.#isOut(hub, target, at);
    if (targets.length > 0) this.sidecar.fence(hub.session, targets, now, isNeeded);
  }

  #isOut({ marks }: WatchedHub, { gateway }: FenceTarget, now: Millis): boolean {
    return this.#hasLeft(gateway, now) && marks.removed.has(gateway) && !marks.shows(gateway);
  }

  /** The marks of peers that need a fence, credible ones first. */
  #rivalsAt({ marks }: WatchedHub, now: Millis): Claim[] {
    const isForged = ({ gateway, isProved }: Claim): boolean => !isProved && this.#hasLeft(gateway, now);
    return marks.claims
      .filter((claim) => this.sidecar.isRegionPeer(claim.gateway) && !claim.isFenced && !isForged(claim))
      .sort((a, b) => Number(isCredible(b)) - Number(isCredible(a)))
      .slice(0, FENCES_MAX);
  }

  #hasLeft(gateway: string, now: Millis): boolean {
    const peer = this.election.peers.get(gateway);
    return peer !== undefined && !peer.carries && peer.heard(now) !== null;
  }

  /** Closes the connections that carry; the next ones are standbys. `drops`: also drops what waits in
   *  them. */
  standDown(drops: boolean): void {
    for (const { session } of this.#all) if (session.ready) session.close("Standby", null, drops);
  }

  get #all(): readonly WatchedHub[] {
    this.#list ??= [...this.#hubs.values()];
    return this.#list;
  }
}

function answers({ waitedMillis, quietMillis }: WatchedHub): boolean {
  return quietMillis < DOUBT_MILLIS && waitedMillis < BUSY_MILLIS;
}
