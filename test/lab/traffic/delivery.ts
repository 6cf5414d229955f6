// Numbered messages at a steady rate, and what became of them: lost, duplicated, reordered, and the longest
// time without a delivery.

import type { NatsConnection } from "@nats-io/transport-node";
import { until } from "../wait.ts";
import { unique } from "./messages.ts";

const INTERVAL_MILLIS = 5;
/** How long `stop` waits for the last message, and then for copies and for reordered ones. */
const LAST_MILLIS = 2_000;
const LATE_MILLIS = 100;

export interface Delivery {
  readonly sent: number;
  readonly lost: number;
  readonly duplicated: number;
  /** Messages that arrived behind a later one, and the longest time by which one did. */
  readonly reordered: number;
  readonly reorderedByMillis: number;
  readonly longestGapMillis: number;
}

export class SteadyTraffic {
  readonly #subject = unique("steady");
  /** By number: when that message or a later one first arrived. */
  readonly #reachedAt: number[] = [];
  readonly #distinct = new Set<number>();
  readonly #reorderedByMillis: number[] = [];
  readonly #timer: Timer;
  #sent = 0;
  #count = 0;
  #lastAt = performance.now();
  #longestGapMillis = 0;

  /** Begins to publish from one client to the other. The interest must have time to propagate. */
  constructor(from: NatsConnection, to: NatsConnection) {
    to.subscribe(this.#subject, { callback: (_, message) => this.#arrive(Number(message.string())) });
    // Most clusters want their own messages too.
    from.subscribe(this.#subject, { callback: () => {} });
    this.#timer = setInterval(() => from.publish(this.#subject, String(this.#sent++)), INTERVAL_MILLIS);
  }

  #arrive(number: number): void {
    const now = performance.now();
    if (this.#count > 0) this.#longestGapMillis = Math.max(this.#longestGapMillis, now - this.#lastAt);
    this.#lastAt = now;
    this.#count++;
    if (this.#distinct.has(number)) return;
    this.#distinct.add(number);
    if (number < this.#reachedAt.length) this.#reorderedByMillis.push(now - this.#reachedAt[number]!);
    while (this.#reachedAt.length <= number) this.#reachedAt.push(now);
  }

  /** Number of deliveries so far. */
  get count(): number {
    return this.#count;
  }

  /** Waits until the message arrives that is published `count` messages from now, or a later one. */
  async flows(count: number, withinMillis: number): Promise<void> {
    const number = this.#sent + count;
    await until("new messages arrive", () => this.#reachedAt.length > number, withinMillis);
  }

  stopPublishing(): void {
    clearInterval(this.#timer);
  }

  /** Stops publishing, waits for late messages, and counts from the first delivery on. */
  async stop(): Promise<Delivery> {
    this.stopPublishing();
    // A last message that never arrives counts as lost.
    await this.flows(-1, LAST_MILLIS).catch(() => {});
    await Bun.sleep(LATE_MILLIS);
    const sent = this.#sent - this.#distinct.values().reduce((a, b) => Math.min(a, b), this.#sent);
    return {
      sent,
      lost: sent - this.#distinct.size,
      duplicated: this.#count - this.#distinct.size,
      reordered: this.#reorderedByMillis.length,
      reorderedByMillis: Math.ceil(Math.max(0, ...this.#reorderedByMillis)),
      longestGapMillis: Math.round(this.#longestGapMillis),
    };
  }
}
