// Ensures that the active server is the only one that forwards an account. A *rival* is another server,
// either the peer or a conflicting server, that has a presence subscription in the account. To *fence* a
// rival, the active server logs in at the cluster with the rival's server name and cluster name, which makes
// the cluster close the rival's connection (src/router/leaf/fence.ts).

import { assert } from "../../../lib/assert.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { Echo } from "../../leaf/hub-session.ts";
import type { FailoverCore } from "./core.ts";
import type { Election } from "./election.ts";
import { type Claim, type Hub, isCredible } from "./hub.ts";
import { FAILOVER_TIMEOUT_MILLIS, FORGET_MILLIS, HEARTBEAT_MILLIS, SUSPECT_MILLIS } from "./times.ts";

/** At most this many connections begin to forward in one step. Starting a thousand at once can stall the
 *  server for so long that it stands down. */
export const ACTIVATIONS_MAX = 100;

/** Maximum number of rivals that are fenced at a time in an account. */
const RIVALS_MAX = 4;

/** The rival's connection that a fence should close. */
interface Target extends Pick<Claim, "gateway" | "isFenced"> {
  readonly presence: Pick<Claim["presence"], "name" | "cluster" | "hub">;
}

export class Fencing {
  #claimEndedAt: Millis = Number.NEGATIVE_INFINITY;

  /** `done` is called when the fence of a connection has ended. */
  constructor(
    private readonly core: FailoverCore,
    private readonly election: Election,
    private readonly done: () => void,
  ) {}

