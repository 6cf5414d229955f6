// Runs a load test through two NATS endpoints. One publishes numbered events and requests, and the other
// receives them and responds. Both clients are in this process, so one clock measures the delays.

import { randomBytes } from "node:crypto";
import type { Msg } from "@nats-io/transport-node";
import { type Endpoint, rawHeaderOf } from "./endpoint.ts";
import { type Counts, Tally } from "./tally.ts";

export interface Workload {
  readonly sizeBytes: number;
  /** Messages per second, or null to send as fast as the deployment delivers them. */
  readonly rate: number | null;
  readonly subjectCount: number;
  readonly requestPercent: number;
  readonly seconds: number;
  readonly subjectPrefix: string;
  readonly inboxPrefix: string;
  /** The longest wait for a probe to get through before the test, and for each further message after the last
   *  one was sent. */
  readonly timeoutMillis: number;
}

export interface Result {
  readonly load: Workload;
  /** The time from the first message to the last arrival, but at least the load's duration. */
  readonly seconds: number;
  readonly messagesPerSecond: number;
  /** Payload throughput in one direction. */
  readonly megabytesPerSecond: number;
  /** The counts of events and requests, with their one-way delay. */
  readonly messages: Counts;
  /** The counts of responses, with the round-trip time. `sent` is the number of requests. */
  readonly responses: Counts;
  /** The bottleneck, if the requested rate was not reached or no rate was set; otherwise null. */
  readonly limitedBy: "generator" | "deployment" | null;
  /** Processor time of this process, as a share of one core. */
  readonly generatorCpu: number;
}

/**
 * Byte offsets in a payload: the send time, the message's sequence number, and its request sequence number.
 */
const [TIME_AT, NUMBER_AT, REQUEST_AT, SIZE_BYTES_MIN] = [0, 8, 12, 16];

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

const RATE_REACHED = 0.97;
const CPU_SATURATED = 0.85;
const PROBE_MILLIS = 100;
/** How long to keep listening after the last message, to detect late duplicates. */
const LINGER_MILLIS = 250;

export class LoadTest {
  readonly #messages = new Tally();
  readonly #responses = new Tally();
  readonly #subject: string;
  readonly #inbox: string;
  readonly #text: Buffer;
  #probe: "sent" | "arrived" | "answered" = "sent";
  #lastArrival = 0;
  #windowWaitMillis = 0;

  constructor(
    private readonly from: Endpoint,
    private readonly to: Endpoint,
    private readonly load: Workload,
  ) {
    const id = randomBytes(6).toString("hex");
    this.#subject = `${load.subjectPrefix}.${id}`;
    this.#inbox = `${load.inboxPrefix}.${id}`;
    const sizeMax = Math.min(...[from, to].map(({ connection }) => connection.info!.max_payload));
    if (load.sizeBytes < SIZE_BYTES_MIN || load.sizeBytes > sizeMax) {
      throw new Error(`--size must be between ${SIZE_BYTES_MIN} and the servers' max_payload of ${sizeMax}`);
    }
    this.#text = Buffer.from(randomBytes(Math.ceil((TEXT_BYTES + load.sizeBytes) / 2)).toString("hex"));
  }

