// Measures the switch of accounts to interest-only mode, in Isthmus and in an unmodified nats-server.
// The results are its duration, its CPU time and its effect on live messages, at both ends.

import { Authority } from "../../test/lab/certificates.ts";
import type { Member } from "../../test/lab/member.ts";
import { HostTunnel } from "../../test/lab/topology/host-tunnel.ts";
import { World } from "../../test/lab/topology/world.ts";
import { quiet } from "../../test/lab/usage.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { pinning } from "../lib/machine.ts";
import { progress } from "../lib/progress.ts";
import { ratiosTable } from "../lib/ratios.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { oneCorePair, type Pair, type System, startGateway, whyNoNats } from "../lib/systems.ts";
import type { Tls } from "../lib/tls.ts";
import { jitShareOf, unsettledOf, warmUp, warmUpMillisOf } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import { answerOf } from "./answer.ts";
import { type Case, headingOf, transitionCases } from "./cases.ts";
import { type CaseResult, lossesOf, ratiosOf, seriesOf } from "./figures.ts";
import type { Answer, Question } from "./messages.ts";
import { accountName, type TestedSystem } from "./remote-region.ts";

const LOAD_SCRIPT = new URL("load-process.ts", import.meta.url).pathname;
const WARM_UP_ROUND_MILLIS = 500;
/** Each case has new processes, which all need a warm-up of their own. */
const QUICK_WARM_UP_MILLIS = 1_000;

const METHOD = [
  "Gateway connections have mutual TLS in both systems, and clients connect without TLS.",
  "The figures are medians, from new processes for each case. Isthmus is better if the ratio is above 1.",
  "The range gives the lowest and highest ratio of the alternating rounds, if there were several.",
];

export async function run(options: SuiteOptions): Promise<Report> {
  const cases = selected(transitionCases(options.quick), options.only);
  const systems = oneCorePair(options);
  const warmUpMillisMax = Math.min(warmUpMillisOf(options), options.quick ? QUICK_WARM_UP_MILLIS : Infinity);
  const results: CaseResult[] = [];
  const failures: string[] = [];
  const leftOut = systems.nats ? [] : ["the baseline for mode transitions"];
  const report = () => reportOf(results, failures, leftOut, options.markdown);
  ifInterrupted(report);
  for (const spec of cases) {
    progress(`transition: ${spec.name}`);
    try {
      if (spec.kind === "move" && systems.nats === null) leftOut.push(spec.name);
      else results.push(await measure(systems, spec, warmUpMillisMax));
    } catch (error) {
      failures.push(`${spec.name}: ${(error as Error).message}`);
    }
  }
  return report();
}

function reportOf(results: CaseResult[], failures: string[], leftOut: string[], isMarkdown: boolean): Report {
  const ratios = results.flatMap(ratiosOf);
  // What nats-server loses is reported, but does not fail the run.
  const remarks = results.flatMap((result) => lossesOf(result, "nats"));
  const tables = [...Map.groupBy(results, ({ spec }) => headingOf(spec))].flatMap(([heading, part]) => [
    `${isMarkdown ? "### " : ""}${heading}`,
    ratiosTable(part.flatMap(ratiosOf), isMarkdown),
  ]);
  return {
    text: [...tables, ...remarks, METHOD.join("\n")].join("\n\n"),
    figures: ratios,
    answer: answerOf(results),
    series: results.flatMap(seriesOf),
    unsettled: results.flatMap((result) => unsettledOf(result.spec.name, result.warmUp)),
    leftOut: leftOut.map((what) => ({ what, why: whyNoNats()! })),
    failures: [...failures, ...results.flatMap((result) => lossesOf(result, "isthmus"))],
  };
}

/** One system with a load of its own. */
interface Side {
  readonly title: string;
  readonly server: Member;
  readonly load: Worker<Question, Answer>;
  answer: Answer | null;
}

async function measure(systems: Pair, spec: Case, warmUpMillisMax: number): Promise<CaseResult> {
  await using stack = new AsyncDisposableStack();
  const nats = systems.nats && (await begin(stack, spec, systems.nats));
  // In a move, Isthmus is the tunnel beside a nats-server.
  const isthmus =
    spec.kind === "move"
      ? await begin(stack, spec, systems.nats!, systems.isthmus)
      : await begin(stack, spec, systems.isthmus);
  const sides = nats ? [nats, isthmus] : [isthmus];
  const warmUpMillis = Math.min(WARM_UP_ROUND_MILLIS, warmUpMillisMax);
  const warm = (side: Side) => jitShareOf([side.server], () => step(side, { ask: "next", warmUpMillis }));
  const warmed = isthmus.answer === "warm-up" ? await warmUp(sides, warmUpMillisMax, warm) : null;
  while (typeof isthmus.answer === "string")
    for (const side of sides) await step(side, { ask: "next", warmUpMillis: 0 });
  return { spec, samples: { nats: nats?.answer ?? null, isthmus: isthmus.answer }, warmUp: warmed };
}

/** Returns when the server has left the core to the other system. */
async function step(side: Side, question: Question): Promise<void> {
  side.answer = await side.load.ask(question).catch(({ message }: Error) => {
    throw new Error(`${side.title}: ${message}`);
  });
  await quiet(side.server.process.pid);
}

/** Starts a server and its load, and runs the case's first step. */
async function begin(stack: AsyncDisposableStack, { kind, spec }: Case, system: System, tunnel?: System) {
  const world = stack.use(new World());
  const load = stack.use(new Worker<Question, Answer>(LOAD_SCRIPT, pinning()?.load));
  const tls = new Authority(world.dir, "bench").tls("both");
  const old = kind === "receive" && spec.live;
  const loadPort = (await load.ask({ ask: "listen", old, tls: tls as unknown as Tls })) as number;
  const names = Array.from({ length: "accounts" in spec ? spec.accounts : 1 }, (_, at) => accountName(at));
  const accounts = Object.fromEntries(names.map((user) => [user, { users: [{ user, password: "bench" }] }]));
  // The repeated lists name 100,000 accounts that the server does not have: more than a budget holds.
  const own = { budget: { memory: "8GB" }, ...(kind === "threshold" && { interest_only_threshold: 1_000 }) };
  const gateway = system.isNats ? { tls } : { tls, ...own };
  const server = await startGateway(world, system, loadPort, { accounts, gateway });
  const host = tunnel && new HostTunnel(world, server, tunnel);
  await host?.enable();
  const side: Side = { title: (tunnel ?? system).title, server: host?.tunnel ?? server, load, answer: null };
  const tested: TestedSystem = { ...server.ports, pid: side.server.process.pid };
  await step(side, { ask: kind, system: tested, spec } as Question);
  return side;
}
