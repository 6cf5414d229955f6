// Implements operator mode, in which JWTs define accounts and users. It checks logins, fetches unknown
// accounts, and applies new JWTs to open connections and to imports. Source: account-updates.md.

import type { Credentials, LoginResult } from "../../access/accounts/login.ts";
import { bootstrapClaims } from "../../access/jwt/bootstrap.ts";
import type { AccountClaims } from "../../access/jwt/claims.ts";
import { isPublicKey } from "../../access/jwt/nkey.ts";
import { isRefusal, isUnreadable, type RefusalCode } from "../../access/jwt/refusal.ts";
import type { Stored } from "../../access/jwt/resolver-store.ts";
import type { EffectivePermissions } from "../../access/jwt/rights.ts";
import { type PresentedUser, Trust } from "../../access/jwt/trust.ts";
import { connectionLimits, defaultPermissions } from "../../access/jwt/user-login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { Kind } from "../../connection/session/kind.ts";
import { FairShare } from "../../connection/session/source-limits.ts";
import { dateOf, type Millis, NEVER, timeOfDate } from "../../lib/clock.ts";
import { FETCHES_MAX, WAITING_LOGINS_MAX } from "../../lib/limits.ts";
import { type AccountMember, connectionTypeOf } from "../auth/account-connections.ts";
import type { OperatorOptions } from "../auth/options.ts";
import { AccountImports } from "./account-imports.ts";
import type { OperatorCore } from "./core.ts";
import { type AccountFile, AccountResolver } from "./resolver.ts";
import { SystemHubs, SystemPeers, serveResolverRequests } from "./resolver-peers.ts";

interface SignedAccount {
  readonly claims: AccountClaims;
  readonly jwt: string;
}

export interface KnownAccount extends SignedAccount {
  readonly receivedAt: Millis;
}

interface AccountFetch {
  readonly until: Millis;
  /** The IP address whose login caused the fetch; "" if no login did, as when a known account imports from
   *  this one. */
  readonly ip: string;
  readonly logins: AccountMember[];
  /** Called when the fetch has ended, for the leaf node remotes that wait for it. */
  readonly dials: (() => void)[];
}

const MILLIS_PER_SECOND = 1_000;

/** An account that was not found is not fetched again for this long. */
const MISSING_MILLIS: Millis = 1_000;

/** Maximum number of accounts that are remembered as not found. */
const MISSING_MAX = 4_096;

/** How often the system account's JWT is looked up while it is missing. */
const BOOTSTRAP_MILLIS: Millis = 1_000;

/** The reason for closing a connection, and the text of its -ERR. */
type Ending = readonly [reason: CloseReason, answer: string];

const EXPIRED: Ending = ["Authentication Expired", "Account Authentication Expired"];
const VIOLATION: Ending = ["Authentication Failure", "Authorization Violation"];

/** How a connection ends when its login is no longer valid. In any other case it gets no -ERR, because some
 *  client libraries never reconnect after one. Source: account-updates.md §1. */
const ENDINGS: Partial<Record<RefusalCode, Ending>> = {
  "account-expired": EXPIRED,
  "bearer-forbidden": VIOLATION,
  revoked: ["Credentials Revoked", "User Authentication Revoked"],
};

export class Operator {
  readonly #trust: Trust;
  /** Keeps account JWTs, and asks other resolvers for missing ones. */
  readonly resolver: AccountResolver;
  readonly #imports: AccountImports;
  readonly #hubs: SystemHubs;
  /** Accounts that are being fetched, with the logins that wait for them. */
  readonly #fetching = new Map<string, AccountFetch>();
  readonly #fetches = new FairShare(FETCHES_MAX);
  readonly #waiting = new FairShare(WAITING_LOGINS_MAX);
  /** Accounts that were not found recently, and until when they are not fetched again. */
  readonly #notFoundUntil = new Map<string, Millis>();
  /** Accounts that the cache has removed, and for which another resolver then had no usable JWT. */
  readonly #unconfirmed = new Set<string>();
  /** When the newest JWT of each account arrived. */
  readonly #receivedAt = new Map<string, Millis>();
  /** Public keys of the local accounts. */
  readonly #known = new Set<string>();
  /** The accounts that were needed while too many fetches were running, or no other resolver could be asked.
   *  Lookups use the system account's route, which connects later than the first route of a pool. */
  readonly #postponed = new Set<string>();
  /** The JWTs that were preloaded at startup or by the last reload, each with its account's public key. */
  #preloaded: ReadonlyMap<string, string> = new Map();
  /** The expiry of each account that has one, in milliseconds since 1970. */
  readonly #expiries = new Map<string, Millis>();
  /** What stands in for the system account's JWT until the directory has it, or null. */
  #bootstrap: AccountClaims | null;
  /** When that JWT is looked up next; NEVER once it has arrived. */
  #bootstrapAt: Millis;