  /** Throws an Error with the remedy if nothing arrives, a subject is denied, or a connection ends. */
  run(): Promise<Result> {
    return Promise.race([this.from.failure, this.to.failure, this.#run()]);
  }

  async #run(): Promise<Result> {
    const { rate, seconds, sizeBytes } = this.load;
    subscribe(this.to, `${this.#subject}.*`, (message) => this.#onMessage(message));
    subscribe(this.from, `${this.#inbox}.*`, (message) => this.#onResponse(message));
    await this.#awaitPath();
    const [start, cpuBefore] = [performance.now(), process.cpuUsage()];
    await this.#sendAll(start);
    const { user, system } = process.cpuUsage(cpuBefore);
    const generatorCpu = (user + system) / 1000 / (performance.now() - start);
    await this.#awaitArrivals();
    const elapsed = Math.max(seconds, (this.#lastArrival - start) / 1000);
    const messagesPerSecond = this.#messages.received / elapsed;
    // The last messages are always late by the path's latency. A much longer delay indicates a backlog.
    const hadBacklog = elapsed > 1.1 * seconds + 1;
    const isReached =
      rate !== null && this.#messages.sent + 1 >= RATE_REACHED * rate * seconds && !hadBacklog;
    const waitedForPath = hadBacklog || this.#windowWaitMillis / 1000 > 0.1 * seconds;
    return {
      load: this.load,
      seconds: elapsed,
      messagesPerSecond,
      megabytesPerSecond: (messagesPerSecond * sizeBytes) / 1e6,
      messages: this.#messages.counts(),
      responses: this.#responses.counts(),
      limitedBy: isReached
        ? null
        : waitedForPath && generatorCpu < CPU_SATURATED
          ? "deployment"
          : "generator",
      generatorCpu,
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

  async #sendAll(start: number): Promise<void> {
    const { rate, seconds, sizeBytes } = this.load;
    const window = Math.min(WINDOW_MESSAGES, Math.ceil(WINDOW_BYTES / sizeBytes));
    const batch = Math.min(BATCH_MESSAGES, Math.ceil(BATCH_BYTES / sizeBytes));
    let sentAt = start;
    for (let now = start; now - start < seconds * 1000; now = performance.now()) {
      const due = rate === null ? batch : Math.floor(((now - start) * rate) / 1000) + 1 - this.#messages.sent;
      const room = window - Math.max(this.#messages.inFlight, this.#responses.inFlight);
      const isSilent = now - Math.max(sentAt, this.#lastArrival) >= SILENCE_MILLIS;
      const count = Math.min(due, Math.max(room, isSilent ? 1 : 0), batch);
      if (count > 0) sentAt = now;
      for (let i = 0; i < count; i++) this.#send();
      if (this.from.connection.isClosed()) return;
      await (count === batch ? new Promise(setImmediate) : Bun.sleep(1));
      if (room < Math.min(due, batch)) this.#windowWaitMillis += performance.now() - now;
    }
  }

  #send(): void {
    const { subjectCount, requestPercent, sizeBytes } = this.load;
    const number = this.#messages.send();
    const isRequest = this.#responses.sent * 100 < this.#messages.sent * requestPercent;
    const textAt = (number * sizeBytes) % TEXT_BYTES;
    // Copy the text, because the client library keeps a reference to the payload until it is written.
    const payload = Buffer.from(this.#text.subarray(textAt, textAt + sizeBytes));
    payload.writeDoubleLE(performance.now(), TIME_AT);
    payload.writeUInt32LE(number, NUMBER_AT);
    if (isRequest) payload.writeUInt32LE(this.#responses.send(), REQUEST_AT);
    const options = isRequest ? { reply: `${this.#inbox}.${number}` } : {};
    this.from.connection.publish(`${this.#subject}.${number % subjectCount}`, payload, options);
  }

  #onMessage(message: Msg): void {
    if (message.data.length === 0 && this.#probe === "sent") this.#probe = "arrived";
    if (message.data.length === 0 || this.#record(this.#messages, message, NUMBER_AT)) {
      message.respond(message.data);
    }
  }

  /**
   * An empty response is the answer to a probe. But an empty response with a header is the server's "no
   * responders" status, and is ignored.
   */
  #onResponse(message: Msg): void {
    if (message.data.length > 0) this.#record(this.#responses, message, REQUEST_AT);
    else if (rawHeaderOf(message).length === 0) this.#probe = "answered";
  }

  #record(tally: Tally, { data }: Msg, numberAt: number): boolean {
    if (data.length !== this.load.sizeBytes) return false;
    const view = new DataView(data.buffer, data.byteOffset, SIZE_BYTES_MIN);
    this.#lastArrival = performance.now();
    return tally.receive(view.getUint32(numberAt, true), this.#lastArrival - view.getFloat64(TIME_AT, true));
  }

  async #awaitArrivals(): Promise<void> {
    const end = performance.now();
    const isMissing = (): boolean => [this.#messages, this.#responses].some((t) => t.received < t.sent);
    while (isMissing() && performance.now() - Math.max(end, this.#lastArrival) < this.load.timeoutMillis) {
      await Bun.sleep(10);
    }
    await Bun.sleep(LINGER_MILLIS);
  }
}

/** Subscription errors are ignored here, because the endpoint's `failure` reports them. */
function subscribe({ connection }: Endpoint, subject: string, receive: (message: Msg) => void): void {
  connection.subscribe(subject, { callback: (error, message) => (error ? undefined : receive(message)) });
}
