// Virtual clock with a heap of scheduled events. Simulated time passes as fast as the events can be
// processed.

import type { Clock, Millis } from "../../src/lib/clock.ts";

/** Not 0, so that code which never reads the clock is noticed. */
const EPOCH: Millis = 1_000_000;

interface Planned {
  readonly at: Millis;
  readonly order: number;
  run: () => void;
}

/** Events for the same time run in the order in which they were scheduled. */
export class VirtualClock implements Clock {
  /** The wall clock may be changed, and continues while a machine is suspended. */
  dateAhead: Millis = 0;
  readonly #heap: Planned[] = [];
  #now: Millis = EPOCH;
  #order = 0;

  now(): Millis {
    return this.#now;
  }

  ahead(): Millis {
    return this.dateAhead;
  }

  /** Schedules an event; a time in the past means now. Returns a function that cancels it. */
  at(when: Millis, run: () => void): () => void {
    const heap = this.#heap;
    const planned = { at: Math.max(when, this.#now), order: this.#order++, run };
    heap.push(planned);
    let child = heap.length - 1;
    while (child > 0) {
      const parent = (child - 1) >> 1;
      if (!before(heap[child]!, heap[parent]!)) break;
      this.#swap(child, parent);
      child = parent;
    }
    return () => {
      planned.run = () => {};
    };
  }

  after(millis: Millis, run: () => void): () => void {
    return this.at(this.#now + millis, run);
  }

  /** Runs all events up to `end`, including those scheduled meanwhile, then sets the time to `end`. */
  runUntil(end: Millis): void {
    for (let next = this.#heap[0]; next !== undefined && next.at <= end; next = this.#heap[0]) {
      this.#shift();
      this.#now = next.at;
      next.run();
    }
    this.#now = end;
  }

  #shift(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    heap[0] = last;
    for (let parent = 0; ;) {
      let least = parent;
      for (let child = parent * 2 + 1; child <= parent * 2 + 2; child++) {
        if (child < heap.length && before(heap[child]!, heap[least]!)) least = child;
      }
      if (least === parent) return;
      this.#swap(parent, least);
      parent = least;
    }
  }

  #swap(a: number, b: number): void {
    const kept = this.#heap[a]!;
    this.#heap[a] = this.#heap[b]!;
    this.#heap[b] = kept;
  }
}

function before(a: Planned, b: Planned): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
