// The table of links on the map page, with the current rates and the bytes that a provider bills.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, bytesPerSecond, perSecond } from "../monitoring-api/format.ts";
import type { LinkSummary } from "../monitoring-api/links.ts";
import { hrefOf, useLive } from "./hooks.ts";
import { type Figure, type LinkRow, rowsOf } from "./link-rows.ts";
import { Name, StateIcon } from "./state.tsx";
import { type Column, Pager, Table } from "./table.tsx";

const LIMIT = 20;

const figure = (title: string, sort: Figure, text: (value: number | null) => string): Column<LinkRow> => ({
  title,
  sort,
  isFigure: true,
  cell: (row) => text(row[sort]),
});

const COLUMNS: readonly Column<LinkRow>[] = [
  {
    title: "Link",
    sort: "name",
    cell: ({ link }) => (
      <a class="link-name" href={hrefOf("links", link.key)}>
        <StateIcon state={link.state} />
        <Name text={link.name} />
        {link.account !== "" && <Name text={link.account} of="plain" />}
      </a>
    ),
  },
  figure("Messages out", "outMessages", perSecond),
  figure("Messages in", "inMessages", perSecond),
  figure("Bytes out", "outBytes", bytesPerSecond),
  figure("Bytes in", "inBytes", bytesPerSecond),
  figure("Sent today", "dayBytes", bytes),
  figure("Sent this month", "monthBytes", bytes),
];

export function LinkTable({ links }: { links: readonly LinkSummary[] }): JSX.Element {
  const live = useLive();
  const [sort, setSort] = useState<Figure | "name">("name");
  const [offset, setOffset] = useState(0);
  const rows = rowsOf(links, ({ key }) => live.series(key).rates, sort);
  return (
    <section class="panel link-table" aria-label="Rates">
      {links.length > LIMIT && (
        <Pager offset={offset} limit={LIMIT} total={links.length} what="links" onOffset={setOffset} />
      )}
      <Table
        label="Rates of links"
        columns={COLUMNS}
        rows={rows.slice(offset, offset + LIMIT)}
        keyOf={({ link }) => link.key}
        sort={sort}
        onSort={(name) => setSort(name as Figure | "name")}
        empty="No links."
      />
    </section>
  );
}
