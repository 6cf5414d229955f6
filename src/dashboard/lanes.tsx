// The lanes of a slow link: what waits in each, how old it is, and which messages were dropped and why.

import type { JSX } from "preact";
import { bytes, count, duration, many } from "../monitoring-api/format.ts";
import type { LaneDrop, LaneFields } from "../monitoring-api/shapes/parts.ts";
import { Name } from "./state.tsx";
import { type Column, figure, Table } from "./table.tsx";

/** Maximum number of rows of dropped messages, the largest first. */
const DROPS_SHOWN = 20;

const LANES: readonly Column<NonNullable<LaneFields["lanes"]>[number]>[] = [
  { title: "Lane", cell: ({ name }) => <Name text={name} /> },
  figure("Priority", ({ priority }) => String(priority)),
  figure("Waiting messages", ({ pending_msgs }) => count(pending_msgs)),
  figure("Waiting bytes", ({ pending_bytes }) => bytes(pending_bytes)),
  figure("Oldest", ({ pending_msgs, pending_age_ms }) =>
    duration(pending_msgs === 0 ? null : pending_age_ms),
  ),
];

const CAUSES: Readonly<Record<LaneDrop["cause"], string>> = {
  max_age: "waited longer than max_age",
  max_pending: "more than max_pending or max_backlog waited",
  closed: "the connection ended",
  unconfirmed: "sent but unconfirmed, so they may have arrived",
};

const DROPS: readonly Column<LaneDrop>[] = [
  { title: "Account", cell: ({ account }) => <Name text={account} /> },
  { title: "Lane", cell: ({ lane }) => <Name text={lane} /> },
  { title: "Why", cell: ({ cause }) => CAUSES[cause] },
  figure("Dropped messages", ({ msgs }) => count(msgs)),
  figure("Dropped bytes", (drop) => bytes(drop.bytes)),
];

export function LanesPanel({ lanes = [], lane_drops: drops = [] }: LaneFields): JSX.Element | null {
  if (lanes.length === 0 && drops.length === 0) return null;
  return (
    <section class="panel" aria-label="Lanes">
      <div class="bar">
        <h3>Lanes</h3>
        <span class="quiet">messages that wait for this link</span>
      </div>
      <Table
        label="Lanes"
        columns={LANES}
        rows={lanes.toSorted((a, b) => b.priority - a.priority)}
        keyOf={({ name }) => name}
        empty="The link has no connection now."
      />
      <h3>Dropped messages</h3>
      <Table
        label="Dropped messages"
        columns={DROPS}
        rows={drops.slice(0, DROPS_SHOWN)}
        empty="The lanes have dropped nothing since the start."
        keyOf={({ account, lane, cause }) => `${account} ${lane} ${cause}`}
      />
      {drops.length > DROPS_SHOWN && <p class="quiet">and {many(drops.length - DROPS_SHOWN, "more row")}</p>}
    </section>
  );
}
