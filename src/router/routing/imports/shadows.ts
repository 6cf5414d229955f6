// Maintains the *shadow* subscriptions of stream imports. A subscription that matches an import gets a second
// row in the exporting account, so that messages there match it and peers receive the interest.

import type { Interest, SharedInterest } from "../../../connection/session/core.ts";
import { InterestKind } from "../../../connection/session/kind.ts";
import type { InterestStore } from "../../../interest/store.ts";
import { hasRoutingPrefix, isLoopSubject } from "../../../protocol/subject/reserved.ts";
import type { StreamImport } from "./imports.ts";

/** The bit mask of the holders (kinds of subscribers) whose interest a stream import copies to the exporting
 *  account. */
export const SHADOWED: number =
  (1 << InterestKind.Client) | (1 << InterestKind.Spoke) | (1 << InterestKind.Hub);

/** The bit mask of the kinds of subscribers under which shadow rows are stored in the exporting account. */
export const IMPORTERS: number = (1 << InterestKind.Import) | (1 << InterestKind.HubImport);

/** The subscription behind a shadow row. */
export interface Shadow {
  readonly import: StreamImport;
  /** The kind of subscriber, which is Client, Spoke or Hub. */
  readonly holder: InterestKind;
  /** The subscription's id for a client, or the connection's id for a leaf node. */
  readonly whose: number;
}

export class Shadows {
  /** The shadow rows in exporting accounts, by the original row in the importing account. */
  readonly #rows = new Map<number, { readonly row: number; readonly tag: number }[]>();
  readonly #all: (Shadow | undefined)[] = [undefined];
  readonly #free: number[] = [];

  constructor(
    private readonly interest: SharedInterest,
    private readonly store: InterestStore,
  ) {}

  get(tag: number): Shadow | undefined {
    return this.#all[tag];
  }

  /** The number of shadow rows. */
  get count(): number {
    return this.#all.length - 1 - this.#free.length;
  }

  /** Adds the shadow rows for a row that a client or leaf node has added in the importing account. */
  added(row: number, imports: readonly StreamImport[], interest: Interest): void {
    const { buf, from, to, holder, owner } = interest;
    if (isLoopSubject(buf, from, to) || hasRoutingPrefix(buf, from, to)) return;
    const made: { row: number; tag: number }[] = [];
    for (const each of imports) {
      // The session has checked the room for only one row, but each of thousands of imports may add another.
      const wanted = this.store.hasRoom(each.exporter) ? each.importedPattern(buf, from, to) : null;
      if (wanted === null) continue;
      const shadow = { import: each, holder, whose: holder === InterestKind.Client ? interest.tag : owner };
      const tag = this.#free.pop() ?? this.#all.length;
      this.#all[tag] = shadow;
      const as = holder === InterestKind.Hub ? InterestKind.HubImport : InterestKind.Import;
      const pattern = { account: each.exporter, buf: wanted, from: 0, to: wanted.length };
      const added = this.interest.add({ ...interest, ...pattern, holder: as, tag });
      if (added === 0) this.#release(tag);
      else made.push({ row: added, tag });
    }
    if (made.length > 0) this.#rows.set(row, made);
  }

  /** Removes the shadows of a row that is about to be removed. */
  removed(row: number, isSilent = false): void {
    const made = this.#rows.get(row);
    if (made === undefined) return;
    this.#rows.delete(row);
    for (const { row: at, tag } of made) {
      this.interest.remove(at, isSilent);
      this.#release(tag);
    }
  }

  #release(tag: number): void {
    this.#all[tag] = undefined;
    this.#free.push(tag);
  }

  weightChanged(row: number, weight: number): void {
    for (const { row: at } of this.#rows.get(row) ?? []) this.interest.changeWeight(at, weight);
  }
}
