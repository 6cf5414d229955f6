// Measures constantly changing subscriptions while messages are forwarded: the delay until the remote gateway
// gets each change, and the CPU time per line. Runs in the load process.

import { cpuMicros } from "../../test/lab/usage.ts";
import { histogram, type Interval, type Latency, Live, latencyOf, WANTED } from "../lib/live.ts";
import { spread } from "../lib/stats.ts";
import type { WireEnd } from "../lib/wire-end.ts";
import type { TestedSystem } from "./remote-region.ts";
import { listsOf, loginTo, type RemoteRegion } from "./remote-region.ts";

export interface ChurnSpec {
  /** Number of SUBs per second, and of UNSUBs. */
  readonly perSecond: number;
  /** Messages per second beside them. */
  readonly messages: number;
  /** Duration of the latency measurement; the CPU measurement takes as long again. */
  readonly millis: number;
}

export interface ChurnSample {
  /** From the planned time of SUB or UNSUB to RS+ or RS- on the link, in microseconds. */
  readonly lag: Latency;
  /** Additional CPU time compared with the messages alone, per line: the median of several time spans. */
  readonly cpuMicrosLine: number;
  readonly messages: Interval;
  /** The same at full speed, without messages. */
  readonly burstLines: number;
  readonly burstMicrosLine: number;
}

/** A subscription is removed after this many later ones. */
const LIVES = 1_000;
/** Long enough for Isthmus's JIT compiler too. */
const WARM_MILLIS = 800;
/** Number of time spans with changes. */
const INTERVALS = 8;
/** Interval in which changes are sent together while CPU time is measured. */
const STEP_NANOS = 1e6;
const BURST = 20_000;
/** Number of bursts until Isthmus's JIT compiler has finished, which costs as much as the bursts
 *  themselves. */
const WARM_BURSTS = 8;
const BURSTS = 11;

export async function churn(
  region: RemoteRegion,
  system: TestedSystem,
  spec: ChurnSpec,
): Promise<ChurnSample> {
  const link = await region.reached();
  const [publisher, subscriber] = [await loginTo(system.client, 0), await loginTo(system.client, 0)];
  for (const chunk of listsOf(0, 1, 0, [WANTED])) link.send(chunk);
  await link.answered();
  const receiver = await region.dial(system.gateway, false, () => {});
  await receiver.answered();
  const burst = await bursts(subscriber, receiver, system);
  const live = new Live(publisher, "PUB ", spec.messages, 1, 30);
  link.sink.onMessage = live.arrived;
  live.start();
  const changer = new Changer(subscriber, receiver, spec.perSecond);
  await changer.run(WARM_MILLIS);
  changer.lags.reset();
  const from = Bun.nanoseconds();
  await changer.run(spec.millis);
  const to = Bun.nanoseconds();
  const lag = latencyOf(changer.lags);
  live.stepNanos = changer.stepNanos = STEP_NANOS;
  const cpuMicrosLine = await alternated(changer, system, spec.millis / INTERVALS / 2);
  await live.stop();
  changer.end();
  return { lag, cpuMicrosLine, messages: live.between(from, to), ...burst };
}

/** Alternates time spans with and without changes, and compares each with its neighbours, so that other
 *  processes have little effect; the median counts. Messages and changes are sent in steps: a system that
 *  wakes up for each message would be busy all the time, and the additional work wouldn't be measurable. */
async function alternated(changer: Changer, system: TestedSystem, millis: number): Promise<number> {
  const costs: number[] = [];
  let before = await cpuOf(system, () => Bun.sleep(millis));
  for (let interval = 0; interval < INTERVALS; interval++) {
    const { lines } = changer;
    const both = await cpuOf(system, () => changer.run(millis));
    const after = await cpuOf(system, () => Bun.sleep(millis));
    const alone = (before.nanos + after.nanos) / (before.elapsed + after.elapsed);
    costs.push((both.nanos - alone * both.elapsed) / 1e3 / (changer.lines - lines));
    before = after;
  }
  return spread(costs).median;
}

