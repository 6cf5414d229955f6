// Detects redundant redeliveries. JetStream repeats every delivery that waits longer than the consumer's
// `ack_wait`. On a congested link the copies delay newer messages, which are repeated in turn, and the
// consumer never recovers. A plain gateway ends this cycle by closing the connection at its write deadline,
// which drops every application's messages. A tunnel drops only the copies that were made while an earlier
// copy was still queued.

import { TABLE_BYTES, type Tables } from "./backlog-bound.ts";

/** A delivery that has reached the head of its flow. Both fields are sequence numbers of the queue. */
interface SentDelivery {
  readonly number: number;
  /** The last message that was in the flow at that time. */
  readonly lastWaiting: number;
}

class Generation {
  readonly deliveries = new Map<string, SentDelivery>();
  lastWaiting = 0;
  bytes = 0;
}

/** Remembers the deliveries that a flow has sent since a redelivery entered it, for as long as a copy may
 *  still be queued. */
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
