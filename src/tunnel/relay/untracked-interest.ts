// The subscriptions of one connection for which there was no room. A fingerprint of fixed size stands in for
// them, which is enough to tell when the remote server has withdrawn them all. A repeated RS+ or an unmatched
// RS- can only keep the set from becoming empty, which is the safe side.

import { keyedHash } from "../../lib/keyed-hash.ts";
import type { Frame } from "../../protocol/frame.ts";

export class UntrackedInterest {
  #count = 0;
  /** The sum of the subscriptions' hashes, modulo 2^32. */
  #sum = 0;

  constructor(private readonly seed: number) {}

  get isEmpty(): boolean {
    return this.#count === 0 && this.#sum === 0;
  }

  /** The RS+ in the frame could not be stored. */
  add(frame: Frame): void {
    this.#count++;
    this.#sum = (this.#sum + this.#hashOf(frame)) | 0;
  }

  /** The RS- in the frame matches no stored subscription. */
  remove(frame: Frame): void {
    if (this.isEmpty) return;
    this.#count--;
    this.#sum = (this.#sum - this.#hashOf(frame)) | 0;
  }

  /** Hashes the account, the subject and the queue group. */
  #hashOf({ buf, accountFrom, subjectTo, queuesTo }: Frame): number {
    return keyedHash(this.seed, ~this.seed, buf, accountFrom, Math.max(subjectTo, queuesTo));
  }
}
