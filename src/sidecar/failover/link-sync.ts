// Synchronizes with the other end of a connection to a region or to the cluster, by one PING. Its PONG proves
// that the other end has read what we wrote before the PING, and that we have read what it wrote before the
// PONG.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { arePeers } from "../../lib/region-name.ts";
import { aliveAt, awaitsFlush, endOfLines } from "../../sessions/common/keepalive.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { OutputBarrier } from "../../sessions/inter-server/output-barrier.ts";
import type { FailoverHost } from "./host.ts";
import { DOUBT_MILLIS } from "./times.ts";

/** A link counts as full if the PONG takes this much longer than a round trip. */
const FULL_MILLIS: Millis = 500;

export type RegionSession = GatewayInbound | GatewayOutbound;

export interface SyncOptions {
  /** Send the PING only after our messages in the queue. By default it waits only for our interest. */
  readonly followsMessages?: boolean;
  /** The PING is repeated until its PONG comes within this time. */
  readonly answerMillisMax?: Millis;
}

export class LinkSync<Link extends Session = Session> {
  /** When the connection last showed progress; at first, when the sync began. */
  heardAt: Millis;
  /** When the first PING was written; NEVER before. */
  askedAt: Millis = NEVER;
  /** How long the last PING waited for its PONG; 0 before it. */
  answerMillis: Millis = 0;
  #isAnswered = false;
  /** The current attempt: when it began, the output that its PING waits for, and when the PING was
   *  written. */
  #attempt: { readonly at: Millis; readonly barrier: OutputBarrier | null; askedAt: Millis } | null = null;
  #confirmedMessages: number | undefined;
  /** Where the last PING ends in the output. */
  #pingEnd = 0;

  constructor(
    readonly link: Link,
    now: Millis,
    private readonly options: SyncOptions = {},
  ) {
    this.heardAt = Math.min(now, link.disconnectedAt);
    this.#confirmedMessages = link.resumable?.sent?.confirmedMessages;
  }

  /** Whether the PONG has arrived, or the connection has ended. */
  get isDone(): boolean {
    return this.#isAnswered || this.link.closing !== null;
  }

  /** Call it at each step. */
  tick(now: Millis): void {
    const { link } = this;
    const { followsMessages = false, answerMillisMax = NEVER } = this.options;
    if (this.isDone) return;
    this.#noteProgress(now);
    if (this.#attempt === null && !link.isSnapshotSent) return;
    this.#attempt ??= {
      at: now,
      barrier: followsMessages ? new OutputBarrier(link.egress) : null,
      askedAt: NEVER,
    };
    const attempt = this.#attempt;
    if (attempt.askedAt === NEVER) {
      if (attempt.barrier?.isPassed(now) === false) return;
      link.sync();
      this.#pingEnd = endOfLines(link);
      attempt.askedAt = now;
      this.askedAt = Math.min(this.askedAt, now);
    } else if (link.isSynced) {
      this.answerMillis = now - attempt.askedAt;
      this.#isAnswered = now - attempt.at <= answerMillisMax;
      this.#attempt = null;
    }
  }

  /** Updates `heardAt`. Each of these counts as progress: input, input that is paused for backpressure, a
   *  blocked socket that takes bytes again, an acknowledgement, and our own work on the connection's output.
   *  Writes to a socket that is not blocked do not count, because the kernel accepts such writes even if the
   *  network is down. */
  #noteProgress(now: Millis): void {
    const { disconnectedAt, blockedSince, resumable } = this.link;
    if (disconnectedAt !== NEVER) return;
    const confirmed = resumable?.sent?.confirmedMessages;
    const isWriting =
      awaitsFlush(this.link, this.#pingEnd) || (!this.link.isSnapshotSent && blockedSince === NEVER);
    if (isWriting || confirmed !== this.#confirmedMessages) this.heardAt = now;
    this.#confirmedMessages = confirmed;
    const tookBytesAt = blockedSince === NEVER ? this.heardAt : blockedSince;
    this.heardAt = Math.max(this.heardAt, aliveAt(this.link, now), tookBytesAt);
  }
}

/** The connections to other regions in one direction, or in both. */
export function regionLinks(host: FailoverHost, direction?: "inbound" | "outbound"): RegionSession[] {
  const inbounds = direction === "outbound" ? [] : host.inbounds();
  const outbounds = direction === "inbound" ? [] : host.outbounds();
  return [...inbounds, ...outbounds].filter(
    ({ ready, closing, gateway }) => ready && closing === null && !arePeers(host.name, gateway),
  );
}

/** Whether the link leads to the standby of another region, and so has no messages. */
export function leadsToStandby(host: FailoverHost, { gateway }: RegionSession): boolean {
  const wanting = host.outbounds().filter((each) => host.wantsMessages(each));
  return (
    wanting.some((each) => arePeers(gateway, each.gateway)) &&
    wanting.every((each) => each.gateway !== gateway)
  );
}

/** Returns a sync that is done when the link is clear: it answers, and no backlog waits in it. */
export function untilClear(host: FailoverHost, link: RegionSession, now: Millis): LinkSync<RegionSession> {
  // Use the outbound connection's round trip time: an inbound connection's includes the backlog.
  const outbound = host.outbounds().find(({ gateway }) => gateway === link.gateway);
  const answerMillisMax = (outbound?.keepalive.distanceMillis ?? 0) + FULL_MILLIS;
  return new LinkSync(link, now, { followsMessages: true, answerMillisMax });
}

/** Says why a sync is not done. */
export function obstacleOf({ link, heardAt }: LinkSync<RegionSession>, now: Millis): string {
  const isSilent = now - heardAt >= DOUBT_MILLIS;
  const state = link.disconnectedAt !== NEVER ? "is cut" : isSilent ? "does not respond" : "is full";
  return `the link to "${link.gateway}" ${state}`;
}
