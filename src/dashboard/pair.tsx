// Which of several servers beside one cluster is active in each account, since when and why.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { duration, many, timeOf } from "../documents/format.ts";
import type { Pair } from "../documents/shapes/gatewayz.ts";
import type { Active } from "../documents/shapes/parts.ts";
import { clock } from "./clock.ts";
import { Name } from "./state.tsx";
import { type Column, Pager, Table } from "./table.tsx";

const LIMIT = 20;

type Row = Active & { readonly account: string };

/** Such as "active in 2 of 3 accounts"; "" if it has not seen another server. `server` is this one. */
export function roleText({ accounts }: Pair, server: string): string {
  const all = Object.values(accounts);
  const own = all.filter(({ active }) => active === server).length;
  if (all.length === 0) return "";
  if (own === 0) return "standby";
  return own === all.length ? "active" : `active in ${own} of ${many(all.length, "account")}`;
}

export function PairPanel(props: { pair: Pair; server: string; now: number }): JSX.Element | null {
  const { pair, server, now } = props;
  const [offset, setOffset] = useState(0);
  const rows = Object.entries(pair.accounts).map(([account, active]): Row => ({ account, ...active }));
  if (rows.length === 0) return null;
  return (
    <section class="panel" aria-label="Active servers">
      <div class="bar">
        <h3>Active servers</h3>
        {rows.length > LIMIT && (
          <Pager offset={offset} limit={LIMIT} total={rows.length} what="accounts" onOffset={setOffset} />
        )}
      </div>
      <Table
        label="Active servers"
        columns={columnsOf(server, now)}
        rows={rows.slice(offset, offset + LIMIT)}
        keyOf={({ account }) => account}
        empty=""
      />
    </section>
  );
}

function columnsOf(server: string, now: number): Column<Row>[] {
  const since = (text: string): string => {
    const at = timeOf(text);
    return at === null ? "" : `${clock(at, now)} (${duration(Math.max(0, now - at))})`;
  };
  return [
    { title: "Account", cell: ({ account }) => <Name text={account} /> },
    {
      title: "Active",
      cell: ({ active }) => (
        <>
          <Name text={active} /> {active === server && <span class="quiet">this server</span>}
        </>
      ),
    },
    { title: "Since", cell: ({ active_since }) => since(active_since) },
    { title: "Why", cell: ({ active_reason }) => <bdi>{active_reason}</bdi> },
    { title: "Standbys", cell: ({ standbys = [] }) => <bdi>{standbys.join(", ")}</bdi> },
  ];
}