  /** Activates the connections; at most ACTIVATIONS_MAX begin to forward in one call. Returns "ready" if more
   *  could begin at once, "waiting" if some wait for a fence or a timer, and "none" if all are settled. */
  activateAll(hubs: readonly Hub[], now: Millis): "none" | "waiting" | "ready" {
    const unsettled = hubs.filter((hub) => !isSettled(hub, this.election.term));
    let started = 0;
    for (const hub of unsettled) {
      const { ready } = hub.session;
      if (ready || started < ACTIVATIONS_MAX) this.activate(hub, now);
      if (!ready && hub.session.ready) started++;
    }
    return started === ACTIVATIONS_MAX ? "ready" : unsettled.length > 0 ? "waiting" : "none";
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
    if (!session.ready && this.core.awaitsImports(session, now)) return;
    const takesOver = !session.ready && (replaced !== null || hub.wasClaimed);
    this.#withhold(
      hub,
      takesOver || rivals.some(isCredible) ? now + FORGET_MILLIS : fence.withholdsUntil,
      now,
    );
    if (hub.term !== term) hub.show(term);
    if (!session.ready) session.startForwarding(now);
  }

  /** Call it when a presence subscription has arrived. If it shows a genuine rival, we start to withhold the
   *  hub's interest at once: the rival's interest comes next, and would arrive before the election's next
   *  step. */
  onPresence(hub: Hub, now: Millis): void {
    if (!hub.isAdmitted || this.election.role !== "active") return;
    if (this.#rivalsAt(hub, now).some(isCredible)) this.#withhold(hub, now + FORGET_MILLIS, now);
  }

  /** Call it when the cluster has removed an authentic claim of the peer, in any account. */
  onClaimEnded(now: Millis): void {
    this.#claimEndedAt = now;
  }

  /** The cluster may still have the interest that a rival advertised for the other regions. Withholds such
   *  interest until `until`, so that it is not sent back to those regions. */
  #withhold(hub: Hub, until: Millis, now: Millis): void {
    const { session, fence } = hub;
    fence.withholdsUntil = until;
    if (hub.claims.some((claim) => isCredible(claim) && this.election.mayBePeer(claim.gateway, now)))
      fence.peerClaimedAt = now;
    if (now < until) session.withhold(Echo.Api | Echo.Names | Echo.Groups);
    else session.withhold(now < fence.peerClaimedAt + FORGET_MILLIS ? Echo.Names : 0);
  }

  /** Fences each rival once per election term. The server that we have replaced is fenced even if it has no
   *  presence subscription. */
  #fenceFirst(hub: Hub, rivals: readonly Claim[], now: Millis): void {
    const { replaced, term } = this.election;
    // A peer that reports that it has stood down needs no fence, provided that its claim ends shortly. With
    // many accounts it ends its claims one after the other, so we wait longer while it makes progress.
    const { rivalSince } = hub.fence;
    const haveStoodDown =
      rivals.length > 0 && rivals.every(({ gateway }) => this.#hasStoodDown(gateway, now));
    const isEnding = now - Math.max(rivalSince, this.#claimEndedAt) < HEARTBEAT_MILLIS;
    if (haveStoodDown && isEnding && now - rivalSince < FAILOVER_TIMEOUT_MILLIS) return;
    hub.fence.term = term;
    const targets: Target[] = [...rivals];
    if (replaced !== null && !rivals.some((claim) => claim.gateway === replaced.name && isCredible(claim))) {
      const target = { gateway: replaced.name, presence: { ...replaced.login, hub: "" }, isFenced: false };
      if (!this.#isDisconnected(hub, target, now)) targets.push(target);
    }
    // Any client can forge a claim, so a claim that is not credible is fenced only this once.
    for (const claim of rivals) claim.isFenced = !isCredible(claim);
    if (targets.length > 0) this.#fence(hub, targets, now);
  }

  /** Repeats the fence each second while a rival remains. The two servers must not fence each other. If they
   *  know each other's MAC key, the election ends their conflict before the first second is over. If they do
   *  not, the server with the smaller login name fences at once, while the other waits a second. The fenced
   *  server reconnects, but does not forward, because the winner replies to its probes. */
  #fenceAgain(hub: Hub, rivals: readonly Claim[], now: Millis): void {
    const { rivalSince, latest } = hub.fence;
    const goesFirst = ({ hasReplied, isAuthentic, presence }: Claim): boolean =>
      hasReplied && !isAuthentic && hub.session.loginCluster < presence.cluster;
    const isDue = now - rivalSince >= SUSPECT_MILLIS || rivals.some(goesFirst);
    if (!isDue || latest.running > 0 || now - latest.at < SUSPECT_MILLIS) return;
    // Clients can forge any number of claims, so a claim without a valid MAC must reply to a probe first.
    const credible = rivals.filter(isCredible);
    if (credible.length > 0) this.#fence(hub, credible, now);
    else if (now - hub.probedAt >= SUSPECT_MILLIS) hub.probe(now);
  }

  #fence(hub: Hub, targets: readonly Target[], now: Millis): void {
    const { host, entry } = hub.session;
    const latest = { at: now, running: targets.length };
    hub.fence.latest = latest;
    for (const target of targets) {
      // A fence may wait in a queue, so this is checked again just before its login. A late fence must not
      // close a connection that the rival has opened since.
      const isNeeded = (): boolean =>
        this.election.role === "active" && !this.#isDisconnected(hub, target, this.core.now());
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
        ? claim.isAuthentic || !this.#hasStoodDown(claim.gateway, now)
        : isCredible(claim) && hub.sharesRegion(claim.presence);
    return hub.claims
      .filter((claim) => !claim.isFenced && isRival(claim))
      .sort((a, b) => Number(isCredible(b)) - Number(isCredible(a)))
      .slice(0, RIVALS_MAX);
  }

  /** Whether the peer needs no fence in this account. The cluster must have removed the peer's claim, and the
   *  peer must have stood down or closed its gateway connections. This saves fences when a peer with many
   *  accounts crashes, because we may take over before we have read the removals of all its claims. */
  #isDisconnected(hub: Hub, { gateway }: Target, now: Millis): boolean {
    const { peer } = this.election;
    if (peer?.name !== gateway || !hub.removed.has(gateway)) return false;
    if (this.#hasStoodDown(gateway, now)) return !hub.shows(gateway);
    // A claim with an unknown MAC may come from the peer after a restart.
    return !peer.isLinked && hub.claims.every((claim) => claim.gateway !== gateway);
  }

  #hasStoodDown(gateway: string, now: Millis): boolean {
    const { peer } = this.election;
    return peer?.name === gateway && peer.idleHeartbeat(now) !== null;
  }
}

/** Whether the connection forwards in this term, no other server claims its account, and nothing is
 *  withheld. */
function isSettled({ session, fence, isClaimed, term: shown }: Hub, term: number): boolean {
  const isAlone = !isClaimed && fence.rivalSince === NEVER;
  return isAlone && fence.term === term && shown === term && session.ready && !session.isWithholding;
}
