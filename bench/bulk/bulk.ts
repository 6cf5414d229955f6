// Transfers of JetStream that fill the link between two regions, with TLS and the defaults: over sidecars,
// and over the leaf node connections of the nats-servers themselves. Another account sends requests.

import { figureText } from "../../src/cli/load/chart.ts";
import { describeKind } from "../../test/lab/member.ts";
import { whyNoNatsCli } from "../../test/lab/tools/nats-cli.ts";
import { ROUND_TRIP_MILLIS, startCongestedLink } from "../../test/lab/topology/congested-link.ts";
import { NATS, whyNoWanWorld } from "../../test/lab/topology/wan-world.ts";
import * as transfers from "../../test/lab/traffic/transfers.ts";
import { memoryOf } from "../../test/lab/usage.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { tableFor } from "../lib/table.ts";

interface Case {
  readonly name: string;
  readonly transfer: transfers.Transfer;
  readonly megabytes: number;
  readonly megabitsPerSecond: number;
}

const caseOf = (
  what: string,
  transfer: transfers.Transfer,
  megabytes: number,
  megabitsPerSecond: number,
) => ({
  name: `${what}, ${megabytes} MB at ${megabitsPerSecond} Mbit/s`,
  transfer,
  megabytes,
  megabitsPerSecond,
});

/** The first ones are those of a quick run. */
const QUICK_CASES = 2;
const CASES: readonly Case[] = [
  caseOf("object put", transfers.objectPut, 200, 100),
  caseOf("object put", transfers.objectPut, 50, 20),
  caseOf("object put", transfers.objectPut, 200, 40),
  caseOf("object get", transfers.objectGet, 50, 20),
  caseOf("one pull", transfers.pull, 12, 4),
  caseOf("mirror", transfers.mirror, 50, 20),
  caseOf("source", transfers.source, 50, 20),
  caseOf("batch of direct gets", transfers.directGets, 40, 20),
  caseOf("async publishing", transfers.asyncPublish, 200, 100),
];

interface Measured {
  /** null: the transfer failed, and `error` says why. */
  readonly seconds: number | null;
  readonly error: string;
  /** Of the other account's requests; null if more than one in a hundred failed. */
  readonly p99Seconds: number | null;
  /** Of the sidecar that needed most; null without sidecars. */
  readonly peakMib: number | null;
}

export async function run({ quick, only, markdown }: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoWanWorld() ?? whyNoNatsCli());
  const figures: { name: string; nats: Measured; isthmus: Measured }[] = [];
  for (const each of selected(quick ? CASES.slice(0, QUICK_CASES) : CASES, only)) {
    progress(`bulk: ${each.name}`);
    figures.push({ name: each.name, nats: await measure(each, false), isthmus: await measure(each, true) });
  }
  const secondsText = (seconds: number | null): string => (seconds === null ? "failed" : figureText(seconds));
  const rows = figures.map(({ name, nats, isthmus }) => [
    name,
    secondsText(nats.seconds),
    secondsText(isthmus.seconds),
    figureText(nats.seconds && isthmus.seconds && isthmus.seconds / nats.seconds),
    secondsText(nats.p99Seconds),
    secondsText(isthmus.p99Seconds),
    figureText(isthmus.peakMib),
  ]);
  const heads = [
    "leaf links, s",
    "sidecars, s",
    "÷",
    "other account's p99: leaf links, s",
    "sidecars, s",
    "MiB",
  ];
  const errors = (system: "nats" | "isthmus"): string[] =>
    figures.flatMap((each) => (each[system].error === "" ? [] : `${each.name}: ${each[system].error}`));
  const text = [
    tableFor(markdown)(["", ...heads], rows, ["left", ...heads.map(() => "right" as const)]),
    "",
    `Two ${describeKind(NATS)} with TLS, and a packet network with a round trip of ${ROUND_TRIP_MILLIS} ms.`,
    "The leaf links have write_deadline: 10m, without which they close. The sidecars' clusters have the default.",
    ...errors("nats").map((error) => `Over leaf links, ${error}`),
  ];
  return { text: text.join("\n"), figures, failures: errors("isthmus") };
}

async function measure(
  { transfer, megabytes, megabitsPerSecond }: Case,
  hasSidecars: boolean,
): Promise<Measured> {
  // With TLS, a nats-server closes a link that does not take a whole backlog within write_deadline.
  const leafnodes = hasSidecars ? {} : { write_deadline: "10m" };
  const bytesPerSecond = (megabitsPerSecond * 1e6) / 8;
  await using regions = await startCongestedLink({ bytesPerSecond, hasSidecars, leafnodes });
  const begin = await transfer(regions, megabytes * 1e6);
  const requests = await transfers.otherAccountRequests(regions);
  const startedAt = performance.now();
  const error = await begin().then(
    () => "",
    ({ message }: Error) => message,
  );
  const seconds = error === "" ? (performance.now() - startedAt) / 1_000 : null;
  const trips = await requests.stop();
  const p99 = trips[Math.ceil(trips.length * 0.99) - 1]!;
  const sidecars = regions.world.members().filter(({ kind }) => kind === "isthmus");
  const peaks = sidecars.map(({ process }) => memoryOf(process.pid).peak / 2 ** 20);
  const peakMib = hasSidecars ? Math.max(...peaks) : null;
  return { seconds, error, p99Seconds: Number.isFinite(p99) ? p99 / 1_000 : null, peakMib };
}
