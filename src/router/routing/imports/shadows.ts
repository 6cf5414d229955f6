// Maintains the *shadow* subscriptions of stream imports. A subscription that matches an import gets a second
// row in the exporting account, so that messages there match it and peers receive the interest.

import type { Interest, SessionCore } from "../../../connection/session/core.ts";
import { InterestKind } from "../../../connection/session/kind.ts";
import type { ProtocolSession } from "../../../connection/session/protocol-session.ts";
import { IMPORT_COPIES_BYTES_MAX, PATTERN_BYTES_MAX, TRANSFORM_BYTES_MAX } from "../../../lib/limits.ts";
import { hasRoutingPrefix, isLoopSubject } from "../../../protocol/subject/reserved.ts";
import type { StreamImport } from "./imports.ts";

/** The bit mask of the holders (kinds of subscribers) whose interest a stream import copies to the exporting
 *  account. */
export const SHADOWED: number =
  (1 << InterestKind.Client) | (1 << InterestKind.Spoke) | (1 << InterestKind.Hub);

/** The bit mask of the kinds of subscribers under which shadow rows are stored in the exporting account. */
export const IMPORTERS: number = (1 << InterestKind.Import) | (1 << InterestKind.HubImport);

/** Comparing a pattern with an import may read all of it, but is this many times faster than copying it. So
 *  each comparison in a step counts towards IMPORT_COPIES_BYTES_MAX with this fraction of the pattern. */
const COMPARISONS_PER_COPY = 64;

export interface ShadowCore
  extends Pick<
    SessionCore,
    "accounts" | "cleanup" | "generations" | "interest" | "now" | "queues" | "refusals" | "store"
  > {
  readonly subscriptions: { get(id: number): { readonly session: ProtocolSession } | undefined };
  leaf(id: number): ProtocolSession | undefined;
}

/** The subscription behind a shadow row. */
export interface Shadow {
  readonly import: StreamImport;
  /** The importing account, which is charged for the row's memory and match cost. */
  readonly importer: number;
  /** The kind of subscriber, which is Client, Spoke or Hub. */
  readonly holder: InterestKind;
  /** The subscription's id for a client, or the connection's id for a leaf node. */
  readonly whose: number;
}

/** A shadow row. `bytes` is what it counts towards IMPORT_COPIES_BYTES_MAX. */
interface Copy {
  readonly row: number;
  readonly tag: number;
  readonly bytes: number;
}

/** A change of an account's imports that has not reached all of its subscriptions yet. */
interface Change {
  added: readonly StreamImport[];
  /** The rows that remain to be visited. */
  rows: number[];
  /** The rows that have been removed since they were listed. Their ids may be in use again. */
  readonly ended: Set<number>;
}

export class Shadows {
  /** The shadow rows in exporting accounts, by the original row in the importing account. */
  readonly #copies = new Map<number, readonly Copy[]>();
  readonly #all: (Shadow | undefined)[] = [undefined];
  readonly #free: number[] = [];
  readonly #changes = new Map<number, Change>();

  constructor(private readonly core: ShadowCore) {}

  /** Returns the subscription behind a shadow row, unless its import has been removed. */
  get(tag: number): Shadow | undefined {
    const shadow = this.#all[tag];
    return shadow?.import.isRemoved === true ? undefined : shadow;
  }

  importerOf(tag: number): number {
    return this.#all[tag]!.importer;
  }

  /** The number of shadow rows. */
  get count(): number {
    return this.#all.length - 1 - this.#free.length;
  }

  /** Adds the shadow rows for a row that a client or leaf node has in the importing account. The row must
   *  have none for these imports yet. */
  added(row: number, imports: readonly StreamImport[], interest: Interest): void {
    const { account, buf, from, to, queue } = interest;
    if (isLoopSubject(buf, from, to) || hasRoutingPrefix(buf, from, to)) return;
    const copies = [...(this.#copies.get(row) ?? [])];
    const queueBytes = queue === 0 ? 0 : this.core.queues.bytes(queue).length;
    let room = copies.reduce((left, { bytes }) => left - bytes, IMPORT_COPIES_BYTES_MAX);
    for (const each of imports) {
      room -= (to - from) / COMPARISONS_PER_COPY;
      if (room >= 0 && !each.overlaps(buf, from, to)) continue;
      // The session has checked the room for only one row, but each of thousands of imports may add another.
      if (room < 0 || !this.core.store.hasRoom(account)) {
        this.#refuse(interest, room < 0 ? "IMPORT_COPIES_BYTES_MAX" : "INTEREST_BYTES_MAX");
        break;
      }
      const pattern = each.importedPattern(buf, from, to);
      const bytes = Math.max(to - from, pattern?.length ?? TRANSFORM_BYTES_MAX) + queueBytes;
      room -= bytes;
      if (room < 0 || pattern === null) {
        this.#refuse(interest, room < 0 ? "IMPORT_COPIES_BYTES_MAX" : "TRANSFORM_BYTES_MAX");
        continue;
      }
      const copy = this.#add(each, pattern, interest, bytes);
      if (copy !== null) copies.push(copy);
    }
    if (copies.length > 0) this.#copies.set(row, copies);
  }

  /** Adds one shadow row. Returns null if it is refused. */
  #add(through: StreamImport, pattern: Uint8Array, interest: Interest, bytes: number): Copy | null {
    const { account: importer, holder } = interest;
    const tag = this.#free.pop() ?? this.#all.length;
    this.#all[tag] = { import: through, importer, holder, whose: whoseOf(interest) };
    const as = holder === InterestKind.Hub ? InterestKind.HubImport : InterestKind.Import;
    const there = { account: through.exporter, buf: pattern, from: 0, to: pattern.length };
    const row = this.core.interest.add({ ...interest, ...there, holder: as, tag });
    if (row === 0) {
      this.#release(tag);
      this.#refuse(interest, pattern.length > PATTERN_BYTES_MAX ? "PATTERN_BYTES_MAX" : "max_match_cost");
      return null;
    }
    this.core.store.reassign(through.exporter, importer);
    return { row, tag, bytes };
  }

  /** Reports that a subscription gets no messages from an import, because of the limit named `key`. */
  #refuse(interest: Interest, key: string): void {
    const { core } = this;
    const account = core.accounts.text(interest.account);
    core.refusals.add({ region: "", account, what: "subscriptions to imported streams", key }, core.now());
    const whose = whoseOf(interest);
    const session =
      interest.holder === InterestKind.Client ? core.subscriptions.get(whose)?.session : core.leaf(whose);
    session?.warnOnce(
      `A subscription in account "${account}" misses imported messages, because it exceeds ${key}; ` +
        "use fewer, shorter or narrower subscriptions",
    );
  }

