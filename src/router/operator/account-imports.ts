// Keeps imports between operator-mode accounts up to date when a JWT changes or an activation expires.

import type { AccountClaims } from "../../access/jwt/claims.ts";
import { dateOf, type Millis, NEVER, timeOfDate } from "../../lib/clock.ts";
import { trafficOf } from "./account-traffic.ts";
import type { OperatorContext } from "./context.ts";

const MILLIS = 1_000;

export class AccountImports {
  /** Earliest expiry of an activation, by importing account. */
  readonly #ends = new Map<string, Millis>();
  /** Importing accounts, by exporting account. */
  readonly #importers = new Map<string, Set<string>>();

  constructor(
    private readonly core: OperatorContext,
    private readonly claimsOf: (key: string) => AccountClaims | null,
    /** Called for an exporting account that is not known yet. */
    private readonly want: (key: string) => void,
  ) {}

  /** Called when an account has a new JWT. */
  changed(key: string): void {
    this.#update(key);
    for (const importer of this.#importers.get(key) ?? []) if (importer !== key) this.#update(importer);
  }

  get deadline(): Millis {
    let earliest = NEVER;
    for (const at of this.#ends.values()) earliest = Math.min(earliest, at);
    return timeOfDate(this.core.world.clock, earliest);
  }

  tick(): void {
    const date = dateOf(this.core.world.clock);
    for (const [key, at] of this.#ends) if (at <= date) this.#update(key);
  }

  #update(key: string): void {
    const claims = this.claimsOf(key);
    if (claims === null) return;
    const { clock, log } = this.core.world;
    for (const { account } of claims.imports) this.#imports(key, account);
    const nowSeconds = Math.floor(dateOf(clock) / MILLIS);
    const { options, until, refused } = trafficOf(
      claims,
      this.claimsOf,
      nowSeconds,
      this.core.options.accounts.systemAccount,
    );
    for (const why of refused) log.warn(`Account ${key}: ${why}`);
    if (until > 0) this.#ends.set(key, until * MILLIS);
    else this.#ends.delete(key);
    this.core.traffic.set(options);
    this.core.stale(this.core.accounts.idOf(key));
  }

  #imports(importer: string, exporter: string): void {
    let importers = this.#importers.get(exporter);
    if (importers === undefined) {
      importers = new Set();
      this.#importers.set(exporter, importers);
    }
    importers.add(importer);
    if (this.claimsOf(exporter) === null) this.want(exporter);
  }
}
