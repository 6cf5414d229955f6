// A round-robin queue of work that waits for a later turn. All connections of one region share a single
// position in the queue, called a *place*. Every other connection has a place of its own. So a region gains
// no time by opening more connections.

/** The pseudo-region of all gateway connections that have not logged in. They share one place, so thousands
 *  of them delay an open link no more than one does. No real region has this name. */
export const UNKNOWN_REGION = "";

export class TurnQueue<Item extends object> {
  /** The items of each place. The key is the region, or the item itself if it has no region. The places, and
   *  the items within each place, are ordered with the longest wait first. */
  readonly #places = new Map<string | Item, Set<Item>>();
  readonly #placeOf = new Map<Item, string | Item>();

  /** The number of items. */
  get size(): number {
    return this.#placeOf.size;
  }

  has(item: Item): boolean {
    return this.#placeOf.has(item);
  }

  /** Adds an item behind the other items of its region. An item that is already queued keeps its position. */
  add(item: Item, region: string | null): void {
    if (this.has(item)) return;
    const place = region ?? item;
    this.#placeOf.set(item, place);
    this.#places.set(place, (this.#places.get(place) ?? new Set<Item>()).add(item));
  }

  /** Removes an item that has been served. The other items of its region go to the end of the queue. */
  served(item: Item): void {
    const place = this.#placeOf.get(item);
    if (place === undefined) return;
    const items = this.#places.get(place)!;
    this.#placeOf.delete(item);
    this.#places.delete(place);
    items.delete(item);
    if (items.size > 0) this.#places.set(place, items);
  }

  /** The next item to serve, or undefined if the queue is empty. */
  get first(): Item | undefined {
    return this.#places.values().next().value?.values().next().value;
  }

  /** Yields all items in order. A region's items are adjacent. */
  *[Symbol.iterator](): Generator<Item, void> {
    for (const items of this.#places.values()) yield* items;
  }
}