  /** Removes the shadows of a row of this account that is about to be removed. */
  removed(account: number, row: number, isSilent: boolean): void {
    this.#changes.get(account)?.ended.add(row);
    const copies = this.#copies.get(row);
    if (copies === undefined) return;
    this.#copies.delete(row);
    for (const copy of copies) this.#remove(copy, isSilent);
  }

  #remove({ row, tag }: Copy, isSilent: boolean): void {
    const { importer, import: through } = this.#all[tag]!;
    this.core.interest.remove(row, isSilent);
    this.core.store.reassign(importer, through.exporter);
    this.#release(tag);
  }

  #release(tag: number): void {
    this.#all[tag] = undefined;
    this.#free.push(tag);
  }

  weightChanged(row: number, weight: number): void {
    for (const { row: at } of this.#copies.get(row) ?? []) this.core.interest.changeWeight(at, weight);
  }

  /** Gives the account's existing subscriptions shadow rows for the `added` imports, and removes those of
   *  removed imports. The work is the product of subscriptions and imports, so a large change is done in
   *  slices. */
  importsChanged(account: number, added: readonly StreamImport[]): void {
    const rows = this.#rowsOf(account);
    const running = this.#changes.get(account);
    if (running !== undefined) {
      running.added = [...running.added.filter(({ isRemoved }) => !isRemoved), ...added];
      running.rows = rows;
      running.ended.clear();
    } else if (rows.length > 0) {
      const change: Change = { added, rows, ended: new Set() };
      this.#changes.set(account, change);
      this.core.cleanup.inBackground(() => {
        const row = change.rows.pop();
        if (row !== undefined) return change.ended.has(row) ? 0 : this.#update(account, row, change.added);
        this.#changes.delete(account);
        return null;
      });
    }
  }

  /** Applies a change of imports to one row, which an earlier change may already have reached. Returns how
   *  many shadow rows it has added and removed. */
  #update(account: number, row: number, added: readonly StreamImport[]): number {
    const { store } = this.core;
    const before = this.#copies.get(row) ?? [];
    const kept = new Map<StreamImport, Copy>();
    for (const copy of before) {
      const shadow = this.get(copy.tag);
      if (shadow === undefined) this.#remove(copy, false);
      else kept.set(shadow.import, copy);
    }
    if (kept.size > 0) this.#copies.set(row, [...kept.values()]);
    else this.#copies.delete(row);
    const group = store.rowGroup(row);
    const node = store.groupNode(group);
    const buf = new Uint8Array(store.subjectLength(node));
    const missing = added.filter((each) => !kept.has(each));
    this.added(row, missing, {
      account,
      buf,
      from: 0,
      to: store.copySubject(node, buf, 0),
      queue: store.groupQueue(group),
      holder: store.groupClass(group) as InterestKind,
      owner: store.rowOwner(row),
      tag: store.rowTag(row),
      weight: store.rowWeight(row),
    });
    return before.length + (this.#copies.get(row)?.length ?? 0) - 2 * kept.size;
  }

  /** Returns the account's subscriptions of the kinds that stream imports copy into the exporting account.
   *  Those with shadow rows come last, and so are updated first: until then, they miss the messages of an
   *  import that was replaced by a similar one. */
  #rowsOf(account: number): number[] {
    const { store } = this.core;
    const plain: number[] = [];
    const copied: number[] = [];
    using cursor = store.cursor(account);
    for (let node = cursor.next(); node !== 0; node = cursor.next()) {
      for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
        if ((SHADOWED & (1 << store.groupClass(group))) === 0) continue;
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
          (this.#copies.has(row) ? copied : plain).push(row);
      }
    }
    return plain.concat(copied);
  }
}

/** See Shadow.whose. */
function whoseOf({ holder, tag, owner }: Interest): number {
  return holder === InterestKind.Client ? tag : owner;
}
