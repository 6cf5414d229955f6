// Answers the requests that a NATS resolver receives over the system account, such as updates and lookups of
// account JWTs. Source: account-updates.md.

import { jsonOf } from "../../lib/json.ts";
import { updateFault } from "./claim-rules.ts";
import { readClaims, readGeneric, timeRefusal } from "./claims.ts";
import { readDeletion, type TombstoneReader } from "./deletion.ts";
import { JWT_CHARACTERS_MAX } from "./limits.ts";
import { isRefusal, type JwtRefusal, quoted, refuse, truncated } from "./refusal.ts";
import { type Deleted, REISSUED, type ResolverStore } from "./resolver-store.ts";
import type { Trust } from "./trust.ts";

/** Subjects that a resolver subscribes to in the system account. */
export const RESOLVER_SUBJECTS = [
  "$SYS.REQ.CLAIMS.UPDATE",
  "$SYS.REQ.CLAIMS.LIST",
  "$SYS.REQ.CLAIMS.DELETE",
  "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP",
  "$SYS.ACCOUNT.*.CLAIMS.UPDATE",
  "$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE",
] as const;

/** A request that only one resolver is expected to answer. */
export const RESOLVER_PACK = "$SYS.REQ.CLAIMS.PACK";

/** Precedes the account's key in a line of a pack that holds a tombstone. Older nats-servers skip such a
 *  line, because its key is invalid. */
const TOMBSTONE_MARK = "-";

export type ResolverRequest =
  | { readonly ask: "update" /** null: the account that the JWT names. */; readonly account: string | null }
  | { readonly ask: "list" }
  | { readonly ask: "delete" }
  | { readonly ask: "pack" }
  | { readonly ask: "lookup"; readonly account: string };

/** Parses a request's subject. Returns null if the request is not for the resolver. */
export function resolverRequest(subject: string): ResolverRequest | null {
  switch (subject) {
    case "$SYS.REQ.CLAIMS.UPDATE":
      return { ask: "update", account: null };
    case "$SYS.REQ.CLAIMS.LIST":
      return { ask: "list" };
    case "$SYS.REQ.CLAIMS.DELETE":
      return { ask: "delete" };
    case RESOLVER_PACK:
      return { ask: "pack" };
  }
  const [, account, what] =
    /^\$SYS\.(?:REQ\.)?ACCOUNT\.([^.]+)\.CLAIMS\.(UPDATE|LOOKUP)$/.exec(subject) ?? [];
  if (account === undefined) return null;
  if (what === "UPDATE") return { ask: "update", account };
  return subject.startsWith("$SYS.REQ.") ? { ask: "lookup", account } : null;
}

export interface ResolverHost {
  readonly trust: Trust;
  readonly store: ResolverStore;
  /** Whether the resolver is a cache, which updates only the system account and the accounts that it has or
   *  has had, and does not answer lookups. */
  readonly isCache?: boolean;
  /** Whether the resolver has no directory. It then accepts only JWTs that are valid now. */
  readonly isInMemory?: boolean;
  /** Whether accounts may be deleted, on request or by another resolver's tombstone. */
  readonly allowDelete: boolean;
  /** Whether a deletion leaves no tombstone. */
  readonly hardDelete: boolean;
  /** The server information in responses, as in system events. */
  server(): Readonly<Record<string, unknown>>;
}

export interface ResolverChanges {
  /** Accounts whose claims were added or changed in the store. */
  readonly changed: readonly string[];
  /** Accounts that were removed from the store. */
  readonly deleted: readonly string[];
  /** The reason to log if something was rejected, or else null. */
  readonly refusal: JwtRefusal | null;
}

export interface ResolverResponse extends ResolverChanges {
  /** The messages to send to the reply subject, in order. "" is an empty message. */
  readonly replies: readonly string[];
}

const NOTHING_CHANGED = { changed: [], deleted: [], refusal: null } as const;

