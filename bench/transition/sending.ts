// Measures sending the interest of whole accounts to a remote gateway. This happens after it connects, and
// with an old server that sent too many messages without interest. Runs in the load process.

import { cpuMicros } from "../../test/lab/usage.ts";
import { LineSink } from "../lib/line-sink.ts";
import { histogram, type Latency, Live, latencyOf, WANTED } from "../lib/live.ts";
import type { WireEnd } from "../lib/wire-end.ts";
import { LIVE_PER_SECOND, type LiveSample } from "./receiving.ts";
import type { TestedSystem } from "./remote-region.ts";
import { accountName, loginTo, type RemoteRegion, wantedSubject } from "./remote-region.ts";
import { type Steps, startsRound, warmed } from "./steps.ts";

export interface SendingSpec {
  readonly accounts: number;
  readonly subjects: number;
  /** With live traffic in the first account, from another connection of the same remote to a client. */
  readonly live: boolean;
  readonly rounds: number;
}

export interface SendingSample {
  readonly lines: number;
  readonly rounds: readonly SendingRound[];
}

export interface SendingRound {
  readonly seconds: number;
  readonly cpuMicrosLine: number;
  readonly cpuMicrosSwitch: number;
  readonly live: LiveSample | null;
}

/** Durations of single switches in microseconds, or why there are none. */
export type ThresholdSample = Latency | { readonly none: string };

const LOGINS = 50;
/** nats-server needs long for a million subscriptions of one client. */
const SUBSCRIBED_MILLIS = 120_000;
const BEFORE_MILLIS = 300;
const PAUSE_MILLIS = 60;
/** By then the system has finished its work for the subscriptions. */
const SETTLE_MILLIS = 500;
/** Pause between two remotes, for cleaning up after the previous one. */
const BREATH_MILLIS = 15;
const TIMELINE_POINTS = 150;
const ONCE_MUTED = 1_000;
const SWITCH_MILLIS = 2_000;
/** Part of the complete command of an account whose name begins with A. */
const COMPLETE = '"gateway_cmd":3,"gateway_cmd_payload":"Q';

/** The subscriptions of each account belong to one client. */
export async function* sendInterest(
  region: RemoteRegion,
  system: TestedSystem,
  spec: SendingSpec,
): Steps<SendingSample> {
  await region.reached();
  const clients = await subscribed(system, spec);
  const expected = expectedOf(spec, spec.live);
  const [first] = clients;
  if (spec.live) {
    first!.sendText(`SUB ${WANTED} live\r\n`);
    await first!.answered();
  }
  await Bun.sleep(SETTLE_MILLIS);
  // The first connection is not measured. It carries the live traffic.
  const once = await sendRound(region, system, spec, expected, null);
  if (spec.rounds > 1) {
    yield* warmed(async () => (await connected(region, system, spec)).end.end());
  }
  const rounds: SendingRound[] = [];
  for (let round = 0; round < spec.rounds; round++) {
    if (startsRound(round, spec.rounds)) yield "round";
    await Bun.sleep(BREATH_MILLIS);
    const pair = spec.live ? { sender: once.end, receiver: first! } : null;
    const { figures, end } = await sendRound(region, system, spec, expected, pair);
    rounds.push(figures);
    end.end();
  }
  for (const client of clients) client.end();
  return { lines: expected.added, rounds };
}

async function sendRound(
  region: RemoteRegion,
  system: TestedSystem,
  spec: SendingSpec,
  expected: LineSink,
  beside: { readonly sender: WireEnd; readonly receiver: WireEnd } | null,
): Promise<{ figures: SendingRound; end: WireEnd }> {
  const live =
    beside === null ? null : new Live(beside.sender, `RMSG ${accountName(0)} `, LIVE_PER_SECOND, 1);
  if (live !== null) {
    beside!.receiver.sink.onMessage = live.arrived;
    live.start();
    await Bun.sleep(BEFORE_MILLIS);
  }
  const cpu = cpuMicros(system.pid);
  const from = Bun.nanoseconds();
  const { end, received } = await connected(region, system, spec);
  const to = Bun.nanoseconds();
  const usedMicros = cpuMicros(system.pid) - cpu;
  let sample: LiveSample | null = null;
  if (live !== null) {
    await Bun.sleep(BEFORE_MILLIS);
    const last = Bun.nanoseconds();
    await live.stop();
    sample = {
      before: live.between(0, from),
      during: live.between(from, to),
      after: live.between(to, last),
      wanBefore: 0,
      wanAfter: 0,
      timeline: live.timeline(from - 50e6, to + 50e6, from, TIMELINE_POINTS),
    };
  }
  // Checking takes the load longer than the switch took, and live messages would have to wait for it.
  verify(end, received, expected);
  const figures = {
    seconds: (to - from) / 1e9,
    cpuMicrosLine: usedMicros / expected.added,
    cpuMicrosSwitch: usedMicros / spec.accounts,
    live: sample,
  };
  return { figures, end };
}

/** Dials, and waits until the interest of every account has arrived. The lines are parsed afterwards, because
 *  parsing each takes longer than the system needs to write it. */
