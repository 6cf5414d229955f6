// One application in one system: its clients, and what becomes of each message that it sends.

import {
  AckPolicy,
  type ConsumerMessages,
  type JsMsg,
  jetstream,
  jetstreamManager,
  type StreamConfig,
} from "@nats-io/jetstream";
import { type Msg, type NatsConnection, nanos, TimeoutError } from "@nats-io/transport-node";
import { monitor } from "../../monitoring/endpoints.ts";
import { until } from "../../wait.ts";
import { STEP_MILLIS } from "./deployments/deployment.ts";
import { open, seal } from "./payload.ts";
import { isReader, type PlannedApplication, TENANTS } from "./plan.ts";
import type { ComparedSystem } from "./system.ts";
import { PULL_EXPIRES_MILLIS, type TrackedMessage } from "./verdict.ts";

/** The default of JetStream clients. Core requests use it too. */
const REQUEST_TIMEOUT_MILLIS = 5_000;
const STREAM_POLL_MILLIS = 200;
const STREAM_READ_MILLIS = 2_000;

/** Markers take the path of an application's messages, but are not counted. They show that the path works
 *  before the first message, and that nothing is still on its way after the last one. */
export const MARKERS = { start: -1, end: -2 } as const;
type Marker = (typeof MARKERS)[keyof typeof MARKERS];

export class RunningApplication {
  /** In the order of sending. A payload begins with its index in this array. */
  readonly messages: TrackedMessage[] = [];
  /** What has happened although no fault or timing can explain it, and how often. */
  readonly violations = new Map<string, number>();
  /** The indexes of the requests and of the responses that have arrived. */
  readonly #requests = new Set<number>();
  readonly #responses = new Set<number>();
  readonly #markers = new Set<number>();
  #openRequests = 0;
  #consuming: ConsumerMessages | undefined;
  #isStopped = false;

  private constructor(
    readonly plan: PlannedApplication,
    private readonly system: ComparedSystem,
    private readonly sender: NatsConnection,
    private readonly receivers: readonly NatsConnection[],
  ) {}

  /** Connects the clients, and creates the stream with its backlog and its durable consumer. */
  static async prepare(plan: PlannedApplication, system: ComparedSystem): Promise<RunningApplication> {
    const regions = [plan.from, ...plan.to];
    const clients = regions.map((region) => system.client(region, plan.account, `_INBOX.${plan.name}`));
    const [sender, ...receivers] = await Promise.all(clients);
    const application = new RunningApplication(plan, system, sender!, receivers);
    const callback = () => application.#violate("a wrong receiver");
    const other = TENANTS.find((each) => each !== plan.account)!;
    for (const region of regions)
      (await system.client(region, other)).subscribe(application.#subject, { callback });
    if (isReader(plan)) await application.#prepareStream();
    if (plan.kind === "stream publisher")
      await application.#addStream(plan.to[0]!, { subjects: [plan.name] });
    return application;
  }

  get label(): string {
    return `${this.plan.name} in ${this.system.name}`;
  }

  get #subject(): string {
    return this.plan.subscribesTo ?? this.plan.name;
  }

