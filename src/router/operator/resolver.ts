// Stores account JWTs in memory, and optionally in a directory that is synchronized with other servers.
// Source: account-updates.md.

import { readGeneric } from "../../access/jwt/claims.ts";
import { TombstoneReader } from "../../access/jwt/deletion.ts";
import { JWT_CHARACTERS_MAX, STORED_ACCOUNTS_MAX, STORED_BYTES_MAX } from "../../access/jwt/limits.ts";
import { isRefusal } from "../../access/jwt/refusal.ts";
import {
  answerRequest,
  merge,
  RESOLVER_PACK,
  type ResolverChanges,
  type ResolverHost,
  type ResolverResponse,
  resolverRequest,
} from "../../access/jwt/resolver-messages.ts";
import { type JwtStorage, ResolverStore, type Tombstone } from "../../access/jwt/resolver-store.ts";
import type { Trust } from "../../access/jwt/trust.ts";
import { type Clock, dateOf, type Millis, NEVER } from "../../lib/clock.ts";
import { FETCH_MILLIS_MAX } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import type { ResolverOptions } from "../auth/options.ts";

/** The content of an account's file, or the reason why the file is ignored. */
export type AccountFile =
  | { readonly file: string; readonly key: string; readonly jwt: string }
  | { readonly file: string; readonly key: string; readonly tombstone: string }
  | { readonly file: string; readonly problem: string };

/** The resolvers of other servers. */
export interface ResolverPeers {
  /** Whether any other resolver has a subscription to this subject. */
  reaches(subject: string): boolean;
  /** Sends a request to all other resolvers. `onReply` is called for each response. Only a limited number
   *  of requests can wait for responses, but consecutive ones with the same `onReply` count as one. */
  request(subject: string, payload: Uint8Array, onReply: (payload: Uint8Array) => void): void;
}

export interface AccountDisk extends JwtStorage {
  /** Reads all JWTs and tombstones of the directory. */
  load(): readonly AccountFile[];
}

const MILLIS_PER_SECOND = 1_000;

/** The deletions in a pack are flushed at its end, or after this long if the end has not arrived. */
const FLUSH_MILLIS: Millis = 1_000;

export class AccountResolver {
  readonly store: ResolverStore;
  /** The other servers' resolvers, or null if they cannot be reached. */
  peers: ResolverPeers | null = null;
  /** Called with the public keys of accounts whose claims are new, and of deleted accounts. */
  onChange: (changed: readonly string[], deleted: readonly string[]) => void = () => {};
  readonly #host: ResolverHost;
  /** When each account was added to the cache. */
  readonly #cachedAt = new Map<string, Millis>();
  #packAt: Millis;
  #flushAt: Millis = NEVER;
  /** The reader of the latest pack. Each request's callback stays alive for long, so it holds none itself. */
  #packReader: TombstoneReader | undefined;

  constructor(
    private readonly trust: Trust,
    private readonly options: ResolverOptions | null,
    private readonly disk: AccountDisk | null,
    server: ResolverHost["server"],
    private readonly log: Log,
    private readonly clock: Clock,
  ) {
    const accountsMax = Math.min(options?.limit ?? STORED_ACCOUNTS_MAX, STORED_ACCOUNTS_MAX);
    const isCache = options?.type === "cache";
    const { systemAccount } = trust;
    const bounds = { accountsMax, bytesMax: STORED_BYTES_MAX, evicts: isCache, systemAccount };
    this.store = new ResolverStore(bounds, disk);
    const allowDelete = isCache || (options?.allowDelete ?? false);
    const hardDelete = options?.hardDelete ?? false;
    const { store, isInMemory } = this;
    this.#host = { trust, store, server, isCache, isInMemory, allowDelete, hardDelete };
    this.#packAt = options?.type === "full" ? clock.now() + options.intervalMillis : NEVER;
  }

  /** Reads the directory. Throws file system errors. */
  read(): readonly AccountFile[] {
    this.#flush();
    return this.disk?.load() ?? [];
  }

