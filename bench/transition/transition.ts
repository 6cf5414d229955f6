// Measures the switch of accounts to interest-only mode, in Isthmus and in an unmodified nats-server.
// The results are its duration, its CPU time and its effect on live messages, at both ends.

import { accountName } from "../lib/far-region.ts";
import { LOAD_GATEWAY } from "../lib/handshakes.ts";
import { machineText } from "../lib/machine.ts";
import { type Bound, type Ratio, ratiosTable, type Series } from "../lib/ratios.ts";
import { selected } from "../lib/report.ts";
import {
  type Heading,
  headingOf,
  inTurn,
  type Pair,
  pair,
  type SystemName,
  type Turns,
  withSystem,
} from "../lib/turns.ts";
import { Worker } from "../lib/worker.ts";
import { type Case, transitionCases } from "./cases.ts";
import { boundsOf, lossesOf, natsLossesOf, ratiosOf, seriesOf } from "./figures.ts";
import type { Answer, Question } from "./messages.ts";

export interface Options {
  readonly quick: boolean;
  readonly self: boolean;
  readonly only: string;
}

export interface CaseResult {
  readonly spec: Case;
  readonly turns: Turns<unknown>;
}

export interface Report extends Heading {
  readonly suite: "transition";
  readonly ratios: readonly Ratio[];
  readonly bounds: readonly Bound[];
  readonly series: readonly Series[];
  /** Messages that nats-server lost during the switch; reported, but not a failure. */
  readonly remarks: readonly string[];
  /** Why the run doesn't count: a failed system, or a message that Isthmus lost or duplicated. */
  readonly failures: readonly string[];
  readonly cases: readonly CaseResult[];
}

const LEAST_LINES = 100_000;
const LOAD_SCRIPT = new URL("load-process.ts", import.meta.url).pathname;

export async function run({ quick, self, only }: Options): Promise<Report> {
  const systems = pair(self);
  const cases = selected(transitionCases(quick), only);
  const results: CaseResult[] = [];
  for (const [at, spec] of cases.entries()) {
    process.stderr.write(`[${at + 1}/${cases.length}] ${spec.name} … `);
    const turns = await inTurn(systemsOf(spec), processesOf(spec), (name) => sampled(systems, name, spec));
    const result = { spec, turns };
    results.push(result);
    process.stderr.write(`${outcome(result)}\n`);
  }
  return {
    suite: "transition",
    ...headingOf(systems),
    ratios: results.flatMap(ratiosOf),
    bounds: results.flatMap(boundsOf),
    series: results.flatMap(seriesOf),
    remarks: results.flatMap(natsLossesOf),
    failures: results.flatMap(lossesOf),
    cases: results,
  };
}

export function text(report: Report): string {
  return [
    "",
    machineText(report.machine),
    `nats     ${report.systems.nats} with GOMAXPROCS=1, its best mode on one core`,
    `isthmus  ${report.systems.isthmus}`,
    "method   medians, a new warmed-up process for each sample; above 1× Isthmus is better",
    "",
    ratiosTable(report.ratios),
    "",
    ...report.remarks,
    ...report.failures.map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

async function sampled(systems: Pair, name: SystemName, spec: Case): Promise<Answer> {
  const load = new Worker<Question, Answer>(LOAD_SCRIPT, systems.pinned?.load ?? null);
  try {
    const old = spec.kind === "receive" && spec.spec.live;
    const port = (await load.ask({ ask: "listen", old })) as number;
    const setting = {
      accounts: Array.from({ length: accountsOf(spec) }, (_, index) => accountName(index)),
      farGateway: port,
      farName: LOAD_GATEWAY,
      ...(spec.kind === "threshold" ? { gatewayKeys: { interest_only_threshold: 1_000 } } : {}),
      ...(spec.kind === "send" ? { interest: spec.spec } : {}),
    };
    return await withSystem(systems, name, setting, async (system) => {
      return load.ask({ ask: spec.kind, system, spec: spec.spec } as Question);
    });
  } finally {
    await load.stop();
  }
}

/** The minimal gateway takes part only in cases with few lines at once, where wake-ups and handshakes cost
 *  most. */
function systemsOf(spec: Case): readonly SystemName[] {
  const isShort = spec.kind === "churn" || spec.spec.accounts * spec.spec.subjects <= LEAST_LINES;
  const isQuiet = spec.kind === "churn" || (spec.kind !== "threshold" && !spec.spec.live);
  return isShort && isQuiet ? ["nats", "isthmus", "bare"] : ["nats", "isthmus"];
}

/** Each process has only one first remote, and a short list takes so little time that one says nothing. */
function processesOf({ kind, spec }: Case): number {
  return kind === "send" && spec.accounts === 1 && spec.subjects <= 1_000 ? 11 : 1;
}

function accountsOf(spec: Case): number {
  if (spec.kind === "churn") return 1;
  return spec.spec.accounts;
}

function outcome(result: CaseResult): string {
  const [first] = ratiosOf(result);
  const failures = lossesOf(result);
  if (failures.length > 0) return `FAILED: ${failures[0]}`;
  return first?.ratio == null ? "done" : `${first.ratio.toFixed(1)}× ${first.unit}`;
}
