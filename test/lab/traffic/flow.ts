// Numbered messages from one client to others, and the fate of each.

import type { Msg, NatsConnection, Subscription } from "@nats-io/transport-node";
import { DEADLINE_MILLIS, until } from "../wait.ts";
import { type Delivery, deliveryOf, type Fate } from "./delivery.ts";
import { reaches, unique } from "./messages.ts";

/** "requests": each has a new inbox, and arrives with its response. "new subscriptions": each message has a
 *  subject of its own, to which the receiver has subscribed a moment ago. */
export type FlowKind = "messages" | "queue group" | "requests" | "new subscriptions";

export interface FlowOptions {
  readonly kind?: FlowKind;
  readonly subject?: string;
  /** The payload of a message. Its first digits must be the number. */
  readonly body?: (number: number) => string | Uint8Array;
  /** `start` sends so many messages at once, at this interval. By default one every 5 ms. */
  readonly batch?: number;
  readonly everyMillis?: number;
  /** Whether the publisher may reconnect to another server. Its messages through the new server can then
   *  overtake those through the old one, even with plain gateways, which does not count as reordering. */
  readonly changesServers?: boolean;
  /** Only this many of the newest inboxes stay subscribed. By default all do, so that every copy is seen. */
  readonly inboxesMax?: number;
}

/** A subscription is made so many messages before its own. */
const LEAD = 5;
/** How long `stop` waits for the last message, and then for copies and for reordered ones. */
const LAST_MILLIS = 2_000;
const LATE_MILLIS = 100;
const INTACT_MILLIS = 20_000;

export class Flow {
  /** The messages since the last `take`, in the order in which they were sent. */
  fates: Fate[] = [];
  /** Number of deliveries so far, with copies. */
  deliveries = 0;
  readonly #kind: FlowKind;
  readonly #subject: string;
  /** The number of the first of `fates`. */
  #first = 0;
  /** The payload size of each of `fates`. */
  #sizes: number[] = [];
  /** Arrivals that are none of `fates`, or have another size than was sent. */
  #strays = 0;
  #subscribedAt: number[] = [];
  #subscriptions: Subscription[] = [];
  #timer: Timer | undefined;
  /** Whether the interest had propagated before the first message. */
  #isEstablished = false;

