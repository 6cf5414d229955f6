// What does it cost a sidecar to poll the imports of 1,000 accounts? Two idle sidecars run at the same time,
// each beside a nats-server of its own. Only one has a remote with `inspect`.

import { Regions } from "../../test/interop/sidecar/imports/regions.ts";
import { SHAPES } from "../../test/interop/sidecar/imports/shapes.ts";
import { problemsAt } from "../../test/lab/monitoring/endpoints.ts";
import { withoutInspect } from "../../test/lab/topology/sidecars.ts";
import { cpuMicros } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";

const ACCOUNTS = 1_000;
const SECONDS = 60;
const QUICK_DIVISOR = 10;

export async function run({ quick }: SuiteOptions): Promise<Report> {
  const [accounts, seconds] = [ACCOUNTS, SECONDS].map((full) => full / (quick ? QUICK_DIVISOR : 1)) as [
    number,
    number,
  ];
  // A shape has two accounts, one of which imports from the other.
  const regions = await Regions.start(Array.from({ length: accounts / 2 }, () => SHAPES[0]!));
  try {
    const servers = ["east", "west"].flatMap((region) => regions.sidecars(region));
    await servers[1]!.reload(withoutInspect(true), 60_000);
    const isUp = async () => (await Promise.all(servers.map(problemsAt))).flat().length === 0;
    await until("all accounts are connected", isUp, 120_000);
    // The compiler is still at work after the start.
    await Bun.sleep(seconds * 500);
    const before = servers.map(({ process }) => cpuMicros(process.pid));
    await Bun.sleep(seconds * 1_000);
    const [polling, notPolling] = servers.map(
      ({ process }, at) => (cpuMicros(process.pid) - before[at]!) / seconds / 1e4,
    ) as [number, number];
    const failures = (await isUp()) ? [] : ["a sidecar lists problems"];
    const shares = `${polling.toFixed(2)} % of a core with inspect, ${notPolling.toFixed(2)} % without`;
    const text = `An idle sidecar with ${accounts} accounts: ${shares}`;
    return { text, figures: { accounts, polling, notPolling }, failures };
  } finally {
    await regions.close();
  }
}
