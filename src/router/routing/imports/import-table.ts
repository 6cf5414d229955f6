// Holds the imports and subject mappings of all accounts, and the interest rows that advertise them. An
// account that has neither uses no memory here.

import { InterestKind } from "../../../connection/session/kind.ts";
import { Mapping, ServiceImport, StreamImport } from "./imports.ts";
import { INTEREST_ONLY, internalInterest } from "./internal-interest.ts";
import type { ImportOptions, StreamImportOptions } from "./options.ts";
import { type ShadowCore, Shadows } from "./shadows.ts";

interface Account {
  readonly options: ImportOptions;
  readonly rows: readonly number[];
  readonly tags: readonly number[];
  /** The stream imports, by the JSON of their options. */
  readonly streams: ReadonlyMap<string, StreamImport>;
}

export class ImportTable {
  readonly shadows: Shadows;
  readonly #accounts = new Map<number, Account>();
  readonly #streams = new Map<number, readonly StreamImport[]>();
  readonly #mappings = new Map<number, readonly Mapping[]>();
  readonly #services: (ServiceImport | undefined)[] = [undefined];
  readonly #free: number[] = [];

  constructor(
    private readonly core: ShadowCore,
    readonly cluster: string,
  ) {
    this.shadows = new Shadows(core);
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
    // Allocates only for an account with mappings.
    return this.#mappings.get(account)?.find((mapping) => mapping.takes(buf, from, to));
  }

  /** Whether any account imports this subject of the exporter as a service. */
  hasService(exporter: string, subject: string): boolean {
    return this.#accounts
      .values()
      .some(({ options }) =>
        options.services.some((each) => each.account === exporter && each.subject === subject),
      );
  }

  service(tag: number): ServiceImport | undefined {
    return this.#services[tag];
  }

  /** Replaces the options of all accounts. Accounts whose options are unchanged are not affected. */
  replace(all: readonly ImportOptions[]): void {
    const kept = new Set<number>();
    for (const options of all) {
      kept.add(this.core.accounts.intern(options.account));
      this.set(options);
    }
    for (const [account, { options }] of this.#accounts) {
      if (!kept.has(account)) this.set({ ...options, streams: [], services: [], mappings: [] });
    }
  }

  /** Sets the imports and mappings of one account. */
  set(options: ImportOptions): void {
    const account = this.core.accounts.intern(options.account);
    const before = this.#accounts.get(account);
    if (account === 0 || (before !== undefined && isSame(before.options, options))) return;
    if (before !== undefined) this.#removeRows(before);
    const { services, streams, mappings } = options;
    const rows: number[] = [];
    const tags: number[] = [];
    for (const each of services) {
      const service = new ServiceImport(account, this.core.accounts.intern(each.account), each);
      const tag = this.#free.pop() ?? this.#services.length;
      this.#services[tag] = service;
      tags.push(tag);
      rows.push(this.#row(account, service.local, tag));
    }
    const mapped = mappings.map((each) => new Mapping(each, this.cluster));
    mapped.sort((a, b) => Number(b.isLiteral) - Number(a.isLiteral));
    for (const { source } of mapped) rows.push(this.#row(account, source, INTEREST_ONLY));
    setOrDelete(this.#mappings, account, mapped);
    const compiled = this.#changeStreams(account, before?.streams ?? new Map(), streams);
    this.#accounts.set(account, { options, rows, tags, streams: compiled });
  }

  #row(account: number, pattern: Uint8Array, tag: number): number {
    return this.core.interest.add(internalInterest(account, pattern, InterestKind.Service, tag));
  }

  #removeRows({ rows, tags }: Account): void {
    for (const row of rows) if (row !== 0) this.core.interest.remove(row);
    for (const tag of tags) {
      this.#services[tag] = undefined;
      this.#free.push(tag);
    }
  }

  /** Replaces an account's stream imports, and returns them. Those that are unchanged keep their shadow rows,
   *  and those that are removed deliver nothing from now on. */
  #changeStreams(
    account: number,
    before: Account["streams"],
    options: readonly StreamImportOptions[],
  ): Account["streams"] {
    const streams = new Map<string, StreamImport>();
    for (const each of options) {
      const key = JSON.stringify([each.account, each.subject, each.to]);
      streams.set(key, before.get(key) ?? new StreamImport(this.core.accounts.intern(each.account), each));
    }
    setOrDelete(this.#streams, account, [...streams.values()]);
    const added = [...streams].flatMap(([key, each]) => (before.has(key) ? [] : each));
    const removed = [...before].flatMap(([key, each]) => (streams.has(key) ? [] : each));
    for (const each of removed) {
      each.isRemoved = true;
      this.core.generations.bump(each.exporter);
    }
    if (added.length + removed.length > 0) this.shadows.importsChanged(account, added);
    return streams;
  }
}

function setOrDelete<V>(map: Map<number, readonly V[]>, key: number, values: readonly V[]): void {
  if (values.length > 0) map.set(key, values);
  else map.delete(key);
}

function isSame(a: ImportOptions, b: ImportOptions): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