/** Sends SUBs and UNSUBs at planned times, and records when the remote gateway gets them. */
class Changer {
  readonly lags = histogram();
  /** As in Live. */
  stepNanos = 0;
  #sent = 0;
  #received = 0;
  #running = false;
  readonly #gap: number;
  /** The planned time of the first SUB, moved by the length of each pause. */
  #startedAt = 0;
  #pausedAt = 0;

  constructor(
    private readonly client: WireEnd,
    private readonly receiver: WireEnd,
    perSecond: number,
  ) {
    this.#gap = 1e9 / perSecond;
    receiver.sink.onInterest = (added, number) => {
      const planned = this.#startedAt + (added ? number : number + LIVES) * this.#gap;
      this.lags.recordValue(Math.max(1, (Bun.nanoseconds() - planned) / 1e3));
      this.#received++;
    };
  }

  /** Continues for `millis`; fails unless every line arrives. */
  async run(millis: number): Promise<void> {
    this.#startedAt += Bun.nanoseconds() - this.#pausedAt;
    this.#running = true;
    const turn = (): void => {
      if (!this.#running) return;
      this.#pump();
      setImmediate(turn);
    };
    turn();
    await Bun.sleep(millis);
    this.#running = false;
    this.#pausedAt = Bun.nanoseconds();
    await this.receiver.held("the last line", () => this.#received >= this.lines, 5_000);
  }

  /** Fails if a line arrived twice. */
  end(): void {
    this.receiver.sink.onInterest = null;
    if (this.#received !== this.lines) throw new Error(`${this.lines} changes, ${this.#received} lines`);
  }

  /** Number of SUBs and UNSUBs so far. */
  get lines(): number {
    return this.#sent + Math.max(0, this.#sent - LIVES);
  }

  #pump(): void {
    const elapsed = Bun.nanoseconds() - this.#startedAt;
    if (elapsed < this.#sent * this.#gap + this.stepNanos) return;
    const due = Math.floor(elapsed / this.#gap) + 1;
    let text = "";
    for (; this.#sent < due; this.#sent++) {
      text += `SUB churn.${this.#sent} ${this.#sent}\r\n`;
      if (this.#sent >= LIVES) text += `UNSUB ${this.#sent - LIVES}\r\n`;
    }
    if (text !== "") this.client.sendText(text);
  }
}

async function cpuOf(
  { pid }: TestedSystem,
  run: () => Promise<unknown>,
): Promise<{ nanos: number; elapsed: number }> {
  const cpu = 1e3 * cpuMicros(pid);
  const from = Bun.nanoseconds();
  await run();
  return { nanos: 1e3 * cpuMicros(pid) - cpu, elapsed: Bun.nanoseconds() - from };
}

/** Sends many SUBs at once, and then their UNSUBs; the first bursts are the warm-up. */
async function bursts(
  end: WireEnd,
  receiver: WireEnd,
  system: TestedSystem,
): Promise<Pick<ChurnSample, "burstLines" | "burstMicrosLine">> {
  const numbers = Array.from({ length: BURST }, (_, at) => at);
  const subs = Buffer.from(numbers.map((at) => `SUB burst.${at} b${at}\r\n`).join(""));
  const unsubs = Buffer.from(numbers.map((at) => `UNSUB b${at}\r\n`).join(""));
  let [nanos, elapsed] = [0, 0];
  for (let burst = 0; burst < BURSTS; burst++) {
    const { added, removed } = receiver.sink;
    const used = await cpuOf(system, async () => {
      end.send(subs);
      end.send(unsubs);
      await receiver.held("the last RS-", () => receiver.sink.removed >= removed + BURST, 20_000);
    });
    if (receiver.sink.added !== added + BURST)
      throw new Error(`${BURST} SUBs, ${receiver.sink.added - added} RS+`);
    if (burst < WARM_BURSTS) continue;
    nanos += used.nanos;
    elapsed += used.elapsed;
  }
  const lines = 2 * BURST * (BURSTS - WARM_BURSTS);
  return {
    burstLines: (lines * 1e9) / elapsed,
    burstMicrosLine: nanos / lines / 1e3,
  };
}
