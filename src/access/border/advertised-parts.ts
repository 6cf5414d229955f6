// Tracks the interest that is advertised to a region under an allow list. Such a region must not learn a
// pattern that is wider than the list, such as `*.patients.bob`. Instead it is sent the pattern's *parts*,
// which are its intersections with the list's entries, such as `public.patients.bob`.
//
// Several patterns can have the same part, and the part can also be a subscription itself. This class
// therefore records which patterns still need each part.

export class AdvertisedParts {
  /** For each advertised part, the patterns that need it. Only parts of a wider pattern have an entry. */
  readonly #patterns = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#patterns.size === 0;
  }

  /** Records that `pattern` needs `part`. `scope` names the account and the queue group. `isSubscribed` says
   *  whether the part itself has a subscription in that scope. */
  add(scope: string, part: string, pattern: string, isSubscribed: () => boolean): void {
    const key = `${scope} ${part}`;
    const patterns = this.#patterns.get(key);
    if (patterns !== undefined) patterns.add(pattern);
    else if (pattern !== part) this.#patterns.set(key, new Set(isSubscribed() ? [pattern, part] : [pattern]));
  }

  /** Returns true if the interest in the part must be withdrawn. The pattern need not have been added. */
  remove(scope: string, part: string, pattern: string): boolean {
    const key = `${scope} ${part}`;
    const patterns = this.#patterns.get(key);
    if (patterns === undefined) return pattern === part;
    patterns.delete(pattern);
    if (patterns.size === (patterns.has(part) ? 1 : 0)) this.#patterns.delete(key);
    return patterns.size === 0;
  }
}
