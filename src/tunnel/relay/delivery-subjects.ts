// The subjects to which JetStream consumers have recently delivered messages on one connection. A consumer
// stops when its subject has no interest, so these subjects tell which interest to withdraw in an outage.

import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import { behindPrefixes, isJetStreamAck, serverReplyAt } from "../../protocol/subject/reserved.ts";
import type { TunnelAccount } from "./accounts.ts";

/** Above this size the table starts again. That is harmless, because a consumer whose subject is missing
 *  adds it with its next delivery. */
const TABLE_BYTES_MAX = 256 * 1024;
/** An estimate of the memory for one entry, without its subject. */
const ENTRY_BYTES = 150;

export interface DeliverySubject {
  readonly account: TunnelAccount;
  readonly subject: Uint8Array;
}

export class DeliverySubjects {
  /** By a hash of account and subject. Of two subjects that collide, the second waits for the first to go. */
  readonly #entries = new Map<number, DeliverySubject>();
  #bytes = 0;

  constructor(private readonly seed: number) {}

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** @hot Notes the subject of the message in the frame if that is a consumer's delivery. Only those have an
   *  acknowledgement subject as their reply, since servers refuse such a reply from clients. */
  note(account: TunnelAccount, { buf, subjectFrom, subjectTo, replyFrom, replyTo }: Frame): void {
    if (replyTo === replyFrom || !isJetStreamAck(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo))
      return;
    const from = behindPrefixes(buf, subjectFrom, subjectTo);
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

  /** Removes and yields each subject, including those that are noted meanwhile. */
  *take(): Iterable<DeliverySubject> {
    for (const [key, entry] of this.#entries) {
      this.#entries.delete(key);
      this.#bytes -= ENTRY_BYTES + entry.subject.length;
      yield entry;
    }
  }
}
