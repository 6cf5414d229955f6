// The timeline page: opened and closed connections with their reasons, and changes of interest modes.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Gatewayz } from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { type EventKind, eventsOf, isShown, type Shown, type TimelineEvent } from "./events.ts";
import { useAsked, useLive, usePage } from "./hooks.ts";
import { Name, StateIcon } from "./state.tsx";
import { Choice, Field, Pager } from "./table.tsx";

const LIMIT = 100;

const SHOWN: readonly (readonly [Shown, string])[] = [
  ["", "connections"],
  ["up", "connected"],
  ["down", "closed"],
  ["failed", "dial failed"],
  ["mode", "interest modes"],
  ["all", "everything"],
];

export function TimelinePage(): JSX.Element {
  const [shown, setShown] = useState<Shown>("");
  const [filter, setFilter] = useState("");
  const page = usePage(LIMIT, shown, filter);
  const { offset } = page;
  const gateways = useAsked<Gatewayz>(urlOf("gatewayz", { history: true }));
  const leafs = useAsked<Leafz>(urlOf("leafz", { history: true, limit: LIMIT }));
  const now = useLive().picture?.now ?? Date.now();
  const all =
    gateways.answer === null || leafs.answer === null ? null : eventsOf(gateways.answer, leafs.answer);
  const wanted = filter.toLowerCase();
  const chosen = (all ?? []).filter((event) => isShown(event, shown) && textOf(event).includes(wanted));
  const error = gateways.error || leafs.error;
  return (
    <section class="panel" aria-label="Timeline">
      <div class="bar">
        <h2>Timeline</h2>
        <Choice label="Show" value={shown} choices={SHOWN} onValue={(value) => setShown(value as Shown)} />
        <Field label="Filter" value={filter} hint="link, account or reason" onValue={setFilter} />
        <Pager {...page} total={chosen.length} what="events" />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      {chosen.length === 0 && <p class="empty">{all === null ? "Loading …" : "No matching events."}</p>}
      <ol class="timeline">
        {chosen.slice(offset, offset + LIMIT).map((event, i) => (
          <li key={`${event.at} ${event.link} ${i}`} class={`event event-${event.kind}`}>
            <time dateTime={new Date(event.at).toISOString()}>{clock(event.at, now)}</time>
            <EventIcon kind={event.kind} />
            <span class="event-text">
              <Name text={event.link} /> <bdi>{event.text}</bdi>
              {event.firstAt < event.at && (
                <span class="quiet"> repeated since {clock(event.firstAt, now)}</span>
              )}
              {event.reason !== "" && (
                <span class="why">
                  <bdi>{event.reason}</bdi>
                </span>
              )}
            </span>
          </li>
        ))}
      </ol>
    </section>
  );
}

function EventIcon({ kind }: { kind: EventKind }): JSX.Element {
  if (kind === "mode") {
    return (
      <svg class="state-icon" viewBox="0 0 16 16" aria-hidden="true">
        <path d="M2 5.5h11M10 2.5l3 3-3 3M14 10.5H3M6 7.5l-3 3 3 3" class="line" />
      </svg>
    );
  }
  return <StateIcon state={kind === "up" ? "up" : kind === "down" ? "down" : "connecting"} />;
}

function textOf({ link, text, reason }: TimelineEvent): string {
  return `${link} ${text} ${reason}`.toLowerCase();
}
