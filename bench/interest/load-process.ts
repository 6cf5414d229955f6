// Process that simulates a remote gateway with a large amount of interest, controlled over IPC.

import { accountName, accountsHeld, FarRegion, wantedSubject, warmed } from "../lib/far-region.ts";
import { gatewayCommand } from "../lib/handshakes.ts";
import { now } from "../lib/probe.ts";
import { cpuNanos, settledBytes } from "../lib/proc.ts";
import type { TestedSystem } from "../lib/turns.ts";
import type { WireEnd } from "../lib/wire-end.ts";
import { answer } from "../lib/worker.ts";
import type { Answer, Question, Received, ReceivingSpec } from "./messages.ts";

const BEFORE_MILLIS = 300;
const SETTLE_MILLIS = 500;
/** Number of lines created at a time. */
const CHUNK_LINES = 500;
/** Maximum number of chunks sent before the system has read the earlier ones. */
const AHEAD_CHUNKS = 160;
/** Warm-up interest, in accounts that the case doesn't use. */
const WARM_FIRST = 5_000;
const WARM = { accounts: 100, subjects: 300 };

let region: FarRegion | undefined;

answer(async (question: Question): Promise<Answer> => {
  if (question.ask === "listen") {
    region = new FarRegion(false);
    return region.port;
  }
  if (region === undefined) throw new Error("nothing listens yet");
  if (question.ask === "take") return take(region, question.system, question.spec, question.removes);
  region.stop();
  region = undefined;
  return null;
});

async function take(
  far: FarRegion,
  system: TestedSystem,
  spec: ReceivingSpec,
  removes: boolean,
): Promise<Received> {
  const link = await far.reached();
  await warmed(system, async () => {
    await sendInterest(link, "RS+", WARM_FIRST, WARM);
    await sendInterest(link, "RS-", WARM_FIRST, WARM);
  });
  await sendInterest(link, "RS+", WARM_FIRST, WARM);
  const memory = await settledBytes(system.pid, SETTLE_MILLIS);
  const quiet = now();
  await Bun.sleep(BEFORE_MILLIS);
  const from = now();
  const added = await measured(system, () => sendInterest(link, "RS+", 0, spec));
  const to = now();
  const lines = spec.accounts * spec.subjects;
  const entryBytes = ((await settledBytes(system.pid, SETTLE_MILLIS)) - memory) / lines;
  await held(system, lines + WARM.accounts * WARM.subjects);
  let removed = null;
  if (removes) {
    const took = await measured(system, () => sendInterest(link, "RS-", 0, spec));
    removed = { seconds: took.seconds, cpuMicrosLine: took.cpuMicros / lines };
    await held(system, WARM.accounts * WARM.subjects);
  }
  const { seconds, cpuMicros } = added;
  return {
    lines,
    seconds,
    cpuMicrosLine: cpuMicros / lines,
    entryBytes,
    before: { from: quiet, to: from },
    during: { from, to },
    removed,
  };
}

async function measured(
  { pid }: TestedSystem,
  run: () => Promise<void>,
): Promise<{ seconds: number; cpuMicros: number }> {
  const cpu = cpuNanos(pid);
  const from = Bun.nanoseconds();
  await run();
  return { seconds: (Bun.nanoseconds() - from) / 1e9, cpuMicros: (cpuNanos(pid) - cpu) / 1e3 };
}

/** Sends the lines of all accounts, one account after the other, creating them on the way: five million of
 *  them would fill the memory of the load process. With RS+ the accounts are interest-only from the start. */
async function sendInterest(
  link: WireEnd,
  verb: "RS+" | "RS-",
  first: number,
  spec: ReceivingSpec,
): Promise<void> {
  const { accounts, subjects } = spec;
  if (verb === "RS+") {
    for (let at = 0; at < accounts; at++) {
      const name = accountName(first + at);
      link.sendText(gatewayCommand(2, name) + gatewayCommand(3, name));
    }
  }
  const chunks = chunksOf(verb, subjects);
  // Small accounts share a write; otherwise the measurement would show wake-ups.
  const accountsAtOnce = Math.max(1, Math.floor(CHUNK_LINES / subjects));
  let ahead = 0;
  let waiting: Buffer[] = [];
  for (let at = first; at < first + accounts; at++) {
    for (const chunk of chunks) {
      waiting.push(inAccount(chunk, at));
      if (waiting.length < accountsAtOnce) continue;
      link.send(Buffer.concat(waiting));
      waiting = [];
      ahead++;
      link.ping(() => ahead--);
      await link.held("the system to read on", () => ahead < AHEAD_CHUNKS, 30_000);
    }
  }
  if (waiting.length > 0) link.send(Buffer.concat(waiting));
  await link.answered();
}

/** The lines of account 0. For other accounts only digits at fixed positions change: creating each line anew
 *  would take longer than the system needs to read it. */
function chunksOf(verb: "RS+" | "RS-", subjects: number): Buffer[] {
  const chunks: Buffer[] = [];
  for (let from = 0; from < subjects; from += CHUNK_LINES) {
    const count = Math.min(CHUNK_LINES, subjects - from);
    const lines = Array.from({ length: count }, (_, at) => lineOf(verb, 0, from + at));
    chunks.push(Buffer.from(lines.join(""), "latin1"));
  }
  return chunks;
}

function inAccount(chunk: Buffer, account: number): Buffer {
  const own = Buffer.from(chunk);
  const line = lineOf("RS+", account, 0);
  const zero = lineOf("RS+", 0, 0);
  const places = [...line].flatMap((letter, at) => (letter === zero[at] ? [] : [at]));
  for (const system of places) {
    const byte = line.charCodeAt(system);
    for (let at = system; at < own.length; at += line.length) own[at] = byte;
  }
  return own;
}

function lineOf(verb: "RS+" | "RS-", account: number, number: number): string {
  return `${verb} ${accountName(account)} ${wantedSubject(account, number)}\r\n`;
}

async function held({ monitor }: TestedSystem, entries: number): Promise<void> {
  if (monitor === null) return;
  const accounts = await accountsHeld(monitor);
  const count = accounts.reduce((sum, { num_subs: subs }) => sum + (subs ?? 0), 0);
  if (count !== entries) throw new Error(`${entries} entries expected, ${count} are held`);
}