async function connected(
  region: RemoteRegion,
  system: TestedSystem,
  { accounts, live }: SendingSpec,
): Promise<{ end: WireEnd; received: Uint8Array[] }> {
  const end = await region.dial(system.gateway, false, () => {});
  if (live) end.readSlowly();
  const received: Uint8Array[] = [];
  let complete = 0;
  let rest = Buffer.alloc(0);
  end.receive = (chunk) => {
    received.push(chunk);
    // The text may be split between two chunks.
    const seam = Buffer.concat([rest, chunk.subarray(0, COMPLETE.length - 1)]);
    complete +=
      timesIn(seam, COMPLETE) + timesIn(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length), COMPLETE);
    rest = Buffer.concat([rest, chunk.subarray(-COMPLETE.length)]).subarray(1 - COMPLETE.length);
  };
  await end.held("the interest of all accounts", () => complete === accounts, 60_000);
  return { end, received };
}

/** Parses the received lines; fails unless each came exactly once. */
function verify(end: WireEnd, received: readonly Uint8Array[], expected: LineSink): void {
  end.receive = (chunk) => end.sink.receive(chunk);
  for (const chunk of received) end.receive(chunk);
  const { added, sum } = end.sink;
  if (added !== expected.added || sum !== expected.sum) {
    throw new Error(`${expected.added} lines expected, ${added} came, or others than expected`);
  }
}

function timesIn(text: Buffer, mark: string): number {
  let times = 0;
  for (let at = text.indexOf(mark); at >= 0; at = text.indexOf(mark, at + mark.length)) times++;
  return times;
}

/** As an old server, sends to 1,001 subjects without interest in each account, and waits for the complete
 *  command. */
export async function threshold(
  region: RemoteRegion,
  system: TestedSystem,
  spec: SendingSpec,
): Promise<ThresholdSample> {
  await region.reached();
  const clients = await subscribed(system, spec);
  let complete = "";
  let atConnect = 0;
  const end = await region.dial(system.gateway, true, (line) => {
    const account = completed(line);
    if (account === null) return;
    complete = account;
    atConnect++;
  });
  await end.answered();
  await Bun.sleep(PAUSE_MILLIS);
  if (atConnect > 0) return { none: "switched at connect" };
  const durations = histogram();
  for (let index = 0; index < spec.accounts; index++) {
    const name = accountName(index);
    const lines = Array.from({ length: ONCE_MUTED }, (_, at) => `RMSG ${name} no.body.${at} 2\r\nhi\r\n`);
    end.sendText(lines.join(""));
    await end.answered();
    const removed = ONCE_MUTED * (index + 1);
    if (end.sink.removed !== removed) throw new Error(`${removed} RS- expected, ${end.sink.removed} came`);
    const from = Bun.nanoseconds();
    end.sendText(`RMSG ${name} no.body.last 2\r\nhi\r\n`);
    await end.held(`${name} to be switched`, () => complete === name, SWITCH_MILLIS);
    durations.recordValue((Bun.nanoseconds() - from) / 1e3);
  }
  if (end.sink.added !== spec.accounts * spec.subjects) throw new Error(`${end.sink.added} lines came`);
  for (const client of clients) client.end();
  return latencyOf(durations);
}

/** The account of a complete command, if it is one of the case. */
function completed(line: string): string | null {
  const payload = /"gateway_cmd":3,"gateway_cmd_payload":"(Q[^"]*)"/.exec(line)?.[1];
  if (payload === undefined) return null;
  const name = atob(payload);
  return name.startsWith("A") ? name : null;
}

/** One client per account, with all its subscriptions. */
async function subscribed({ client }: TestedSystem, { accounts, subjects }: SendingSpec): Promise<WireEnd[]> {
  const clients: WireEnd[] = [];
  for (let from = 0; from < accounts; from += LOGINS) {
    const count = Math.min(LOGINS, accounts - from);
    clients.push(
      ...(await Promise.all(Array.from({ length: count }, (_, at) => loginTo(client, from + at)))),
    );
  }
  for (const [account, end] of clients.entries()) {
    for (let from = 0; from < subjects; from += 10_000) {
      const count = Math.min(10_000, subjects - from);
      const lines = Array.from(
        { length: count },
        (_, at) => `SUB ${wantedSubject(account, from + at)} ${from + at}\r\n`,
      );
      end.sendText(lines.join(""));
    }
  }
  await Promise.all(clients.map((end) => end.answered(SUBSCRIBED_MILLIS)));
  return clients;
}

/** A sink that has parsed the expected lines. */
function expectedOf({ accounts, subjects }: SendingSpec, live: boolean): LineSink {
  const sink = new LineSink();
  const read = (line: string): void => sink.receive(Buffer.from(line, "latin1"));
  for (let account = 0; account < accounts; account++) {
    const name = accountName(account);
    for (let number = 0; number < subjects; number++)
      read(`RS+ ${name} ${wantedSubject(account, number)}\r\n`);
  }
  if (live) read(`RS+ ${accountName(0)} ${WANTED}\r\n`);
  return sink;
}
