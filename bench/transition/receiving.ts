// Measures receiving the interest of whole accounts from a remote gateway: start, RS+ …, complete. Runs in
// the load process.

import { cpuMicros, settledBytes } from "../../test/lab/usage.ts";
import { histogram, type Interval, type Latency, Live, latencyOf, WANTED } from "../lib/live.ts";
import type { WireEnd } from "../lib/wire-end.ts";
import type { TestedSystem } from "./remote-region.ts";
import { accountName, accountsHeld, listsOf, loginTo, type RemoteRegion } from "./remote-region.ts";
import { type Steps, startsRound, warmed } from "./steps.ts";

export interface ReceivingSpec {
  readonly accounts: number;
  readonly subjects: number;
  /** With live traffic in the first account, from a client to the region that sends the interest. */
  readonly live: boolean;
  /** The remote had sent "no interest" for one subject of that account before. nats-server then continues to
   *  forward messages during the switch. */
  readonly isKnown: boolean;
}

export interface ReceivingSample {
  /** In each list. */
  readonly lines: number;
  /** One after the other, each for other accounts. */
  readonly lists: readonly ReceivedSnapshot[];
  /** Growth of resident memory with all lists, per entry. */
  readonly entryBytes: number;
  /** One account at a time, in microseconds. */
  readonly singles: Latency | null;
  readonly live: LiveSample | null;
}

export interface ReceivedSnapshot {
  readonly seconds: number;
  readonly cpuMicros: number;
}

export interface LiveSample {
  readonly before: Interval;
  readonly during: Interval;
  readonly after: Interval;
  /** Message bytes per second received from the system. */
  readonly wanBefore: number;
  readonly wanAfter: number;
  /** [ms from start, microseconds]: the maximum latency at that time. */
  readonly timeline: [number, number][];
}

export const LIVE_PER_SECOND = 10_000;
const BEFORE_MILLIS = 400;
const AFTER_MILLIS = 300;
const TIMELINE_POINTS = 150;
/** Warm-up lists, sent repeatedly: the first account number, the number of accounts, and the subjects of
 *  each. */
const WARM_LISTS: readonly [first: number, accounts: number, subjects: number][] = [
  [5_000, 200, 200],
  [6_000, 2_000, 5],
];
const WARM_LINES = 200 * 200 + 2_000 * 5;
/** Number of new accounts in each round of the warm-up, with one subject each, and the first account
 *  number. Both systems get the same number, so that their tables are equally large afterwards. */
const NEW_ACCOUNTS = 1_000;
const NEW_FIRST = 500_000;
/** Short lists are repeated, because a server receives many in its life: maximum number of lists, and of
 *  lines in total. */
const LISTS_MAX = 60;
const LISTS_LINES = 400_000;
/** First account number of the lists after the first one. */
const LATER_FIRST = 100_000;
/** First account number of the accounts that are sent one at a time. */
const SINGLES_FIRST = 20_000;
const SINGLES_LINES = 40_000;
const SINGLES_MAX = 400;
export const SINGLE_SUBJECTS_MAX = 10_000;
const SETTLE_MILLIS = 400;

