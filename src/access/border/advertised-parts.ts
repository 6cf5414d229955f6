// Tracks the interest that is advertised to a region under an allow list. Such a region must not learn a
// pattern that is wider than the list, such as `*.patients.bob`. Instead it is sent the pattern's *parts*,
// which are its intersections with the list's entries, such as `public.patients.bob`.
//
// Several patterns can have the same part, and the part can also be a subscription itself. A part is
// withdrawn only when none of them needs it. A record for each part would take memory for every subscription
// times every entry. So this class remembers only the *masks* that lead from a part back to its pattern, such
// as "replace the first token with `*`", and looks up the resulting patterns when a subscription ends.

/** The most masks that are remembered for one account. Only entries with many literal tokens allow more. */
const MASKS_MAX = 64;
/** In a mask, the part's token stays as it is. The other characters of a mask are the two wildcards. */
const SAME = "=";

/** One subscription of an account. `queue` is 0 for plain interest. */
export interface AdvertisedPattern {
  readonly account: number;
  readonly queue: number;
  readonly pattern: string;
}

export class AdvertisedParts {
  /** The masks that have been used, by account. */
  readonly #masks = new Map<number, Set<string>>();
  /** The patterns to which no mask leads, by account, queue group and part. That happens beyond MASKS_MAX,
   *  and for a pattern that is so long that whole entries replace it; see PARTS_BYTES_MAX. */
  readonly #unmasked = new Map<string, Set<string>>();

  /** Whether every pattern so far has been advertised unchanged. */
  get isEmpty(): boolean {
    return this.#masks.size === 0;
  }

  /** Records that the pattern needs `part`. */
  add({ account, queue, pattern }: AdvertisedPattern, part: string): void {
    if (part === pattern) return;
    const masks = this.#masks.get(account) ?? new Set();
    this.#masks.set(account, masks);
    const mask = maskOf(pattern, part);
    const hasRoom = masks.size < MASKS_MAX || masks.has(mask);
    if (hasRoom && masked(part, mask) === pattern) masks.add(mask);
    else {
      const key = `${account} ${queue} ${part}`;
      this.#unmasked.set(key, (this.#unmasked.get(key) ?? new Set<string>()).add(pattern));
    }
  }

  /** Returns true if the interest in the part must be withdrawn. The pattern need not have been added.
   *  `needsPart` says whether another pattern has a subscription in the same queue group, with this part. */
  remove(
    { account, queue, pattern }: AdvertisedPattern,
    part: string,
    needsPart: (other: string) => boolean,
  ): boolean {
    const key = `${account} ${queue} ${part}`;
    const unmasked = this.#unmasked.get(key);
    unmasked?.delete(pattern);
    if (unmasked !== undefined && unmasked.size > 0) return false;
    this.#unmasked.delete(key);
    const others = [part, ...Array.from(this.#masks.get(account) ?? [], (mask) => masked(part, mask))];
    return !others.some((other) => other !== pattern && needsPart(other));
  }
}

/** Returns one character for each token of the pattern, up to the last wildcard that the part narrows. */
function maskOf(pattern: string, part: string): string {
  const narrow = part.split(".");
  const marks = pattern
    .split(".", narrow.length)
    .map((token, at) => (token !== narrow[at] && (token === "*" || token === ">") ? token : SAME));
  return marks.slice(0, marks.findLastIndex((mark) => mark !== SAME) + 1).join("");
}

/** Returns the part with the mask's wildcards in place of its own tokens. It splits off only the mask's
 *  tokens, because a part may have thousands, and each withdrawal applies every mask. */
function masked(part: string, mask: string): string {
  const tokens = part.split(".", mask.length);
  const rest = mask.endsWith(">") ? "" : part.slice(tokens.join(".").length);
  return tokens.map((token, at) => (mask[at] === SAME ? token : mask[at])).join(".") + rest;
}
