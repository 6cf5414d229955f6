// How the active server becomes the only one that forwards an account. It logs in at the cluster with the
// names of each *rival*, which makes the cluster close the rival's connection (src/sessions/leaf/fence.ts).
// A rival is the peer or a conflicting server, if it claims the account.

import { assert } from "../../lib/assert.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Echo } from "../../sessions/leaf/hub-session.ts";
import type { Election } from "./election.ts";
import type { FailoverHost } from "./host.ts";
import { BEGUN_MAX, type Claim, type Hub, isCredible } from "./hub.ts";
import { forwards } from "./roles.ts";
import { DOUBT_MILLIS, FAILOVER_TIMEOUT_MILLIS, FORGET_MILLIS, HEARTBEAT_MILLIS } from "./times.ts";

/** Maximum number of rivals that are fenced at a time in an account. */
const RIVALS_MAX = 4;

/** A connection to close. */
interface Target extends Pick<Claim, "gateway" | "isFenced"> {
  readonly presence: Pick<Claim["presence"], "name" | "cluster" | "hub">;
}

export class Fencing {
  #claimEndedAt: Millis = Number.NEGATIVE_INFINITY;

  /** `done` is called when the fence of a connection has ended. */
  constructor(
    private readonly host: FailoverHost,
    private readonly election: Election,
    private readonly done: () => void,
  ) {}

  /** Activates the connections, of which BEGUN_MAX may begin to forward. Returns what is left to do. ready:
   *  more may begin at once. waiting: some wait for a fence or a timer. */
  activateAll(hubs: readonly Hub[], now: Millis): "none" | "waiting" | "ready" {
    const unsettled = hubs.filter((hub) => !isSettled(hub, this.election.term));
    let begun = 0;
    for (const hub of unsettled) {
      const { ready } = hub.session;
      if (ready || begun < BEGUN_MAX) this.activate(hub, now);
      if (!ready && hub.session.ready) begun++;
    }
    return begun === BEGUN_MAX ? "ready" : unsettled.length > 0 ? "waiting" : "none";
  }