/** Executes a request and returns its responses. `payload` excludes headers. */
export function answerRequest(
  request: ResolverRequest,
  payload: Uint8Array,
  host: ResolverHost,
  nowSeconds: number,
): ResolverResponse {
  // JWTs are ASCII, so other bytes fail to decode later. One character over the limit suffices to detect a
  // JWT that is too long.
  const text = Buffer.from(payload.subarray(0, JWT_CHARACTERS_MAX + 1)).toString("latin1");
  switch (request.ask) {
    case "update":
      return update(request.account, text, host, nowSeconds);
    case "delete":
      return remove(text, host, nowSeconds);
    case "lookup":
      return { replies: [host.store.jwt(request.account) ?? ""], ...NOTHING_CHANGED };
    case "list":
      return { replies: [list(host, nowSeconds)], ...NOTHING_CHANGED };
    case "pack":
      return { replies: pack(payload, host.store, nowSeconds), ...NOTHING_CHANGED };
  }
}

function list(host: ResolverHost, nowSeconds: number): string {
  return jsonOf({ data: host.store.accounts(nowSeconds), server: host.server() });
}

/** Returns one message for each JWT and each tombstone, then an empty message. If the requester's digest
 *  `theirs` equals ours, returns only the empty message. */
function pack(theirs: Uint8Array, store: ResolverStore, nowSeconds: number): string[] {
  if (Buffer.compare(theirs, store.digest(nowSeconds)) === 0) return [""];
  const current = new Set(store.accounts(nowSeconds));
  const lines: string[] = [];
  for (const account of [...current.union(store.tombstones)].sort()) {
    // The JWT goes first. Otherwise the tombstone would disconnect the users of an account that exists again.
    if (current.has(account)) lines.push(`${account}|${store.jwt(account)}`);
    const proof = store.tombstones.get(account)?.proof ?? null;
    if (proof !== null) lines.push(`${TOMBSTONE_MARK}${account}|${proof}`);
  }
  return [...lines, ""];
}

/** nats-server's messages, for resolvers of type full and of type cache. */
const TEXTS = {
  notUpdated: "jwt update resulted in error",
  notValid: "jwt validation failed",
  updated: "jwt updated",
};
const CACHE_TEXTS: typeof TEXTS = {
  notUpdated: "jwt update cache resulted in error",
  notValid: "jwt update cache validation failed",
  updated: "jwt updated cache",
};
const EMPTY = "jwt update error";
const SKIPPED = "jwt update cache skipped";

function update(
  wanted: string | null,
  jwt: string,
  host: ResolverHost,
  nowSeconds: number,
): ResolverResponse {
  const { trust, store, isCache = false, isInMemory = false } = host;
  const { notUpdated, notValid, updated } = isCache ? CACHE_TEXTS : TEXTS;
  const unverified = (isCache || isInMemory) && wanted !== null ? wanted : "n/a";
  if (isInMemory && jwt === "") {
    return failed(host, unverified, EMPTY, refuse("malformed", "request body is empty"));
  }
  // nats-server looks for the issuer's key before it looks at the kind of JWT.
  const any = readGeneric(jwt);
  if (!isRefusal(any) && !trust.signsAccounts(any.head.issuer, nowSeconds)) {
    const named = wanted === null ? truncated(any.head.subject) || unverified : unverified;
    return failed(host, named, notUpdated, refuse("untrusted", "account JWT issuer is not trusted"));
  }
  const read = readClaims(jwt, "account");
  if (isRefusal(read)) return failed(host, unverified, notUpdated, read);
  const { claims } = read;
  const distrust = trust.signatureRefusal(read);
  if (distrust !== null) return failed(host, unverified, notUpdated, distrust);
  const account = wanted ?? claims.subject;
  const deny = (refusal: JwtRefusal): ResolverResponse => failed(host, account, notUpdated, refusal);
  const mismatch =
    claims.subject === account ? null : refuse("wrong-subject", "subject does not match jwt content");
  // Each type of resolver in nats-server has its own order of checks, which decides the answer.
  if (isCache && mismatch !== null) return deny(mismatch);
  if (isCache && !store.follows(claims) && claims.subject !== trust.systemAccount) {
    return { replies: [success(host, claims.subject, SKIPPED)], ...NOTHING_CHANGED };
  }
  const fault = updateFault(claims);
  if (fault !== null && isInMemory) return deny(refuse("malformed", fault));
  if (fault !== null) return failed(host, claims.subject, notValid, refuse("malformed", fault));
  if (mismatch !== null) return deny(mismatch);
  const untimely = isInMemory ? timeRefusal(claims, nowSeconds) : null;
  if (untimely !== null) return deny(refuse(untimely.code, "account validation failed"));
  const stored = store.put(jwt, claims);
  if (stored === "full") return deny(refuse("too-large", "jwt store is full"));
  if (stored === "older") {
    return deny(refuse("expired", "jwt is older than the stored jwt, it must be re-issued"));
  }
  if (stored === "deleted") return deny(refuse("revoked", "jwt was deleted, it must be re-issued"));
  if (stored === "unkept") return deny(refuse("too-large", "unable to store the jwt"));
  const changed = stored === "same" ? [] : [account];
  return { replies: [success(host, account, updated)], changed, deleted: [], refusal: null };
}

