// Detects redundant redeliveries. JetStream repeats every delivery that waits longer than the consumer's
// `ack_wait`. On a congested link the copies delay newer messages, which are repeated in turn, and the
// consumer never recovers. A plain gateway ends this cycle by closing the connection at its write deadline,
// which drops every application's messages. Isthmus drops only the copies that were made while an earlier
// copy was still queued.

import { TABLE_BYTES, type Tables } from "./backlog-bound.ts";

/** A delivery that its flow has sent. `number` is its sequence number in the queue. */
interface SentDelivery {
  readonly number: number;
  /** The sequence number of the flow's newest message at the time when the delivery was sent. */
  readonly lastWaiting: number;
}

class Generation {
  readonly deliveries = new Map<string, SentDelivery>();
  lastWaiting = 0;
  bytes = 0;
}

/** Remembers the deliveries that a flow has sent, so that queued copies of them can be recognized. Recording
 *  starts when the first redelivery enters the flow. */
export class Redeliveries {
  /** Whether redundant copies are dropped. It stays set until the flow has caught up. */
  isDropping = false;
  #newer = new Generation();
  #older = new Generation();

  constructor(private readonly tables: Tables) {}

  /** Whether the message with this sequence number was already in the flow when an earlier copy was sent.
   *  `key` identifies the stored message and its receiver. */
  isRedundant(key: string, number: number): boolean {
    const sent = this.#newer.deliveries.get(key) ?? this.#older.deliveries.get(key);
    return sent !== undefined && sent.number < number && number <= sent.lastWaiting;
  }

  /** Records the delivery that the flow sends next. */
  noteSent(key: string, sent: SentDelivery): void {
    if (sent.number > this.#older.lastWaiting) this.#forgetOlder();
    const newer = this.#newer;
    if (!newer.deliveries.has(key)) {
      const bytes = TABLE_BYTES.entry + key.length;
      newer.bytes += bytes;
      this.tables.bytes += bytes;
    }
    newer.deliveries.set(key, sent);
    newer.lastWaiting = sent.lastWaiting;
  }

  clear(): void {
    this.#forgetOlder();
    this.#forgetOlder();
  }

  #forgetOlder(): void {
    this.tables.bytes -= this.#older.bytes;
    this.#older = this.#newer;
    this.#newer = new Generation();
  }
}
