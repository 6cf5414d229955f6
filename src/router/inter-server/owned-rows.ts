// Lists the rows of the interest store that belong to one leaf node or route, so that a closed connection can
// remove them without a search. A row's tag in the store is its index in this list.

import type { Interest, SessionCore } from "../../connection/session/core.ts";
import { grown } from "../../lib/grown.ts";

const FIRST_LENGTH = 16;

type RowKey = Omit<Interest, "tag" | "weight">;

export class OwnedRows {
  #rows = new Uint32Array(0);
  count = 0;

  constructor(private readonly core: SessionCore) {}

  /** Adds a row, or changes an existing row's weight. `members` is the weight of a queue group, and is
   *  ignored for plain interest. Returns "full" if the peer already has `countMax` rows, or if the account
   *  has no room for another row. */
  add(key: RowKey, members: number, countMax: number): "new" | "known" | "full" {
    const { core } = this;
    const { account, queue } = key;
    const known = core.store.find(key);
    if (known !== 0) {
      if (queue !== 0) core.interest.changeWeight(known, members);
      return "known";
    }
    if (this.count >= countMax || !core.store.hasRoom(account, core.hasAccount(account))) return "full";
    const row = core.interest.add({ ...key, tag: this.count, weight: queue === 0 ? 1 : members });
    if (row === 0) return "full";
    if (this.count === this.#rows.length) this.#rows = grown(this.#rows, FIRST_LENGTH);
    this.#rows[this.count++] = row;
    return "new";
  }

  /** Removes a row; returns false if there is no such row. The last row of the list fills the gap. */
  remove(key: RowKey): boolean {
    const { store, interest } = this.core;
    const row = store.find(key);
    if (row === 0) return false;
    const tag = store.rowTag(row);
    const last = this.pop();
    this.#rows[tag] = last;
    store.setRowTag(last, tag);
    interest.remove(row);
    return true;
  }

  /** Reports whether the row is in this list. It may have been removed from the store. */
  has(row: number): boolean {
    const tag = this.core.store.rowTag(row);
    return tag < this.count && this.#rows[tag] === row;
  }

  /** Returns the row at `index`, which must be below `count`. */
  at(index: number): number {
    return this.#rows[index]!;
  }

  *[Symbol.iterator](): Generator<number> {
    for (let i = 0; i < this.count; i++) yield this.#rows[i]!;
  }

  /** Takes the last row from the list, but not from the store, and returns it; 0 if there is none. */
  pop(): number {
    return this.count === 0 ? 0 : this.#rows[--this.count]!;
  }
}
