// An orderly hand-over from the active server to its standby, in which no message is lost or doubled.
//
// For about a second both are connected to the cluster, and it gets their interest only as that of one queue
// group. So the server at which a message is published chooses one of them, and names the group in the
// message line. Each of them carries only what names the group. What a server sends to a cluster does not
// name it, and so does not come back through the other one. Neither does interest: each of them ignores that
// of the group, and what the other one wants as a region.

import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import type { Choice, GroupChange } from "../common/choice.ts";
import type { SessionCore } from "../common/core.ts";
import type { LeafHost } from "./host.ts";
import type { LeafInterestSender } from "./interest-sender.ts";
import type { LeafSession } from "./session.ts";

/** Time in which a change of interest reaches the other servers of a cluster, after one has read it. On busy
 *  machines it is longer: twice the time in which all peers have answered. */
const SPREAD_MILLIS = 150;
const SPREAD_MILLIS_MAX = 1_000;
/** How often to look whether something has happened. */
const LOOK_MILLIS = 20;
/** How long to wait for the other server, or for a region that does not answer. */
const PATIENCE_MILLIS = 3_000;

/** The weight of the new server in the group. The old one has weight 1 and gets few of the last messages:
 *  a nats-server can lose one that it gives to a member in the moment in which that one leaves. */
const WEIGHT = 100;

type HandOverStep = "shares" | "clears" | "opens" | "withdraws" | "joins" | "waits" | "replaces" | "ends";

/** known: the cluster and the regions know our last change of interest. The others can only follow it.
 *  joined, gone: the other server has joined the group, or has left the cluster. late: it took too long. */
type HandOverEvent = "known" | "joined" | "gone" | "late";

/** An empty cell waits. `#enter` has what each step does. */
const STEPS: Readonly<Record<HandOverStep, Partial<Record<HandOverEvent, HandOverStep | "over">>>> = {
  // The server that was active.
  shares: { known: "clears" },
  clears: { known: "opens" },
  opens: { joined: "withdraws", late: "over" },
  withdraws: { known: "over" },
  // Its standby, which connects during `opens`. A client may keep the marks of the other one alive.
  joins: { known: "waits" },
  waits: { gone: "replaces", late: "replaces" },
  replaces: { known: "ends" },
  ends: { known: "over" },
};

interface HandOverContext {
  readonly core: SessionCore;
  readonly host: LeafHost;
  readonly hub: LeafSession;
  readonly interest: LeafInterestSender;
}

/** What the marks say of the other server. */
interface PartnerState {
  readonly hasJoined: boolean;
  readonly isGone: boolean;
}

export class HandOver {
  deadline: Millis;
  #step: HandOverStep;
  /** How far the last change of our interest is. */
  #change: "written" | "read" | "spread" | "known" = "written";
  #patienceUntil: Millis = 0;
  /** When we asked the hub and the regions whether they have read the change. */
  #askedAt: Millis = 0;
  readonly #choice: Choice;

  /** `leaving`: the name of the server that was active. */
  constructor(
    private readonly context: HandOverContext,
    side: "leaving" | "joining",
    leaving: string,
    now: Millis,
  ) {
    const { core, hub } = context;
    const name = `_ISTHMUS_${digest(leaving)}`;
    const joins = side === "joining";
    this.#choice = { group: bytesOf(name), id: core.queues.intern(name), isExclusive: joins, partner: "" };
    core.choices.set(hub.account, this.#choice);
    core.stale(hub.account);
    this.#tellRegions("add");
    if (joins) this.sharesWith(leaving);
    this.deadline = now;
    this.#step = joins ? "joins" : "shares";
    this.#enter(now);
  }

  /** The standby may connect. */
  get isOpen(): boolean {
    return this.#step === "opens";
  }

  /** Call it at the deadline. joined: the caller signals the other server that we have. over: nothing is left
   *  to do. */
  tick({ hasJoined, isGone }: PartnerState, now: Millis): "none" | "joined" | "over" {
    this.deadline = now + LOOK_MILLIS;
    if (!this.#isChangeKnown(now)) return "none";
    const { known, joined, gone, late } = STEPS[this.#step];
    const next = known || (hasJoined && joined) || (isGone && gone) || (now >= this.#patienceUntil && late);
    if (!next) return "none";
    if (next === "over") return next;
    this.#step = next;
    this.#enter(now);
    return next === "waits" ? "joined" : "none";
  }

  /** Makes the change of interest with which the current step begins. */
  #enter(now: Millis): void {
    const { interest } = this.context;
    const { id: group } = this.#choice;
    switch (this.#step) {
      case "shares":
        interest.tellAs(true, group);
        break;
      case "clears":
        this.#choice.isExclusive = true;
        // Else the other server would take the regions' interest for the cluster's, and return it to them.
        interest.tellAs(false, group);
        break;
      case "opens":
        return; // No change to wait for.
      case "withdraws":
        interest.tellAs(false, 0);
        this.#tellRegions("withdraw");
        break;
      case "joins":
        interest.startAs(group, WEIGHT);
        break;
      case "waits":
        break; // The change is the caller's signal.
      case "replaces":
        this.#choice.isExclusive = false;
        this.sharesWith("");
        interest.tellAs(true, group);
        break;
      case "ends":
        interest.tellAs(true, 0);
        this.#tellRegions("remove");
    }
    this.#change = "written";
    this.#patienceUntil = now + PATIENCE_MILLIS;
  }

  /** Follows the last change on its way to all servers of the cluster and the regions. */
  #isChangeKnown(now: Millis): boolean {
    const { hub, host } = this.context;
    const regions = [...host.standby.inbounds];
    const isLate = now >= this.#patienceUntil;
    // The hub needs every list to its end: the next change begins another one in its place.
    if (this.#change === "written") {
      if (!hub.isListed || !(isLate || regions.every(({ isListed }) => isListed))) return false;
      for (const peer of [hub, ...regions]) peer.sync();
      this.#askedAt = now;
      this.#patienceUntil = now + PATIENCE_MILLIS;
      this.#change = "read";
    } else if (this.#change === "read") {
      if (!hub.isSynced || !(isLate || regions.every(({ isSynced }) => isSynced))) return false;
      this.#change = "spread";
      const spread = Math.max(SPREAD_MILLIS, 2 * (now - this.#askedAt));
      this.deadline = now + Math.min(SPREAD_MILLIS_MAX, spread);
    } else if (this.#change === "spread") {
      // The other server can only act from now on.
      this.#patienceUntil = now + PATIENCE_MILLIS;
      this.#change = "known";
    }
    return this.#change === "known";
  }

  /** `partner`: the name of the other server as soon as it may be connected; "" when it has left. */
  sharesWith(partner: string): void {
    if (partner === this.#choice.partner) return;
    this.#choice.partner = partner;
    this.context.core.stale(this.context.hub.account);
  }

  /** Carries all messages again. */
  end(): void {
    const { core, hub } = this.context;
    if (core.choices.get(hub.account) !== this.#choice) return;
    core.choices.delete(hub.account);
    core.stale(hub.account);
    // The connection may close in the middle of the hand-over.
    this.#tellRegions("remove");
  }

  #tellRegions(what: GroupChange): void {
    const { host, hub } = this.context;
    for (const region of host.standby.inbounds) region.tellAs(hub.account, this.#choice.id, what);
  }
}
