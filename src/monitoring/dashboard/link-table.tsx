// The table of links on the map page, with the current rates and the bytes that a provider bills.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, bytesPerSecond, perSecond } from "../api/format.ts";
import type { Card } from "./cards.ts";
import { hrefOf, useIsCluster, usePage } from "./hooks.ts";
import { type Figure, type LinkRow, rowsOf } from "./link-rows.ts";
import type { LiveSnapshot } from "./live.ts";
import { Name, StateIcon } from "./state.tsx";
import { type Column, figure, Pager, Table } from "./table.tsx";

const LIMIT = 10;

const column = (title: string, key: Figure, text: (value: number | null) => string): Column<LinkRow> =>
  figure(title, (row) => text(row[key]), key);

const COLUMNS: readonly Column<LinkRow>[] = [
  {
    title: "Link",
    sort: "name",
    cell: ({ key, name, state }) => (
      <a class="link-name" href={hrefOf("links", key)}>
        <StateIcon state={state} />
        <Name text={name} />
      </a>
    ),
  },
  column("Messages out", "out_msgs", perSecond),
  column("Messages in", "in_msgs", perSecond),
  column("Bytes out", "out_bytes", bytesPerSecond),
  column("Bytes in", "in_bytes", bytesPerSecond),
  column("Sent today", "dayBytes", bytes),
  column("Sent this month", "monthBytes", bytes),
];

export function LinkTable({
  cards,
  snapshot,
}: {
  cards: readonly Card[];
  snapshot: LiveSnapshot;
}): JSX.Element {
  const [sort, setSort] = useState<Figure | "name">("name");
  const page = usePage(LIMIT);
  const routes = snapshot.links.filter(({ kind }) => kind === "route");
  const rows = rowsOf(cards, routes, snapshot.history, sort);
  return (
    <section class="panel link-table" aria-label="Rates">
      {useIsCluster() && <h3>Links of this box</h3>}
      {rows.length > LIMIT && <Pager {...page} total={rows.length} what="links" />}
      <Table
        label="Rates of links"
        columns={COLUMNS}
        rows={rows.slice(page.offset, page.offset + LIMIT)}
        keyOf={({ key }) => key}
        sort={sort}
        onSort={(name) => setSort(name as Figure | "name")}
        empty="No links."
      />
    </section>
  );
}
