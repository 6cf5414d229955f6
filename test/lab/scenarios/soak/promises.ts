// What the guides promise during faults, and which messages break it. Each message must arrive once, in order
// and on time, unless a fault makes an exception for its path and its time.

import {
  type Delivery,
  deliveryOf,
  type Fate,
  lagsOf,
  longest,
  reachedTimes,
} from "../../traffic/delivery.ts";
import type { FlowKind } from "../../traffic/flow.ts";
import { REORDERED_MILLIS_MAX } from "../pair/outcome.ts";
import type { Part } from "./topology.ts";

/** A crashed server is replaced at once. docs/develop/failures.md has the measured gaps. */
export const GONE_MILLIS = 500;
/** A silent one after 2 seconds, and one that misses a region after 1. */
export const SILENT_MILLIS = 3_000;
/** A yield waits this much longer for a region that has just paused. Source: docs/how-to/sidecars.md. */
const PAUSED_RECEIVER_MILLIS = 2_000;
/** From the end of a fault until all has recovered. */
export const RECOVERY_MILLIS = 5_000;
/** Without a fault, a message takes less than this. */
const TRAVEL_MILLIS = 250;
const LATE_MILLIS = 1_000;
/** What a slow or congested link may add. Source: docs/explanation/congested-links.md: other messages pass
 *  the bulk traffic class. */
const SLOW_MILLIS = 1_000;

/**
 * What a fault may do to the messages that pass all its parts, from its beginning until RECOVERY_MILLIS after
 * its end.
 * - "nothing", also beside other faults.
 * - "lossless": nothing, as long as no other fault has one of its parts.
 * - "delay": by SLOW_MILLIS.
 * - "wait": any delay, and what depends on interest or on a response may be lost.
 * - "loss".
 * - A number: a loss, for so many milliseconds from its beginning.
 */
export type Effect = "nothing" | "lossless" | "delay" | "wait" | "loss" | number;

/** A fault that has happened. Times are those of `performance.now()`. */
export interface Event {
  readonly parts: readonly Part[];
  readonly effect: Effect;
  /** Servers and taps that no other fault may change in the same round. */
  readonly holds: readonly string[];
  /** The active server hands over its role, instead of being replaced. */
  readonly isYield?: true;
  /** The yield happens only once the standby reaches this region. */
  readonly needs?: Part;
  /** The server that receives a region's messages from the other regions stops answering them. */
  readonly pausesRegion?: true;
  readonly from: number;
  readonly to: number;
}

export interface Path {
  readonly name: string;
  readonly kind: FlowKind;
  readonly parts: readonly Part[];
  /** A nats-server chooses among the gateways of a pair, and may stay with one that is silent. */
  readonly followsDistance?: boolean;
}

export interface Circumstances {
  /** When the round began. */
  readonly begunAt: number;
  readonly events: readonly Event[];
  /** The regions in which a server has begun to forward: as a new active one, or on a new connection. */
  readonly changed: readonly Part[];
  /** What the machine may have added to each time. */
  readonly machineMillis: number;
}

type Span = readonly [from: number, to: number];
type Delay = readonly [from: number, to: number, millis: number];

/** The servers of a pair, and the nats-servers beside it. */
const ELECTORS = /^((east|west) (active|standby)|EAST\d)$/;

/** `broken` has a sentence for each broken promise. `excused` counts the lost messages that break none. */
export function judge(
  path: Path,
  fates: readonly Fate[],
  round: Circumstances,
): [Delivery, broken: string[], excused: number] {
  const { machineMillis, begunAt } = round;
  const { delays, losses } = exceptionsOf(path, round);
  const hasFailedOver = round.changed.some((part) => path.parts.includes(part));
  const found = new Map<string, Fate[]>();
  const note = (what: string, fate: Fate): void => void found.getOrInsert(what, []).push(fate);
  const isOrdered = path.kind === "messages";
  const lags = lagsOf(fates);
  let excused = 0;
  for (const [i, fate] of fates.entries()) {
    const { since, sentAt, arrivedAt, copies } = fate;
    const undelayedAt = sentAt + TRAVEL_MILLIS + machineMillis;
    const dueAt = delays.reduce(delayed, undelayedAt);
    const gaps = losses.filter(([from]) => from <= dueAt);
    const mayBeLost = gaps.some(([, to]) => since <= to);
    if (copies === 0 && mayBeLost) excused++;
    if (copies === 0 && !mayBeLost)
      note(gaps.length > 0 ? "were lost after the promised time" : "were lost", fate);
    if (copies > 0 && !mayBeLost && arrivedAt > dueAt + LATE_MILLIS) note("arrived late", fate);
    if (copies > 1) note("arrived twice", fate);
    if (isOrdered && lags[i]! > 0) {
      // The way through the old server may be the slower one. A server that fails may have written the
      // message already.
      const isBrief = lags[i]! < REORDERED_MILLIS_MAX + machineMillis;
      const wasUnderWay = gaps.some(([from]) => sentAt <= from + machineMillis && from <= undelayedAt);
      if (!hasFailedOver || !(isBrief || wasUnderWay || dueAt > undelayedAt)) note("were reordered", fate);
    }
  }
  const second = ({ sentAt }: Fate): string => ((sentAt - begunAt) / 1_000).toFixed(2);
  const broken = [...found].map(
    ([what, all]) =>
      `${path.name}: ${all.length} ${what}, sent from ${second(all[0]!)} to ${second(all.at(-1)!)} s`,
  );
  // With ten messages per second, the time between two arrivals would say little.
  const waits = reachedTimes(fates).map((at, i) => at - fates[i]!.sentAt);
  const longestGapMillis = Math.round(longest(waits.filter(Number.isFinite)));
  const unordered = isOrdered ? {} : { reordered: 0, reorderedByMillis: 0 };
  return [{ ...deliveryOf(fates), ...unordered, longestGapMillis }, broken, excused];
}

