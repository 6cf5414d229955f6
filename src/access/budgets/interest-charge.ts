// Charges a region's budget for subjects. The cost is the memory that a subject takes in a nats-server,
// because a sidecar passes the interest on to its cluster, where it takes more memory than here. The batch
// reader (src/interest/wasm/interest-lines.as) uses the same formula.

import {
  COST_OF_BYTE,
  COST_OF_ROW,
  COST_OF_TOKEN,
  USUAL_BYTES_MAX,
  USUAL_TOKENS_MAX,
} from "../../interest/wasm/interest-layout.ts";
import { DOT } from "../../lib/ascii.ts";
import { type Allowance, Charge } from "./allowance.ts";

export class InterestCharge {
  readonly usual: Charge;
  /** The charge for subjects with more than USUAL_TOKENS_MAX tokens or USUAL_BYTES_MAX bytes. */
  readonly long: Charge;
  #cost = 0;

  constructor(budget: { readonly usualInterest: Allowance; readonly longInterest: Allowance }) {
    this.usual = new Charge(budget.usualInterest);
    this.long = new Charge(budget.longInterest);
  }

  /** @hot Charges for the subject buf[from, to) and a queue group name of `queueBytes` bytes. Returns false
   *  if there is no room. */
  take(buf: Uint8Array, from: number, to: number, queueBytes: number): boolean {
    return this.#chargeOf(buf, from, to, queueBytes).take(this.#cost);
  }

  /** @hot Undoes take(). */
  give(buf: Uint8Array, from: number, to: number, queueBytes: number): void {
    this.#chargeOf(buf, from, to, queueBytes).add(-this.#cost);
  }

  /** Whether the subject or its queue group's name is so long that it is charged to the smaller allowance for
   *  long subjects. */
  isLong(buf: Uint8Array, from: number, to: number, queueBytes: number): boolean {
    return this.#chargeOf(buf, from, to, queueBytes) === this.long;
  }

  clear(): void {
    this.usual.clear();
    this.long.clear();
  }

  /** Clears both charges when a connection closes. Returns a function to call once the connection's interest
   *  has been removed. */
  leave(): () => void {
    const both = [this.usual.leave(), this.long.leave()];
    return () => {
      for (const removed of both) removed();
    };
  }

  /** @hot Returns the charge that the subject belongs to, and stores its cost in #cost. */
  #chargeOf(buf: Uint8Array, from: number, to: number, queueBytes: number): Charge {
    let tokens = 1;
    for (let at = from; at < to; at++) if (buf[at] === DOT) tokens++;
    this.#cost = COST_OF_ROW + tokens * COST_OF_TOKEN + (to - from + queueBytes) * COST_OF_BYTE;
    const isLong = tokens > USUAL_TOKENS_MAX || Math.max(to - from, queueBytes) > USUAL_BYTES_MAX;
    return isLong ? this.long : this.usual;
  }
}
