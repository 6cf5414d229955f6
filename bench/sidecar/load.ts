// The load on one path: the applications of both regions in one process, so that one clock times every
// message. It also reads the CPU clocks, at the same instants at which it counts the messages.

import { cpuMicros } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import type { Packed } from "../lib/histogram.ts";
import { busyMicros } from "../lib/machine.ts";
import { Application, type Kind } from "./application.ts";
import { type Faults, Ledger } from "./ledger.ts";
import type { Traffic } from "./mixes.ts";
import { type ByRegion, REGIONS } from "./regions.ts";
import { JOURNAL_COUNT, Streams } from "./streams.ts";

export interface Setup {
  readonly clientPorts: ByRegion<number>;
  readonly middlePids: readonly number[];
  /** All servers of the path, including those in the middle. */
  readonly pathPids: readonly number[];
  readonly hasJetStream: boolean;
}

export interface RoundPlan {
  readonly traffic: Traffic;
  readonly leadMillis: number;
  readonly millis: number;
}

/** Counters at one instant, or their increase between two. */
interface Counters {
  readonly millis: number;
  readonly messages: number;
  readonly bytes: number;
  /** Events that have arrived, and requests that have their response. */
  readonly completed: number;
  /** CPU time of each server in the middle, of all servers, of this process, and of the whole machine. */
  readonly middleMicros: readonly number[];
  readonly pathMicros: number;
  readonly loadMicros: number;
  readonly machineMicros: number;
}

/** The counters reach from an empty path to an empty path, so each message has its whole CPU time in them. */
export interface Round extends Counters, Faults {
  /** The part between the lead and the last publication, from which rates are calculated. */
  readonly steady: Counters;
  /** One way for events, the round trip for requests. Null if no message is timed. */
  readonly latency: Packed | null;
}

const UNPACED_WINDOW_COUNT = 1_000;
/** 22 MB, which is below what a server keeps for a slow connection. */
const PACED_WINDOW_COUNT = 20_000;
/** What has not arrived after this long without any arrival is lost. */
const SILENCE_MILLIS = 5_000;
const CONNECT_MILLIS = 60_000;

export class Load {
  readonly #ledger = new Ledger();
  readonly #applications: Application[] = [];
  readonly #streams: Streams[] = [];
  /** Publishes what is due; undefined between rounds. */
  #publishDue: (() => void) | undefined;

  private constructor(private readonly setup: Setup) {}

