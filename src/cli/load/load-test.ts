// Runs one step of a load test through two NATS endpoints. One publishes numbered events and requests, and
// the other receives them and responds. Both clients are in this process, so one clock measures the delays.
//
// The load is an open loop: a message's delay counts from the time at which it was due, so a stall delays
// every message that should have been sent meanwhile. To tell whose stall it was, the test also measures each
// message's time in transit: from when it was sent, and without the time for which this process did not run.

import { randomBytes } from "node:crypto";
import type { Msg, Subscription } from "@nats-io/transport-node";
import { type Endpoint, rawHeaderOf } from "./endpoint.ts";
import type { ClientReconnect, Gap, LoadInterval, Workload } from "./report.ts";
import { Delays, Tally, type TallySnapshot } from "./tally.ts";

/** What one process measured. `LoadStep` describes the fields that both have. */
export interface Measurement {
  readonly seconds: number;
  readonly interrupted: boolean;
  readonly messages: TallySnapshot;
  readonly responses: TallySnapshot;
  /** The messages' times in transit, as encoded `Delays`. */
  readonly transitDelays: string;
  readonly queueMillis: number;
  /** The shortest time by which a message of the step's second half was sent late. */
  readonly lagMillis: number;
  /** The total time for which messages were due, but the window was full. */
  readonly blockedMillis: number;
  /** The share of the window that the messages would have filled even without any queue. */
  readonly windowShare: number;
  /** The CPU time of this process while it was sending, as a share of one core. */
  readonly cpu: number;
  /** The share of that time for which this process did not run. */
  readonly pausedShare: number;
  /** The longest time for which this process did not run. */
  readonly pauseMillis: number;
  readonly messageGap: Gap;
  readonly responseGap: Gap;
  readonly reconnects: readonly ClientReconnect[];
  readonly timeline: readonly LoadInterval[];
}

/**
 * Byte offsets in a payload: the time at which the message was due, the low 32 bits of its sequence number,
 * and the time from then until it was sent, less all pauses of this process before it was sent.
 */
const [DUE_AT, NUMBER_AT, SENT_AT] = [0, 8, 12];
export const SIZE_BYTES_MIN = 16;

/** The test wakes up about once per millisecond. Any time beyond this between two wake-ups is a pause. */
export const TICK_MILLIS = 2;

/**
 * The sender pauses while this many bytes or messages are in flight. The window is far below nats-server's
 * limit for a slow consumer.
 */
const WINDOW_BYTES = 16 << 20;
const WINDOW_MESSAGES = 50_000;

/**
 * If a whole window of messages is lost, only a later message can reveal that. So after this long without an
 * arrival, one more message is sent despite the full window.
 */
const SILENCE_MILLIS = 250;

/** Maximum size of a batch of sent messages. Between two batches, the process reads incoming messages. */
const BATCH_BYTES = 256 << 10;
const BATCH_MESSAGES = 500;

/**
 * Size of the random hexadecimal text from which payloads are cut. Such text compresses to half its size. It
 * is long enough that it does not repeat within a compressor's window.
 */
const TEXT_BYTES = 16 << 20;

const INTERVAL_COUNT = 50;
const PROBE_MILLIS = 100;
/** How long to keep listening after the last message, to detect late duplicates. */
const LINGER_MILLIS = 250;

/** Returns the text from which a LoadTest cuts payloads of this size. */
export function randomText(sizeBytes: number): Buffer {
  return Buffer.from(randomBytes(Math.ceil((TEXT_BYTES + sizeBytes) / 2)).toString("hex"));
}

export class LoadTest {
  readonly #messages = new Tally();
  readonly #responses = new Tally();
  readonly #transitDelays = new Delays();
  readonly #timeline = Array.from({ length: INTERVAL_COUNT }, () => ({ received: 0, delayMillis: 0 }));
  readonly #window: number;
  readonly #subject: string;
  readonly #inbox: string;
  readonly #subscriptions: readonly Subscription[];
  #probe: "sent" | "arrived" | "answered" = "sent";
  #isStopped = false;
  #start = 0;
  #lastWakeUp = 0;
  #pausedMillis = 0;
  #longestPauseMillis = 0;
  #blockedMillis = 0;
  #lagMillis: number | null = null;
  /** The last arrival of a message or a response. */
  #lastArrival = 0;

