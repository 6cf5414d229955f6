// Keeps the interest in denied subjects from the dialer. Without that, a queue group in a denied region would
// get jobs that then vanish in the tunnel.
//
// A gateway sends its interest only once. So the filter remembers what a reload may have to correct: the
// lines that it has withheld, and the queue groups that it has passed. Plain interest that a new rule denies
// stays with the dialer, whose messages are then denied here.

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
  /** False if a line was not remembered, because the region's budget had no room. */
  isComplete = true;
  /** By `account subject` or `account subject queue`, a character for each byte. */
  readonly #entries = new Map<string, Entry>();

  constructor(private readonly tables: Charge) {}

  /** Returns whether the RS+ in the frame passes. */
  added(account: TunnelAccount, frame: Frame): boolean {
    const isWithheld = !account.rules.allowsInterest(frame.buf, frame.subjectFrom, frame.subjectTo);
    if (!isWithheld && frame.queuesTo === frame.queuesFrom) return true;
    const key = keyOf(frame);
    if (this.#entries.has(key)) return !isWithheld;
    if (!this.tables.take(ENTRY_BYTES + key.length)) this.isComplete = false;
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

  /** Call it when the accounts have other rules. Returns the lines that the dialer must get. */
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
    this.tables.add(-ENTRY_BYTES - key.length);
  }

  clear(): void {
    this.#entries.clear();
  }
}

function keyOf({ buf, accountFrom, accountTo, subjectFrom, subjectTo, queuesFrom, queuesTo }: Frame): string {
  const plain = `${latin1TextOf(buf, accountFrom, accountTo)} ${latin1TextOf(buf, subjectFrom, subjectTo)}`;
  return queuesTo === queuesFrom ? plain : `${plain} ${latin1TextOf(buf, queuesFrom, queuesTo)}`;
}