  /** Returns when every kind of message crosses in both directions. */
  static async connect(setup: Setup): Promise<Load> {
    const load = new Load(setup);
    for (const region of REGIONS) {
      const port = setup.clientPorts[region];
      load.#applications.push(await Application.connect(region, port, load.#ledger, () => load.#step()));
      if (setup.hasJetStream) load.#streams.push(await Streams.open(region, port));
    }
    const kinds: Kind[] = ["event", "job", "mapped", "import"];
    if (setup.hasJetStream) kinds.push("stream");
    for (const kind of kinds)
      await until(`a message of the kind "${kind}" crosses`, () => load.#crosses(kind), CONNECT_MILLIS);
    return load;
  }

  async round(plan: RoundPlan): Promise<Round> {
    const { kind } = plan.traffic;
    const round = kind === "mirror" ? await this.#mirrorRound() : await this.#publishRound(kind, plan);
    const failure = this.#applications.find((one) => one.failure !== undefined)?.failure;
    if (failure !== undefined) throw new Error(failure);
    return round;
  }

  async #crosses(kind: Kind): Promise<boolean> {
    for (const application of this.#applications) application.publish(kind, performance.now());
    return (await this.#drained(500)).lost === 0;
  }

  async #publishRound(kind: Kind, { traffic, leadMillis, millis }: RoundPlan): Promise<Round> {
    const ledger = this.#ledger;
    ledger.isNoise = kind === "noise";
    const start = this.#counters();
    const senders = this.#applications.slice(0, traffic.isOneWay ? 1 : 2);
    const schedules = senders.map((sender) => new Schedule(sender, ledger, kind, traffic, senders.length));
    this.#publishDue = () => {
      for (const schedule of schedules) schedule.publishDue();
    };
    const timer = traffic.perSecond === 0 ? undefined : setInterval(() => this.#step(), 1);
    await Bun.sleep(leadMillis);
    ledger.takeLatency();
    const before = this.#counters();
    await Bun.sleep(millis);
    const steady = difference(before, this.#counters());
    for (const schedule of schedules) schedule.end();
    clearInterval(timer);
    const faults = await this.#drained(SILENCE_MILLIS);
    this.#publishDue = undefined;
    const whole = difference(start, this.#counters());
    return { ...whole, ...faults, steady, latency: whole.messages === 0 ? null : ledger.takeLatency() };
  }

  /** Each region copies the other's journal. That takes as long as it takes. */
  async #mirrorRound(): Promise<Round> {
    await this.#fillJournals();
    const before = this.#counters();
    await Promise.all(this.#streams.map((streams) => streams.addMirror()));
    const wanted = JOURNAL_COUNT * this.#streams.length;
    let [messages, bytes, progressAt] = [0, 0, performance.now()];
    while (messages < wanted && performance.now() - progressAt < 3 * SILENCE_MILLIS) {
      await Bun.sleep(20);
      const [east, west] = await Promise.all(this.#streams.map((streams) => streams.mirrored()));
      if (east!.messages + west!.messages > messages) progressAt = performance.now();
      [messages, bytes] = [east!.messages + west!.messages, east!.bytes + west!.bytes];
    }
    const measured = { ...difference(before, this.#counters()), messages, bytes };
    await Promise.all(this.#streams.map((streams) => streams.deleteMirror()));
    const faults = { lost: wanted - messages, duplicated: 0, changed: 0 };
    return { ...measured, ...faults, steady: measured, latency: null };
  }

  async #fillJournals(): Promise<void> {
    this.#ledger.isNoise = false;
    for (const application of this.#applications) {
      const missing = JOURNAL_COUNT - (await this.#streams[application.index]!.journalCount());
      for (let at = 1; at <= missing; at++) {
        application.publish("stream", performance.now(), application.region);
        if (at % 5_000 === 0 || at === missing) await this.#drained(SILENCE_MILLIS);
      }
    }
  }

  #step(): void {
    this.#publishDue?.();
    for (const application of this.#applications) application.flush();
  }

  async #drained(silenceMillis: number): Promise<Faults> {
    const ledger = this.#ledger;
    this.#step();
    let [seen, seenAt] = [ledger.crossedCount, performance.now()];
    while (ledger.underWay.some((count) => count > 0) && performance.now() - seenAt < silenceMillis) {
      await Bun.sleep(5);
      if (ledger.crossedCount > seen) [seen, seenAt] = [ledger.crossedCount, performance.now()];
    }
    return ledger.settle();
  }

  #counters(): Counters {
    return {
      millis: performance.now(),
      messages: this.#ledger.crossedCount,
      bytes: this.#ledger.crossedBytes,
      completed: this.#ledger.closedCount,
      middleMicros: this.setup.middlePids.map(cpuMicros),
      pathMicros: this.setup.pathPids.reduce((sum, pid) => sum + cpuMicros(pid), 0),
      loadMicros: cpuMicros(process.pid),
      machineMicros: busyMicros(),
    };
  }
}

/** What one application publishes, and when. At a fixed rate, a message's delay counts from its planned time,
 *  so it includes any wait for the window or for this process. */
export class Schedule {
  readonly #startMillis = performance.now();
  #endMillis = Number.POSITIVE_INFINITY;
  #publishedCount = 0;
  #requestCount = 0;
  #visitorCount = 0;

  constructor(
    private readonly sender: Pick<Application, "index" | "publish" | "request">,
    private readonly ledger: Pick<Ledger, "underWay">,
    private readonly kind: Kind,
    private readonly traffic: Traffic,
    private readonly senderCount: number,
  ) {}

  /** Plans no more messages. Those that are already due are still published when the window has room. */
  end(): void {
    this.#endMillis = performance.now();
  }

  publishDue(): void {
    const { sender, traffic } = this;
    const { perSecond, requestShare = 0, visitorsPerSecond = 0 } = traffic;
    const now = performance.now();
    if (perSecond === undefined && now >= this.#endMillis) return;
    const seconds = (Math.min(now, this.#endMillis) - this.#startMillis) / 1_000 / this.senderCount;
    const window =
      traffic.windowCount ?? (perSecond === undefined ? UNPACED_WINDOW_COUNT : PACED_WINDOW_COUNT);
    const dueCount = perSecond === undefined ? Number.POSITIVE_INFINITY : Math.floor(perSecond * seconds);
    while (this.#publishedCount < dueCount && this.ledger.underWay[sender.index]! < window) {
      this.#publishedCount++;
      const plannedMillis =
        perSecond === undefined
          ? now
          : this.#startMillis + (1_000 * this.#publishedCount * this.senderCount) / perSecond;
      if (this.#requestCount + 1 > this.#publishedCount * requestShare) {
        sender.publish(this.kind, plannedMillis);
        continue;
      }
      this.#requestCount++;
      const isVisitor = this.#visitorCount < visitorsPerSecond * seconds;
      if (isVisitor) this.#visitorCount++;
      sender.request(isVisitor ? "wildcard" : traffic.hasInboxEach ? "literal" : "lasting", plannedMillis);
    }
  }
}

function difference(before: Counters, after: Counters): Counters {
  return {
    millis: after.millis - before.millis,
    messages: after.messages - before.messages,
    bytes: after.bytes - before.bytes,
    completed: after.completed - before.completed,
    middleMicros: after.middleMicros.map((micros, at) => micros - before.middleMicros[at]!),
    pathMicros: after.pathMicros - before.pathMicros,
    loadMicros: after.loadMicros - before.loadMicros,
    machineMicros: after.machineMicros - before.machineMicros,
  };
}
