// Merges the events of all links and accounts into one timeline.

import { span, timeOf } from "../monitoring-api/format.ts";
import type { Gatewayz, ModeEvent } from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import type { EndedLately, HistoryEntry } from "../monitoring-api/shapes/parts.ts";

export type EventKind = "up" | "down" | "failed" | "mode";

/** Of the events of a remote; all others are failed attempts. */
const KINDS: Readonly<Record<string, EventKind>> = {
  connected: "up",
  standby: "up",
  resumed: "up",
  closed: "down",
  paused: "down",
};

export interface TimelineEvent {
  readonly at: number;
  /** Time of the first of several equal events. */
  readonly firstAt: number;
  readonly kind: EventKind;
  /** The remote cluster or hub. */
  readonly link: string;
  readonly text: string;
  readonly reason: string;
}

/** Which events the timeline shows. "": all but the changes of interest modes, whose number hides the
 *  others. */
export type Shown = "" | "all" | EventKind;

export function isShown({ kind }: TimelineEvent, shown: Shown): boolean {
  if (shown === "") return kind !== "mode";
  return shown === "all" || shown === kind;
}

/** Returns the events, newest first. */
export function eventsOf(gatewayz: Gatewayz, leafz: Leafz): TimelineEvent[] {
  const events: TimelineEvent[] = [];
  for (const [name, remote] of Object.entries(gatewayz.outbound_gateways ?? {})) {
    events.push(...connectionEvents(name, remote.history));
    events.push(...(remote.modes ?? []).map((event) => modeEvent(name, "outbound", event)));
  }
  for (const [name, inbounds] of Object.entries(gatewayz.inbound_gateways)) {
    for (const { modes = [] } of inbounds)
      events.push(...modes.map((event) => modeEvent(name, "inbound", event)));
  }
  for (const remote of leafz.remotes) {
    const hub = `${remote.remote_cluster ?? remote.name} (${remote.account})`;
    events.push(...connectionEvents(hub, remote.history));
  }
  const ended = [...(gatewayz.ended_lately ?? []), ...(leafz.ended_lately ?? [])];
  events.push(...ended.map(endedEvent));
  return events.reverse().sort((a, b) => b.at - a.at);
}

/**
 * Merges consecutive equal events, such as a dial that fails every second. Expects and returns the oldest
 * first.
 */
function withoutRepeats(events: readonly TimelineEvent[]): TimelineEvent[] {
  const kept: TimelineEvent[] = [];
  for (const event of events) {
    const last = kept.at(-1);
    const isSame = last?.kind === event.kind && last.text === event.text && last.reason === event.reason;
    if (isSame) kept[kept.length - 1] = { ...event, firstAt: last.firstAt };
    else kept.push(event);
  }
  return kept;
}

function connectionEvents(link: string, history: readonly HistoryEntry[] = []): TimelineEvent[] {
  return withoutRepeats(
    history.map(({ at, event, reason = "" }) => {
      const kind = KINDS[event] ?? "failed";
      const then = timeOf(at) ?? 0;
      return { at: then, firstAt: then, kind, link, text: event, reason };
    }),
  );
}

/** A closed connection whose peer may not be a remote, and so has no history. */
function endedEvent({ kind, reason, count, last, peer = "" }: EndedLately): TimelineEvent {
  const at = timeOf(last) ?? 0;
  const text = count === 1 ? `${kind} connection closed` : `and others: ${count} ${kind} connections closed`;
  return { at, firstAt: at, kind: "down", link: peer, text, reason };
}

function modeEvent(link: string, way: string, event: ModeEvent): TimelineEvent {
  const took = event.after_ms === undefined ? "" : `in ${span(event.after_ms)}`;
  const at = timeOf(event.at) ?? 0;
  return {
    at,
    firstAt: at,
    kind: "mode",
    link,
    text: `${event.account} (${way}): ${event.from} → ${event.mode}`,
    reason: took,
  };
}
