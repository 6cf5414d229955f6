// Remembers the subjects to which JetStream consumers have recently delivered messages on one connection. A
// consumer pauses when its delivery subject has no interest, so these subjects tell advertised-interest.ts
// what to withdraw during an outage.
//
// A second table remembers the subjects of pull requests, so that new ones do not wait for the link. A
// nats-server serves a pull request that has just arrived even if its client has given up meanwhile, and
// those deliveries are lost. Source: nextWaiting in consumer.go of nats-server.

import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import { afterPrefixes } from "../../protocol/subject/reserved.ts";
import type { TunnelAccount } from "./accounts.ts";

/** A table is cleared when it grows beyond this size. Each subject is added again with its next message. */
const TABLE_BYTES_MAX = 256 * 1024;
/** An estimate of the memory for one entry, without its subject. */
const ENTRY_BYTES = 150;

interface DeliverySubject {
  readonly account: TunnelAccount;
  readonly subject: Uint8Array;
}

export class DeliverySubjects {
  /** The entries, by a hash of account and subject. After a collision, the second subject is not stored until
   *  the first has been removed. */
  readonly #entries = new Map<number, DeliverySubject>();
  #bytes = 0;

  constructor(private readonly seed: number) {}

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** @hot Records the message's subject. */
  note(account: TunnelAccount, { buf, subjectFrom, subjectTo }: Frame): void {
    const from = afterPrefixes(buf, subjectFrom, subjectTo);
    const key = hashBytes(hashStart(this.seed, account.account), buf, from, subjectTo);
    if (!this.#entries.has(key)) this.#add(key, account, buf, from, subjectTo);
  }

  /** @cold */
  #add(key: number, account: TunnelAccount, buf: Uint8Array, from: number, to: number): void {
    if (this.#bytes > TABLE_BYTES_MAX) {
      this.#entries.clear();
      this.#bytes = 0;
    }
    this.#entries.set(key, { account, subject: new Uint8Array(buf.subarray(from, to)) });
    this.#bytes += ENTRY_BYTES + to - from;
  }

  /** Removes and returns the oldest subject, or returns undefined if the table is empty. */
  take(): DeliverySubject | undefined {
    const oldest = this.#entries.entries().next().value;
    if (oldest === undefined) return undefined;
    const [key, entry] = oldest;
    this.#entries.delete(key);
    this.#bytes -= ENTRY_BYTES + entry.subject.length;
    return entry;
  }
}