  constructor(
    private readonly core: OperatorCore,
    { trust, preload, directory = null }: OperatorOptions,
  ) {
    const { clock, log, accountDisk = null } = core.environment;
    this.#trust = new Trust(trust);
    this.#bootstrap = directory === null ? null : bootstrapClaims(this.#trust);
    this.#bootstrapAt = directory === null || trust.systemAccount === null ? NEVER : 0;
    this.#hubs = new SystemHubs(core);
    this.resolver = new AccountResolver(
      this.#trust,
      directory,
      accountDisk,
      () => this.#server(),
      log,
      clock,
    );
    this.resolver.onChange = (changed, deleted) => this.#resolved(changed, deleted);
    const claimsOf = (key: string) => this.resolver.store.lastClaims(key);
    this.#imports = new AccountImports(core, this.#trust, claimsOf, (key) => this.#startFetch(key));
    this.#storeAll(this.resolver.restore(this.resolver.read()), this.#newlyPreloaded(preload));
    serveResolverRequests(core.system, this.resolver, log);
    if (directory !== null) this.resolver.peers = new SystemPeers(core.system, core.environment.random);
  }

  /** Call it after a reload. Adds the known accounts to the new set of local accounts, and stores the
   *  newly preloaded JWTs. A memory resolver deletes the accounts that are no longer preloaded. Source:
   *  account-updates.md §4. */
  reconfigure(preload: readonly string[]): void {
    for (const key of this.#known) this.core.users.own.add(this.core.accounts.idOf(key));
    const before = new Set(this.#preloaded.values());
    this.#storeAll([], this.#newlyPreloaded(preload));
    if (this.resolver.isInMemory && this.core.environment.fetchAccount === undefined) {
      for (const key of before.difference(new Set(this.#preloaded.values()))) {
        if (this.resolver.store.delete(key)) this.#deleted(key, VIOLATION);
      }
    }
  }

  /** Records the preloaded JWTs, and verifies and returns those that are new. Storing the others again could
   *  restore an account that was deleted without a tombstone. */
  #newlyPreloaded(preload: readonly string[]): SignedAccount[] {
    const all = new Map<string, string>();
    const added: SignedAccount[] = [];
    for (const jwt of preload) {
      const key = this.#preloaded.get(jwt);
      if (key !== undefined) {
        all.set(jwt, key);
        continue;
      }
      const claims = this.#trust.signedAccount(jwt);
      if (isRefusal(claims)) this.core.environment.log.error(`Account JWT rejected: ${claims.text}`);
      else {
        all.set(jwt, claims.subject);
        added.push({ jwt, claims });
      }
    }
    this.#preloaded = all;
    return added;
  }

  /** Stores the accounts that were read from the directory. It does not throw: unusable files are only
   *  logged. Returns the public keys of accounts whose claims are new. */
  restore(files: readonly AccountFile[]): string[] {
    return this.#storeAll(this.resolver.restore(files), []);
  }

  /** Stores all accounts before it resolves their imports, because they may import from each other.
   *  `restored` are the accounts that the resolver has just read from its directory. Returns the public keys
   *  of all accounts. */
  #storeAll(restored: readonly string[], preload: readonly SignedAccount[]): string[] {
    const taken: { key: string; stored: Stored }[] = restored
      .filter((key) => this.#register(this.resolver.store.lastClaims(key)!))
      .map((key) => ({ key, stored: "changed" }));
    const { log } = this.core.environment;
    for (const { jwt, claims } of preload) {
      const { subject: key } = claims;
      // Of two JWTs of the same second, a directory keeps the one on which all resolvers agree.
      const stored = this.#store(jwt, claims, this.resolver.isInMemory ? "put" : "merge");
      if (stored === "unkept") log.error(`Account ${key}: unable to store its JWT`);
      if (stored === "deleted") log.warn(`Account ${key} was deleted; remove it from resolver_preload`);
      taken.push({ key, stored });
    }
    for (const { key, stored } of taken) this.#changed(key, stored);
    return taken.map(({ key }) => key);
  }

  /** The account with this public key; null if it is unknown. */
  account(key: string): KnownAccount | null {
    const claims = this.resolver.store.claims(key);
    const jwt = this.resolver.store.jwt(key);
    return claims === null || jwt === null
      ? null
      : { claims, jwt, receivedAt: this.#receivedAt.get(key) ?? 0 };
  }

  login(credentials: Credentials, from: AccountMember): LoginResult {
    let { jwt } = credentials;
    let presented = this.#trust.readUser(jwt);
    const sentinel = this.core.options.accounts.operator?.sentinel ?? null;
    if (sentinel !== null && isRefusal(presented) && isUnreadable(presented)) {
      jwt = sentinel;
      presented = this.#trust.readUser(jwt);
    }
    if (jwt === "") return null;
    if (isRefusal(presented)) return this.#refused(from, `user JWT rejected: ${presented.text}`);
    const key = presented.account;
    const claims = this.#claims(key);
    if (claims === null) return this.#awaitAccount(presented, credentials.sig, from);
    const nowSeconds = this.#nowSeconds();
    const user = this.#trust.user(presented, claims, {
      nonce: from.nonce,
      signature: credentials.sig,
      connectionType: connectionTypeOf(from),
      sourceIp: from.remote.ip,
      nowSeconds,
    });
    if (isRefusal(user)) return this.#refused(from, user.text);
    const account = this.#addLocal(claims);
    if (account === 0) return this.#refused(from, "maximum number of accounts exceeded");
    const { publish, subscribe, allowResponses: responses } = user;
    const login = { account, publish, subscribe, responses };
    // A reload recognizes the users of default_sentinel by their lack of a JWT.
    const used = jwt === credentials.jwt ? credentials : { ...credentials, jwt: "" };
    const admission = { credentials: used, login, proof: "" };
    const isFull = !this.core.logins.members.admit(from, key, claims.limits, admission);
    const limits = connectionLimits(user, claims);
    return { ...login, user: user.userKey, limits, isFull, identity: { user, jwt } };
  }

  /** Fetches the account if it is unknown. Called when another server of this cluster has interest in it:
   *  regions may send its messages to any of our servers, so this one must know it too. */
  needed(key: string): void {
    if (this.#isMissing(key) || this.#claims(key) !== null) return;
    if (this.#canFetchNeeded(key)) this.#startFetch(key);
    else if (isPublicKey(key, "account") && this.#postponed.size < MISSING_MAX) this.#postponed.add(key);
  }

  /** Leaves room for the accounts from which the fetched ones import, because their fetch is not retried. */
  #canFetchNeeded(key: string): boolean {
    return this.#fetching.size < FETCHES_MAX / 4 && this.#canFetch(key);
  }

  /** Whether this server may connect to a hub in this account. The system account needs no JWT, because
   *  JWTs may arrive only through that connection. */
  isUsable(key: string): boolean {
    const claims = this.resolver.store.lastClaims(key);
    const isValid = claims !== null && !this.#hasExpired(claims) && claims.notBefore <= this.#nowSeconds();
    return isValid || key === this.#trust.systemAccount;
  }

  /** Fetches the account unless it is usable, and then calls `then` with the result of isUsable(). */
  resolve(key: string, then: (isUsable: boolean) => void): void {
    const fetch = this.isUsable(key) ? null : this.#startFetch(key);
    if (fetch === null) then(this.isUsable(key));
    else fetch.dials.push(() => then(this.isUsable(key)));
  }

  /** Completes a fetch. `jwt` is null if the fetch failed, and `why` then gives the reason. */
  fetched(key: string, jwt: string | null, why: string): void {
    const waiting = this.#fetching.get(key);
    if (waiting === undefined) return;
    const problem = jwt === null ? why : this.#verifyAndStore(jwt, key);
    if (jwt !== null && problem !== null) this.#notConfirmed(key);
    const isRoutine = jwt === null && key === this.#trust.systemAccount && this.#bootstrapAt !== NEVER;
    if (problem !== null && !isRoutine)
      this.core.environment.log.warn(`Account ${key} cannot be used: ${problem}`);
    this.#finishFetch(key, waiting, problem !== null);
  }

  /** This server as it appears in responses to system requests. */
  #server(): Readonly<Record<string, unknown>> {
    const { serverName: name, serverId: id, version: ver, host, cluster } = this.core.options.client;
    return { name, host, id, cluster: cluster || undefined, ver, jetstream: false };
  }

  /** Called when the store has new claims for these accounts, or has deleted them. */
  #resolved(changed: readonly string[], deleted: readonly string[]): void {
    // Deletions come first, because one pack may delete an account and create it again.
    for (const key of deleted) this.#deleted(key, EXPIRED);
    for (const key of changed) {
      const claims = this.resolver.store.lastClaims(key);
      if (claims !== null && this.#register(claims)) this.#changed(key, "changed");
    }
  }

  /** Closes all connections of a deleted account. Source: nats-server 2.15, removeCb. */
  #deleted(key: string, ending: Ending): void {
    const { core } = this;
    this.#receivedAt.delete(key);
    this.#expiries.delete(key);
    this.#known.delete(key);
    this.#unconfirmed.delete(key);
    core.users.own.delete(core.accounts.idOf(key));
    core.environment.log.warn(`Account ${key} was deleted`);
    // The account's clients are about to reconnect, and need not wait for a lookup.
    this.#rememberMissing(key, core.environment.clock.now() + MISSING_MILLIS);
    this.#closeAll(key, ending);
    this.#imports.deleted(key);
    this.#closeResponses(key);
  }

  /** When tick must be called next. */
  get deadline(): Millis {
    let earliest = NEVER;
    for (const at of this.#expiries.values())
      earliest = Math.min(earliest, timeOfDate(this.core.environment.clock, at));
    for (const { until } of this.#fetching.values()) earliest = Math.min(earliest, until);
    return Math.min(earliest, this.#bootstrapAt, this.#imports.deadline, this.resolver.deadline);
  }

  tick(now: Millis): void {
    this.#imports.tick();
    if (this.#hubs.hasNew()) this.resolver.catchUp(now);
    this.resolver.tick(now);
    if (now >= this.#bootstrapAt) {
      this.#bootstrapAt = now + BOOTSTRAP_MILLIS;
      this.#startFetch(this.#trust.systemAccount!);
    }
    const date = dateOf(this.core.environment.clock);
    for (const [key, at] of this.#expiries) {
      if (at > date) continue;
      this.#expiries.delete(key);
      this.#review(key);
    }
    for (const [key, { until }] of this.#fetching) if (until <= now) this.fetched(key, null, "no answer");
    for (const key of this.#postponed) {
      if (!this.#canFetchNeeded(key)) break;
      this.#postponed.delete(key);
      this.needed(key);
    }
  }

  #nowSeconds(): number {
    return Math.floor(dateOf(this.core.environment.clock) / MILLIS_PER_SECOND);
  }

  #hasExpired({ expires }: AccountClaims): boolean {
    return expires > 0 && expires <= this.#nowSeconds();
  }

  #refused({ name }: AccountMember, why: string): null {
    this.core.environment.log.warn(`${name} - ${why}`);
    return null;
  }

  /** Returns the known claims of an account. Returns null if there are none, or if they have expired and a
   *  newer JWT can be fetched. An account that a cache has removed counts only while nobody answers. */
  #claims(key: string): AccountClaims | null {
    if (key === this.#bootstrap?.subject) return this.#bootstrap;
    const { store } = this.resolver;
    const cached = store.claims(key);
    if (cached !== null && !this.#hasExpired(cached)) return cached;
    if (!this.#isMissing(key) && this.#canFetch(key)) return null;
    return cached ?? (this.#unconfirmed.has(key) ? null : store.lastClaims(key));
  }

  /** Call it when another resolver has no usable JWT of the account, which may have been deleted there. */
  #notConfirmed(key: string): void {
    const { store } = this.resolver;
    if (store.jwt(key) === null && store.lastClaims(key) !== null) this.#unconfirmed.add(key);
  }

  /** Makes the login wait while its account is fetched. Any client can name any account, so waiting logins
   *  and the fetches that they cause are limited by source address. */
  #awaitAccount(user: PresentedUser, signature: string, from: AccountMember): LoginResult {
    const key = user.account;
    if (!this.#canFetch(key) || this.#isMissing(key)) return this.#refused(from, `account ${key} is unknown`);
    const refusal = this.#trust.earlyRefusal(user, from.nonce, signature);
    if (refusal !== null) return this.#refused(from, refusal.text);
    const { ip } = from.remote;
    const mayWait = this.#waiting.take(ip);
    const fetch = mayWait ? this.#startFetch(key, ip) : null;
    if (fetch === null) {
      if (mayWait) this.#waiting.giveBack(ip);
      return this.#refused(from, `too many pending account lookups from ${ip}`);
    }
    fetch.logins.push(from);
    return "waits";
  }

  #canFetch(key: string): boolean {
    // An import may name any text, which would become part of the resolver's URL or of a system subject.
    if (!isPublicKey(key, "account")) return false;
    return this.core.environment.fetchAccount !== undefined || this.resolver.looksUp(key);
  }

  /** Returns the account's running fetch, or starts one. Returns null if the account cannot be fetched, or if
   *  too many fetches are running. */
  #startFetch(key: string, ip = ""): AccountFetch | null {
    const { environment, system } = this.core;
    const known = this.#fetching.get(key);
    if (known !== undefined) return known;
    if (!this.#canFetch(key) || !this.#fetches.take(ip)) return null;
    const fetch = { until: environment.clock.now() + this.resolver.lookupMillis, ip, logins: [], dials: [] };
    this.#fetching.set(key, fetch);
    if (environment.fetchAccount !== undefined) environment.fetchAccount(key);
    else {
      const done = (jwt: string | null): void => {
        // An empty response to a lookup that has timed out must not end a later one.
        if (jwt !== null || this.#fetching.get(key) === fetch) this.fetched(key, jwt, "no resolver has it");
      };
      this.resolver.lookUp(key, system.otherServers.count, done, () => this.#notConfirmed(key));
    }
    return fetch;
  }

  #finishFetch(key: string, { ip, logins, dials }: AccountFetch, isMissing: boolean): void {
    this.#fetching.delete(key);
    this.#fetches.giveBack(ip);
    for (const { remote } of logins) this.#waiting.giveBack(remote.ip);
    if (isMissing) this.#rememberMissing(key, this.core.environment.clock.now() + MISSING_MILLIS);
    for (const arrival of logins) arrival.resume();
    for (const dial of dials) dial();
  }

  /** Whether a fetch of the account has failed recently. */
  #isMissing(key: string): boolean {
    return (this.#notFoundUntil.get(key) ?? 0) > this.core.environment.clock.now();
  }

  #rememberMissing(key: string, until: Millis): void {
    this.#notFoundUntil.delete(key);
    this.#notFoundUntil.set(key, until);
    const [oldest] = this.#notFoundUntil.keys();
    if (this.#notFoundUntil.size > MISSING_MAX) this.#notFoundUntil.delete(oldest!);
  }

  /** Verifies and stores a JWT, which must belong to the account `wanted`. Returns why it cannot be used, or
   *  null. */
  #verifyAndStore(jwt: string, wanted: string): string | null {
    const valid = this.#trust.account(jwt, this.#nowSeconds(), wanted);
    // A directory stores a JWT that is not valid now, so that an older one cannot take its place.
    const isUntimely = isRefusal(valid) && (valid.code === "expired" || valid.code === "not-yet-valid");
    const claims = isUntimely && !this.resolver.isInMemory ? this.#trust.signedAccount(jwt) : valid;
    if (isRefusal(claims)) return claims.text;
    const stored = this.#store(jwt, claims, "put");
    if (stored === "full") return "maximum number of accounts exceeded";
    if (stored === "older") return "a newer JWT of this account is in use";
    if (stored === "deleted") return "it was deleted after this JWT was issued";
    if (stored === "unkept") return "unable to store the JWT";
    this.#changed(claims.subject, stored);
    return isRefusal(valid) ? valid.text : null;
  }

  #changed(key: string, stored: Stored): void {
    if (stored !== "added" && stored !== "changed") return;
    this.#imports.changed(key);
    if (stored === "changed") this.#closeResponses(key);
    // Users of the system account may be connected before its first JWT is added.
    if (stored === "changed" || key === this.#trust.systemAccount) this.#review(key);
  }

  /** Drops the requests that await responses from an account whose JWT may have withdrawn an export or an
   *  activation. nats-server does this for every change of the JWT too. */
  #closeResponses(key: string): void {
    this.core.forwarder.importRouter.answers.closeAllOf(this.core.accounts.idOf(key));
  }

  #store(jwt: string, claims: AccountClaims, how: "put" | "merge"): Stored {
    const stored = this.resolver.store[how](jwt, claims);
    if (stored !== "added" && stored !== "changed") return stored;
    this.resolver.cached(claims.subject);
    return this.#register(claims) ? stored : "full";
  }

  /** Registers claims that are already in the store. Returns false if there is no room for another
   *  account. */
  #register(claims: AccountClaims): boolean {
    if (claims.subject === this.#trust.systemAccount) {
      this.#bootstrap = null;
      this.#bootstrapAt = NEVER;
    }
    this.#unconfirmed.delete(claims.subject);
    this.#receivedAt.set(claims.subject, dateOf(this.core.environment.clock));
    if (claims.expires > 0) this.#expiries.set(claims.subject, claims.expires * MILLIS_PER_SECOND);
    else this.#expiries.delete(claims.subject);
    return this.#addLocal(claims) !== 0;
  }

  /** Adds the account to the local accounts and returns its id; 0 if there is no room. */
  #addLocal({ subject: key }: AccountClaims): number {
    const { accounts, users, generations } = this.core;
    const account = accounts.intern(key);
    if (account === 0) return 0;
    this.#known.add(key);
    if (users.own.has(account)) return account;
    users.own.add(account);
    generations.bump(account);
    this.core.gateways?.accountAdded(account);
    return account;
  }

  /** Checks the account's connections against its current claims. */
  #review(key: string): void {
    const claims = this.resolver.store.lastClaims(key);
    if (claims === null) return;
    if (this.#hasExpired(claims)) {
      this.core.environment.log.warn(`Account ${key} has expired`);
      return this.#closeAll(key, EXPIRED);
    }
    // The connections get the same object, so that they share its compiled lists.
    const defaults = defaultPermissions(claims);
    this.core.logins.members.review(key, claims.limits, (member) =>
      this.#reviewMember(member, claims, defaults),
    );
  }

  #reviewMember(member: AccountMember, claims: AccountClaims, defaults: EffectivePermissions): void {
    if (member.identity === null) return;
    const { user } = member.identity;
    const refusal = this.#trust.review(user, claims, this.#nowSeconds());
    const permissions = user.usesDefaults ? defaults : null;
    if (refusal !== null) {
      this.core.environment.log.warn(`${member.name} - ${refusal.text}`);
      // As in nats-server, a client first learns which subscriptions the new default permissions deny.
      if (member.kind !== Kind.Leaf) member.changePermissions(null, permissions);
      const [reason, answer] = ENDINGS[refusal.code] ?? ["Authentication Failure", null];
      return member.close(reason, answer);
    }
    member.changePermissions(connectionLimits(user, claims), permissions);
  }

  #closeAll(key: string, ending: Ending): void {
    this.core.logins.members.closeAll(key, ...ending);
    this.core.leafs?.accountEnded(key, ...ending);
  }
}
