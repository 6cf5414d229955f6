// Divides a limited capacity fairly among peers, so that no peer can use all of it.

/** Chooses up to `count` items, for which their owners take turns. Each owner's first items are chosen. */
export function chosenInTurns<T>(items: Iterable<T>, count: number, ownerOf: (item: T) => unknown): T[] {
  const ranked = [...Map.groupBy(items, ownerOf).values()].flatMap((own) => [...own.entries()]);
  return ranked
    .sort(([one], [other]) => one - other)
    .slice(0, count)
    .map(([, item]) => item);
}

/** Counts how much of `capacity` each owner uses. Owners are identified by numbers or names that the
 *  caller chooses. */
export class Shares<Owner extends number | string = number> {
  used = 0;
  readonly #amounts = new Map<Owner, number>();

  /** If `capacity` is lowered later, the owners keep what they use. */
  constructor(public capacity: number) {}

  /**
   * Adds to what an owner uses. Returns false if the owner would use more than remains free afterwards. So a
   * single owner gets at most half of the capacity, two get a third each, and an owner that uses little
   * always finds room. Owner 0 is the server itself and may use everything.
   */
  take(owner: Owner, amount: number): boolean {
    const free = this.capacity - this.used - amount;
    const sum = this.of(owner) + amount;
    if (free < 0 || (owner !== 0 && sum > free)) return false;
    this.used += amount;
    this.#amounts.set(owner, sum);
    return true;
  }

  give(owner: Owner, amount: number): void {
    this.used -= amount;
    const sum = this.of(owner) - amount;
    if (sum > 0) this.#amounts.set(owner, sum);
    else this.#amounts.delete(owner);
  }

  /** Returns how much an owner uses. */
  of(owner: Owner): number {
    return this.#amounts.get(owner) ?? 0;
  }

  /** Number of owners that use anything. */
  get owners(): number {
    return this.#amounts.size;
  }
}