  /** Stores the content of the whole directory. Returns the public keys of accounts with new claims, and
   *  reports deleted accounts to `onChange`. Unusable files are logged and left in place. */
  restore(files: readonly AccountFile[]): string[] {
    const changed: string[] = [];
    const tombstones = new Map<string, Tombstone>();
    const reader = this.#tombstoneReader();
    for (const entry of files) {
      let problem: string | null;
      if ("problem" in entry) problem = entry.problem;
      else if ("jwt" in entry) problem = this.#restore(entry.key, entry.jwt, changed);
      else problem = this.#readTombstone(entry.key, entry.tombstone, reader, tombstones);
      if (problem !== null) this.log.error(`Account file ${entry.file} ignored: ${problem}`);
    }
    this.#report({ changed: [], deleted: this.store.restoreTombstones(tombstones) });
    // A later file may have evicted an account, which applies nevertheless.
    return changed.filter((key) => this.store.lastClaims(key) !== null);
  }

  /** A tombstone in our own directory counts even if it cannot be verified, for example because its signing
   *  key was withdrawn, or because an older nats-server only renamed the account's JWT. */
  #readTombstone(
    key: string,
    text: string,
    reader: TombstoneReader,
    into: Map<string, Tombstone>,
  ): string | null {
    const known = this.store.tombstones.get(key);
    const verified = known?.proof === text ? known : reader.read(key, text);
    if (!isRefusal(verified)) {
      into.set(key, { issuedAt: verified.issuedAt, proof: text });
      return null;
    }
    const read = readGeneric(text);
    if (isRefusal(read)) return read.text;
    into.set(key, { issuedAt: read.head.issuedAt, proof: null });
    return null;
  }

  #restore(key: string, jwt: string, changed: string[]): string | null {
    // An unchanged JWT is not verified again: a reload reads every file, and there may be a hundred thousand.
    if (this.store.jwt(key) === jwt) return null;
    const claims = this.trust.signedAccount(jwt);
    if (isRefusal(claims)) return claims.text;
    if (claims.subject !== key) return `it contains the JWT of account ${claims.subject}`;
    const isKnown = this.store.lastClaims(key) !== null;
    const stored = this.store.restore(jwt, claims);
    if (stored === "full") return "maximum number of accounts exceeded";
    if (stored === "older") return "a newer JWT of this account is in use";
    if (stored === "changed" || !isKnown) changed.push(key);
    this.cached(key);
    return null;
  }

  /** Returns the response to a message in the system account; null if the subject is not a request that this
   *  resolver answers. `payload` must not include headers. */
  answerRequest(subject: string, payload: Uint8Array): ResolverResponse | null {
    const request = resolverRequest(subject);
    if (request === null) return null;
    if (this.#host.isCache && (request.ask === "pack" || request.ask === "lookup")) return null;
    const answered = answerRequest(request, payload, this.#host, this.#nowSeconds());
    this.#report(answered);
    return answered;
  }

  #nowSeconds(): number {
    return Math.floor(dateOf(this.clock) / MILLIS_PER_SECOND);
  }

  /** Whether this resolver has no directory. */
  get isInMemory(): boolean {
    return this.options === null;
  }

  /** Whether this resolver holds every account. */
  get isFull(): boolean {
    return this.options?.type === "full";
  }

  /** Whether other resolvers can be asked for a missing account. */
  looksUp(key: string): boolean {
    return this.options !== null && (this.peers?.reaches(lookupSubject(key)) ?? false);
  }

  get lookupMillis(): Millis {
    return this.options?.timeoutMillis ?? FETCH_MILLIS_MAX;
  }

  /** Asks the other resolvers. `done` is called with the first JWT that arrives, or with null once
   *  `serverCount` of them have answered that they have none. `onEmpty` is called for each such answer.
   *  Source: account-updates.md §3. */
  lookUp(key: string, serverCount: number, done: (jwt: string | null) => void, onEmpty = () => {}): void {
    let isDone = false;
    let emptyCount = 0;
    this.peers?.request(lookupSubject(key), new Uint8Array(0), (payload) => {
      if (isDone) return;
      if (payload.length === 0) {
        onEmpty();
        if (++emptyCount < serverCount) return;
      }
      isDone = true;
      done(payload.length === 0 ? null : textOf(payload));
    });
  }

  get deadline(): Millis {
    const { ttlMillis } = this.options ?? { ttlMillis: null };
    const [oldest] = this.#cachedAt.values();
    const ends = ttlMillis === null || oldest === undefined ? NEVER : oldest + ttlMillis;
    return Math.min(ends, this.#flushAt, this.peers === null ? NEVER : this.#packAt);
  }

  tick(now: Millis): void {
    this.#expire(now);
    if (now >= this.#flushAt) this.#flush();
    if (this.peers === null || this.options === null || now < this.#packAt) return;
    this.#packAt = now + this.options.intervalMillis;
    this.#packReader = this.#tombstoneReader();
    let hasWarned = false;
    this.peers.request(RESOLVER_PACK, this.store.digest(this.#nowSeconds()), (payload) => {
      if (payload.length === 0) return this.#flush();
      const { refusal } = this.#merge(textOf(payload), this.#packReader);
      if (refusal === null || hasWarned) return;
      hasWarned = true;
      this.log.warn(`Synchronization with another resolver failed for the ${refusal.text}`);
    });
  }

  /** Asks the other resolvers for the updates that this one may have missed. Only a full resolver learns of
   *  deletions this way. */
  catchUp(now: Millis): void {
    if (this.isFull) this.#packAt = now;
    else
      for (const key of this.store.lastKeys())
        this.peers?.request(lookupSubject(key), new Uint8Array(0), this.#caughtUp);
  }

  /** Applies a response to one of the lookups of catchUp(). */
  readonly #caughtUp = (payload: Uint8Array): void => {
    const jwt = textOf(payload);
    const read = readGeneric(jwt);
    if (isRefusal(read) || this.store.lastClaims(read.head.subject) === null) return;
    this.#merge(`${read.head.subject}|${jwt}`);
  };

  /** Applies the lines of another resolver's pack. */
  #merge(lines: string, reader = this.#tombstoneReader()): ResolverChanges {
    const changes = merge(lines, this.#host, reader);
    if (this.store.needsFlush) this.#flushAt = Math.min(this.#flushAt, this.clock.now() + FLUSH_MILLIS);
    this.#report(changes);
    return changes;
  }

  #tombstoneReader(): TombstoneReader {
    return new TombstoneReader(this.trust, this.#nowSeconds());
  }

  #flush(): void {
    this.#flushAt = NEVER;
    const problem = this.store.flush();
    if (problem !== null) this.log.warn(`Synchronization with another resolver failed: ${problem}`);
  }

  /** Call it when an account was stored. If accounts expire from the cache, this restarts the account's
   *  TTL. */
  cached(key: string): void {
    this.#cachedAt.delete(key);
    if (this.options?.ttlMillis != null) this.#cachedAt.set(key, this.clock.now());
  }

  #expire(now: Millis): void {
    const { ttlMillis } = this.options ?? { ttlMillis: null };
    if (ttlMillis === null) return;
    for (const [key, at] of this.#cachedAt) {
      if (at + ttlMillis > now) return;
      this.#cachedAt.delete(key);
      this.store.evict(key);
    }
  }

  #report({ changed, deleted }: Pick<ResolverChanges, "changed" | "deleted">): void {
    for (const key of changed) this.cached(key);
    for (const key of deleted) this.#cachedAt.delete(key);
    if (changed.length + deleted.length > 0) this.onChange(changed, deleted);
  }
}

function lookupSubject(key: string): string {
  return `$SYS.REQ.ACCOUNT.${key}.CLAIMS.LOOKUP`;
}

/** Decodes a response as Latin-1: JWTs are ASCII, so other bytes fail verification anyway. The limit is twice
 *  that of a JWT, because a line of a pack also has the account's key. */
function textOf(payload: Uint8Array): string {
  return Buffer.from(payload.subarray(0, 2 * JWT_CHARACTERS_MAX)).toString("latin1");
}
