// A map for state that peers create. It is ordered by age, and has limits on its entries and its bytes.

/** Assumed average size of an entry in bytes. The map's byte limit is its capacity times this size. */
const USUAL_BYTES = 256;

/** An entry in a linked list ordered by age. The Map's own order is too slow for finding the oldest entry,
 *  because each new iterator first steps over all deleted entries. */
interface Entry<K, V> {
  readonly key: K;
  readonly value: V;
  older: Entry<K, V> | null;
  newer: Entry<K, V> | null;
}

/** The map never removes an entry on its own. When it is full, the caller decides what to remove. */
export class AgedMap<K, V> {
  readonly #entries = new Map<K, Entry<K, V>>();
  #oldest: Entry<K, V> | null = null;
  #newest: Entry<K, V> | null = null;
  /** Total size of all entries. */
  #bytes = 0;

  /** `bytesOf` must return the same size for an entry as long as the entry is in the map. */
  constructor(
    readonly capacity: number,
    private readonly bytesOf: (key: K, value: V) => number,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  get oldest(): V | undefined {
    return this.#oldest?.value;
  }

  /** Reports whether another entry of this size fits. */
  hasRoom(bytes: number): boolean {
    return this.size < this.capacity && this.#bytes + bytes <= this.capacity * USUAL_BYTES;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key)?.value;
  }

  /**
   * Adds or replaces an entry and makes it the newest. To replace an entry, do not delete it first: a Map
   * keeps deleted keys in their hash chain until it is rebuilt, so each repetition would be slower.
   */
  set(key: K, value: V): void {
    this.#unlink(key);
    const entry = { key, value, older: this.#newest, newer: null };
    if (this.#newest === null) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
    this.#entries.set(key, entry);
    this.#bytes += this.bytesOf(key, value);
  }

  delete(key: K): boolean {
    return this.#unlink(key) && this.#entries.delete(key);
  }

  /** Takes the key's entry out of the list, but not out of the Map. Returns false if there is no entry. */
  #unlink(key: K): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    const { older, newer } = entry;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    // Clear the links: a deleted entry that is not collected yet would otherwise keep all newer entries
    // alive.
    entry.older = entry.newer = null;
    this.#bytes -= this.bytesOf(key, entry.value);
    return true;
  }

  /** Removes the oldest entry for as long as `isDue` returns true for it. */
  dropWhile(isDue: (value: V, key: K) => boolean): void {
    for (let entry = this.#oldest; entry !== null && isDue(entry.value, entry.key); entry = this.#oldest)
      this.delete(entry.key);
  }

  /** Yields the values in no particular order. */
  *values(): Iterable<V> {
    for (const { value } of this.#entries.values()) yield value;
  }
}
