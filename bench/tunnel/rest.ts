// What a tunnel costs beside its nats-server while no application sends: processor time and memory.
// JetStream's heartbeats and the servers' statistics still pass.

import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../../test/lab/member.ts";
import { problemsAt } from "../../test/lab/monitoring/endpoints.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { World } from "../../test/lab/topology/world.ts";
import { cpuMicros, memoryOf } from "../../test/lab/usage.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";
import type { Case, Outcome, Row } from "./case.ts";

/** Code that runs a few times a second keeps the JIT at work for minutes. */
const WARM_UP_MILLIS = 600_000;
const MEASURED_MILLIS = 120_000;

const PERCENT_MAX = 0.5;
const MIB_MAX = 70;

export const REST_CASE: Case = { name: "at rest", says: "At rest, beside single servers", measure };

async function measure({ isthmus: [path], env, seconds }: SuiteOptions): Promise<Outcome> {
  await using stack = new AsyncDisposableStack();
  const state = stack.use(new World()).dir;
  const layout = { tunnels: "beside", isSecure: true, jetstream: true } as const;
  const cluster = stack.use(new SuperCluster({ ...layout, tunnelCommand: isthmus(path, env).command }));
  for (const tunnel of cluster.tunnels())
    await tunnel.edit((config) => ({ ...config, state_dir: mkdtempSync(join(state, "of-")) }));
  await cluster.start();
  await cluster.linked();
  await Bun.sleep(seconds === undefined ? WARM_UP_MILLIS : Number(seconds) * 1_000);
  const [servers, tunnels] = [cluster.servers(), cluster.tunnels()];
  const before = new Map([...servers, ...tunnels].map((each) => [each, cpuMicros(each.process.pid)]));
  await Bun.sleep(MEASURED_MILLIS);
  const percentOf = (each: Member): number =>
    (cpuMicros(each.process.pid) - before.get(each)!) / (MEASURED_MILLIS * 10);
  const row = (name: string, of: (each: Member) => number, digits: number, max?: number): Row => {
    const [nats, own] = [Math.max(...servers.map(of)), Math.max(...tunnels.map(of))];
    const goal = max === undefined ? {} : { goal: { wanted: `≤ ${max}`, holds: own <= max } };
    return { name, nats: `nats-server: ${nats.toFixed(digits)}`, isthmus: own.toFixed(digits), ...goal };
  };
  const rows = [
    row("% of a core", percentOf, 2, PERCENT_MAX),
    row("resident memory, MiB", (each) => memoryOf(each.process.pid).resident / 2 ** 20, 0, MIB_MAX),
    row("of that, not pages of files, MiB", (each) => memoryOf(each.process.pid).anonymous / 2 ** 20, 0),
  ];
  const problems = (await Promise.all(tunnels.map(problemsAt))).flat();
  return { rows, failures: problems.map(({ reason }) => `not at rest: ${reason}`) };
}