export async function* receiveInterest(
  region: RemoteRegion,
  system: TestedSystem,
  spec: ReceivingSpec,
): Steps<ReceivingSample> {
  const link = await region.reached();
  const warm = WARM_LISTS.flatMap(([first, accounts, subjects]) => listsOf(first, accounts, subjects));
  let newAccounts = 0;
  const addAccounts = async (): Promise<void> => {
    await sendChunks(link, listsOf(NEW_FIRST + newAccounts, NEW_ACCOUNTS, 1));
    newAccounts += NEW_ACCOUNTS;
  };
  yield* warmed(() => sendChunks(link, warm), addAccounts);
  const live = spec.live ? new Live(await loginTo(system.client, 0), "PUB ", LIVE_PER_SECOND, 2) : null;
  if (live !== null) link.sink.onMessage = live.arrived;
  if (spec.isKnown) link.sendText(`RS- ${accountName(0)} somebody.else\r\n`);
  await link.answered();
  const chunks = listsOf(0, spec.accounts, spec.subjects, live === null ? [] : [WANTED]);
  const settles = !spec.live && spec.accounts * spec.subjects >= 10_000 ? SETTLE_MILLIS : 0;
  const memory = await settledBytes(system.pid, settles);
  live?.start();
  const wanStart = link.sink.messageBytes;
  if (live !== null) await Bun.sleep(BEFORE_MILLIS);
  const wanBefore = ((link.sink.messageBytes - wanStart) / BEFORE_MILLIS) * 1_000;
  const from = Bun.nanoseconds();
  const lists = [await timed(link, system, chunks)];
  const to = Bun.nanoseconds();
  const liveSample = live === null ? null : await rest(live, link, from, to, wanBefore);
  const lines = spec.accounts * spec.subjects + (live === null ? 0 : 1);
  const more = live === null ? Math.min(LISTS_MAX, Math.floor(LISTS_LINES / lines)) : 1;
  for (let at = 1; at < more; at++) {
    if (startsRound(at, more)) yield "round";
    const first = LATER_FIRST + at * spec.accounts;
    lists.push(await timed(link, system, listsOf(first, spec.accounts, spec.subjects)));
  }
  const grown = (await settledBytes(system.pid, settles)) - memory;
  const { singles, lines: singleLines } = live === null ? await sendSingly(link, spec) : NO_SINGLES;
  await verified(system, WARM_LINES + newAccounts + lists.length * lines + singleLines);
  return {
    lines,
    lists,
    entryBytes: grown / lines / lists.length,
    singles,
    live: liveSample,
  };
}

const NO_SINGLES = { singles: null, lines: 0 };

async function timed(
  link: WireEnd,
  { pid }: TestedSystem,
  chunks: readonly Uint8Array[],
): Promise<ReceivedSnapshot> {
  const cpu = cpuMicros(pid);
  const from = Bun.nanoseconds();
  await sendChunks(link, chunks);
  return { seconds: (Bun.nanoseconds() - from) / 1e9, cpuMicros: cpuMicros(pid) - cpu };
}

async function sendChunks(link: WireEnd, chunks: readonly Uint8Array[]): Promise<void> {
  for (const chunk of chunks) link.send(chunk);
  await link.answered();
}

/** Continues the live traffic for a while and evaluates it. */
async function rest(
  live: Live,
  link: WireEnd,
  from: number,
  to: number,
  wanBefore: number,
): Promise<LiveSample> {
  const wanStart = link.sink.messageBytes;
  await Bun.sleep(AFTER_MILLIS);
  const wanAfter = ((link.sink.messageBytes - wanStart) / AFTER_MILLIS) * 1_000;
  const end = Bun.nanoseconds();
  await live.stop();
  const margin = Math.max(50e6, (to - from) / 4);
  return {
    before: live.between(0, from),
    during: live.between(from, to),
    after: live.between(to, end),
    wanBefore,
    wanAfter,
    timeline: live.timeline(from - margin, to + margin, from, TIMELINE_POINTS),
  };
}

/** Sends one account after the other, each when the one before is complete. Left out of cases with several
 *  accounts or long lists. */
async function sendSingly(
  link: WireEnd,
  { accounts, subjects }: ReceivingSpec,
): Promise<{ singles: Latency | null; lines: number }> {
  if (accounts > 1 || subjects > SINGLE_SUBJECTS_MAX) return NO_SINGLES;
  const count = Math.max(10, Math.min(SINGLES_MAX, Math.floor(SINGLES_LINES / subjects)));
  const durations = histogram();
  for (let index = 0; index < count; index++) {
    const chunks = listsOf(SINGLES_FIRST + index, 1, subjects);
    const from = Bun.nanoseconds();
    await sendChunks(link, chunks);
    durations.recordValue((Bun.nanoseconds() - from) / 1e3);
  }
  return { singles: latencyOf(durations), lines: count * subjects };
}

/** Checks that the system has exactly the interest that was sent, and that every account is interest-only. */
async function verified({ monitor }: TestedSystem, entries: number): Promise<void> {
  const accounts = await accountsHeld(monitor);
  const held = accounts.reduce((sum, { num_subs: subs }) => sum + (subs ?? 0), 0);
  if (held !== entries) throw new Error(`${entries} subjects were sent, the server has ${held}`);
  const other = accounts.find(({ interest_mode: mode }) => mode !== "Interest-Only");
  if (other !== undefined) throw new Error(`account ${other.name} is ${other.interest_mode} after complete`);
}
