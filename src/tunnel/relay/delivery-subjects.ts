// Remembers the subjects to which JetStream consumers have recently delivered messages on one connection. A
// consumer pauses when its delivery subject has no interest, so these subjects tell advertised-interest.ts
// what to withdraw during an outage.
//
// The subjects of pull requests are remembered too, so that no pull request waits for the link. A nats-server
// serves a pull request that has just arrived even if its client has given up meanwhile, and those deliveries
// are lost. Source: nextWaiting in consumer.go of nats-server.

import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import {
  afterPrefixes,
  isJetStreamAck,
  isPullRequest,
  serverReplyAt,
} from "../../protocol/subject/reserved.ts";
import type { TunnelAccount } from "./accounts.ts";

/** The table is cleared when it grows beyond this size. That is harmless, because each consumer adds its
 *  subject again with its next delivery. */
const TABLE_BYTES_MAX = 256 * 1024;
/** An estimate of the memory for one entry, without its subject. */
const ENTRY_BYTES = 150;

export interface DeliverySubject {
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

  /** @hot Records the message's subject if the message is a consumer's delivery or a pull request. Only
   *  deliveries have a JetStream acknowledgement subject as their reply, because servers reject such a reply
   *  from clients. */
  note(account: TunnelAccount, { buf, subjectFrom, subjectTo, replyFrom, replyTo }: Frame): void {
    if (replyTo === replyFrom) return;
    const isDelivery = isJetStreamAck(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo);
    if (!isDelivery && !isPullRequest(buf, subjectFrom, subjectTo)) return;
    const from = afterPrefixes(buf, subjectFrom, subjectTo);
    const key = hashBytes(hashStart(this.seed, account.account), buf, from, subjectTo);
    if (!this.#entries.has(key)) this.#add(key, account, buf, from, subjectTo);
  }

  #add(key: number, account: TunnelAccount, buf: Uint8Array, from: number, to: number): void {
    if (this.#bytes > TABLE_BYTES_MAX) {
      this.#entries.clear();
      this.#bytes = 0;
    }
    this.#entries.set(key, { account, subject: new Uint8Array(buf.subarray(from, to)) });
    this.#bytes += ENTRY_BYTES + to - from;
  }

  /** Removes and yields each subject, including any that are recorded during the iteration. */
  *take(): Iterable<DeliverySubject> {
    for (const [key, entry] of this.#entries) {
      this.#entries.delete(key);
      this.#bytes -= ENTRY_BYTES + entry.subject.length;
      yield entry;
    }
  }
}
