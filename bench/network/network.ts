// What loss, a large buffer and outages of a packet network do to messages between two clusters: over
// nats-server's gateways, and over sidecars. The results are in docs/develop/benchmarks-sidecar.md.

import { describeKind } from "../../test/lab/member.ts";
import { NATS, WanWorld, whyNoWanWorld } from "../../test/lab/topology/wan-world.ts";
import { PREFIX } from "../../test/lab/wan/packet.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { tableFor } from "../lib/table.ts";
import { CASES, type Case, type Outcome, TRAFFIC_CLASSES } from "./cases.ts";

/** nats-server uses the system's algorithm. Linux's default is CUBIC, and an operator can choose BBR. */
const SYSTEMS = ["gateways", "gateways with BBR", "sidecars"] as const;
type System = (typeof SYSTEMS)[number];

export async function run({ quick, only, markdown }: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoWanWorld());
  const chosen = selected(CASES, only);
  const outcomes = new Map<Case, Outcome[]>();
  // Outages hardly need the processor, so they run at the same time.
  for (const cases of Map.groupBy(chosen, (each) => (each.isOutage ? "outages" : each.name)).values()) {
    progress(`network: ${cases.map(({ name }) => name).join(", ")}`);
    for (const [at, row] of (await measure(cases, quick)).entries()) outcomes.set(cases[at]!, row);
  }
  const rows = chosen.map((each) => [each.says, ...outcomes.get(each)!.map(({ text }) => text)]);
  const text = [
    tableFor(markdown)(["", ...SYSTEMS], rows, ["left", "right", "right", "right"]),
    "",
    `One ${describeKind(NATS)} in each region, TLS, a round trip of 100 ms, and CUBIC as the system's default.`,
  ];
  return {
    text: text.join("\n"),
    figures: chosen.flatMap((each) =>
      outcomes.get(each)!.map(({ values }, at) => ({ name: each.name, system: SYSTEMS[at], ...values })),
    ),
    failures: chosen.flatMap((each) =>
      outcomes.get(each)![SYSTEMS.indexOf("sidecars")]!.isIntact === false
        ? [`${each.name}: the sidecars lost, duplicated or reordered messages`]
        : [],
    ),
  };
}

/** Each system has its own network. All servers start first, so that no start delays a message. */
async function measure(cases: readonly Case[], quick: boolean): Promise<Outcome[][]> {
  await using stack = new AsyncDisposableStack();
  const rows: WanWorld[][] = [];
  for (const _ of cases) {
    const starts = SYSTEMS.map(async (system) => stack.use(await start(system)));
    await Promise.allSettled(starts);
    rows.push(await Promise.all(starts));
  }
  const runs = cases.map((each, at) => rows[at]!.map((regions) => each.measure(regions, quick)));
  await Promise.allSettled(runs.flat());
  return await Promise.all(runs.map((row) => Promise.all(row)));
}

function start(system: System): Promise<WanWorld> {
  return WanWorld.up({
    hasSidecars: system === "sidecars",
    link: { traffic_classes: TRAFFIC_CLASSES },
    prepare(sites) {
      if (system !== "gateways with BBR") return;
      for (const site of Object.values(sites))
        site.run("ip", "route", "change", `${PREFIX}.0.0/16`, "dev", "wan", "congctl", "bbr");
    },
  });
}
