// A region under an allow list does not learn a pattern that is wider than the list, such as
// `*.patients.bob`. It gets the parts that the list contains, such as `public.patients.bob`. Several patterns
// can have the same part, and the part can be a subscription too, so this records which of them still need
// its line.

export class AdvertisedParts {
  /** The patterns that need each line. Only a line that a wider pattern needs has an entry. */
  readonly #patterns = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#patterns.size === 0;
  }

  /** `scope` names account and queue group. `isSubscribed` says whether the part itself is wanted there. */
  add(scope: string, part: string, pattern: string, isSubscribed: () => boolean): void {
    const key = `${scope} ${part}`;
    const patterns = this.#patterns.get(key);
    if (patterns !== undefined) patterns.add(pattern);
    else if (pattern !== part) this.#patterns.set(key, new Set(isSubscribed() ? [pattern, part] : [pattern]));
  }

  /** Returns true if the line of the part must be withdrawn. The pattern need not have been added. */
  remove(scope: string, part: string, pattern: string): boolean {
    const key = `${scope} ${part}`;
    const patterns = this.#patterns.get(key);
    if (patterns === undefined) return pattern === part;
    patterns.delete(pattern);
    if (patterns.size === (patterns.has(part) ? 1 : 0)) this.#patterns.delete(key);
    return patterns.size === 0;
  }
}
