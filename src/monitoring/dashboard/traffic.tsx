// The traffic page, which shows each link's totals and the subjects that were sent, denied or dropped.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytes, count, duration, IN_CURRENCY, many } from "../api/format.ts";
import { type RegionLink, regionLinks } from "../api/regions.ts";
import {
  DIRECTIONS,
  type LinkTraffic,
  PERIODS,
  type TrafficRow,
  type Trafficz,
  VERDICTS,
  type Verdict,
} from "../api/shapes/trafficz.ts";
import {
  COUNTING_IS_OFF,
  costText,
  isRemainder,
  linkFiguresOf,
  linkText,
  patternText,
  periodText,
  shareText,
  subjectKeyOf,
  uncountedText,
} from "../api/traffic.ts";
import type { Params } from "./api.ts";
import { hrefOf, useDebounced, useLive, usePage, useTraffic } from "./hooks.ts";
import { Name, StateBadge } from "./state.tsx";
import { Choice, type Column, Field, figure, Pager, Table } from "./table.tsx";

/** Dropped and denied messages come first, so that the larger list of sent messages does not hide them. */
const PANELS = ["dropped", "denied", "sent"] as const;

/** `path` has the selected region and, on a tunnel, the selected server. */
export function TrafficPage({ path: [region = "", server = ""] }: { path: readonly string[] }): JSX.Element {
  const { snapshot, superCluster, isTunnel } = useLive();
  const [period, setPeriod] = useState("minute");
  const [direction, setDirection] = useState("");
  const [account, setAccount] = useState("");
  const [verdict, setVerdict] = useState("");
  const [sort, setSort] = useState("bytes");
  const selection = { period, region, server, direction, account: useDebounced(account.trim()) };
  const { response, error } = useTraffic({ ...selection, limit: 1 });
  const regions = snapshot === null || isTunnel ? [] : regionLinks(snapshot.links, snapshot.region);
  const names = new Set([...(superCluster?.regions ?? regions).map(({ name }) => name), region]);
  const tunnels = superCluster?.regions.flatMap(({ servers }) =>
    servers.filter(({ state }) => state === "tunnel"),
  );
  const servers = new Set([...(tunnels ?? []).map(({ name }) => name), server]);
  const panels = PANELS.filter((each) =>
    verdict === "" ? each === "sent" || (response?.totals[each].rows ?? 0) > 0 : each === verdict,
  );
  const open = (...path: readonly string[]): void => {
    location.hash = hrefOf("traffic", ...path.slice(0, path[1] === "" ? 1 : 2));
  };
  return (
    <div class="traffic">
      <h2 class="visually-hidden">Traffic</h2>
      <div class="bar">
        {isTunnel && (
          <Choice
            label="Server"
            value={server}
            choices={allOr([...servers])}
            onValue={(name) => open(region, name)}
          />
        )}
        <Choice
          label="Region"
          value={region}
          choices={allOr([...names])}
          onValue={(name) => open(name, server)}
        />
        <Choice label="Period" value={period} choices={PERIODS} onValue={setPeriod} />
        <Choice label="Direction" value={direction} choices={allOr(DIRECTIONS)} onValue={setDirection} />
        <Choice label="Verdict" value={verdict} choices={allOr(VERDICTS)} onValue={setVerdict} />
        <Field label="Account" value={account} hint="full name" onValue={setAccount} />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      <Totals found={response} link={regions.find(({ name }) => name === region)} />
      {response?.enabled === true &&
        panels.map((each) => (
          <TrafficRows
            key={each}
            selection={{ ...selection, verdict: each, sort }}
            isBrief={verdict === "" && each !== "sent"}
            onSort={setSort}
            onAccount={setAccount}
          />
        ))}
    </div>
  );
}

/** Returns a filter's choices, starting with "all", whose value is "". */
function allOr(values: readonly string[]) {
  return [["", "all"] as const, ...values.filter((value) => value !== "")];
}

/** `link` is the link to the selected region. */
function Totals({ found, link }: { found: Trafficz | null; link: RegionLink | undefined }): JSX.Element {
  const links = found?.links ?? [];
  const columns: Column<LinkTraffic>[] = [
    { title: "Link", cell: (row) => <Name text={linkText(row)} of={row.direction} /> },
    ...linkFiguresOf(links).map(({ title, text }) => ({ title, isFigure: true, cell: text })),
  ];
  const uncounted = found === null ? "" : uncountedText(found);
  return (
    <section class="panel totals" aria-label="Totals">
      <div class="link-head">
        <h3>{link === undefined ? "Totals" : <Name text={link.name} />}</h3>
        {link !== undefined && (
          <>
            <StateBadge state={link.state} />
            {link.rttMillis !== null && <span class="quiet">{duration(link.rttMillis)} round trip</span>}
            <a href={hrefOf("links", link.links[0]!.key)}>Details of the link</a>
          </>
        )}
        {found?.enabled === true && (
          <span class="quiet period">
            All accounts in {periodText(found)} at{" "}
            <bdi>{found.tunnels === undefined ? found.server_name : many(found.tunnels, "tunnel")}</bdi>
          </span>
        )}
      </div>
      {link !== undefined && link.why !== "" && <p class="why">{link.why}</p>}
      {uncounted !== "" && <p class="uncounted">{uncounted}</p>}
      <Table
        label="Totals of links"
        columns={columns}
        rows={links}
        keyOf={linkText}
        empty={found === null ? "Loading …" : found.enabled ? "No messages." : `${COUNTING_IS_OFF}.`}
      />
    </section>
  );
}

/** Rows per page. BRIEF_LIMIT applies to a panel that has another panel below it. */
const LIMIT = 25;
const BRIEF_LIMIT = 5;

const TITLES: Readonly<Record<Verdict, string>> = {
  sent: "Sent",
  denied: "Denied by a rule",
  dropped: "Dropped",
};

interface TrafficRowsProps {
  /** The options of /trafficz. */
  readonly selection: Params & { readonly verdict: Verdict; readonly sort: string };
  readonly isBrief: boolean;
  onSort(name: string): void;
  onAccount(name: string): void;
}

function TrafficRows({ selection, isBrief, onSort, onAccount }: TrafficRowsProps): JSX.Element {
  const { verdict, sort } = selection;
  const page = usePage(isBrief ? BRIEF_LIMIT : LIMIT, selection, isBrief);
  const { response, error } = useTraffic({ ...selection, limit: page.offset + page.limit });
  const total = response?.totals[verdict];
  const hasCost = response?.links.some(({ cost }) => cost !== undefined) === true;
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
        rows={response?.rows.slice(page.offset) ?? []}
        keyOf={subjectKeyOf}
        sort={sort}
        onSort={onSort}
        empty={response === null ? error || "Loading …" : "No matching messages in this period."}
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
