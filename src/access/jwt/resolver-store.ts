// Stores verified account JWTs for the MEMORY resolver and the full NATS resolver. Source: client-and-auth.md
// §4.1.

import { createHash } from "node:crypto";
import type { AccountClaims } from "./claims.ts";
import { STORED_ACCOUNTS_MAX, STORED_BYTES_MAX } from "./limits.ts";

/** The result of storing a JWT. Only "added" and "changed" affect the account's users. "unkept" means that
 *  the JwtStorage could not persist the JWT. */
export type Stored = "added" | "changed" | "same" | "older" | "full" | "unkept";

/** Persists JWTs. */
export interface JwtStorage {
  /** Throws an Error on failure. */
  save(account: string, jwt: string): void;
  remove(account: string): void;
}

export interface StoreBounds {
  readonly accountsMax: number;
  /** The maximum total length of all JWTs in characters. */
  readonly bytesMax: number;
  /** Whether to evict the least recently used account instead of rejecting a new account. */
  readonly evicts?: boolean;
}

interface Entry {
  readonly jwt: string;
  readonly claims: AccountClaims;
  readonly digest: Uint8Array;
}

const DIGEST_BYTES = 32;
const BOUNDS = { accountsMax: STORED_ACCOUNTS_MAX, bytesMax: STORED_BYTES_MAX };

export class ResolverStore {
  readonly #entries = new Map<string, Entry>();
  readonly #digest = new Uint8Array(DIGEST_BYTES);
  #bytes = 0;

  constructor(
    private readonly bounds: StoreBounds = BOUNDS,
    private readonly storage: JwtStorage | null = null,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  /** The XOR of the SHA-256 hashes of all JWTs, which does not depend on their order. */
  get digest(): Uint8Array {
    return this.#digest.slice();
  }

  jwt(account: string): string | null {
    return this.#entries.get(account)?.jwt ?? null;
  }

  claims(account: string): AccountClaims | null {
    const entry = this.#entries.get(account);
    if (entry === undefined) return null;
    if (this.bounds.evicts === true) {
      this.#entries.delete(account);
      this.#entries.set(account, entry);
    }
    return entry.claims;
  }

  /** Returns all accounts, including expired ones. */
  keys(): string[] {
    return [...this.#entries.keys()];
  }

  /** Stores a verified JWT and its claims. Returns "older" if the stored JWT was issued later, because
   *  accepting an old JWT could restore permissions that have been removed. */
  put(jwt: string, claims: AccountClaims): Stored {
    return this.#put(jwt, claims, this.storage);
  }

  /** Like put(), for a JWT that is already persisted. */
  restore(jwt: string, claims: AccountClaims): Stored {
    return this.#put(jwt, claims, null);
  }

  #put(jwt: string, claims: AccountClaims, storage: JwtStorage | null): Stored {
    const { subject, issuedAt } = claims;
    const old = this.#entries.get(subject);
    if (old?.jwt === jwt) return "same";
    if (old !== undefined && old.claims.issuedAt > issuedAt) return "older";
    const bytes = this.#bytes - (old?.jwt.length ?? 0) + jwt.length;
    const isNew = old === undefined;
    if (bytes > this.bounds.bytesMax) return "full";
    if (isNew && this.#entries.size >= this.bounds.accountsMax && !this.#evict()) return "full";
    try {
      storage?.save(subject, jwt);
    } catch {
      return "unkept";
    }
    this.#forget(old);
    const digest = createHash("sha256").update(jwt).digest();
    this.#entries.set(subject, { jwt, claims, digest });
    this.#mix(digest);
    this.#bytes += jwt.length;
    return isNew ? "added" : "changed";
  }

  #evict(): boolean {
    const [oldest] = this.#entries.keys();
    return this.bounds.evicts === true && oldest !== undefined && this.delete(oldest);
  }

  /** Returns false if the account was not stored. */
  delete(account: string): boolean {
    const old = this.#entries.get(account);
    if (old === undefined) return false;
    this.storage?.remove(account);
    this.#forget(old);
    return this.#entries.delete(account);
  }

  /** Returns the sorted public keys of accounts that have not expired. */
  accounts(nowSeconds: number): string[] {
    const isCurrent = ({ expires }: AccountClaims): boolean => expires <= 0 || expires >= nowSeconds;
    return [...this.#entries]
      .filter(([, { claims }]) => isCurrent(claims))
      .map(([account]) => account)
      .sort();
  }

  #forget(entry: Entry | undefined): void {
    if (entry === undefined) return;
    this.#mix(entry.digest);
    this.#bytes -= entry.jwt.length;
  }

  #mix(digest: Uint8Array): void {
    for (let i = 0; i < DIGEST_BYTES; i++) this.#digest[i]! ^= digest[i]!;
  }
}
