// Holds the imports and subject mappings of all accounts, and the interest rows that advertise them. An
// account that has neither uses no memory here.

import type { SharedInterest } from "../../../connection/session/core.ts";
import { InterestKind } from "../../../connection/session/kind.ts";
import type { InterestStore } from "../../../interest/store.ts";
import type { NameTable } from "../../../lib/intern.ts";
import { Mapping, ServiceImport, StreamImport } from "./imports.ts";
import { INTEREST_ONLY, internalInterest } from "./internal-interest.ts";
import type { ImportOptions } from "./options.ts";
import { SHADOWED, Shadows } from "./shadows.ts";

interface Account {
  readonly options: ImportOptions;
  readonly rows: readonly number[];
  readonly tags: readonly number[];
}

export class ImportTable {
  readonly shadows: Shadows;
  readonly #accounts = new Map<number, Account>();
  readonly #streams = new Map<number, readonly StreamImport[]>();
  readonly #mappings = new Map<number, readonly Mapping[]>();
  readonly #services: (ServiceImport | undefined)[] = [undefined];
  readonly #free: number[] = [];

  constructor(
    private readonly accounts: NameTable,
    private readonly store: InterestStore,
    private readonly interest: SharedInterest,
    readonly cluster: string,
  ) {
    this.shadows = new Shadows(interest, store);
  }

  /** Returns the streams that an account imports. */
  streamsOf(account: number): readonly StreamImport[] | undefined {
    return this.#streams.size === 0 ? undefined : this.#streams.get(account);
  }

  hasMappings(account: number): boolean {
    return this.#mappings.size > 0 && this.#mappings.has(account);
  }

  /** Returns the mapping that applies to this literal subject, if there is one. */
  mappingOf(account: number, buf: Uint8Array, from: number, to: number): Mapping | undefined {
    if (this.#mappings.size === 0) return undefined;
    return this.#mappings.get(account)?.find((mapping) => mapping.takes(buf, from, to));
  }

  service(tag: number): ServiceImport | undefined {
    return this.#services[tag];
  }

  /** Replaces the options of all accounts. Accounts whose options are unchanged are not affected. */
  replace(all: readonly ImportOptions[]): void {
    const kept = new Set<number>();
    for (const options of all) {
      kept.add(this.accounts.intern(options.account));
      this.set(options);
    }
    for (const [account, { options }] of this.#accounts) {
      if (!kept.has(account)) this.set({ ...options, streams: [], services: [], mappings: [] });
    }
  }

  /** Sets the imports and mappings of one account. */
  set(options: ImportOptions): void {
    const account = this.accounts.intern(options.account);
    const before = this.#accounts.get(account);
    if (account === 0 || (before !== undefined && isSame(before.options, options))) return;
    if (before !== undefined) this.#removeRows(before);
    const { services, streams, mappings } = options;
    const rows: number[] = [];
    const tags: number[] = [];
    for (const each of services) {
      const service = new ServiceImport(account, this.accounts.intern(each.account), each);
      const tag = this.#free.pop() ?? this.#services.length;
      this.#services[tag] = service;
      tags.push(tag);
      rows.push(this.#row(account, service.local, tag));
    }
    const mapped = mappings.map((each) => new Mapping(each, this.cluster));
    mapped.sort((a, b) => Number(b.isLiteral) - Number(a.isLiteral));
    for (const { source } of mapped) rows.push(this.#row(account, source, INTEREST_ONLY));
    this.#accounts.set(account, { options, rows, tags });
    setOrDelete(this.#mappings, account, mapped);
    const compiled = streams.map((each) => new StreamImport(this.accounts.intern(each.account), each));
    this.#changeStreams(account, compiled);
  }

  #row(account: number, pattern: Uint8Array, tag: number): number {
    return this.interest.add(internalInterest(account, pattern, InterestKind.Service, tag));
  }

  #removeRows({ rows, tags }: Account): void {
    for (const row of rows) if (row !== 0) this.interest.remove(row);
    for (const tag of tags) {
      this.#services[tag] = undefined;
      this.#free.push(tag);
    }
  }

  /** Applies new stream imports to the account's existing subscriptions, by replacing their copies (shadow
   *  rows) in the exporting accounts. */
  #changeStreams(account: number, streams: readonly StreamImport[]): void {
    const had = this.#streams.has(account);
    setOrDelete(this.#streams, account, streams);
    if (!had && streams.length === 0) return;
    const { store, shadows } = this;
    const rows = this.#rowsOf(account);
    for (const row of rows) if (had) shadows.removed(row);
    for (const row of rows) {
      const group = store.rowGroup(row);
      const node = store.groupNode(group);
      const buf = new Uint8Array(store.subjectLength(node));
      shadows.added(row, streams, {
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
    }
  }

  /** Returns the account's subscriptions of the kinds that stream imports copy into the exporting account.
   *  They are collected first, because adding the copies would change the store during the iteration. */
  #rowsOf(account: number): number[] {
    const { store } = this;
    const rows: number[] = [];
    const cursor = store.cursor(account);
    for (let node = cursor.next(); node !== 0; node = cursor.next()) {
      for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
        if ((SHADOWED & (1 << store.groupClass(group))) === 0) continue;
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) rows.push(row);
      }
    }
    cursor.close();
    return rows;
  }
}

function setOrDelete<V>(map: Map<number, readonly V[]>, key: number, values: readonly V[]): void {
  if (values.length > 0) map.set(key, values);
  else map.delete(key);
}

function isSame(a: ImportOptions, b: ImportOptions): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