function delayed(at: number, [from, to, millis]: Delay): number {
  return from <= at ? Math.max(at, Math.min(to, at + millis)) : at;
}

/** Whether another fault of the round has a part of this one, so that only the recovery is promised. */
export function isEntangled(event: Event, events: readonly Event[]): boolean {
  return event.parts.some((part) => disturbing(part, events).some((other) => other !== event));
}

export function disturbing(part: Part, events: readonly Event[]): Event[] {
  return events.filter(({ parts, effect }) => effect !== "nothing" && parts.includes(part));
}

/** From when the sending region can notice a failover: if its server is frozen, from when it runs again.
 *  Source: docs/how-to/sidecars.md. */
function noticeableAt(event: Event, path: Path, events: readonly Event[]): number {
  const sender = path.parts[path.parts.indexOf(event.parts[0]!) - 1];
  const freeze = events.find(({ effect, parts }) => effect === "wait" && parts.join() === sender);
  const isMissed = freeze !== undefined && freeze.from <= event.from + SILENT_MILLIS;
  return isMissed ? Math.max(event.from, freeze.to) : event.from;
}

/** The gap of a failover. That of a yield is longer if another region is paused meanwhile. */
function gapMillisOf({ isYield, from }: Event, usualMillis: number, events: readonly Event[]): number {
  const isPausedReceiver = (other: Event): boolean =>
    other.pausesRegion === true && other.from <= from + usualMillis && other.to > from;
  return usualMillis + (isYield && events.some(isPausedReceiver) ? PAUSED_RECEIVER_MILLIS : 0);
}

/** The faults that keep the standby from the region that a yield needs, and so postpone that yield. Source:
 *  "A standby proves that it is better" in docs/develop/decisions/0016-one-active-server.md. */
function postponing({ needs, parts, from }: Event, events: readonly Event[]): Event[] {
  const isOnItsWay = (other: Event): boolean => other.parts.every((part) => [needs, ...parts].includes(part));
  const all = needs === undefined ? [] : disturbing(needs, events).filter(isOnItsWay);
  return all.filter((other) => other.effect !== "delay" && other.from <= from + SILENT_MILLIS);
}

/** When messages of the path may be delayed, and lost. Delays are in the order in which they begin. */
function exceptionsOf(
  path: Path,
  { events, machineMillis }: Circumstances,
): { delays: Delay[]; losses: Span[] } {
  const [delays, losses]: [Delay[], Span[]] = [[], []];
  const recovered = (at: number): number => at + RECOVERY_MILLIS + machineMillis;
  for (const event of events.toSorted((a, b) => a.from - b.from)) {
    const { parts, effect, from, to } = event;
    if (!parts.every((part) => path.parts.includes(part))) continue;
    if (typeof effect === "number")
      losses.push([
        from,
        noticeableAt(event, path, events) + gapMillisOf(event, effect, events) + machineMillis,
      ]);
    for (const other of postponing(event, events))
      losses.push([other.to, recovered(other.to) + SILENT_MILLIS]);
    if (effect === "delay") delays.push([from, recovered(to), SLOW_MILLIS]);
    if (effect === "wait") delays.push([from, recovered(to), Number.POSITIVE_INFINITY]);
    const isMisled = effect === SILENT_MILLIS && path.followsDistance === true;
    if (effect === "loss" || isMisled || (effect === "wait" && path.kind !== "messages"))
      losses.push([from, recovered(to)]);
  }
  for (const part of path.parts) {
    const all = disturbing(part, events).filter(({ effect }) => effect !== "delay");
    const [from, to] = [Math.min(...all.map(({ from }) => from)), Math.max(...all.map(({ to }) => to))];
    // Only the election of a region needs one fault at a time.
    const isElecting = all.some((one) => one.holds.some((held) => ELECTORS.test(held)));
    if (all.length > 1 && isElecting) losses.push([from, recovered(to)]);
  }
  return { delays, losses };
}
