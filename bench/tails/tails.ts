// Measures the slowest messages of live traffic while the server does other work. A relay in C shows what the
// machine itself does to them. Latency counts from the write of a message: the load never waits for the
// server, so a pause of the server counts for every message, and a pause of the load does not.

import { Authority } from "../../test/lab/certificates.ts";
import { freePort } from "../../test/lab/ports.ts";
import { compiled } from "../lib/compiled.ts";
import { accountName } from "../lib/far-region.ts";
import { LOAD_GATEWAY } from "../lib/handshakes.ts";
import type { Interval } from "../lib/live.ts";
import { machineText } from "../lib/machine.ts";
import { type Child, scratchDir, start } from "../lib/process.ts";
import { besideLeast, figureText, type Ratio, ratioOf } from "../lib/ratios.ts";
import type { Tls } from "../lib/raw-end.ts";
import { cRelay, relayCandidate } from "../lib/relay.ts";
import { checkOnly, isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { table } from "../lib/table.ts";
import {
  headingOf,
  inTurn,
  type Pair,
  pair,
  type SystemName,
  type TestedSystem,
  type Turns,
  withSystem,
} from "../lib/turns.ts";
import { Worker } from "../lib/worker.ts";
import { ACCOUNTS, type CaseName, DISTURBANCES, TIMES, WARM_LOGINS, WARM_SCRAPES } from "./disturbances.ts";
import type { Question, Sample } from "./load-process.ts";

export interface TailsReport extends Report {
  readonly cases: readonly CaseName[];
  readonly turns: Turns<Sample>;
}

const ROUNDS = 7;
const LOAD_SCRIPT = new URL("load-process.ts", import.meta.url).pathname;
const TITLES = { bare: "C relay", nats: "nats-server", isthmus: "Isthmus" } as const;
const SERVERS = ["nats", "isthmus"] as const;
const FIGURES = { p50: "p50", p99: "p99", p999: "p99.9", max: "max" } as const;
type Figure = keyof typeof FIGURES;

export async function run({ quick, self, only }: SuiteOptions): Promise<TailsReport> {
  const systems = pair(self);
  const cases = (Object.keys(DISTURBANCES) as CaseName[]).filter((name) => isWanted(name, only));
  checkOnly(Object.keys(DISTURBANCES), only);
  const authority = new Authority(scratchDir(), "tails");
  const awake = keepAwake(systems.pinned?.system ?? null);
  const turns = await inTurn(["bare", ...SERVERS], quick ? 1 : ROUNDS, (name) => {
    process.stderr.write(`${TITLES[name]} … `);
    return sampled(systems, name, cases, authority);
  });
  await awake?.stop();
  process.stderr.write("\n");
  const ratios = cases.flatMap((name) => [ratioAt(turns, name, "p99"), ratioAt(turns, name, "p999")]);
  return { suite: "tails", ...headingOf(systems), cases, turns, ratios, failures: failuresOf(turns) };
}

export function text({ machine, cases, turns, failures }: TailsReport): string {
  const row = (system: SystemName, name: CaseName): string[] => [
    `${name}: ${TITLES[system]}`,
    ...(Object.keys(FIGURES) as Figure[]).map((figure) => rangeText(valuesOf(turns[system], name, figure))),
  ];
  const rows = [row("bare", "quiet"), ...cases.flatMap((name) => SERVERS.map((system) => row(system, name)))];
  return [
    "",
    machineText(machine),
    "method   10,000 messages/s from a client to a gateway, µs from the write of each to its arrival; median and",
    `         range of ${turns.isthmus.length} alternating rounds, each with a new process`,
    `         a case has ${TIMES} disturbances in 1.2 s, or one renewal of a certificate in 4.1 s`,
    `         the cases follow each other; logins are measured again after ${WARM_LOGINS} more, scrapes after ${WARM_SCRAPES}`,
    "         an idle program keeps the core of the server from sleeping",
    "",
    table(["", ...Object.values(FIGURES)], rows, ["left", "right", "right", "right", "right"]),
    "",
    ...(failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

/** null without a C compiler, or if the server has no core of its own. */
function keepAwake(core: string | null): Child | null {
  if (core === null) return null;
  const path = compiled(new URL("awake.c", import.meta.url).pathname);
  return path === null ? null : start("awake", [path], { cores: core });
}

async function sampled(
  systems: Pair,
  name: SystemName,
  cases: readonly CaseName[],
  authority: Authority,
): Promise<Sample> {
  const load = new Worker<Question, number | Sample>(LOAD_SCRIPT, systems.pinned?.load ?? null);
  try {
    const farGateway = (await load.ask({ ask: "listen" })) as number;
    if (name === "bare") return (await relayed(load, farGateway, systems.pinned?.system ?? null)) as Sample;
    const [used, next] = ["used", "next"].map((holder) => authority.tls(holder) as unknown as Tls);
    const needsReload = systems.systems[name].name !== "isthmus";
    const renewal = { port: freePort(), used: used!, next: next!, needsReload };
    const setting = {
      accounts: Array.from({ length: 2 * ACCOUNTS + 1 }, (_, index) => accountName(index)),
      farGateway,
      farName: LOAD_GATEWAY,
      keys: {
        system_account: accountName(2 * ACCOUNTS),
        leafnodes: { listen: `127.0.0.1:${renewal.port}`, tls: { ...used, handshake_first: true } },
      },
    };
    const ask = (system: TestedSystem) => load.ask({ ask: "server", system, renewal, cases });
    return (await withSystem(systems, name, setting, ask)) as Sample;
  } finally {
    await load.stop();
  }
}

async function relayed<Answer>(load: Worker<Question, Answer>, to: number, cores: string | null) {
  const relay = cRelay();
  if (relay === null) throw new Error("there is no C compiler for it");
  const { children, ports } = await relayCandidate(relay, 0).start(to, 0, cores);
  try {
    return await load.ask({ ask: "relay", port: ports.client });
  } finally {
    await Promise.all(children.map((child) => child.stop()));
  }
}

/** The relay has no other work, so its quiet rounds stand beside every case. */
function ratioAt(turns: Turns<Sample>, name: CaseName, figure: Figure): Ratio {
  const [nats, isthmus] = [valuesOf(turns.nats, name, figure), valuesOf(turns.isthmus, name, figure)];
  const row = ratioOf(`${name}: ${FIGURES[figure]}`, "µs", "lower", middle(nats), middle(isthmus), 1);
  const rounds = isthmus.slice(0, nats.length).map((value, round) => nats[round]! / value);
  if (rounds.length === 0) return { ...row, noisy: true };
  const { median, min, max } = spread(rounds);
  const least = middle(valuesOf(turns.bare, "quiet", figure));
  return besideLeast({ ...row, ratio: median, range: [min, max], noisy: true }, least);
}

function failuresOf(turns: Turns<Sample>): string[] {
  return SERVERS.flatMap((system) => {
    const intervals = turns[system].flatMap((sample) => Object.entries<Interval>(sample));
    const wrong = intervals
      .filter(([, { lost, duplicated }]) => lost + duplicated > 0)
      .map(([name, { lost, duplicated }]) => `${name}: ${lost} messages lost, ${duplicated} duplicated`);
    return [turns.failures[system] ?? [], wrong].flat().map((why) => `${TITLES[system]}: ${why}`);
  });
}

function valuesOf(samples: readonly Sample[], name: CaseName, figure: Figure): number[] {
  return samples.flatMap((sample) => sample[name]?.[figure] ?? []);
}

function middle(values: readonly number[]): number | null {
  return values.length === 0 ? null : spread(values).median;
}

function rangeText(values: readonly number[]): string {
  if (values.length === 0) return "–";
  const { median, min, max } = spread(values);
  return `${figureText(median)} [${figureText(min)}–${figureText(max)}]`;
}
