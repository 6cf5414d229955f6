// A super-cluster whose gateways pass through tunnels, beside the same super-cluster without them: on a
// congested link, in outages, in failovers, and on a link that is not congested. Each figure is judged by its
// goal.

import { describeKind } from "../../test/lab/member.ts";
import { whyNoWan } from "../../test/lab/wan/wan.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import { endedBy, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { NATS_LINE } from "../lib/systems.ts";
import { tableFor } from "../lib/table.ts";
import type { Case, Outcome } from "./case.ts";
import { CONGESTED_LINK_CASES } from "./congested-link.ts";
import { COST_CASE } from "./cost.ts";
import { FAILOVER_CASES } from "./failover.ts";
import { FLOOD_CASES } from "./flood.ts";
import { IDLE_PEER_CASES } from "./idle-peers.ts";
import { LIVE_CASES } from "./live.ts";
import { LOST_REGION_CASES, OUTAGE_CASES } from "./outages.ts";
import { PAUSE_CASES } from "./pauses.ts";
import { ROUND_TRIP_MILLIS, SERVER_COUNT } from "./regions.ts";
import { REST_CASE } from "./rest.ts";
import { TRANSFER_CASES } from "./transfers.ts";
import { UPGRADE_CASES } from "./upgrade.ts";
import { WAN_BYTES_CASES } from "./wan-bytes.ts";

/** The first one is that of a quick run. */
const CASES: readonly Case[] = [
  ...CONGESTED_LINK_CASES,
  ...LIVE_CASES,
  ...TRANSFER_CASES,
  ...FLOOD_CASES,
  ...WAN_BYTES_CASES,
  ...OUTAGE_CASES,
  ...LOST_REGION_CASES,
  ...FAILOVER_CASES,
  ...UPGRADE_CASES,
  ...PAUSE_CASES,
  ...IDLE_PEER_CASES,
  COST_CASE,
  REST_CASE,
];

type Result = Outcome & Pick<Case, "name" | "says">;

export async function run(options: SuiteOptions): Promise<Report> {
  const chosen = selected(options.quick ? CASES.slice(0, 1) : CASES, options.only);
  const results: Result[] = [];
  ifInterrupted(() => reportOf(results, options));
  for (const cases of Map.groupBy(chosen, ({ name, group }) => group ?? name).values()) {
    progress(`tunnel: ${cases.map(({ name }) => name).join(", ")}`);
    results.push(...(await Promise.all(cases.map((each) => resultOf(each, options)))));
  }
  return reportOf(results, options);
}

function reportOf(results: readonly Result[], options: SuiteOptions): Report {
  const answer = results.find((result) => result.answer)?.answer;
  return {
    text: textOf(results, options.markdown),
    figures: results.map(({ name, rows }) => ({ name, rows })),
    ...(answer && { answer }),
    series: results.flatMap(({ series = [] }) => series),
    unsettled: results.flatMap(({ unsettled = [] }) => unsettled),
    leftOut: results.flatMap(({ leftOut = [] }) => leftOut),
    failures: results.flatMap(({ name, failures = [] }) => failures.map((text) => `${name}: ${text}`)),
  };
}

async function resultOf({ name, says, measure }: Case, options: SuiteOptions): Promise<Result> {
  const outcome = await measure(options).catch((error: Error) => ({ rows: [], ...endedBy(name, error) }));
  return { name, says, ...outcome };
}

function textOf(results: readonly Result[], isMarkdown: boolean): string {
  const lines = results.flatMap(({ says, rows }) => [
    [isMarkdown ? `**${says}**` : says, "", "", "", ""],
    ...rows.map(({ name, nats, isthmus, goal }) => [
      isMarkdown ? name : `  ${name}`,
      nats,
      isthmus,
      goal?.wanted ?? "",
      goal === undefined ? "" : goal.holds ? "holds" : "MISSED",
    ]),
  ]);
  const goals = results.flatMap(({ rows }) => rows.flatMap(({ goal }) => goal ?? []));
  const why = whyNoWan();
  return [
    tableFor(isMarkdown)(["", "gateways", "tunnels", "goal", ""], lines, ["left", "right", "right", "right"]),
    "",
    `${goals.filter(({ holds }) => holds).length} of ${goals.length} goals hold.`,
    `Unless a heading differs: TLS, 20 Mbit/s, a round trip of ${ROUND_TRIP_MILLIS} ms, and in each region`,
    `${SERVER_COUNT} ${describeKind(NATS_LINE)}, each with a tunnel at its own address.`,
    ...(why === undefined ? [] : [`The WAN is a proxy, not a packet network: ${why}.`]),
  ].join("\n");
}