/** Applies what another resolver sent in response to a pack request. Each line has the form `account|jwt`, or
 *  `-account|deletion` for a tombstone. Invalid, older and deleted JWTs are skipped. The refusal is that of
 *  the first tombstone that is invalid or cannot be kept. The caller must flush the store. */
export function merge(payload: string, host: ResolverHost, tombstones: TombstoneReader): ResolverChanges {
  const { trust, store } = host;
  const changed: string[] = [];
  const deleted: string[] = [];
  let refusal: JwtRefusal | null = null;
  for (const line of payload.split("\n")) {
    const [key = "", jwt = ""] = line.split("|", 2);
    if (key.startsWith(TOMBSTONE_MARK)) {
      const account = key.slice(TOMBSTONE_MARK.length);
      const { isRemoved, problem } = mergeTombstone(account, jwt, host, tombstones);
      if (isRemoved) deleted.push(account);
      if (problem === null || problem === REISSUED) continue;
      refusal ??= refuse("untrusted", `deletion of account ${quoted(account)}: ${problem}`);
    } else if (key !== "" && store.jwt(key) !== jwt) {
      const claims = trust.signedAccount(jwt);
      if (isRefusal(claims) || claims.subject !== key) continue;
      const stored = store.merge(jwt, claims);
      if (stored === "added" || stored === "changed") changed.push(key);
    }
  }
  return { changed, deleted, refusal };
}

function mergeTombstone(
  account: string,
  proof: string,
  host: ResolverHost,
  reader: TombstoneReader,
): Deleted {
  const { store, allowDelete, hardDelete } = host;
  // Every pack repeats all tombstones, so those that we have are not verified again.
  const isKnown = store.tombstones.get(account)?.proof === proof;
  if (!allowDelete || isKnown) return { isRemoved: false, problem: null };
  const deletion = reader.read(account, proof);
  if (isRefusal(deletion)) return { isRemoved: false, problem: deletion.text };
  return store.applyDeletion(account, deletion, !hardDelete);
}

function remove(text: string, host: ResolverHost, nowSeconds: number): ResolverResponse {
  const deletion = readDeletion(text, host.trust, nowSeconds);
  const deny = (refusal: JwtRefusal): ResolverResponse =>
    failed(host, "", `delete accounts request by ${truncated(deletion.by)} failed`, refusal);
  if (isRefusal(deletion)) return deny(deletion);
  const { accounts, expires } = deletion;
  if (expires > 0 && expires <= nowSeconds) return deny(refuse("expired", "delete claim is expired"));
  if (!host.allowDelete) return deny(refuse("untrusted", "delete must be enabled in server config"));
  const results = accounts.map((account) => host.store.applyDeletion(account, deletion, !host.hardDelete));
  const unflushed = host.store.flush();
  const deleted = accounts.filter((_, at) => results[at]!.isRemoved);
  const problems = results.flatMap(({ problem }) => problem ?? unflushed ?? []);
  const message = `deleted ${accounts.length - problems.length} accounts`;
  if (problems.length === 0) return { ...NOTHING_CHANGED, replies: [success(host, "", message)], deleted };
  const refusal = refuse("expired", problems.join("\n"));
  return { ...failed(host, "", `${message}, failed for ${problems.length}`, refusal), deleted };
}

function success(host: ResolverHost, account: string, message: string): string {
  const data = { ...(account === "" ? {} : { account }), code: 200, message };
  return jsonOf({ server: host.server(), data });
}

function failed(host: ResolverHost, account: string, message: string, refusal: JwtRefusal): ResolverResponse {
  const about = account === "" ? {} : { account };
  const error = { ...about, code: 500, description: `${message} - ${refusal.text}` };
  const replies = [jsonOf({ server: host.server(), error })];
  return { replies, changed: [], deleted: [], refusal };
}