  constructor(
    private readonly from: Endpoint,
    private readonly to: Endpoint,
    private readonly load: Workload,
    private readonly text: Buffer,
  ) {
    this.#window = Math.min(WINDOW_MESSAGES, Math.ceil(WINDOW_BYTES / load.sizeBytes));
    // Each has its own ID, because the two prefixes may be the same.
    this.#subject = `${load.subjectPrefix}.${randomBytes(6).toString("hex")}`;
    this.#inbox = `${load.inboxPrefix}.${randomBytes(6).toString("hex")}`;
    this.#subscriptions = [
      subscribe(to, `${this.#subject}.*`, (message) => this.#onMessage(message)),
      subscribe(from, `${this.#inbox}.*`, (message) => this.#onResponse(message)),
    ];
  }

  /** Throws an Error with the remedy if nothing arrives, a subject is denied, or a connection ends. */
  prepare(): Promise<void> {
    return this.#unlessFailed(this.#awaitPath());
  }

  /** Call it after `prepare`. Throws an Error if a subject is denied or a connection ends. */
  run(): Promise<Measurement> {
    return this.#unlessFailed(this.#run());
  }

  /** Makes `run` return without waiting for the messages in flight. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Publishing on a closed connection throws, but the endpoint's failure gives the reason. */
  #unlessFailed<T>(work: Promise<T>): Promise<T> {
    const ends = [this.from, this.to];
    const explained = work.catch(
      (error) => ends.find(({ connection }) => connection.isClosed())?.failure ?? Promise.reject(error),
    );
    return Promise.race([...ends.map(({ failure }) => failure), explained]);
  }

  async #run(): Promise<Measurement> {
    const [start, cpuBefore] = [performance.now(), process.cpuUsage()];
    this.#start = this.#lastWakeUp = start;
    await this.#sendAll();
    const [end, { user, system }] = [performance.now(), process.cpuUsage(cpuBefore)];
    const pausedShare = this.#pausedMillis / (end - start);
    await this.#awaitArrivals();
    const interrupted = this.#isStopped;
    if (!interrupted) await Bun.sleep(LINGER_MILLIS);
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    return {
      seconds: Math.max(end - start, this.#messages.lastArrival) / 1000,
      interrupted,
      messages: this.#messages.snapshot(interrupted),
      responses: this.#responses.snapshot(interrupted),
      transitDelays: this.#transitDelays.encoded(),
      queueMillis: Math.max(this.#messages.queueMillis, this.#responses.queueMillis),
      lagMillis: this.#lagMillis ?? 0,
      blockedMillis: this.#blockedMillis,
      windowShare:
        Math.max(this.#messages.pathMillis, this.#responses.pathMillis) / (end - start) / this.#window,
      cpu: (user + system) / 1000 / (end - start),
      pausedShare,
      pauseMillis: this.#longestPauseMillis,
      messageGap: this.#messages.longestGap(end - start),
      responseGap: this.#responses.longestGap(end - start),
      reconnects: (["from", "to"] as const).flatMap((name) =>
        this[name].reconnects
          .splice(0)
          .map(({ server, at }) => ({ end: name, server, atSeconds: Math.max(0, at - start) / 1000 })),
      ),
      timeline: this.#timeline,
    };
  }

  /**
   * Sends empty probes until one reaches the receiver, which shows that its interest has propagated. If the
   * load includes requests, also waits for a response to a probe.
   */
  async #awaitPath(): Promise<void> {
    const { requestPercent, timeoutMillis } = this.load;
    const [subject, reply] = [`${this.#subject}.0`, `${this.#inbox}.0`];
    const deadline = performance.now() + timeoutMillis;
    while (this.#probe !== (requestPercent > 0 ? "answered" : "arrived")) {
      if (performance.now() > deadline) throw new Error(this.#pathProblem(subject, reply));
      this.from.connection.publish(subject, "", requestPercent > 0 ? { reply } : {});
      await Bun.sleep(PROBE_MILLIS);
    }
  }

  #pathProblem(subject: string, reply: string): string {
    const [from, to, within] = [this.from.name, this.to.name, `within ${this.load.timeoutMillis / 1000} s`];
    const explain = (what: string): string =>
      `run "isthmus explain <account> ${what}" on the active server to see why`;
    return this.#probe === "sent"
      ? `no receiver: nothing from ${from} reached ${to} ${within}. Both logins must be in the same account, ` +
          `and the rules must let the subject cross (--subject). In the first region, ${explain(subject)}`
      : `requests reach ${to}, but no response returned to ${from} ${within}. ` +
          `In the second region, ${explain(reply)}`;
  }

  async #sendAll(): Promise<void> {
    const { rate, seconds, sizeBytes } = this.load;
    const batch = Math.min(BATCH_MESSAGES, Math.ceil(BATCH_BYTES / sizeBytes));
    const start = this.#start;
    let sentAt = start;
    for (let now = start; now - start < seconds * 1000 && !this.#isStopped; now = this.#wakeUp()) {
      const due = rate === null ? batch : Math.floor(((now - start) * rate) / 1000) + 1 - this.#messages.sent;
      const room = this.#window - Math.max(this.#messages.inFlight, this.#responses.inFlight);
      const isSilent = now - Math.max(sentAt, this.#lastArrival) >= SILENCE_MILLIS;
      const count = Math.min(due, Math.max(room, isSilent ? 1 : 0), batch);
      const pausedBefore = this.#pausedMillis;
      if (count > 0) sentAt = now;
      for (let i = 0; i < count; i++) this.#send(now);
      await (count === batch ? new Promise(setImmediate) : Bun.sleep(1));
      if (due > 0 && room < Math.min(due, batch))
        this.#blockedMillis += this.#wakeUp() - now - (this.#pausedMillis - pausedBefore);
    }
  }

  /** Returns the time, and accounts for a pause since the last call. */
  #wakeUp(): number {
    const now = performance.now();
    const pauseMillis = Math.max(0, now - this.#lastWakeUp - TICK_MILLIS);
    this.#pausedMillis += pauseMillis;
    this.#longestPauseMillis = Math.max(this.#longestPauseMillis, pauseMillis);
    this.#lastWakeUp = now;
    return now;
  }

  #send(now: number): void {
    const { rate, seconds, subjectCount, sizeBytes } = this.load;
    const isInSecondHalf = now - this.#start >= (1000 * seconds) / 2;
    const number = this.#messages.send(isInSecondHalf);
    const isRequest = this.#requestsBefore(number + 1) > this.#responses.sent;
    if (isRequest) this.#responses.send(isInSecondHalf);
    const due = rate === null ? now : this.#start + (1000 * number) / rate;
    if (isInSecondHalf) this.#lagMillis = Math.min(this.#lagMillis ?? now - due, now - due);
    const textAt = (number * sizeBytes) % TEXT_BYTES;
    // Copy the text, because the client library keeps a reference to the payload until it is written.
    const payload = Buffer.from(this.text.subarray(textAt, textAt + sizeBytes));
    payload.writeDoubleLE(due, DUE_AT);
    payload.writeUInt32LE(number >>> 0, NUMBER_AT);
    payload.writeFloatLE(now - this.#pausedMillis - due, SENT_AT);
    const options = isRequest ? { reply: `${this.#inbox}.${number}` } : {};
    this.from.connection.publish(`${this.#subject}.${number % subjectCount}`, payload, options);
  }

  /** How many earlier messages are requests. If this one is a request too, that is its sequence number. */
  #requestsBefore(number: number): number {
    return Math.ceil((number * this.load.requestPercent) / 100);
  }

