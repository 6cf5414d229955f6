// The subject patterns of one verdict on the traffic page.

import type { JSX } from "preact";
import { bytes, count, IN_CURRENCY, many } from "../monitoring-api/format.ts";
import type { TrafficRow, Verdict } from "../monitoring-api/shapes/trafficz.ts";
import {
  costText,
  isRemainder,
  linkText,
  patternText,
  shareText,
  subjectKeyOf,
} from "../monitoring-api/traffic.ts";
import type { Params } from "./api.ts";
import { usePage, useTraffic } from "./hooks.ts";
import { Name } from "./state.tsx";
import { type Column, figure, Pager, Table } from "./table.tsx";

/** Rows per page. BRIEF_LIMIT applies to a panel that has another panel below it. */
const LIMIT = 25;
const BRIEF_LIMIT = 5;

const TITLES: Readonly<Record<Verdict, string>> = {
  sent: "Sent",
  denied: "Denied by a rule",
  dropped: "Dropped",
};

export interface TrafficRowsProps {
  /** The options of /trafficz. */
  readonly selection: Params & { readonly verdict: Verdict; readonly sort: string };
  readonly isBrief: boolean;
  onSort(name: string): void;
  onAccount(name: string): void;
}

export function TrafficRows({ selection, isBrief, onSort, onAccount }: TrafficRowsProps): JSX.Element {
  const { verdict, sort } = selection;
  const page = usePage(isBrief ? BRIEF_LIMIT : LIMIT, selection, isBrief);
  const { answer, error } = useTraffic({ ...selection, limit: page.offset + page.limit });
  const total = answer?.totals[verdict];
  const hasCost = answer?.links.some(({ cost }) => cost !== undefined) === true;
  return (
    <section class={`panel subjects is-${verdict}`} aria-label={TITLES[verdict]}>
      <div class="bar">
        <h3>
          {TITLES[verdict]}
          {total !== undefined && (
            <span class="quiet">
              {many(total.messages, "message")}, {bytes(total.bytes)}
              {hasCost && verdict === "sent" && `; costs are ${IN_CURRENCY}`}
            </span>
          )}
        </h3>
        {(page.offset > 0 || (total?.rows ?? 0) > page.limit) && (
          <Pager {...page} total={total?.rows ?? 0} what="patterns" />
        )}
      </div>
      <Table
        label={`${TITLES[verdict]}: subjects`}
        columns={columnsOf(onAccount).filter(({ sort }) => hasCost || sort !== "cost")}
        rows={answer?.rows.slice(page.offset) ?? []}
        keyOf={subjectKeyOf}
        sort={sort}
        onSort={onSort}
        empty={answer === null ? error || "Loading …" : "No such messages in this time."}
      />
    </section>
  );
}

function columnsOf(onAccount: (name: string) => void): Column<TrafficRow>[] {
  const accountCell = ({ account }: TrafficRow) =>
    account !== "" && (
      <button type="button" class="filter" onClick={() => onAccount(account)}>
        <Name text={account} />
      </button>
    );
  return [
    { title: "Subjects", sort: "pattern", cell: subjectsCell },
    { title: "Link", sort: "region", cell: (row) => <Name text={linkText(row)} of={row.direction} /> },
    { title: "Account", sort: "account", cell: accountCell },
    figure("Messages", (row) => count(row.messages), "messages"),
    figure("Bytes", (row) => bytes(row.bytes), "bytes"),
    figure("Share", shareCell),
    figure("Cost", ({ cost }) => costText(cost), "cost"),
  ];
}

function subjectsCell(row: TrafficRow): JSX.Element {
  const { pattern, example = pattern, stream } = row;
  if (isRemainder(row)) return <Name text={patternText(row)} of="plain" />;
  const detail = stream === undefined ? example !== pattern && `such as ${example}` : `stream ${stream}`;
  return (
    <>
      <Name text={pattern} of="subject" /> {detail && <Name text={detail} of="plain" />}
    </>
  );
}

function shareCell({ share, direction }: TrafficRow): JSX.Element {
  return (
    <span class={`share ${direction}`}>
      <span class="share-bar" style={{ "--share": `${100 * share}%` }} />
      {shareText(share)}
    </span>
  );
}
