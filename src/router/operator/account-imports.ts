// Keeps the imports between accounts up to date when a JWT changes or an activation token expires.

import type { AccountClaims } from "../../access/jwt/claims.ts";
import type { Trust } from "../../access/jwt/trust.ts";
import { dateOf, type Millis, NEVER, timeOfDate } from "../../lib/clock.ts";
import { Exporter, type ExporterLookup, trafficOf } from "./account-traffic.ts";
import type { OperatorCore } from "./core.ts";

const MILLIS_PER_SECOND = 1_000;

export class AccountImports {
  /** For each importing account, the earliest expiry of its activation tokens, in milliseconds since 1970. */
  readonly #expiries = new Map<string, Millis>();
  /** For each exporting account, the accounts that import from it. */
  readonly #importers = new Map<string, Set<string>>();
  /** The reverse of #importers. */
  readonly #exporters = new Map<string, ReadonlySet<string>>();
  /** For each account, the warnings of its last update, which the next one does not repeat. */
  readonly #logged = new Map<string, ReadonlySet<string>>();

  constructor(
    private readonly core: OperatorCore,
    private readonly trust: Trust,
    private readonly claimsOf: (key: string) => AccountClaims | null,
    /** Called for an exporting account that is not known yet. */
    private readonly requestAccount: (key: string) => void,
  ) {}

  /** Removes the imports of a deleted account, through which a hub that still has the account could reach
   *  other accounts. It also removes the other accounts' imports from it. */
  deleted(key: string): void {
    this.#expiries.delete(key);
    this.#logged.delete(key);
    this.#setExporters(key, new Set());
    this.core.traffic.set({ account: key, streams: [], services: [], mappings: [] });
    this.core.stale(this.core.accounts.idOf(key));
    this.changed(key);
  }

  /** Call it when an account has a new JWT. */
  changed(key: string): void {
    this.#update(key);
    // All importers share one index of the exports, which can take a tenth of a second to build.
    const exporter = this.#exporterOf(key);
    const exporterOf: ExporterLookup = (each) => (each === key ? exporter : this.#exporterOf(each));
    for (const importer of this.#importers.get(key) ?? [])
      if (importer !== key) this.#update(importer, exporterOf);
  }

  readonly #exporterOf: ExporterLookup = (key) => {
    const claims = this.claimsOf(key);
    return claims && new Exporter(claims);
  };

  get deadline(): Millis {
    let earliest = NEVER;
    for (const at of this.#expiries.values()) earliest = Math.min(earliest, at);
    return timeOfDate(this.core.environment.clock, earliest);
  }

  tick(): void {
    const date = dateOf(this.core.environment.clock);
    for (const [key, at] of this.#expiries) if (at <= date) this.#update(key);
  }

  #update(key: string, exporterOf = this.#exporterOf): void {
    const claims = this.claimsOf(key);
    if (claims === null) return;
    const { clock, log } = this.core.environment;
    this.#setExporters(key, new Set(claims.imports.map(({ account }) => account)));
    const nowSeconds = Math.floor(dateOf(clock) / MILLIS_PER_SECOND);
    const { accounts, client } = this.core.options;
    const server = { systemAccount: accounts.systemAccount, domain: client.domain ?? "" };
    const defaultDomain = accounts.defaultDomains?.get(key);
    const { options, until, refused } = trafficOf(
      claims,
      exporterOf,
      this.trust,
      nowSeconds,
      server,
      defaultDomain,
    );
    for (const why of refused) if (!this.#logged.get(key)?.has(why)) log.warn(`Account ${key}: ${why}`);
    if (refused.length > 0) this.#logged.set(key, new Set(refused));
    else this.#logged.delete(key);
    if (until > 0) this.#expiries.set(key, until * MILLIS_PER_SECOND);
    else this.#expiries.delete(key);
    this.core.traffic.set(options);
    this.core.stale(this.core.accounts.idOf(key));
  }

  /** Forgets the earlier exporters, because each new JWT of a tenant may name thousands of others. */
  #setExporters(importer: string, exporters: ReadonlySet<string>): void {
    for (const earlier of this.#exporters.get(importer)?.difference(exporters) ?? []) {
      const importers = this.#importers.get(earlier)!;
      importers.delete(importer);
      if (importers.size === 0) this.#importers.delete(earlier);
    }
    if (exporters.size > 0) this.#exporters.set(importer, exporters);
    else this.#exporters.delete(importer);
    for (const exporter of exporters) this.#addImporter(importer, exporter);
  }

  #addImporter(importer: string, exporter: string): void {
    let importers = this.#importers.get(exporter);
    if (importers === undefined) {
      importers = new Set();
      this.#importers.set(exporter, importers);
    }
    importers.add(importer);
    if (this.claimsOf(exporter) === null) this.requestAccount(exporter);
  }
}
