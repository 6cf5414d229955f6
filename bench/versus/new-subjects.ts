// Loads with subjects that the system has not seen before: their cost until they are cached, and a client
// that sends a new one with each message, beside a steady client of another account.

import { join } from "node:path";
import { accountName, FarRegion, listsOf, loginTo, wantedSubject } from "../lib/far-region.ts";
import { LOAD_GATEWAY } from "../lib/handshakes.ts";
import { now } from "../lib/probe.ts";
import { memoryOf } from "../lib/proc.ts";
import { cpuMicros } from "../lib/process.ts";
import { spread } from "../lib/stats.ts";
import { type Pair, type SystemName, type TestedSystem, withSystem } from "../lib/turns.ts";
import type { WireEnd } from "../lib/wire-end.ts";
import { Worker } from "../lib/worker.ts";
import type { Watch } from "../peers/watcher.ts";

/** The accounts of the steady client and of the flooding one. */
const [STEADY, FLOODING] = [0, 1];
const SUBJECTS = 50_000;
/** After this many messages to a subject, Isthmus forwards the next one at its lowest cost. */
const MESSAGES_UNTIL_CACHED = 2;
const TAIL = ` 128\r\n${"x".repeat(128)}\r\n`;
/** Messages that are under way at a time. */
const BATCH = 10_000;
const FLOOD_STEP_MILLIS = 1_000;

export interface Flood {
  /** CPU time of a flooding message, and of a steady one after each second of the flood, in microseconds. */
  readonly floodMicros: number;
  readonly steadyMicros: number;
  /** The slowest PONG for a client of the steady account. */
  readonly waitMillis: number;
  /** Resident memory at the end, above that after the first second. */
  readonly grownBytes: number;
}

/** Returns the CPU microseconds for all messages to a subject until it is cached. Each subject has interest
 *  of its own: of the far region, or of a subscriber. The JIT compiler's work is included. */
export function newSubjectMicros(pair: Pair, name: SystemName, to: "gateway" | "client"): Promise<number> {
  return withRegion(pair, name, async (system, far) => {
    const client = await loginTo(system.client, STEADY);
    const remote = await far.reached();
    let route = { from: client, to: remote, batches: steadyBatches("PUB") };
    if (to === "gateway") await announce(remote, listsOf(STEADY, 1, SUBJECTS));
    else {
      await announce(
        client,
        steadyBatches("SUB", (number) => ` ${number}\r\n`),
      );
      const from = await far.dial(system.gateway, false, () => {});
      await from.answered();
      route = { from, to: client, batches: steadyBatches(`RMSG ${accountName(STEADY)}`) };
    }
    const passes = Array.from({ length: MESSAGES_UNTIL_CACHED }, () => route.batches).flat();
    return (await microsOf(system, route.from, route.to, passes)) * MESSAGES_UNTIL_CACHED;
  });
}

/** Floods at full speed for `seconds`. After each second, the steady client sends once to each of its
 *  subjects: that costs as much as before only if they are still cached. */
export function flood(pair: Pair, name: SystemName, seconds: number): Promise<Flood> {
  return withRegion(pair, name, async (system, far, watcher) => {
    const remote = await far.reached();
    await announce(remote, [...listsOf(STEADY, 1, SUBJECTS), ...listsOf(FLOODING, 1, 0, ["new.>"])]);
    const [steady, flooding] = [await loginTo(system.client, STEADY), await loginTo(system.client, FLOODING)];
    const batches = steadyBatches("PUB");
    for (let pass = 0; pass <= MESSAGES_UNTIL_CACHED; pass++) await microsOf(system, steady, remote, batches);
    await watcher.ask({ port: system.client, login: { user: accountName(STEADY), pass: "bench" } });
    const subjects = new NewSubjects();
    const from = now();
    const steps: { flood: number; steady: number; resident: number }[] = [];
    while (now() < from + seconds * 1_000) {
      steps.push({
        flood: await microsOf(system, flooding, remote, subjects.until(now() + FLOOD_STEP_MILLIS)),
        steady: await microsOf(system, steady, remote, batches),
        resident: memoryOf(system.pid).resident,
      });
    }
    return {
      floodMicros: spread(steps.map((step) => step.flood)).median,
      steadyMicros: spread(steps.map((step) => step.steady)).median,
      waitMillis: await watcher.ask({ from, to: now() }),
      grownBytes: steps.at(-1)!.resident - steps[0]!.resident,
    };
  });
}

/** Batches of messages whose subjects never repeat. */
class NewSubjects {
  #batches = 0;
  readonly #bytes = Buffer.from(linesOf(0, (number) => `PUB new.00000000.${BATCH + number}${TAIL}`));

  /** Each batch is valid until the next one is taken. */
  *until(end: number): Iterable<Uint8Array> {
    const bytes = this.#bytes;
    while (now() < end) {
      const digits = Buffer.from(String(this.#batches++).padStart(8, "0"));
      for (let at = "PUB new.".length; at < bytes.length; at += bytes.length / BATCH) bytes.set(digits, at);
      yield bytes;
    }
  }
}

async function withRegion<Result>(
  pair: Pair,
  name: SystemName,
  use: (system: TestedSystem, far: FarRegion, watcher: Worker<Watch, number>) => Promise<Result>,
): Promise<Result> {
  const far = new FarRegion(false);
  const watcher = new Worker<Watch, number>(join(import.meta.dir, "../peers/watcher.ts"), null);
  const options = {
    accounts: [STEADY, FLOODING].map(accountName),
    farGateway: far.port,
    farName: LOAD_GATEWAY,
  };
  try {
    return await withSystem(pair, name, options, (system) => use(system, far, watcher));
  } finally {
    far.stop();
    await watcher.stop();
  }
}

async function announce(end: WireEnd, interest: readonly Uint8Array[]): Promise<void> {
  for (const chunk of interest) end.send(chunk);
  await end.answered();
}

/** Sends each batch after the one before has arrived. Returns the CPU microseconds per message. */
async function microsOf(
  { pid }: TestedSystem,
  from: WireEnd,
  to: WireEnd,
  batches: Iterable<Uint8Array>,
): Promise<number> {
  const [cpuBefore, before] = [cpuMicros(pid), to.sink.messages];
  for (const batch of batches) {
    const due = to.sink.messages + BATCH;
    from.send(batch);
    await to.held("all messages of a batch", () => to.sink.messages === due);
  }
  return (cpuMicros(pid) - cpuBefore) / (to.sink.messages - before);
}

/** One line for each subject of the steady account. */
function steadyBatches(head: string, tailOf = (_: number): string => TAIL): Uint8Array[] {
  const line = (number: number): string => `${head} ${wantedSubject(STEADY, number)}${tailOf(number)}`;
  return Array.from({ length: SUBJECTS / BATCH }, (_, at) => Buffer.from(linesOf(at * BATCH, line)));
}

function linesOf(first: number, line: (number: number) => string): string {
  return Array.from({ length: BATCH }, (_, at) => line(first + at)).join("");
}
