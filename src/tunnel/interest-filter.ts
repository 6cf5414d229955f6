// Withholds interest in denied subjects from the dialing nats-server. Without that, a queue group in a denied
// region would be chosen for messages that are then dropped in the tunnel.
//
// A gateway sends its interest only once. So the filter remembers what a reload may have to correct: the
// lines that it has withheld, and the queue groups that it has passed. Plain interest that has passed is not
// remembered. If a new rule denies it, the dialer keeps sending those messages, and this tunnel drops them.

import type { Charge } from "../border/budgets/allowance.ts";
import { latin1TextOf } from "../lib/bytes.ts";
import type { Frame } from "../protocol/frame.ts";
import type { TunnelAccount } from "./accounts.ts";

/** An estimate of the memory for one entry, without its text. */
const ENTRY_BYTES = 128;

interface Entry {
  readonly account: TunnelAccount;
  isWithheld: boolean;
}

export class InterestFilter {
  /** The accounts with a line that was not remembered, because the region's budget had no room. */
  readonly forgotten = new Set<TunnelAccount>();
  /** The key is `account subject` or `account subject queue`, decoded as Latin-1. */
  readonly #entries = new Map<string, Entry>();

  constructor(private readonly charge: Charge) {}

  /** Returns whether the RS+ in the frame passes. */
  added(account: TunnelAccount, frame: Frame): boolean {
    const isWithheld = !account.rules.allowsInterest(frame.buf, frame.subjectFrom, frame.subjectTo);
    if (!isWithheld && frame.queuesTo === frame.queuesFrom) return true;
    const key = keyOf(frame);
    if (this.#entries.has(key)) return !isWithheld;
    if (!this.charge.take(ENTRY_BYTES + key.length)) this.forgotten.add(account);
    else {
      this.#entries.set(key, { account, isWithheld });
      if (isWithheld) account.deniedInterest++;
    }
    return !isWithheld;
  }

  /** Returns whether the RS- in the frame passes. */
  removed(frame: Frame): boolean {
    if (this.#entries.size === 0) return true;
    const key = keyOf(frame);
    const entry = this.#entries.get(key);
    if (entry === undefined) return true;
    this.#forget(key);
    return !entry.isWithheld;
  }

  /** Call it after the rules have changed. Returns the RS+ and RS- lines that correct the dialer's
   *  interest. */
  review(): Uint8Array {
    const lines: string[] = [];
    for (const [key, entry] of this.#entries) {
      const [, subject = "", queue] = key.split(" ");
      const bytes = Buffer.from(subject, "latin1");
      const isWithheld = !entry.account.rules.allowsInterest(bytes, 0, bytes.length);
      if (isWithheld === entry.isWithheld) continue;
      entry.isWithheld = isWithheld;
      if (isWithheld) entry.account.deniedInterest++;
      // nats-server sends and reads only the weight 1. Source: gateway.md §2.2.
      lines.push(isWithheld ? `RS- ${key}\r\n` : `RS+ ${key}${queue === undefined ? "" : " 1"}\r\n`);
      if (queue === undefined) this.#forget(key);
    }
    return Buffer.from(lines.join(""), "latin1");
  }

  #forget(key: string): void {
    this.#entries.delete(key);
    this.charge.add(-ENTRY_BYTES - key.length);
  }

  clear(): void {
    this.#entries.clear();
    this.charge.clear();
  }
}

function keyOf({ buf, accountFrom, accountTo, subjectFrom, subjectTo, queuesFrom, queuesTo }: Frame): string {
  const plain = `${latin1TextOf(buf, accountFrom, accountTo)} ${latin1TextOf(buf, subjectFrom, subjectTo)}`;
  return queuesTo === queuesFrom ? plain : `${plain} ${latin1TextOf(buf, queuesFrom, queuesTo)}`;
}
