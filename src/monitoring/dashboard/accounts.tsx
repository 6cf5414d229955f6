// The accounts of a gateway link: interest mode and its history, and message counts.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, count, modeMeaning, NONE, sentText, span, timeOf } from "../api/format.ts";
import type { GatewayAccountInfo, Gatewayz } from "../api/shapes/gatewayz.ts";
import { urlOf } from "./api.ts";
import { clock } from "./clock.ts";
import { useDebounced, usePage, usePolled } from "./hooks.ts";
import { Name } from "./state.tsx";
import { Choice, type Column, Field, figure, Pager, Table } from "./table.tsx";

const LIMIT = 25;

const SIDES = [
  ["out", "outbound"],
  ["in", "inbound"],
] as const;

/** The columns that are hidden for a tunnel, because it stores no interest. */
const OF_INTEREST = ["Suppressed", "Interest", "Unwanted"];

const OUTBOUND_COLUMNS: readonly Column<GatewayAccountInfo>[] = [
  figure("Suppressed", ({ suppressed = 0 }) => count(suppressed), "suppressed"),
  figure("Interest", ({ num_subs = 0 }) => count(num_subs)),
  // The request does not ask for history, so `months` has only the current month.
  figure("On the wire this month", ({ usage }) => sentText(Object.values(usage?.months ?? {})[0])),
];

const INBOUND_COLUMNS: readonly Column<GatewayAccountInfo>[] = [
  figure("Unwanted", ({ unwanted = 0 }) => count(unwanted), "suppressed"),
];

export function AccountsPanel(props: { gateway: string; isTunnel: boolean; now: number }): JSX.Element {
  const { gateway, isTunnel, now } = props;
  const [side, setSide] = useState<"out" | "in">("out");
  const [filter, setFilter] = useState("");
  const [sort, setSort] = useState("messages");
  const page = usePage(LIMIT, side, filter, sort);
  const { offset } = page;
  const debounced = useDebounced(filter);
  const { response, error } = usePolled<Gatewayz>(
    urlOf("gatewayz", { gw_name: gateway, accs: true, limit: LIMIT, offset, filter: debounced, sort }),
  );
  const sides =
    side === "out" ? [response?.outbound_gateways?.[gateway]] : (response?.inbound_gateways[gateway] ?? []);
  const rows = sides.flatMap((one) => one?.accounts ?? []);
  const total = Math.max(0, ...sides.map((one) => one?.accounts_total ?? 0));
  return (
    <section class="panel" aria-label="Accounts">
      <div class="bar">
        <h3>Accounts</h3>
        <Choice label="Direction" value={side} choices={SIDES} onValue={setSide} />
        <Field label="Filter" value={filter} hint="part of the name" onValue={setFilter} />
        <Pager {...page} total={total} what="accounts" />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      <Table
        label={`Accounts of ${gateway}`}
        columns={columnsOf(side, now).filter(({ title }) => !isTunnel || !OF_INTEREST.includes(title))}
        rows={rows}
        keyOf={({ name }) => name}
        sort={sort}
        onSort={setSort}
        empty={response === null ? "Loading …" : "No accounts on this link in this direction."}
      />
    </section>
  );
}

function columnsOf(side: "out" | "in", now: number): Column<GatewayAccountInfo>[] {
  return [
    { title: "Account", sort: "name", cell: ({ name }) => <Name text={name} /> },
    { title: "Mode", cell: (account) => <Mode account={account} now={now} /> },
    figure("Messages", ({ messages }) => count(messages), "messages"),
    figure("Bytes", (account) => bytes(account.bytes), "bytes"),
    ...(side === "out" ? OUTBOUND_COLUMNS : INBOUND_COLUMNS),
    figure("Denied by rule", refusedText, "refused"),
  ];
}

function refusedText({ refused = 0, refused_by: by }: GatewayAccountInfo): JSX.Element | string {
  if (refused === 0) return "0";
  return (
    <>
      {count(refused)} <span class="quiet">by</span> <Name text={by ?? NONE} />
    </>
  );
}

function Mode({ account, now }: { account: GatewayAccountInfo; now: number }): JSX.Element {
  const { mode, mode_history: history = [], last_transition_ms: took } = account;
  return (
    <details class="mode">
      <summary>
        <span class={`mode-name mode-${mode.toLowerCase()}`}>{mode}</span>
        {took !== undefined && <span class="quiet"> in {span(took)}</span>}
      </summary>
      <p class="quiet">{modeMeaning(mode)}</p>
      <ol>
        {history.map(({ at, mode: was }, i) => {
          const until = i + 1 < history.length ? timeOf(history[i + 1]!.at) : now;
          const began = timeOf(at);
          const lasted = until === null || began === null ? null : Math.max(0, until - began);
          return (
            <li key={`${at} ${was}`}>
              {clock(began, now)} <strong>{was}</strong> <span class="quiet">for {span(lasted)}</span>
            </li>
          );
        })}
      </ol>
    </details>
  );
}
