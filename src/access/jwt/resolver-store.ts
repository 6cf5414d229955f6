// Stores a resolver's verified account JWTs, and the tombstones of deleted accounts. Source:
// account-updates.md.

import { createHash } from "node:crypto";
import type { AccountClaims } from "./claims.ts";
import type { Deletion } from "./deletion.ts";
import { STORED_ACCOUNTS_MAX, STORED_BYTES_MAX } from "./limits.ts";

/** The result of storing a JWT. Only "added" and "changed" affect the account's users. "deleted" means that
 *  the account's tombstone covers the JWT, and "unkept" that the JwtStorage could not persist it. */
export type Stored = "added" | "changed" | "same" | "older" | "deleted" | "full" | "unkept";

/** The record of a deleted account. It covers the JWTs that were issued at or before `issuedAt`, in seconds
 *  since 1970, and it remains when a later JWT creates the account again. */
export interface Tombstone {
  readonly issuedAt: number;
  /** The operator's request, or null if the file holds nothing that another resolver would accept. */
  readonly proof: string | null;
}

/** The result of deleting an account. */
export interface Deleted {
  /** Whether the store had a JWT of the account, and has removed it. */
  readonly isRemoved: boolean;
  /** Why the deletion was ignored or may not last, or null. */
  readonly problem: string | null;
}

/** The problem of a deletion that is older than the account's JWT. The text is that of nats-server. */
export const REISSUED = "jwt was re-issued after the delete";

/** Persists JWTs and tombstones. Each method throws an Error on failure. */
export interface JwtStorage {
  save(account: string, jwt: string): void;
  saveTombstone(account: string, proof: string): void;
  /** Removes the account's JWT, if there is one. */
  remove(account: string): void;
  /** Returns when the tombstones and removals so far would survive a power failure. */
  flush(): void;
}

export interface StoreBounds {
  readonly accountsMax: number;
  /** The maximum total length of all JWTs in characters. */
  readonly bytesMax: number;
  /** Whether to evict the least recently used account instead of rejecting a new account. */
  readonly evicts?: boolean;
  /** The account that stays in the storage when it is evicted. Without the system account's JWT, a restart
   *  would admit its revoked users; see bootstrap.ts. */
  readonly systemAccount?: string | null;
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
  /** The accounts that a cache has removed. Their connections and imports still exist, so their updates,
   *  deletions and expiry must still apply. They count towards `bytesMax`, but not towards `accountsMax`. */
  readonly #evicted = new Map<string, Entry>();
  /** The accounts that were deleted without a tombstone since the start: when their last JWT and their
   *  deletion were issued, in seconds since 1970. */
  readonly #removed = new Map<string, { readonly issuedAt: number; readonly deletedAt: number }>();
  #bytes = 0;
  #tombstones = new Map<string, Tombstone>();
  #tombstoneBytes = 0;
  /** The deleted accounts whose JWTs remain in the storage until flush() has secured their tombstones. */
  readonly #leftBehind = new Set<string>();
  /** Whether a deletion has changed the storage since its last flush. */
  #isDirty = false;

