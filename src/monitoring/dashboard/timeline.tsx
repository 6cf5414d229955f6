// The timeline page: the events that the server remembers, each with its cause.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { timeOf } from "../api/format.ts";
import type { EventKind, Eventz, ServerEvent } from "../api/shapes/history.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { usePage, usePolled } from "./hooks.ts";
import { Name, type ShownState, StateIcon } from "./state.tsx";
import { Reason } from "./status.tsx";
import { Choice, Field, Pager } from "./table.tsx";

const LIMIT = 100;

/** The title and icon of each kind of event, and the filter group to which it belongs. */
const KINDS: Readonly<Record<EventKind, readonly [title: string, icon: ShownState, group: string]>> = {
  start: ["Started", "up", "servers"],
  active: ["Active server", "changed", "servers"],
  failover: ["Failover", "down", "servers"],
  reload: ["Reload", "changed", "reloads"],
  "reload refused": ["Reload refused", "down", "reloads"],
  problem: ["Problem", "degraded", "problems"],
  "problem ended": ["Problem ended", "up", "problems"],
  notice: ["Notice", "off", "notices"],
  "notice ended": ["Notice ended", "up", "notices"],
  loss: ["Incident", "down", "losses"],
  closed: ["Closed", "off", "connections"],
  mode: ["Interest mode", "changed", "interest modes"],
};

const GROUPS = [...new Set(Object.values(KINDS).map(([, , group]) => group))];
const CHOICES = [["", "all but modes"] as const, ...GROUPS];

export function TimelinePage(): JSX.Element {
  const [shown, setShown] = useState("");
  const [filter, setFilter] = useState("");
  const page = usePage(LIMIT, shown, filter);
  const { response, error } = usePolled<Eventz>(urlOf("eventz"));
  const now = timeOf(response?.now) ?? 0;
  const chosen = (response?.events ?? []).filter(({ kind, region, text, cause }) => {
    const [title, , group] = KINDS[kind];
    const all = `${title} ${region} ${text} ${cause}`.toLowerCase();
    return (shown === "" ? kind !== "mode" : shown === group) && all.includes(filter.toLowerCase());
  });
  return (
    <section class="panel" aria-label="Timeline">
      <div class="bar">
        <h2>Timeline</h2>
        <Choice label="Show" value={shown} choices={CHOICES} onValue={setShown} />
        <Field label="Filter" value={filter} hint="name or cause" onValue={setFilter} />
        <Pager {...page} total={chosen.length} what="events" />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      {chosen.length === 0 && <p class="empty">{response === null ? "Loading …" : "No matching events."}</p>}
      <ol>
        {chosen.slice(page.offset, page.offset + LIMIT).map((event, i) => (
          <EventRow key={i} event={event} now={now} />
        ))}
      </ol>
    </section>
  );
}

function EventRow({ event, now }: { event: ServerEvent; now: number }): JSX.Element {
  const { at, kind, region, text, cause, reported, repeated_since: since } = event;
  const [title, icon] = KINDS[kind];
  return (
    <li class="event" data-kind={kind}>
      <time dateTime={at}>{clock(timeOf(at), now)}</time>
      <StateIcon state={icon} />
      <span class="event-text">
        {region !== "" && <Name text={region} of="region" />} <strong>{title}</strong> <bdi>{text}</bdi>
        {since !== undefined && <span class="quiet"> repeatedly since {clock(timeOf(since), now)}</span>}
        {cause !== "" && (
          <span class="cause quiet">
            <Reason text={cause} from={reported === true ? region : null} />
          </span>
        )}
      </span>
    </li>
  );
}
