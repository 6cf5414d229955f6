
import type { SubjectRules } from "../../access/border/rules.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { isPrefixedSpace } from "../../protocol/subject/reserved.ts";

/** Computes how the interest that we advertise to a region must change after the rules have changed. The
 *  sender walks the account twice: first to advertise what the new rules allow, then to withdraw what they no
 *  longer allow. In this order, a subject that stays allowed is covered at all times.
 *
 *  Patterns are Latin-1 strings, with one character per byte. `queue` is 0 for plain interest. */
export class InterestReview {
  /** The earlier rules; the region may still have interest that we advertised under any of them. There are
   *  several if a reload interrupts a review. */
  readonly #earlier: readonly SubjectRules[];
  /** Subscriptions that began under the current rules, as `queue pattern`. They were never advertised under
   *  the earlier rules, so withdrawing them under those rules would reveal their subjects. */
  readonly #newer = new Set<string>();

  /** `hasPlain` says whether the region has received plain interest as well as queue groups. */
  constructor(
    before: SubjectRules,
    private readonly current: SubjectRules,
    private readonly hasPlain: boolean,
    interrupted: InterestReview | undefined,
  ) {
    this.#earlier = interrupted === undefined ? [before] : [...interrupted.#earlier, before];
  }

  /** Returns the patterns that the region must learn for this subscription. */
  toAdvertise(pattern: string, queue: number): string[] {
    if (!this.#concerns(pattern, queue)) return [];
    const earlier = this.#earlier.map((rules) => linesOf(rules, pattern));
    return linesOf(this.current, pattern).filter((line) => !earlier.every((lines) => lines.includes(line)));
  }

  /** Returns the patterns that earlier rules advertise for this subscription, but the current rules do
   *  not. */
  toWithdraw(pattern: string, queue: number): string[] {
    if (!this.#concerns(pattern, queue)) return [];
    const current = linesOf(this.current, pattern);
    const earlier = new Set(this.#earlier.flatMap((rules) => linesOf(rules, pattern)));
    return [...earlier].filter((line) => !current.includes(line));
  }

  /** Call it when a subscription begins or ends. For a subscription that ends, returns the patterns to
   *  withdraw at once, because the walk will no longer find that subscription. */
  changed(added: boolean, pattern: string, queue: number): string[] {
    if (added) this.#newer.add(`${queue} ${pattern}`);
    return added || this.#newer.delete(`${queue} ${pattern}`) ? [] : this.toWithdraw(pattern, queue);
  }

  #concerns(pattern: string, queue: number): boolean {
    return (queue !== 0 || this.hasPlain) && !this.#newer.has(`${queue} ${pattern}`);
  }
}

/** Returns the patterns that a region gets for a subscription under these rules. */
function linesOf(rules: SubjectRules, pattern: string): string[] {
  const bytes = Buffer.from(pattern, "latin1");
  if (isPrefixedSpace(bytes, 0, bytes.length) || !rules.allowsInterest(bytes, 0, bytes.length)) return [];
  const parts = rules.advertisedParts(bytes, 0, bytes.length);
  return parts?.map((part) => latin1TextOf(part, 0, part.length)) ?? [pattern];
}
