// Shares limited resources between source addresses, so that one busy address delays only itself. FairQueue
// divides a bounded queue between them, and FairShare divides a fixed number of slots.

export class FairQueue<T> {
  readonly #waiting = new Map<string, T[]>();
  #size = 0;

  /** `max` is the maximum number of queued items. */
  constructor(private readonly max: number) {}

  /** Adds an item. If the queue is full, removes and returns the newest item of the address with the most
   *  items, which may be `item` itself; else returns null. */
  push(ip: string, item: T): T | null {
    const source = networkOf(ip);
    const own = this.#waiting.get(source);
    if (own === undefined) this.#waiting.set(source, [item]);
    else own.push(item);
    if (++this.#size <= this.max) return null;
    let longest = this.#waiting.get(source)!;
    for (const items of this.#waiting.values()) if (items.length > longest.length) longest = items;
    this.#size--;
    return longest.pop()!;
  }

  /** Removes and returns the oldest item of the next address. The addresses rotate. */
  shift(): T | undefined {
    for (const [source, items] of this.#waiting) {
      this.#waiting.delete(source);
      const item = items.shift();
      if (items.length > 0) this.#waiting.set(source, items);
      if (item === undefined) continue;
      this.#size--;
      return item;
    }
    return undefined;
  }
}

/** Returns an IPv4 address unchanged, and the /64 network of an IPv6 address, because one host usually has a
 *  whole /64. */
export function networkOf(ip: string): string {
  if (!ip.includes(":")) return ip;
  const [head = "", tail] = ip.split("::");
  const groups = head === "" ? [] : head.split(":");
  const rest = tail === undefined || tail === "" ? [] : tail.split(":");
  if (tail !== undefined) while (groups.length + rest.length < 8) groups.push("0");
  return [...groups, ...rest].slice(0, 4).join(":");
}

export class FairShare {
  readonly #taken = new Map<string, number>();
  #free: number;

  constructor(max: number) {
    this.#free = max;
  }

  /** Takes `count` slots, which the caller must give back. Returns false if they are not free, or if this
   *  address already holds at least as many slots as are still free. */
  take(ip: string, count = 1): boolean {
    const source = networkOf(ip);
    const taken = this.#taken.get(source) ?? 0;
    if (taken >= this.#free || count > this.#free) return false;
    this.#free -= count;
    this.#taken.set(source, taken + count);
    return true;
  }

  giveBack(ip: string, count = 1): void {
    const source = networkOf(ip);
    const taken = this.#taken.get(source)! - count;
    this.#free += count;
    if (taken === 0) this.#taken.delete(source);
    else this.#taken.set(source, taken);
  }
}
