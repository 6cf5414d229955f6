// How the steps of a switchover wait for the cluster and the regions, and when they stop waiting. Whatever is
// not waited for goes into the report.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { aliveAt } from "../../sessions/common/keepalive.ts";
import { Kind } from "../../sessions/common/kind.ts";
import { UNREACHABLE_MILLIS } from "../../sessions/common/resumable.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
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
  /** interest: the regions have read our interest, and we have their earlier messages. messages: the regions
   *  and the cluster have read our messages. clear: both, and no link has a backlog. */
  regions?: "interest" | "messages" | "clear";
}

export class SwitchoverLinks {
  /** Until when a link that makes progress is waited for. In the past: for FAILOVER_TIMEOUT_MILLIS only. */
  waitsUntil: Millis;
  /** Until when the step has waited for a good reason. */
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

  /** Replaces the question of the last step. */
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

  /** The longest time that a PING of the step has waited for its PONG. */
  get answerMillis(): Millis {
    return Math.max(0, ...[...this.#hubs, ...this.#regions].map(({ answerMillis }) => answerMillis));
  }

  /** Whether all have answered, or are no longer waited for. `movedAt`: when the step began, or its snapshots
   *  last made progress. `onLate` learns why a link with messages is no longer waited for. */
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
    // The PONG of a hub waits behind its messages, which are read only as fast as the links take them.
    else if (now < this.waitsUntil) this.waitedAt = Math.min(...hubs.map(({ heardAt }) => heardAt));
    return false;
  }

  #isLate({ link, heardAt, askedAt }: LinkSync<RegionSession>, movedAt: Millis, now: Millis): boolean {
    const isOverdue = now - (askedAt === NEVER ? movedAt : askedAt) >= FAILOVER_TIMEOUT_MILLIS;
    if (now < this.waitsUntil && !leadsToStandby(this.host, link)) return now - heardAt >= STUCK_MILLIS;
    return isOverdue || link.disconnectedAt !== NEVER;
  }

  /** Whether a link is cut that no step has given up yet. */
  get hasNewCut(): boolean {
    return regionLinks(this.host).some((link) => link.disconnectedAt !== NEVER && this.hasAnswered(link));
  }

  /** Whether the link has answered each step so far. */
  hasAnswered(link: Session): boolean {
    return !this.#late.has(link);
  }

  /** The same for a link that is still connected. */
  isInStep(link: Session): boolean {
    return link.disconnectedAt === NEVER && this.hasAnswered(link);
  }

  /** Closes the hubs that owe the step a PONG and are silent. The keepalive would need minutes. */
  dropSilentHubs(now: Millis): void {
    for (const { link, isDone, heardAt } of this.#hubs)
      if (!isDone && now - heardAt >= FAILOVER_TIMEOUT_MILLIS) link.close("Stale Connection", null, true);
  }

  /** Closes the cut ones among these links: if they came back, their messages would arrive long after those
   *  that have taken the other server's links. A link that is only slow stays. */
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

/** Only the sender of a resumable link knows which messages have arrived. */
function mayHoldMessages({ kind, resumable, counters, egress }: RegionSession): boolean {
  if (kind === Kind.GatewayInbound || resumable?.sent == null) return true;
  return (
    counters[Count.OutMessages]! - (egress.lanes?.losses.messages ?? 0) > resumable.sent.confirmedMessages
  );
}
