// Numbered messages of one kind from one place to another, and the fate of each.

import type { Msg, NatsConnection, Subscription } from "@nats-io/transport-node";

/** "requests": each has a new inbox, and arrives with its response. "new subscriptions": each message has a
 *  subject of its own, to which the receiver has subscribed a moment ago. */
export type FlowKind = "messages" | "queue group" | "requests" | "new subscriptions";

/** Times are those of `performance.now()`. */
export interface Fate {
  /** When its subscription was made, if it has one of its own; else `sentAt`. */
  readonly since: number;
  readonly sentAt: number;
  /** Infinity: it has not arrived. */
  arrivedAt: number;
  copies: number;
}

/** A subscription is made so many messages before its own. */
const LEAD = 5;

export class Flow {
  /** The messages of this round, in the order in which they were sent. */
  #fates: Fate[] = [];
  /** The number of the first of them. */
  #first = 0;
  #strays = 0;
  #subscribedAt: number[] = [];
  #subscriptions: Subscription[] = [];

  /** A queue group has a member at each of `to`; other kinds have one receiver. */
  constructor(
    readonly kind: FlowKind,
    private readonly subject: string,
    private readonly from: NatsConnection,
    private readonly to: readonly NatsConnection[],
  ) {
    const respond = (_: unknown, request: Msg): void => void request.respond(request.data);
    const options = { callback: kind === "requests" ? respond : this.#arrive };
    if (kind === "new subscriptions") return;
    for (const client of to)
      client.subscribe(subject, kind === "queue group" ? { ...options, queue: "workers" } : options);
  }

  /** `filling` follows the number in the payload. */
  send(filling = ""): void {
    const { kind, subject, from } = this;
    const sentAt = performance.now();
    const number = this.#first + this.#fates.length;
    const payload = `${number} ${filling}`;
    let since = sentAt;
    if (kind === "new subscriptions") {
      this.#subscribe(this.to[0]!, `${subject}.${number + this.#subscribedAt.length}`);
      if (this.#subscribedAt.push(sentAt) <= LEAD) return;
      since = this.#subscribedAt.shift()!;
      from.publish(`${subject}.${number}`, payload);
    } else if (kind === "requests") {
      const reply = `_INBOX.${subject}.${number}`;
      this.#subscribe(from, reply);
      from.publish(subject, payload, { reply });
    } else from.publish(subject, payload);
    this.#fates.push({ since, sentAt, arrivedAt: Number.POSITIVE_INFINITY, copies: 0 });
  }

  /** Whether a message has arrived that was begun after this time. */
  hasFlowedSince(time: number): boolean {
    return (this.#fates.findLast(({ copies }) => copies > 0)?.since ?? 0) > time;
  }

  get hasLastArrived(): boolean {
    return this.#fates.at(-1)?.copies !== 0;
  }

  /** Ends a round and its subscriptions. `strays`: messages of earlier rounds that arrived in this one. */
  take(): { fates: Fate[]; strays: number } {
    const taken = { fates: this.#fates, strays: this.#strays };
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#first += this.#fates.length;
    [this.#fates, this.#strays, this.#subscribedAt, this.#subscriptions] = [[], 0, [], []];
    return taken;
  }

  #subscribe(client: NatsConnection, subject: string): void {
    this.#subscriptions.push(client.subscribe(subject, { callback: this.#arrive }));
  }

  readonly #arrive = (error: Error | null, message: Msg): void => {
    // "No responders" has no payload.
    if (error !== null || message.data.length === 0) return;
    const fate = this.#fates[Number.parseInt(message.string(), 10) - this.#first];
    if (fate === undefined) this.#strays++;
    else if (fate.copies++ === 0) fate.arrivedAt = performance.now();
  };
}
