// Map for state that peers create, with a maximum number of entries and bytes, ordered by age.

/** Average size of an entry that the byte limit allows for. */
const USUAL_BYTES = 256;

/** The order is a list of its own: a new iterator of a Map first steps over all deleted entries. */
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

  /** Adds or replaces an entry and makes it the newest. */
  set(key: K, value: V): void {
    this.delete(key);
    const entry = { key, value, older: this.#newest, newer: null };
    if (this.#newest === null) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
    this.#entries.set(key, entry);
    this.#bytes += this.bytesOf(key, value);
  }

  delete(key: K): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    const { older, newer } = entry;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    // A dead entry that the collector has not seen yet would keep all later ones.
    entry.older = entry.newer = null;
    this.#bytes -= this.bytesOf(key, entry.value);
    return this.#entries.delete(key);
  }

  /** Removes the oldest entry for as long as `isDue` returns true for it. */
  dropWhile(isDue: (value: V, key: K) => boolean): void {
    for (let entry = this.#oldest; entry !== null && isDue(entry.value, entry.key); entry = this.#oldest)
      this.delete(entry.key);
  }

  *values(): Iterable<V> {
    for (const { value } of this.#entries.values()) yield value;
  }
}
