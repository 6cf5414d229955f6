// The page of the traffic with other regions: the totals of each link, and the subjects by their verdict.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { duration, many } from "../monitoring-api/format.ts";
import { type RegionLink, regionLinks } from "../monitoring-api/regions.ts";
import {
  DIRECTIONS,
  type LinkTraffic,
  PERIODS,
  type Trafficz,
  VERDICTS,
} from "../monitoring-api/shapes/trafficz.ts";
import {
  COUNTING_IS_OFF,
  linkFiguresOf,
  linkText,
  periodText,
  uncountedText,
} from "../monitoring-api/traffic.ts";
import { hrefOf, useLive, useResting, useTraffic } from "./hooks.ts";
import { Name, StateBadge } from "./state.tsx";
import { Choice, type Column, Field, Table } from "./table.tsx";
import { TrafficRows } from "./traffic-rows.tsx";

/** Dropped and denied messages come first, so that the larger list of sent messages does not hide them. */
const PANELS = ["dropped", "denied", "sent"] as const;

/** `path`: a region and, on a tunnel, the one server whose traffic is shown. */
export function TrafficPage({ path: [region = "", server = ""] }: { path: readonly string[] }): JSX.Element {
  const { picture, estate, isTunnel } = useLive();
  const [period, setPeriod] = useState("minute");
  const [direction, setDirection] = useState("");
  const [account, setAccount] = useState("");
  const [verdict, setVerdict] = useState("");
  const [sort, setSort] = useState("bytes");
  const selection = { period, region, server, direction, account: useResting(account.trim()) };
  const { answer, error } = useTraffic({ ...selection, limit: 1 });
  const regions = picture === null || isTunnel ? [] : regionLinks(picture.links, picture.region);
  const names = new Set([...(estate?.regions ?? regions).map(({ name }) => name), region]);
  const tunnels = estate?.regions.flatMap(({ servers }) => servers.filter(({ state }) => state === "tunnel"));
  const servers = new Set([...(tunnels ?? []).map(({ name }) => name), server]);
  const panels = PANELS.filter((each) =>
    verdict === "" ? each === "sent" || (answer?.totals[each].rows ?? 0) > 0 : each === verdict,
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
        <Choice
          label="Period"
          value={period}
          choices={PERIODS.map((each) => [each, each])}
          onValue={setPeriod}
        />
        <Choice label="Direction" value={direction} choices={allOr(DIRECTIONS)} onValue={setDirection} />
        <Choice label="Verdict" value={verdict} choices={allOr(VERDICTS)} onValue={setVerdict} />
        <Field label="Account" value={account} hint="its whole name" onValue={setAccount} />
      </div>
      {error !== "" && <p class="trouble">{error}</p>}
      <Totals found={answer} link={regions.find(({ name }) => name === region)} />
      {answer?.enabled === true &&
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

/** The choices of a filter, of which "" selects everything. */
function allOr(values: readonly string[]): [string, string][] {
  return [
    ["", "all"],
    ...values.filter((value) => value !== "").map((value): [string, string] => [value, value]),
  ];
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