  constructor(
    private readonly bounds: StoreBounds = BOUNDS,
    private readonly storage: JwtStorage | null = null,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  /** Returns the XOR of the SHA-256 hashes of the JWTs that have not expired. A pack omits the others and
   *  nats-server removes them, so digests that included them would never become equal. */
  digest(nowSeconds: number): Uint8Array {
    const all = new Uint8Array(DIGEST_BYTES);
    for (const { claims, digest } of this.#entries.values()) {
      if (isCurrent(claims, nowSeconds)) for (let i = 0; i < DIGEST_BYTES; i++) all[i]! ^= digest[i]!;
    }
    return all;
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

  /** Like claims(), but also for an account that the cache has removed. Use it for what exists already. A
   *  new login must look the account up again if it can. */
  lastClaims(account: string): AccountClaims | null {
    return this.#last(account)?.claims ?? null;
  }

  /** Whether a cache wants this JWT: it has the account, or the JWT creates it again after a deletion. */
  follows({ subject, issuedAt }: AccountClaims): boolean {
    return (
      this.#last(subject) !== undefined || issuedAt > (this.#removed.get(subject)?.deletedAt ?? issuedAt)
    );
  }

  #last(account: string): Entry | undefined {
    return this.#entries.get(account) ?? this.#evicted.get(account);
  }

  /** Returns all accounts, including expired ones. */
  keys(): string[] {
    return [...this.#entries.keys()];
  }

  /** Like keys(), preceded by the accounts that the cache has removed. */
  lastKeys(): string[] {
    return [...this.#evicted.keys(), ...this.#entries.keys()];
  }

  /** Stores a verified JWT and its claims. Returns "older" if the stored JWT was issued later, because
   *  accepting an old JWT could restore permissions that have been removed. */
  put(jwt: string, claims: AccountClaims): Stored {
    const { subject, issuedAt } = claims;
    const tombstone = this.#tombstones.get(subject);
    const isDeleted = tombstone !== undefined && issuedAt <= tombstone.issuedAt;
    if (isDeleted && !this.#isIssuedAfter(subject, issuedAt)) return "deleted";
    if (issuedAt < (this.#removed.get(subject)?.issuedAt ?? issuedAt)) return "older";
    return this.#put(jwt, claims, this.storage);
  }

  /** Like put(), for a JWT from another resolver. Of two JWTs that were issued in the same second, it keeps
   *  the one that sorts last, as nats-server does, so that all resolvers agree. */
  merge(jwt: string, claims: AccountClaims): Stored {
    const old = this.#last(claims.subject);
    return old?.claims.issuedAt === claims.issuedAt && old.jwt > jwt ? "older" : this.put(jwt, claims);
  }

  /** Like put(), for a JWT that is already persisted. It ignores tombstones. */
  restore(jwt: string, claims: AccountClaims): Stored {
    // The system account's file outlives its eviction, and must not displace another account at each reload.
    const { subject } = claims;
    if (subject === this.bounds.systemAccount && this.#last(subject)?.jwt === jwt) return "same";
    return this.#put(jwt, claims, null);
  }

  #put(jwt: string, claims: AccountClaims, storage: JwtStorage | null): Stored {
    const { subject, issuedAt } = claims;
    const old = this.#last(subject);
    const isNew = !this.#entries.has(subject);
    if (!isNew && old?.jwt === jwt) return "same";
    if (this.#isIssuedAfter(subject, issuedAt)) return "older";
    const bytes = this.#bytes - (old?.jwt.length ?? 0) + jwt.length;
    if (bytes > this.bounds.bytesMax) return "full";
    if (isNew && this.#entries.size >= this.bounds.accountsMax && !this.#makeRoom()) return "full";
    try {
      storage?.save(subject, jwt);
    } catch {
      return "unkept";
    }
    const digest = createHash("sha256").update(jwt).digest();
    this.#entries.set(subject, { jwt, claims, digest });
    this.#evicted.delete(subject);
    this.#removed.delete(subject);
    this.#bytes = bytes;
    return old === undefined || old.jwt === jwt ? "added" : "changed";
  }

  #isIssuedAfter(account: string, seconds: number): boolean {
    const entry = this.#last(account);
    return entry !== undefined && entry.claims.issuedAt > seconds;
  }

  #makeRoom(): boolean {
    const [oldest] = this.#entries.keys();
    return this.bounds.evicts === true && oldest !== undefined && this.evict(oldest);
  }

  /** Removes an account from the cache; see lastClaims(). Returns false if the account was not stored. */
  evict(account: string): boolean {
    const entry = this.#entries.get(account);
    if (entry === undefined) return false;
    if (account !== this.bounds.systemAccount) this.storage?.remove(account);
    this.#evicted.set(account, entry);
    return this.#entries.delete(account);
  }

  /** Removes an account's JWT without leaving a tombstone. Returns false if the account was not stored. */
  delete(account: string): boolean {
    if (!this.#entries.has(account)) return false;
    this.storage?.remove(account);
    return this.#drop(account);
  }

  /** Deletes an account unless its JWT was issued after the deletion. If the storage fails or is full, the
   *  account is removed nevertheless, so that its users lose their access, and the result has a problem.
   *  Call flush() after the last deletion of a request or pack. */
  applyDeletion(account: string, deletion: Deletion, keepsTombstone: boolean): Deleted {
    if (this.#isIssuedAfter(account, deletion.issuedAt)) return { isRemoved: false, problem: REISSUED };
    const problem = keepsTombstone ? this.#addTombstone(account, deletion) : null;
    const issuedAt = this.lastClaims(account)?.issuedAt ?? 0;
    const isRemoved = this.#drop(account);
    if (isRemoved && !keepsTombstone) this.#removed.set(account, { issuedAt, deletedAt: deletion.issuedAt });
    if (keepsTombstone && problem === null) {
      this.#leftBehind.add(account);
      return { isRemoved, problem };
    }
    this.#isDirty ||= isRemoved;
    const unremoved = this.#removeJwt(account);
    return { isRemoved, problem: problem ?? unremoved };
  }

  get needsFlush(): boolean {
    return this.#isDirty || this.#leftBehind.size > 0;
  }

  /** Makes all deletions so far survive a power failure, with one wait for the storage. Returns why they may
   *  not, or null. */
  flush(): string | null {
    let problem: string | null = null;
    try {
      if (this.#isDirty) this.storage?.flush();
      this.#isDirty = false;
    } catch (error) {
      problem = `unable to store the deletion: ${(error as Error).message}`;
    }
    // The tombstones are persisted first, so that a crash cannot leave an account without either file.
    for (const account of this.#leftBehind) {
      const unremoved = this.#entries.has(account) ? null : this.#removeJwt(account);
      problem ??= unremoved;
    }
    this.#leftBehind.clear();
    return problem;
  }

  /** Removes a JWT from the storage. Returns why that failed, or null. */
  #removeJwt(account: string): string | null {
    try {
      this.storage?.remove(account);
      return null;
    } catch (error) {
      return `unable to remove the jwt: ${(error as Error).message}`;
    }
  }

  /** Keeps the latest deletion. Returns why it cannot be kept, or null. */
  #addTombstone(account: string, { jwt: proof, issuedAt }: Deletion): string | null {
    const old = this.#tombstones.get(account);
    // nats-server also replaces a proof with another one of the same second. A peer could use that to make us
    // wait for the disk again and again.
    if (old !== undefined && (old.issuedAt > issuedAt || (old.issuedAt === issuedAt && old.proof !== null))) {
      return null;
    }
    const bytes = this.#tombstoneBytes - (old?.proof?.length ?? 0) + proof.length;
    if (bytes > this.bounds.bytesMax || (old === undefined && this.#tombstones.size >= STORED_ACCOUNTS_MAX)) {
      return "too many deletions are stored; remove old .jwt.deleted files and reload";
    }
    try {
      this.storage?.saveTombstone(account, proof);
    } catch (error) {
      // Keep other resolvers from restoring the account. Without a proof, the next attempt replaces this.
      this.#tombstones.set(account, { issuedAt, proof: null });
      this.#tombstoneBytes = bytes - proof.length;
      return `unable to store the deletion: ${(error as Error).message}`;
    }
    this.#tombstones.set(account, { issuedAt, proof });
    this.#tombstoneBytes = bytes;
    this.#isDirty = true;
    return null;
  }

  /** The tombstones by account. */
  get tombstones(): ReadonlyMap<string, Tombstone> {
    return this.#tombstones;
  }

  /** Replaces all tombstones with those that are persisted. A JWT that a proof covers was left behind by a
   *  crash, so it is removed. Returns the accounts whose JWTs were removed. */
  restoreTombstones(tombstones: ReadonlyMap<string, Tombstone>): string[] {
    this.#tombstones = new Map(tombstones);
    this.#tombstoneBytes = 0;
    const removed: string[] = [];
    for (const [account, { issuedAt, proof }] of tombstones) {
      // A tombstone without proof may come from an older nats-server, which accepted the same JWT again.
      if (proof === null) continue;
      this.#tombstoneBytes += proof.length;
      if (this.#isIssuedAfter(account, issuedAt) || !this.#drop(account)) continue;
      removed.push(account);
      // If this fails, the file does no harm, because its tombstone covers it at each start.
      this.#removeJwt(account);
    }
    return removed;
  }

  #drop(account: string): boolean {
    this.#bytes -= this.#last(account)?.jwt.length ?? 0;
    return this.#entries.delete(account) || this.#evicted.delete(account);
  }

  /** Returns the sorted public keys of accounts that have not expired. */
  accounts(nowSeconds: number): string[] {
    return [...this.#entries]
      .filter(([, { claims }]) => isCurrent(claims, nowSeconds))
      .map(([account]) => account)
      .sort();
  }
}

function isCurrent({ expires }: AccountClaims, nowSeconds: number): boolean {
  return expires <= 0 || expires >= nowSeconds;
}
