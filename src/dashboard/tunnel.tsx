// The connections of nats-servers that pass this tunnel on one link.

import type { JSX } from "preact";
import { bytes, count, duration, millisOf } from "../monitoring-api/format.ts";
import type { TunneledConnection } from "../monitoring-api/shapes/gatewayz.ts";
import { Name } from "./state.tsx";
import { type Column, figure, Table } from "./table.tsx";

const COLUMNS: readonly Column<TunneledConnection>[] = [
  { title: "From", cell: ({ from }) => <Name text={from} /> },
  { title: "To", cell: ({ to }) => <Name text={to} /> },
  { title: "State", cell: ({ state }) => state },
  figure("Round trip", ({ connection }) => duration(millisOf(connection.rtt))),
  figure("Messages", ({ connection }) => count(connection.in_msgs + connection.out_msgs)),
  figure("Pending", ({ connection }) => bytes(connection.pending_bytes)),
  figure("Dropped", ({ connection }) => count(connection.dropped)),
];

export function TunneledPanel({ connections }: { connections: readonly TunneledConnection[] }): JSX.Element {
  return (
    <section class="panel" aria-label="Connections">
      <div class="bar">
        <h3>Connections</h3>
        <span class="quiet">of nats-servers, through this tunnel</span>
      </div>
      <Table
        label="Connections of nats-servers"
        columns={COLUMNS}
        rows={connections}
        keyOf={({ connection }) => String(connection.cid)}
        empty="No connection passes this tunnel now."
      />
    </section>
  );
}