  /** Starts to receive. A reader with a backlog begins to catch up. */
  async receive(): Promise<void> {
    const { name, kind, from, to } = this.plan;
    const arrive = (_: unknown, { data }: Msg): void => this.#arrive(data);
    switch (kind) {
      case "publisher":
        return void this.receivers[0]!.subscribe(this.#subject, { callback: arrive });
      case "queue group":
        for (const member of this.receivers) member.subscribe(name, { queue: "workers", callback: arrive });
        return;
      case "requests":
        // The client drops a second response unseen, so another client counts the copies.
        (await this.system.client(from, this.plan.account)).subscribe(`_INBOX.${name}.>`, {
          callback: (_, { data }) => void this.#once(this.#responses, data),
        });
        return void this.receivers[0]!.subscribe(name, {
          callback: (_, request) => this.#respond(request),
        });
      case "stream publisher":
        return void this.#watchStream(name);
      case "mirror": {
        const domain = this.system.deployment.domainOf(from);
        const mirror = { name, ...(domain && { external: { api: `$JS.${domain}.API` } }) };
        await this.#addStream(to[0]!, { name: `${name}-mirror`, mirror });
        return void this.#watchStream(`${name}-mirror`);
      }
      default:
        this.#consuming = await until(`${name} consumes`, () => this.#consume(), STEP_MILLIS);
    }
  }

  /** Sends the next message. */
  send(): void {
    const message = this.#track();
    if (this.plan.subscribesTo !== undefined) return;
    const payload = this.#payload(this.messages.length - 1);
    const { kind, name } = this.plan;
    if (kind === "publisher" || kind === "queue group") return this.sender.publish(name, payload);
    this.#openRequests++;
    void this.#request(payload)
      .catch((error: unknown) => {
        if (isReader(this.plan)) message.failure = "not stored";
        else if (error instanceof TimeoutError) message.failure = "timeout";
      })
      .finally(() => this.#openRequests--);
  }

  /** Whether the marker has arrived. If not, sends it again, because it can be lost like any message. */
  hasPassed(marker: Marker): boolean {
    if (this.#markers.has(marker)) return true;
    const payload = seal(this.#subject, marker);
    if (this.plan.kind === "requests") this.#request(payload).catch(() => {});
    else this.sender.publish(this.#subject, payload);
    return false;
  }

  /** Whether no more messages can arrive. Call it only after the last one was sent. */
  async hasSettled(): Promise<boolean> {
    if (this.plan.leavesBacklog) return true;
    if (!this.hasPassed(MARKERS.end) || this.#openRequests > 0) return false;
    if (this.plan.acks === undefined || this.messages.every(({ copies }) => copies > 0)) return true;
    // A consumer may still redeliver the missing messages.
    type Stream = { name: string; consumer_detail?: { num_ack_pending: number }[] };
    type Jsz = { account_details: { stream_detail: Stream[] }[] };
    const jsz = await monitor<Jsz>(this.system.first(this.plan.from), "jsz?consumers=true");
    const streams = jsz.account_details.flatMap(({ stream_detail = [] }) => stream_detail);
    return streams.find(({ name }) => name === this.plan.name)?.consumer_detail?.[0]?.num_ack_pending === 0;
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#consuming?.stop();
  }

  async #prepareStream(): Promise<void> {
    const { name, kind, from, acks, backlog = 0 } = this.plan;
    await this.#addStream(from, { subjects: [name] });
    // The stream drops messages if too many wait for it, so the publisher pauses for some acknowledgements.
    for (let index = 0; index < backlog; index++) {
      this.#track();
      if ((backlog - index) % 500 === 1) await this.#request(this.#payload(index));
      else this.sender.publish(name, this.#payload(index));
    }
    if (acks === undefined) return;
    const { consumers } = await jetstreamManager(this.sender, { checkAPI: false });
    const config = {
      durable_name: name,
      ack_policy: AckPolicy.Explicit,
      ack_wait: nanos(acks.waitSeconds * 1_000),
      max_deliver: acks.maxDeliver,
      max_ack_pending: acks.maxPending,
      ...(kind === "push consumer" ? { deliver_subject: `deliver.${name}` } : {}),
    };
    await until(`${name} has its consumer`, () => consumers.add(name, config), STEP_MILLIS);
  }

  async #addStream(region: string, more: Partial<StreamConfig>) {
    const client = region === this.plan.from ? this.sender : this.receivers[0]!;
    const { streams } = await jetstreamManager(client, { checkAPI: false });
    const placement = { cluster: client.info?.cluster ?? "", tags: [`${region}-1`] };
    const config = { name: this.plan.name, placement, allow_direct: true, ...more };
    await until(`${region} has the stream ${config.name}`, () => streams.add(config), STEP_MILLIS);
  }

  async #consume(): Promise<ConsumerMessages> {
    const { name, kind, from, acks } = this.plan;
    const domain = this.system.deployment.domainOf(from);
    const { consumers } = jetstream(this.receivers[0]!, domain === undefined ? {} : { domain });
    const callback = (message: JsMsg): void => {
      this.#arrive(message.data);
      if (acks !== undefined) message.ack();
    };
    if (kind === "push consumer") return (await consumers.getPushConsumer(name, name)).consume({ callback });
    const consumer = await consumers.get(name, kind === "pull consumer" ? name : undefined);
    return consumer.consume({ callback, expires: PULL_EXPIRES_MILLIS });
  }

  /** A message arrives when it is found in this stream, so the order is the stream's. Direct gets at the
   *  stream's own server need neither the WAN nor a meta leader. */
  async #watchStream(stream: string): Promise<void> {
    const options = { strategy: "sentinel", maxWait: STREAM_READ_MILLIS } as const;
    let next = 1;
    const read = async (): Promise<void> => {
      const request = JSON.stringify({ seq: next, batch: 1_000 });
      const batch = await this.receivers[0]!.requestMany(`$JS.API.DIRECT.GET.${stream}`, request, options);
      for await (const { data, headers } of batch) {
        if (data.length === 0 || Number(headers?.get("Nats-Sequence")) !== next) continue;
        next++;
        this.#arrive(data);
      }
    };
    // A read fails while the stream's server is down.
    for (; !this.#isStopped; await Bun.sleep(STREAM_POLL_MILLIS)) await read().catch(() => {});
  }

  /** A request to the responder, or a publication that a stream acknowledges. */
  async #request(payload: Uint8Array): Promise<void> {
    const { name, kind } = this.plan;
    const options = { timeout: REQUEST_TIMEOUT_MILLIS };
    if (kind === "requests") this.#arrive((await this.sender.request(name, payload, options)).data);
    else await jetstream(this.sender).publish(name, payload, options);
  }

  #track(): TrackedMessage {
    const now = performance.now();
    const message = { since: now, sentAt: now, arrivedAt: Number.POSITIVE_INFINITY, copies: 0 };
    this.messages.push(message);
    return message;
  }

  #payload(index: number): Buffer {
    return seal(this.#subject, index, this.plan);
  }

  #respond(request: Msg): void {
    const index = this.#once(this.#requests, request.data);
    if (index !== undefined) request.respond(seal(this.#subject, index));
  }

  /** Adds the payload's index to `seen`, and returns it. Only a marker may be there already. */
  #once(seen: Set<number>, payload: Uint8Array): number | undefined {
    const index = this.#indexOf(payload);
    if (index === undefined || index < 0) return index;
    if (seen.has(index)) this.#violate("a second copy of a core message");
    seen.add(index);
    return index;
  }

  #arrive(payload: Uint8Array): void {
    const index = this.#indexOf(payload);
    if (index === undefined) return;
    if (index < 0) return void this.#markers.add(index);
    const message = this.messages[index]!;
    if (message.copies++ === 0) message.arrivedAt = performance.now();
    else if (!isReader(this.plan)) this.#violate("a second copy of a core message");
  }

  /** Returns undefined, and records a violation, unless this application has sent the payload. */
  #indexOf(payload: Uint8Array): number | undefined {
    const opened = open(this.#subject, payload);
    return typeof opened === "number" ? opened : void this.#violate(opened);
  }

  #violate(what: string): void {
    this.violations.set(what, (this.violations.get(what) ?? 0) + 1);
  }
}
