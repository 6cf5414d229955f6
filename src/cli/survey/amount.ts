// Defines an amount of traffic as nats-server counts it, in messages and payload bytes. It also has the
// survey's arithmetic on amounts, including the search for the candidates that best explain a measured rate.

/** A count or a rate. `bytes` includes headers, but no control line. */
export interface Amount {
  readonly messages: number;
  readonly bytes: number;
}

export const NOTHING: Amount = { messages: 0, bytes: 0 };

/** bestFit() tries every subset of this many candidates. */
export const CANDIDATES_MAX = 8;

/** The error added to a fit that uses fractions of candidates. A fraction can match any rate, so without this
 *  penalty it would always beat a fit of whole candidates. */
const PARTIAL_ERROR = 0.25;

/** Returns `a` + `factor` × `b`, and 0 for what would be negative. */
export function plus(a: Amount, b: Amount, factor = 1): Amount {
  return {
    messages: Math.max(0, a.messages + factor * b.messages),
    bytes: Math.max(0, a.bytes + factor * b.bytes),
  };
}

export function times(amount: Amount, factor: number): Amount {
  return plus(NOTHING, amount, factor);
}

export function total(amounts: readonly Amount[]): Amount {
  return amounts.reduce((sum, each) => plus(sum, each), NOTHING);
}

export function sumOf<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((sum, item) => sum + of(item), 0);
}

/** Returns the amount's bytes plus a typical control line per message, as one figure for comparing
 *  amounts. */
export function weightOf({ messages, bytes }: Amount): number {
  return bytes + 40 * messages;
}

/** Whether the messages of two amounts have about the same size. */
export function hasSameSize(a: Amount, b: Amount): boolean {
  return Math.abs(weightOf(a) / a.messages / (weightOf(b) / b.messages) - 1) < 0.25;
}

/** Sorts the busiest first. */
export function byWeight(a: { readonly rate: Amount }, b: { readonly rate: Amount }): number {
  return weightOf(b.rate) - weightOf(a.rate);
}

type Rated = { readonly rate: Amount };

/** Returns the subset of candidates whose total rate is closest to `target`, in messages and in bytes. The
 *  survey has to infer this, because nats-server counts what a subscription or consumer receives and what
 *  crosses a gateway, but not how the two overlap. */
export function bestFit<T extends Rated>(candidates: readonly T[], target: Amount): T[] {
  return closest(subsetsOf(candidates, target), (subset) => errorOf(subset, target));
}

/** Like bestFit(), but a candidate may also count with a fraction of its rate. For example, if a subject is
 *  published on both sides of a link, only some of its messages cross. `whole` has the candidates that count
 *  fully. `partial` has none, one or all of the others, scaled down to the rate that is still unexplained.
 *  Their message size must match that of the unexplained traffic. */
export function bestPartialFit<T extends Rated>(
  candidates: readonly T[],
  target: Amount,
): { readonly whole: T[]; readonly partial: T[] } {
  const fits = subsetsOf(candidates, target).flatMap((whole) => {
    const rest = plus(target, rateOf(whole), -1);
    const others = candidates.filter((each) => !whole.includes(each));
    const partials = [others, ...others.map((each) => [each])]
      .filter((group) => hasSameSize(rateOf(group), rest) && weightOf(rateOf(group)) > weightOf(rest))
      .map((group) => {
        const share = weightOf(rest) / weightOf(rateOf(group));
        return group.map((each) => ({ ...each, rate: times(each.rate, share) }));
      });
    return [[], ...partials].map((partial) => ({ whole, partial }));
  });
  return closest(
    fits,
    ({ whole, partial }) =>
      errorOf([...whole, ...partial], target) + (partial.length > 0 ? PARTIAL_ERROR : 0),
  );
}

/** Returns all subsets of the largest candidates that may fit into `target`, the empty one first. */
function subsetsOf<T extends Rated>(candidates: readonly T[], target: Amount): T[][] {
  const largest = candidates
    .filter(({ rate }) => rate.messages > 0 && weightOf(rate) <= 1.5 * weightOf(target))
    .toSorted(byWeight)
    .slice(0, CANDIDATES_MAX);
  return Array.from({ length: 2 ** largest.length }, (_, bits) =>
    largest.filter((_, at) => (bits >> at) & 1),
  );
}

function rateOf(candidates: readonly Rated[]): Amount {
  return total(candidates.map(({ rate }) => rate));
}

function errorOf(subset: readonly Rated[], target: Amount): number {
  const sum = rateOf(subset);
  return Math.abs(sum.messages / target.messages - 1) + Math.abs(weightOf(sum) / weightOf(target) - 1);
}

function closest<Fit>(fits: readonly Fit[], error: (fit: Fit) => number): Fit {
  return fits.reduce((best, fit) => (error(fit) < error(best) ? fit : best));
}