  #onMessage(message: Msg): void {
    if (message.data.length === 0 && this.#probe === "sent") this.#probe = "arrived";
    if (message.data.length === 0 || this.#recordMessage(message)) message.respond(message.data);
  }

  /** Returns whether this is one of the test's messages, and its first arrival. */
  #recordMessage(message: Msg): boolean {
    const view = this.#arrived(message);
    if (view === null) return false;
    const at = this.#lastArrival - this.#start;
    const delayMillis = this.#lastArrival - view.getFloat64(DUE_AT, true);
    if (!this.#messages.receive(this.#numberOf(view), delayMillis, at)) return false;
    this.#transitDelays.record(delayMillis - view.getFloat32(SENT_AT, true) - this.#pausedMillis);
    const interval = this.#timeline[Math.floor((INTERVAL_COUNT * at) / 1000 / this.load.seconds)];
    if (interval !== undefined) {
      interval.received++;
      interval.delayMillis = Math.max(interval.delayMillis, delayMillis);
    }
    return true;
  }

  /**
   * An empty response is the answer to a probe. But an empty response with a header is the server's "no
   * responders" status, and is ignored.
   */
  #onResponse(message: Msg): void {
    const view = this.#arrived(message);
    if (view !== null) {
      const delayMillis = this.#lastArrival - view.getFloat64(DUE_AT, true);
      const number = this.#requestsBefore(this.#numberOf(view));
      this.#responses.receive(number, delayMillis, this.#lastArrival - this.#start);
    } else if (message.data.length === 0 && rawHeaderOf(message).length === 0) this.#probe = "answered";
  }

  /** Notes the time of an arrival, and returns the head of its payload; null if it has another size. */
  #arrived({ data }: Msg): DataView | null {
    if (data.length !== this.load.sizeBytes) return null;
    this.#lastArrival = this.#wakeUp();
    return new DataView(data.buffer, data.byteOffset, SIZE_BYTES_MIN);
  }

  /** Returns the latest sequence number that has the low 32 bits in the payload. */
  #numberOf(view: DataView): number {
    const { sent } = this.#messages;
    return sent - ((sent - view.getUint32(NUMBER_AT, true)) >>> 0);
  }

  async #awaitArrivals(): Promise<void> {
    const end = performance.now();
    const isMissing = (): boolean => [this.#messages, this.#responses].some((t) => t.received < t.sent);
    while (isMissing() && !this.#isStopped) {
      if (this.#wakeUp() - Math.max(end, this.#lastArrival) >= this.load.timeoutMillis) return;
      await Bun.sleep(1);
    }
  }
}

/** Subscription errors are ignored here, because the endpoint's `failure` reports them. */
function subscribe({ connection }: Endpoint, subject: string, receive: (message: Msg) => void): Subscription {
  return connection.subscribe(subject, {
    callback: (error, message) => (error ? undefined : receive(message)),
  });
}