  /** Fences the rivals, and then lets the connection forward. Call it at each step of the active server. */
  activate(hub: Hub, now: Millis): void {
    const { role, term, replaced } = this.election;
    assert(role === "active" && hub.isAdmitted, "only an admitted connection of the active server fences");
    const { session, fence } = hub;
    if (isSettled(hub, term)) return;
    const rivals = this.#rivalsAt(hub, now);
    fence.rivalSince = rivals.length === 0 ? NEVER : Math.min(fence.rivalSince, now);
    if (fence.term !== term) this.#fenceFirst(hub, rivals, now);
    else if (session.ready && rivals.length > 0) this.#fenceAgain(hub, rivals, now);
    if (!session.ready && (fence.term !== term || fence.latest.running > 0)) return;
    if (!session.ready && this.host.awaitsImports(session, now)) return;
    // A server that has given up a switchover replaces its successor on a connection that forwards already.
    const takesOver = session.ready
      ? replaced !== null && hub.term !== term
      : replaced !== null || hub.wasClaimed;
    this.#withhold(
      hub,
      takesOver || rivals.some(isCredible) ? now + FORGET_MILLIS : fence.withholdsUntil,
      now,
    );
    if (hub.term !== term) hub.show(term);
    if (!session.ready) session.startForwarding(now);
  }

  /** The interest of a rival arrives right behind its presence subscription, before the next step. */
  onPresence(hub: Hub, now: Millis): void {
    if (!hub.isAdmitted || this.election.role !== "active") return;
    if (this.#rivalsAt(hub, now).some(isCredible)) this.#withhold(hub, now + FORGET_MILLIS, now);
  }

  /** The cluster has removed an authentic claim of the peer, in any account. */
  onClaimEnded(now: Millis): void {
    this.#claimEndedAt = now;
  }

  /** Rule 11: does not send the regions their own interest, which a rival has left in the cluster. */
  #withhold(hub: Hub, until: Millis, now: Millis): void {
    const { session, fence } = hub;
    fence.withholdsUntil = until;
    if (hub.claims.some((claim) => isCredible(claim) && this.election.mayBePeer(claim.gateway, now)))
      fence.peerClaimedAt = now;
    if (now < until) session.withhold(Echo.Api | Echo.Names | Echo.Groups);
    else session.withhold(now < fence.peerClaimedAt + FORGET_MILLIS ? Echo.Names : 0);
  }

  /** Rule 1: fences each rival, and the replaced server even if the cluster does not show it. */
  #fenceFirst(hub: Hub, rivals: readonly Claim[], now: Millis): void {
    const { replaced, term } = this.election;
    // A peer that says that it has left needs no fence, if its claim ends in a moment. After a switchover
    // the connection forwards already, so a busy peer can have longer.
    const haveLeft = rivals.length > 0 && rivals.every(({ gateway }) => this.#hasLeft(gateway, now));
    const graceMillis = hub.session.ready ? FAILOVER_TIMEOUT_MILLIS : HEARTBEAT_MILLIS;
    if (haveLeft && now - hub.fence.rivalSince < graceMillis) return;
    // With many accounts, it may still be ending its claims one after the other.
    const isEnding = replaced === null && now - this.#claimEndedAt < FAILOVER_TIMEOUT_MILLIS;
    if (isEnding && hub.session.ready && rivals.some(({ isAuthentic }) => isAuthentic)) return;
    hub.fence.term = term;
    const targets: Target[] = [...rivals];
    if (replaced !== null && !rivals.some((claim) => claim.gateway === replaced.name && isCredible(claim))) {
      const target = { gateway: replaced.name, presence: { ...replaced.login, hub: "" }, isFenced: false };
      if (!this.#isOut(hub, target, now)) targets.push(target);
    }
    // Any client can invent a claim. Such a claim counts as fenced after this one attempt.
    for (const claim of rivals) claim.isFenced = !isCredible(claim);
    if (targets.length > 0) this.#fence(hub, targets, now);
  }

  /** Rules 1 and 8: fences each second while a rival stays. If the two have each other's key, the election
   *  ends the conflict sooner. If not, only the smaller login name fences at once, or both would be fenced.
   *  The fenced server reconnects, and stays out because the other one replies to its probes. */
  #fenceAgain(hub: Hub, rivals: readonly Claim[], now: Millis): void {
    const { rivalSince, latest } = hub.fence;
    const goesFirst = ({ hasReplied, isAuthentic, presence }: Claim): boolean =>
      hasReplied && !isAuthentic && hub.session.loginCluster < presence.cluster;
    const isDue = now - rivalSince >= DOUBT_MILLIS || rivals.some(goesFirst);
    if (!isDue || latest.running > 0 || now - latest.at < DOUBT_MILLIS) return;
    // Clients can invent claims without end, so a claim without a valid MAC must reply to a probe first.
    const credible = rivals.filter(isCredible);
    if (credible.length > 0) this.#fence(hub, credible, now);
    else if (now - hub.probedAt >= DOUBT_MILLIS) hub.probe(now);
  }

  #fence(hub: Hub, targets: readonly Target[], now: Millis): void {
    const { host, entry } = hub.session;
    const latest = { at: now, running: targets.length };
    hub.fence.latest = latest;
    for (const target of targets) {
      // A login that has waited in the queue must not close a later connection of that server.
      const isNeeded = (): boolean =>
        forwards(this.election.role) && !this.#isOut(hub, target, this.host.core.now());
      host.remotes.fence(entry, { seat: target.presence, isNeeded }, (hasLoggedIn) => {
        target.isFenced ||= hasLoggedIn;
        if (--latest.running === 0) this.done();
      });
    }
  }

  /** The claims that need a fence, credible ones first. */
  #rivalsAt(hub: Hub, now: Millis): Claim[] {
    const isRival = (claim: Claim): boolean =>
      this.election.mayBePeer(claim.gateway, now)
        ? claim.isAuthentic || !this.#hasLeft(claim.gateway, now)
        : isCredible(claim) && hub.sharesRegion(claim.presence);
    return hub.claims
      .filter((claim) => !claim.isFenced && isRival(claim))
      .sort((a, b) => Number(isCredible(b)) - Number(isCredible(a)))
      .slice(0, RIVALS_MAX);
  }

  /** Whether the cluster has removed the peer's claim to the account, and the peer has either said that it
   *  has left, or ended its gateway connections. With many accounts, a peer that has crashed can count as
   *  silent before all the removals are read. */
  #isOut(hub: Hub, { gateway }: Target, now: Millis): boolean {
    const { peer } = this.election;
    if (peer?.name !== gateway || !hub.removed.has(gateway)) return false;
    if (this.#hasLeft(gateway, now)) return !hub.shows(gateway);
    // A claim with an unknown MAC may be from its next process.
    return !peer.isLinked && hub.claims.every((claim) => claim.gateway !== gateway);
  }

  #hasLeft(gateway: string, now: Millis): boolean {
    const { peer } = this.election;
    return peer?.name === gateway && peer.idleHeartbeat(now) !== null;
  }
}

/** Whether the connection forwards in this term, no other claims its account, and nothing is withheld. */
function isSettled({ session, fence, isClaimed, term: shown }: Hub, term: number): boolean {
  const isAlone = !isClaimed && fence.rivalSince === NEVER;
  return isAlone && fence.term === term && shown === term && session.ready && !session.isWithholding;
}
