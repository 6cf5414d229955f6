// What a tunnel does for each message: socket reads, socket writes and allocations. The tunnels run from
// their sources, with counts-probe.ts and without garbage collection, so that the heap only grows.

import { join } from "node:path";
import { figureText } from "../../src/cli/load/chart.ts";
import type { Member } from "../../test/lab/member.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";
import type { Case, Outcome, Row } from "./case.ts";
import type { Counts } from "./counts-probe.ts";
import { LOADS, startPairs } from "./pairs.ts";

const ROUND_SECONDS = 5;
/** The JIT removes some allocations, once it has compiled the code. */
const WARM_UP_MILLIS = 10_000;
const REPORT_MILLIS = 30_000;
const ENDS = ["near", "far"] as const;

export const COUNTS_CASE: Case = {
  name: "allocations",
  says: "For each message, in the same two regions",
  measure,
};

async function measure({ env, seconds }: SuiteOptions): Promise<Outcome> {
  const probe = `BUN_OPTIONS=--preload=${join(import.meta.dir, "counts-probe.ts")}`;
  await using stack = new AsyncDisposableStack();
  const { rounds } = await startPairs(stack, [isthmus(undefined, [...env, probe, "BUN_JSC_useGC=0"])]);
  const tunnels = rounds.paths[0]!.middles.slice(0, ENDS.length);
  await rounds.once(LOADS.fast, WARM_UP_MILLIS);
  const rows: Row[] = [];
  let reports = 0;
  const report = (number: number) => Promise.all(tunnels.map((tunnel) => countsOf(tunnel, number)));
  for (const mix of [LOADS.fast, LOADS.slow, LOADS.requests]) {
    const before = await report(++reports);
    const { messages } = (await rounds.once(mix, 1_000 * Number(seconds ?? ROUND_SECONDS)))[0]!;
    const after = await report(++reports);
    const row = (name: string, count: (counts: Counts) => number): Row => ({
      name: `${mix.title}: ${name}, ${ENDS.join(" · ")} tunnel`,
      nats: "",
      isthmus: after.map((one, at) => figureText((count(one) - count(before[at]!)) / messages)).join(" · "),
    });
    rows.push(
      row("reads", ({ reads }) => reads),
      row("writes", ({ writes }) => writes),
      row("allocations", ({ objects }) => Object.values(objects).reduce((sum, count) => sum + count)),
    );
  }
  return { rows };
}

/** `number` counts the reports of the tunnel. */
async function countsOf(tunnel: Member, number: number): Promise<Counts> {
  const line = new RegExp(`^counts ${number} (.*)\n`, "m");
  process.kill(tunnel.process.pid, "SIGURG");
  await tunnel.process.logged(line, REPORT_MILLIS);
  return JSON.parse(line.exec(tunnel.log)![1]!);
}