  /** Subscribes. A queue group has a member at each of `to`; other kinds have one receiver. */
  constructor(
    private readonly from: NatsConnection,
    private readonly to: readonly NatsConnection[],
    private readonly options: FlowOptions = {},
  ) {
    const { kind = "messages", subject = unique("steady") } = options;
    [this.#kind, this.#subject] = [kind, subject];
    const respond = (_: unknown, request: Msg): void => void request.respond(request.data);
    const how = { callback: kind === "requests" ? respond : this.#arrive };
    if (kind === "new subscriptions") return;
    for (const client of to)
      client.subscribe(subject, kind === "queue group" ? { ...how, queue: "workers" } : how);
  }

  /** Starts at once, so the first messages are lost while the interest propagates; `stop` ignores them. */
  static steady(from: NatsConnection, to: NatsConnection, options?: FlowOptions): Flow {
    const flow = new Flow(from, [to], options);
    // Most clusters want their own messages too.
    from.subscribe(flow.#subject, { callback: () => {} });
    return flow.start();
  }

  /** Starts when the interest has propagated, so that every message must arrive. */
  static async established(from: NatsConnection, to: NatsConnection, options?: FlowOptions): Promise<Flow> {
    const flow = new Flow(from, [to], options);
    await reaches(from, to);
    flow.#isEstablished = true;
    return flow.start();
  }

  start(): this {
    const { batch = 1, everyMillis = 5 } = this.options;
    this.#timer = setInterval(() => {
      if (this.from.isClosed()) return this.stopPublishing();
      for (let i = 0; i < batch; i++) this.send();
    }, everyMillis);
    return this;
  }

  send(): void {
    const { from } = this;
    const subject = this.#subject;
    const sentAt = performance.now();
    const number = this.#first + this.fates.length;
    const payload = this.options.body?.(number) ?? String(number);
    let since = sentAt;
    if (this.#kind === "new subscriptions") {
      this.#subscribe(this.to[0]!, `${subject}.${number + this.#subscribedAt.length}`);
      if (this.#subscribedAt.push(sentAt) <= LEAD) return;
      since = this.#subscribedAt.shift()!;
      from.publish(`${subject}.${number}`, payload);
    } else if (this.#kind === "requests") {
      const reply = `_INBOX.${subject}.${number}`;
      this.#subscribe(from, reply);
      if (this.#subscriptions.length > (this.options.inboxesMax ?? Infinity))
        this.#subscriptions.shift()!.unsubscribe();
      from.publish(subject, payload, { reply });
    } else from.publish(subject, payload);
    const server = this.options.changesServers ? from.info?.server_id : undefined;
    this.fates.push({ since, sentAt, server, arrivedAt: Number.POSITIVE_INFINITY, copies: 0 });
    this.#sizes.push(payload.length);
  }

  /** Waits until the message arrives that is published `count` messages from now, or a later one. */
  async flows(count: number, withinMillis?: number): Promise<void> {
    const index = this.fates.length + count;
    const hasArrived = (): boolean => this.fates.findLastIndex(({ copies }) => copies > 0) >= index;
    await until("new messages arrive", hasArrived, withinMillis);
  }

  /** Whether a message has arrived that was begun after this time. */
  hasFlowedSince(time: number): boolean {
    return (this.fates.findLast(({ copies }) => copies > 0)?.since ?? 0) > time;
  }

  get hasLastArrived(): boolean {
    return this.fates.at(-1)?.copies !== 0;
  }

  stopPublishing(): void {
    clearInterval(this.#timer);
  }

  /** Stops publishing, waits for late messages, and counts. A flow that is not `established` counts from its
   *  first delivered message on. */
  async stop(withinMillis = LAST_MILLIS): Promise<Delivery> {
    this.stopPublishing();
    // A last message that never arrives counts as lost.
    await this.flows(-1, withinMillis).catch(() => {});
    await Bun.sleep(LATE_MILLIS);
    const first = this.#isEstablished ? 0 : this.fates.findIndex(({ copies }) => copies > 0);
    return deliveryOf(this.fates.slice(Math.max(0, first)));
  }

  /** Stops publishing. Throws unless every message has arrived once, in order and with its size. */
  async intact(): Promise<void> {
    await this.stop(INTACT_MILLIS);
    const { sent, lost, duplicated, reordered } = deliveryOf(this.fates);
    if (sent > 0 && lost + duplicated + reordered + this.#strays === 0) return;
    const counts = { sent, lost, duplicated, reordered, strays: this.#strays };
    throw new Error(`the messages to ${this.to[0]!.getServer()} are not intact: ${JSON.stringify(counts)}`);
  }

  /** Ends a round and its subscriptions. `strays` include messages of earlier rounds. */
  take(): { fates: Fate[]; strays: number } {
    const taken = { fates: this.fates, strays: this.#strays };
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#first += this.fates.length;
    [this.fates, this.#sizes, this.#strays, this.#subscribedAt, this.#subscriptions] = [[], [], 0, [], []];
    return taken;
  }

  #subscribe(client: NatsConnection, subject: string): void {
    this.#subscriptions.push(client.subscribe(subject, { callback: this.#arrive }));
  }

  readonly #arrive = (error: Error | null, message: Msg): void => {
    // "No responders" has no payload.
    if (error !== null || message.data.length === 0) return;
    this.deliveries++;
    const index = Number(/\d+/.exec(Buffer.from(message.data.subarray(0, 24)).toString())?.[0]) - this.#first;
    const fate = this.fates[index];
    if (fate === undefined || message.data.length !== this.#sizes[index]) this.#strays++;
    else if (fate.copies++ === 0) fate.arrivedAt = performance.now();
  };
}

/** Runs `act` while messages flow in both directions between each two clients, from `count` messages before
 *  it until as many after it. Returns what became of each flow. */
export async function underTraffic(
  ends: readonly (readonly [NatsConnection, NatsConnection])[],
  act: () => Promise<unknown>,
  { count = 10, withinMillis = DEADLINE_MILLIS, changesServers = false } = {},
): Promise<Delivery[]> {
  const options = { changesServers };
  const flows = ends.flatMap(([a, b]) => [Flow.steady(a, b, options), Flow.steady(b, a, options)]);
  const allFlow = () => Promise.all(flows.map((flow) => flow.flows(count, withinMillis)));
  try {
    await allFlow();
    await act();
    await allFlow();
    return await Promise.all(flows.map((flow) => flow.stop()));
  } finally {
    for (const flow of flows) flow.stopPublishing();
  }
}
