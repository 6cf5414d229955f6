// The connections of a server with gateways to the cluster beside it. A connection carries only when no other
// server does. strangers.ts first checks that for the servers of other regions. Then a server that is alone
// in its region carries at once, and any other leaves the decision to region.ts.

import type { Millis } from "../lib/clock.ts";
import { base62, type Random } from "../lib/random.ts";
import type { Core } from "../server/core.ts";
import { Inspector } from "../server/leafs/inspector.ts";
import type { SidecarHost } from "../sessions/leaf/host.ts";
import type { HubSession } from "../sessions/leaf/hub-session.ts";
import { Strangers } from "./conflicts.ts";
import { OLD_MARK_PREFIX } from "./old-mark.ts";
import { arePeers } from "./peer.ts";
import type { HubSeat } from "./presence.ts";
import { DOUBT_MILLIS } from "./times.ts";

const KEY_CHARACTERS = 32;

/** A connection to fence. */
export interface FenceTarget {
  /** The gateway name of its server. */
  readonly gateway: string;
  readonly mark: HubSeat;
  isFenced: boolean;
}

export class Sidecar implements SidecarHost {
  readonly random: Random;
  /** The connections that have logged in. */
  readonly sessions = new Set<HubSession>();
  readonly strangers: Strangers;
  readonly inspector: Inspector;
  readonly #fences = new WeakMap<HubSession, { readonly at: Millis; running: number }>();
  #key = "";

  constructor(private readonly core: Core) {
    this.random = core.random;
    this.strangers = new Strangers(core, this);
    this.inspector = new Inspector(core);
  }

  get key(): string {
    this.#key ||= base62(this.random, KEY_CHARACTERS);
    return this.#key;
  }

  keyOf(gateway: string): string | null {
    return this.core.region?.election.peers.get(gateway)?.heartbeat?.key ?? null;
  }

  isRegionPeer(gateway: string): boolean {
    return arePeers(this.core.options.gateway!.identity.gateway, gateway);
  }

  // ---- called by sessions ----

  loggedIn(session: HubSession, now: Millis): void {
    const marks = session.marks!;
    this.sessions.add(session);
    this.inspector.add(session, now);
    marks.regions = this.core.gateways!.regions.hashesOf(session.account);
    // Without a region, there is nothing that two servers could carry twice.
    if (marks.regions.length === 0) return session.carry(now);
    this.strangers.begin(session);
    marks.ask(now);
    session.probe();
  }

  inspectorConnected(now: Millis): void {
    this.inspector.connected(now);
  }

  probed(session: HubSession, now: Millis): void {
    this.strangers.review(session, now);
    this.core.region?.hubs.probed(session);
  }

  onMark(session: HubSession, subject: string, isThere: boolean): void {
    const { region } = this.core;
    const now = session.lastActivity;
    if (subject.startsWith(OLD_MARK_PREFIX)) return this.strangers.onOldMark(session, subject, isThere);
    if (!isThere) return session.marks!.remove(subject) ? region?.stepSoon() : undefined;
    const sign = session.marks!.add(subject, now);
    region?.hubs.markAdded(session, now);
    if (sign === null) return;
    if (this.isRegionPeer(sign.gateway)) region?.onSign(sign, session.account, now);
    else if (sign.mark.term !== null) this.strangers.review(session, now);
  }

  closing(session: HubSession): void {
    this.sessions.delete(session);
    this.strangers.forget(session);
    this.inspector.remove(session);
    this.core.region?.hubs.remove(session);
  }

  // ---- called by the server ----

  /** No server of another region carries the connection's account. Returns false if it must be called
   *  again. */
  cleared(session: HubSession, now: Millis): boolean {
    const { region } = this.core;
    if (region !== null) region.hubs.add(session, now);
    else if (this.inspector.isAwaited(session, now)) return false;
    else {
      session.marks!.show(0);
      session.carry(now);
    }
    return true;
  }

  /** Call it when a region connects or disconnects, or a reload changes the list of regions. */
  regionsChanged(): void {
    this.inspector.review();
    for (const { marks, account, ready } of this.sessions) {
      const regions = this.core.gateways!.regions.hashesOf(account);
      if (marks === null || regions.join() === marks.regions.join()) continue;
      marks.regions = regions;
      if (!ready) continue;
      marks.show(marks.term ?? 0);
      marks.ask(this.core.now());
    }
  }

  /** Makes the cluster close these connections, in the account of `session`. `isNeeded` is asked before each
   *  login. */
  fence(
    session: HubSession,
    targets: readonly FenceTarget[],
    now: Millis,
    isNeeded: (target: FenceTarget, now: Millis) => boolean = () => true,
  ): void {
    const fences = { at: now, running: targets.length };
    this.#fences.set(session, fences);
    for (const target of targets) {
      const order = { seat: target.mark, isNeeded: () => isNeeded(target, this.core.now()) };
      session.host.remotes.fence(session.entry, order, (hasLoggedIn) => {
        target.isFenced ||= hasLoggedIn;
        if (--fences.running === 0) this.core.region?.stepSoon();
      });
    }
  }

  isFencing(session: HubSession): boolean {
    return (this.#fences.get(session)?.running ?? 0) > 0;
  }

  /** Limits the logins that marks can cause. */
  mayFenceAgain(session: HubSession, now: Millis): boolean {
    const last = this.#fences.get(session);
    return last === undefined || (last.running === 0 && now - last.at >= DOUBT_MILLIS);
  }
}
