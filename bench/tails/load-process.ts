// Process that sends live traffic from a client to the far region and disturbs the system meanwhile, on a
// core of its own, controlled over IPC.

import { keepCompilersLow } from "../lib/compiler-priority.ts";
import { accountName, FarRegion, listsOf } from "../lib/far-region.ts";
import { type Interval, Live, WANTED } from "../lib/live.ts";
import { until } from "../lib/process.ts";
import type { TestedSystem } from "../lib/turns.ts";
import { dialWire, type WireEnd } from "../lib/wire-end.ts";
import { answer } from "../lib/worker.ts";
import {
  accountsConnected,
  type CaseName,
  DISTURBANCES,
  type Disturbance,
  type Renewal,
  TIMES,
} from "./disturbances.ts";

export type Question =
  | { readonly ask: "listen" }
  | { readonly ask: "relay"; readonly port: number }
  | {
      readonly ask: "server";
      readonly system: TestedSystem;
      readonly renewal: Renewal;
      readonly cases: readonly CaseName[];
    };

/** The messages of one round of each case. */
export type Sample = Partial<Record<CaseName, Interval>>;

const PER_SECOND = 10_000;
/** Time from one disturbance to the next, unless it takes longer. */
const PERIOD_MILLIS = 400;
/** Faster traffic before the first case, until the JIT has compiled the path of a message. */
const WARM_PER_SECOND = 50_000;
const WARM_MILLIS = 1_200;
/** The load allocates for a round when it begins. */
const LEAD_MILLIS = 50;
/** The warm-up has no pauses, so the server cleans up after it for longer than after one disturbance. */
const SETTLE_MILLIS = 1_000;

const region = new FarRegion(false);
// Otherwise they would delay the arrival of messages, whichever server is measured.
keepCompilersLow();

answer(async (question: Question): Promise<number | Sample> => {
  if (question.ask === "listen") return region.port;
  if (question.ask === "relay") {
    const sender = await dialWire(question.port);
    await until("the relay to connect", () => region.accepted !== null);
    const verb = `RMSG ${accountName(0)} `;
    await warm(sender, verb);
    return { quiet: await round(sender, verb, await DISTURBANCES.quiet()) };
  }
  const { system, renewal, cases } = question;
  const link = await region.reached();
  for (const chunk of listsOf(0, 1, 0, [WANTED])) link.send(chunk);
  await link.answered();
  await region.dial(system.gateway, false, () => {});
  const [sender] = await accountsConnected(system.client, 0);
  await warm(sender!, "PUB ");
  const sample: Sample = {};
  for (const name of cases) {
    sample[name] = await round(sender!, "PUB ", await DISTURBANCES[name]({ region, system, renewal }));
  }
  return sample;
});

function started(sender: WireEnd, verb: string, perSecond: number): Live {
  const live = new Live(sender, verb, perSecond, 1);
  region.accepted!.sink.onMessage = live.arrived;
  live.start();
  return live;
}

async function warm(sender: WireEnd, verb: string): Promise<void> {
  const live = started(sender, verb, WARM_PER_SECOND);
  await Bun.sleep(WARM_MILLIS);
  await live.stop();
}

async function round(sender: WireEnd, verb: string, disturbance: Disturbance): Promise<Interval> {
  const { happen, verify, times = TIMES, warmTimes = 0 } = disturbance;
  const { sink } = region.accepted!;
  const before = sink.messages;
  const live = started(sender, verb, PER_SECOND);
  for (let time = 0; time < warmTimes; time++) await happen(time);
  await Bun.sleep(warmTimes > 0 ? SETTLE_MILLIS : LEAD_MILLIS);
  const from = Bun.nanoseconds();
  for (let time = 0; time < times; time++) await Promise.all([happen(time), Bun.sleep(PERIOD_MILLIS)]);
  const to = Bun.nanoseconds();
  await live.stop(0);
  await sender.held("the last message", () => sink.messages - before >= live.sent);
  await verify?.();
  return live.between(from, to, "written");
}
