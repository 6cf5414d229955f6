// Queue with a fixed capacity. The caller decides what happens when it is full.

import { assert } from "./assert.ts";

/** First in, first out, with at most `capacity` items. */
export class Ring<T> {
  readonly #items: (T | undefined)[];
  #first = 0;
  #length = 0;

  constructor(readonly capacity: number) {
    this.#items = new Array<T | undefined>(capacity).fill(undefined);
  }

  get length(): number {
    return this.#length;
  }

  get isFull(): boolean {
    return this.#length === this.capacity;
  }

  /** Adds an item at the end. Throws a failed assertion when the queue is full: check `isFull` first. */
  push(item: T): void {
    assert(this.#length < this.capacity, "only a ring with room is pushed");
    this.#items[(this.#first + this.#length) % this.capacity] = item;
    this.#length++;
  }

  /** Adds an item at the end. Removes the oldest one when the queue is full. */
  pushOver(item: T): void {
    this.#items[(this.#first + this.#length) % this.capacity] = item;
    if (this.#length < this.capacity) this.#length++;
    else this.#first = (this.#first + 1) % this.capacity;
  }

  peek(): T | undefined {
    return this.#length === 0 ? undefined : this.#items[this.#first];
  }

  shift(): T | undefined {
    if (this.#length === 0) return undefined;
    const item = this.#items[this.#first];
    this.#items[this.#first] = undefined;
    this.#first = (this.#first + 1) % this.capacity;
    this.#length--;
    return item;
  }

  /** Returns the items, oldest first. */
  toArray(): T[] {
    const out: T[] = [];
    for (let i = 0; i < this.#length; i++) out.push(this.#items[(this.#first + i) % this.capacity] as T);
    return out;
  }
}
