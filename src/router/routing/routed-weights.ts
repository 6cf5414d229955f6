// Keeps running sums of the interest that routes have sent for one pattern and queue group. A route has a row
// for each cluster of leaf nodes behind it, and a whole fleet may want the same subject. Adding up those rows
// at each change would take quadratic time when the route connects or closes.

import type { RoutingCore } from "./receivers/core.ts";

/** A group gets sums once it has this many rows, and keeps them until its interest has ended. */
const MANY_ROWS = 16;

export interface RoutedSums {
  /** The weights of the other servers' clients, and of their leaf nodes. */
  clients: number;
  leafs: number;
  /** The weights of those leaf nodes by their cluster. */
  readonly byOrigin: Map<string, number>;
}

export class RoutedWeights {
  readonly #groups = new Map<number, RoutedSums>();

  constructor(private readonly core: RoutingCore) {}

  /** Returns undefined for a group whose rows must be added up. */
  of(group: number): Readonly<RoutedSums> | undefined {
    return this.#groups.get(group);
  }

  /** Call it after a route's row was added to the store. */
  added(row: number): void {
    const { store } = this.core;
    const group = store.rowGroup(row);
    if (this.#groups.has(group)) return this.changed(row, store.rowWeight(row));
    if (store.groupCount(group) < MANY_ROWS) return;
    const sums = { clients: 0, leafs: 0, byOrigin: new Map() };
    for (let each = store.groupFirstRow(group); each !== 0; each = store.nextRow(each))
      this.#add(sums, each, store.rowWeight(each));
    if (sums.clients + sums.leafs > 0) this.#groups.set(group, sums);
  }

  /** Call it when the weight of any row has changed, and with its negative weight before it is removed. */
  changed(row: number, change: number): void {
    if (this.#groups.size === 0) return;
    const group = this.core.store.rowGroup(row);
    const sums = this.#groups.get(group);
    if (sums === undefined) return;
    this.#add(sums, row, change);
    if (sums.clients + sums.leafs === 0) this.#groups.delete(group);
  }

  #add(sums: RoutedSums, row: number, change: number): void {
    const origin = this.core.routes.source(this.core.store.rowOwner(row))?.origin ?? "";
    if (origin === "") {
      sums.clients += change;
      return;
    }
    sums.leafs += change;
    const weight = (sums.byOrigin.get(origin) ?? 0) + change;
    if (weight === 0) sums.byOrigin.delete(origin);
    else sums.byOrigin.set(origin, weight);
  }
}
