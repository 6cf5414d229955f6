// Messages and their payload bytes, as nats-server counts them, and the arithmetic that a survey needs.

/** A count or a rate. `bytes` includes headers, but no protocol line. */
export interface Amount {
  readonly messages: number;
  readonly bytes: number;
}

export const NOTHING: Amount = { messages: 0, bytes: 0 };

/** bestFit() tries every subset of this many candidates. */
export const CANDIDATES_MAX = 8;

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

/** One figure to compare amounts: their bytes with a typical protocol line. */
export function weightOf({ messages, bytes }: Amount): number {
  return bytes + 40 * messages;
}

/** Sorts the busiest first. */
export function byWeight(a: { readonly rate: Amount }, b: { readonly rate: Amount }): number {
  return weightOf(b.rate) - weightOf(a.rate);
}

/**
 * Returns the candidates whose rates together come closest to `target`, in messages and in bytes.
 * nats-server counts what a subscription or a consumer gets, and what crosses, but not how the two overlap.
 */
export function bestFit<T extends { readonly rate: Amount }>(candidates: readonly T[], target: Amount): T[] {
  const largest = candidates
    .filter(({ rate }) => rate.messages > 0 && weightOf(rate) <= 1.5 * weightOf(target))
    .toSorted(byWeight)
    .slice(0, CANDIDATES_MAX);
  const errorOf = (subset: readonly T[]): number => {
    const sum = total(subset.map(({ rate }) => rate));
    return Math.abs(sum.messages / target.messages - 1) + Math.abs(weightOf(sum) / weightOf(target) - 1);
  };
  let best: T[] = [];
  for (let bits = 1; bits < 2 ** largest.length; bits++) {
    const subset = largest.filter((_, at) => (bits >> at) & 1);
    if (errorOf(subset) < errorOf(best)) best = subset;
  }
  return best;
}
