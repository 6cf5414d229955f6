// Measures the switch of accounts to interest-only mode, in Isthmus and in an unmodified nats-server.
// The results are its duration, its CPU time and its effect on live messages, at both ends.

import { Authority } from "../../test/lab/certificates.ts";
import { HostTunnel } from "../../test/lab/topology/host-tunnel.ts";
import { World } from "../../test/lab/topology/world.ts";
import { pinning } from "../lib/machine.ts";
import { progress } from "../lib/progress.ts";
import { ratiosTable } from "../lib/ratios.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { type Both, oneCorePair, type System, startGateway } from "../lib/systems.ts";
import type { Tls } from "../lib/tls.ts";
import { Worker } from "../lib/worker.ts";
import { type Case, transitionCases } from "./cases.ts";
import { type CaseResult, lossesOf, ratiosOf, seriesOf, summaryOf } from "./figures.ts";
import type { Answer, Question } from "./messages.ts";
import { accountName, type TestedSystem } from "./remote-region.ts";

const LOAD_SCRIPT = new URL("load-process.ts", import.meta.url).pathname;
/** How long the JIT continues to compile under load. */
const COMPILING_MILLIS = 500;

const METHOD = [
  "Gateway connections have mutual TLS in both systems; clients connect without TLS.",
  "Medians, from a new, warmed-up process for each case. Above 1× Isthmus is better.",
];

export async function run(options: SuiteOptions): Promise<Report> {
  const systems = oneCorePair(options);
  const results: CaseResult[] = [];
  const failures: string[] = [];
  for (const spec of selected(transitionCases(options.quick), options.only)) {
    progress(`transition: ${spec.name}`);
    const samples: Both<unknown> = { nats: null, isthmus: null };
    for (const name of ["nats", "isthmus"] as const) {
      try {
        samples[name] = await sampled(systems, name, spec);
      } catch (error) {
        failures.push(`${spec.name}, ${systems[name].title}: ${(error as Error).message}`);
      }
    }
    results.push({ spec, samples });
  }
  const ratios = results.flatMap(ratiosOf);
  // What nats-server loses is reported, but does not fail the run.
  const remarks = results.flatMap((result) => lossesOf(result, "nats"));
  return {
    text: [ratiosTable(ratios, options.markdown), "", ...remarks, ...METHOD].join("\n"),
    figures: ratios,
    summary: [summaryOf(results)],
    series: results.flatMap(seriesOf),
    failures: [...failures, ...results.flatMap((result) => lossesOf(result, "isthmus"))],
  };
}

async function sampled(
  systems: Both<System>,
  name: keyof Both<System>,
  { kind, spec }: Case,
): Promise<Answer> {
  // In a move, Isthmus is the tunnel beside a nats-server.
  const system = systems[kind === "move" ? "nats" : name];
  await using world = new World();
  await using load = new Worker<Question, Answer>(LOAD_SCRIPT, pinning()?.load);
  const tls = new Authority(world.dir, "bench").tls("both");
  const old = kind === "receive" && spec.live;
  const loadPort = (await load.ask({ ask: "listen", old, tls: tls as unknown as Tls })) as number;
  const names = Array.from({ length: "accounts" in spec ? spec.accounts : 1 }, (_, at) => accountName(at));
  const accounts = Object.fromEntries(names.map((user) => [user, { users: [{ user, password: "bench" }] }]));
  // The repeated lists name 100,000 accounts that the server does not have: more than a budget holds.
  const own = { budget: { memory: "8GB" }, ...(kind === "threshold" && { interest_only_threshold: 1_000 }) };
  const gateway = system.isNats ? { tls } : { tls, ...own };
  const server = await startGateway(world, system, loadPort, { accounts, gateway });
  const host = system === systems[name] ? null : new HostTunnel(world, server, systems[name]);
  await host?.enable();
  const tested: TestedSystem = {
    ...server.ports,
    pid: (host?.tunnel ?? server).process.pid,
    warmMillis: system.isNats ? 0 : COMPILING_MILLIS,
  };
  return await load.ask({ ask: kind, system: tested, spec } as Question);
}
