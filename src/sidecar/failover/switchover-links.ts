// How the steps of a switchover wait for the cluster and the regions, and when they stop waiting. A link that
// a step gives up on is recorded in the report.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { aliveAt } from "../../sessions/common/keepalive.ts";
import { Kind } from "../../sessions/common/kind.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
import { UNREACHABLE_MILLIS } from "../../wan/resumable/options.ts";
import type { FailoverHost } from "./host.ts";
import {
  LinkSync,
  leadsToStandby,
  obstacleOf,
  type RegionSession,
  regionLinks,
  untilClear,
} from "./link-sync.ts";
import type { SwitchoverReport } from "./switchover-report.ts";
import { FAILOVER_TIMEOUT_MILLIS, OVERTAKEN_MILLIS, STUCK_MILLIS } from "./times.ts";

/** Who must answer a PING in a step. */
export interface Question {
  hubs?: readonly HubSession[];
  /** What the PONGs of the regions must prove. "interest": the regions have read our interest, and we have
   *  their earlier messages. "messages": the regions and the cluster have read our messages. "clear": both,
   *  and no link has a backlog. */
  regions?: "interest" | "messages" | "clear";
}

export class SwitchoverLinks {
  /** Until this time, a step waits for a link as long as that link makes progress. After this time, a step
   *  waits at most FAILOVER_TIMEOUT_MILLIS for a PONG, even if the link makes progress. */
  waitsUntil: Millis;
  /** The last time at which the step was waiting for a link that made progress, and so was not stuck. */
  waitedAt: Millis = 0;
  #hubs: LinkSync<HubSession>[] = [];
  #regions: LinkSync<RegionSession>[] = [];
  /** Connections to regions that did not answer in time. Later steps do not wait for them. */
  readonly #late = new WeakSet<Session>();

  /** `waitMillis`: 0 for an urgent switchover. */
  constructor(
    private readonly host: FailoverHost,
    private readonly report: SwitchoverReport,
    private readonly waitMillis: Millis,
    now: Millis,
  ) {
    this.waitsUntil = now + waitMillis;
  }

  /** Starts the PINGs of a new step, and forgets those of the previous step. */
  ask({ hubs = [], regions }: Question, now: Millis): void {
    const { host } = this;
    const followsMessages = regions === "messages";
    const direction = regions === "clear" ? undefined : followsMessages ? "outbound" : "inbound";
    const links = regions === undefined ? [] : regionLinks(host, direction);
    this.#hubs = hubs.map((hub) => new LinkSync(hub, now, { followsMessages }));
    this.#regions = links
      .filter((link) => !this.#late.has(link))
      .map((link) =>
        regions === "clear" ? untilClear(host, link, now) : new LinkSync(link, now, { followsMessages }),
      );
  }

  /** Forgets the PINGs of the last step, and with them the connections. */
  forget(): void {
    this.#hubs = [];
    this.#regions = [];
  }

  /** The longest time that a PING of the step has waited for its PONG. */
  get answerMillis(): Millis {
    return Math.max(0, ...[...this.#hubs, ...this.#regions].map(({ answerMillis }) => answerMillis));
  }

  /** Whether all hubs and regions have answered, or are no longer waited for. `movedAt`: when the step began,
   *  or its snapshots last made progress. `onLate` is called with the reason when the step gives up on a link
   *  that may hold messages. */
  haveAnswered(movedAt: Millis, now: Millis, onLate: (obstacle: string) => void): boolean {
    for (const sync of [...this.#hubs, ...this.#regions]) sync.tick(now);
    for (const sync of this.#regions.filter((each) => !each.isDone && this.#isLate(each, movedAt, now))) {
      this.#late.add(sync.link);
      if (!leadsToStandby(this.host, sync.link)) onLate(obstacleOf(sync, now));
    }
    this.#regions = this.#regions.filter(({ link }) => !this.#late.has(link));
    const hubs = this.#hubs.filter(({ isDone }) => !isDone);
    if (this.#regions.some(({ isDone }) => !isDone)) this.waitedAt = now;
    else if (hubs.length === 0) return true;
    // A hub that still sends input is not stuck. Its PONG is queued behind messages, which we read only as
    // fast as the links to the regions take them.
    else if (now < this.waitsUntil) this.waitedAt = Math.min(...hubs.map(({ heardAt }) => heardAt));
    return false;
  }

  #isLate({ link, heardAt, askedAt }: LinkSync<RegionSession>, movedAt: Millis, now: Millis): boolean {
    const isOverdue = now - (askedAt === NEVER ? movedAt : askedAt) >= FAILOVER_TIMEOUT_MILLIS;
    if (now < this.waitsUntil && !leadsToStandby(this.host, link)) return now - heardAt >= STUCK_MILLIS;
    return isOverdue || link.disconnectedAt !== NEVER;
  }

  /** Whether some link is disconnected, and no step has given up on that link yet. */
  get hasNewCut(): boolean {
    return regionLinks(this.host).some((link) => link.disconnectedAt !== NEVER && this.hasAnswered(link));
  }

  /** Whether the link has answered each step so far. */
  hasAnswered(link: Session): boolean {
    return !this.#late.has(link);
  }

  /** Whether the link has answered each step so far, and is still connected. */
  isInStep(link: Session): boolean {
    return link.disconnectedAt === NEVER && this.hasAnswered(link);
  }

  /** Closes the connections to hubs that owe the step a PONG and are silent. The keepalive would need minutes
   *  to close them. */
  dropSilentHubs(): void {
    const since = this.host.readUntil() - FAILOVER_TIMEOUT_MILLIS;
    for (const { link, isDone, heardAt } of this.#hubs)
      if (!isDone && heardAt <= since) link.close("Stale Connection", null, true);
  }

  /** Closes each of these links that is disconnected or silent. If it came back, its messages would arrive
   *  long after newer messages that took the other server's links. A link that is only slow stays open. */
  dropCut(links: readonly RegionSession[], now: Millis): void {
    const cutMillis = this.waitMillis === 0 ? UNREACHABLE_MILLIS : OVERTAKEN_MILLIS;
    const isSilent = (link: RegionSession): boolean =>
      this.#late.has(link)
        ? now - aliveAt(link, now) >= OVERTAKEN_MILLIS
        : this.#regions.some(
            (sync) => sync.link === link && !sync.isDone && now - sync.heardAt >= OVERTAKEN_MILLIS,
          );
    const isCut = (link: RegionSession): boolean => now - link.disconnectedAt >= cutMillis || isSilent(link);
    const cut = regionLinks(this.host).filter(isCut);
    for (const link of links) {
      if (!cut.some(({ gateway }) => gateway === link.gateway) || !mayHoldMessages(link)) continue;
      if (!leadsToStandby(this.host, link)) this.report.addOwn(`the link to "${link.gateway}" is cut`);
      link.close("Standby", null, true);
    }
  }
}

/** Whether the link may hold undelivered messages. Only the sending end of a resumable link can rule that
 *  out, because only that end gets acknowledgements. */
function mayHoldMessages({ kind, resumable, counters, egress }: RegionSession): boolean {
  if (kind === Kind.GatewayInbound || resumable?.sent == null) return true;
  const removed = (egress.queue?.drops.losses.messages ?? 0) + (egress.queue?.drops.deniedMessages ?? 0);
  return counters[Count.OutMessages]! - removed > resumable.sent.confirmedMessages;
}
