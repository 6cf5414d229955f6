// The server's recent events. Each source of events has its own ring buffer, so that flapping connections or
// another region's reports cannot evict a failover.

import type { Clock, Millis } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import { Ring } from "../../lib/ring.ts";
import type { ServerEvent } from "../api/shapes/history.ts";

/** Maximum number of events kept for each source. */
export const EVENTS_MAX = 200;

/** Longer texts are truncated. */
const TEXT_LENGTH_MAX = 400;

/** Identical "closed" events are merged into one if they are less than this time apart. */
const REPEAT_MILLIS: Millis = 60_000;

export type EventOrigin = "server" | "problems" | "other regions" | "connections" | "modes";

export interface TimelineEvent extends Omit<ServerEvent, "at" | "repeated_since"> {
  readonly at: Millis;
}

interface Entry {
  event: TimelineEvent;
  readonly firstAt: Millis;
}

export class Timeline {
  readonly #rings = new Map<EventOrigin, Ring<Entry>>();

  add(source: EventOrigin, given: TimelineEvent): void {
    const event = { ...given, text: truncated(given.text), cause: truncated(given.cause) };
    const ring = this.#rings.getOrInsertComputed(source, () => new Ring(EVENTS_MAX));
    const isRepeated = ({ event: { at, text, cause } }: Entry): boolean =>
      event.at - at < REPEAT_MILLIS && text === event.text && cause === event.cause;
    const earlier = event.kind === "closed" ? ring.toArray().findLast(isRepeated) : undefined;
    if (earlier === undefined) ring.pushOver({ event, firstAt: event.at });
    else earlier.event = event;
  }

  /** Newest first. */
  read(clock: Clock): ServerEvent[] {
    const entries = [...this.#rings.values()].flatMap((ring) => ring.toArray());
    return entries
      .sort((a, b) => a.event.at - b.event.at)
      .reverse()
      .map(({ event, firstAt }) => ({
        ...event,
        at: timeText(clock, event.at),
        ...(firstAt < event.at ? { repeated_since: timeText(clock, firstAt) } : {}),
      }));
  }
}

/** Truncates a long text. Its beginning is copied, because a slice would keep the whole text in memory. */
function truncated(text: string): string {
  return text.length <= TEXT_LENGTH_MAX ? text : `${Buffer.from(text.slice(0, TEXT_LENGTH_MAX))}…`;
}
