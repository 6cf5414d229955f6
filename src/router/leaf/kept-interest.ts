
import { latin1TextOf } from "../../lib/bytes.ts";
import { KEPT_INTEREST_BYTES_MAX } from "../../lib/limits.ts";
import type { LeafInterestLine } from "./remote-interest.ts";

/** Estimated memory of an entry in bytes, excluding its text. */
const ENTRY_BYTES = 64;

/** Holds a hub's interest outside the interest store, where it attracts no messages and is not advertised to
 *  any peer. A hub advertises its interest only once, so a standby keeps it here until it takes over. */
export class KeptInterest {
  /** The weight of each line, keyed by `subject queue`. */
  readonly #weights = new Map<string, number>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#weights.size === 0;
  }

  has(line: LeafInterestLine): boolean {
    return this.#weights.has(keyOf(line));
  }

  /** Returns false if there is no room. */
  add(line: LeafInterestLine): boolean {
    const key = keyOf(line);
    if (!this.#weights.has(key)) {
      if (this.#bytes >= KEPT_INTEREST_BYTES_MAX) return false;
      this.#bytes += key.length + ENTRY_BYTES;
    }
    this.#weights.set(key, line.weight);
    return true;
  }

  remove(line: LeafInterestLine): void {
    if (!this.isEmpty) this.#delete(keyOf(line));
  }

  /** Removes and yields the lines one by one. Other lines may be removed between two steps. */
  *take(): Generator<LeafInterestLine, void> {
    for (const [key, weight] of this.#weights) {
      this.#delete(key);
      const subjectTo = key.indexOf(" ");
      const buf = Buffer.from(key, "latin1");
      yield { buf, subjectFrom: 0, subjectTo, queuesFrom: subjectTo + 1, queuesTo: key.length, weight };
    }
  }

  clear(): void {
    this.#weights.clear();
    this.#bytes = 0;
  }

  #delete(key: string): void {
    if (this.#weights.delete(key)) this.#bytes -= key.length + ENTRY_BYTES;
  }
}

function keyOf({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: LeafInterestLine): string {
  return `${latin1TextOf(buf, subjectFrom, subjectTo)} ${latin1TextOf(buf, queuesFrom, queuesTo)}`;
}
