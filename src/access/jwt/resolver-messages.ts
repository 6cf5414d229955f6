// Answers the requests that a NATS resolver receives over the system account, such as updates and lookups of
// account JWTs. Source: client-and-auth.md §4.1, nats-server 2.15.

import { fieldsOf } from "./claim-reader.ts";
import { accountFaults } from "./claim-rules.ts";
import { readClaims, readGeneric, timeRefusal } from "./claims.ts";
import { isSigned, unsigned } from "./jwt.ts";
import { JWT_CHARACTERS_MAX } from "./limits.ts";
import { isPublicKey } from "./nkey.ts";
import { isRefusal, type JwtRefusal, refuse } from "./refusal.ts";
import type { ResolverStore } from "./resolver-store.ts";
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
  /** Whether the resolver is a cache, which updates only the accounts that it already has and does not answer
   *  lookups. */
  readonly isCache?: boolean;
  /** Whether accounts may be deleted on request. */
  readonly allowDelete: boolean;
  /** The server information in responses, as in system events. */
  server(): Readonly<Record<string, unknown>>;
}

export interface ResolverResponse {
  /** The messages to send to the reply subject, in order. "" is an empty message. */
  readonly replies: readonly string[];
  /** Accounts whose claims were added or changed in the store. */
  readonly changed: readonly string[];
  /** Accounts that were removed from the store. */
  readonly deleted: readonly string[];
  /** The reason to log if the request was rejected, or else null. */
  readonly refusal: JwtRefusal | null;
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
      return update(request.account, text, host);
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
  return JSON.stringify({ data: host.store.accounts(nowSeconds), server: host.server() });
}

/** Returns one message per account, then an empty message. If the requester's digest `theirs` equals ours,
 *  returns only the empty message. */
function pack(theirs: Uint8Array, store: ResolverStore, nowSeconds: number): string[] {
  if (Buffer.compare(theirs, store.digest) === 0) return [""];
  return [...store.accounts(nowSeconds).map((account) => `${account}|${store.jwt(account)}`), ""];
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
const SKIPPED = "jwt update cache skipped";

function update(wanted: string | null, jwt: string, host: ResolverHost): ResolverResponse {
  const { trust, store, isCache = false } = host;
  const { notUpdated, notValid, updated } = isCache ? CACHE_TEXTS : TEXTS;
  const read = readClaims(jwt, "account");
  if (isRefusal(read)) return failed(host, "n/a", notUpdated, read);
  const { claims } = read;
  const distrust = trust.signatureRefusal(read);
  if (distrust !== null) {
    const isKey = distrust.code === "untrusted" && isPublicKey(claims.subject, "account");
    return failed(host, isKey ? claims.subject : "n/a", notUpdated, distrust);
  }
  if (isCache && store.jwt(claims.subject) === null) {
    return { replies: [success(host, claims.subject, SKIPPED)], ...NOTHING_CHANGED };
  }
  const faults = accountFaults(claims);
  const fault = `validation errors: [${faults.join(" ")}]`;
  if (faults.length > 0) return failed(host, claims.subject, notValid, refuse("malformed", fault));
  const account = wanted ?? claims.subject;
  const deny = (refusal: JwtRefusal): ResolverResponse => failed(host, account, notUpdated, refusal);
  if (claims.subject !== account) {
    return deny(refuse("wrong-subject", "subject does not match jwt content"));
  }
  const stored = store.put(jwt, claims);
  if (stored === "full") return deny(refuse("too-large", "jwt store is full"));
  if (stored === "older") return deny(refuse("expired", "a newer jwt is in use"));
  if (stored === "unkept") return deny(refuse("too-large", "unable to store the jwt"));
  const changed = stored === "same" ? [] : [account];
  return { replies: [success(host, account, updated)], changed, deleted: [], refusal: null };
}

/** Adds the accounts that another resolver sent in response to a pack request. Each line has the form
 *  `account|jwt`. Invalid and older JWTs are skipped. Returns the accounts whose claims changed. */
export function merge(payload: string, { trust, store }: Pick<ResolverHost, "trust" | "store">): string[] {
  const changed: string[] = [];
  for (const line of payload.split("\n")) {
    const [account = "", jwt = ""] = line.split("|", 2);
    if (account === "" || store.jwt(account) === jwt) continue;
    const claims = trust.signedAccount(jwt);
    if (isRefusal(claims) || claims.subject !== account) continue;
    const stored = store.put(jwt, claims);
    if (stored === "added" || stored === "changed") changed.push(account);
  }
  return changed;
}

function remove(text: string, host: ResolverHost, nowSeconds: number): ResolverResponse {
  const { store } = host;
  const asked = deletion(text, host, nowSeconds);
  if (isRefusal(asked)) {
    const by = `delete accounts request by ${asked.by} failed`;
    return failed(host, "", by, refuse(asked.code, asked.text));
  }
  const deleted = asked.accounts.filter((account) => store.delete(account));
  const message = `deleted ${asked.accounts.length} accounts`;
  return { replies: [success(host, "", message)], changed: [], deleted, refusal: null };
}

/** Returns the accounts that an operator asks to delete. If the request is refused, returns the reason and
 *  the requester instead. */
function deletion(
  text: string,
  { trust, allowDelete }: ResolverHost,
  nowSeconds: number,
): { readonly accounts: readonly string[] } | (JwtRefusal & { readonly by: string }) {
  const read = readGeneric(text);
  if (isRefusal(read)) return { ...read, by: "" };
  const { jwt, head } = read;
  if (!isSigned(jwt)) return { ...unsigned(jwt), by: "" };
  const deny = (reason: string, code: JwtRefusal["code"] = "untrusted"): JwtRefusal & { by: string } => ({
    ...refuse(code, reason),
    by: head.subject,
  });
  if (!allowDelete) return deny("delete must be enabled in server config");
  if (head.subject !== head.issuer) return deny("not self signed");
  if (!trust.signsAccounts(head.issuer)) return deny("not trusted");
  const untimely = timeRefusal(head, nowSeconds);
  if (untimely !== null) return { ...untimely, by: head.subject };
  const accounts = fieldsOf(jwt.fields.get("nats"))?.get("accounts");
  if (!Array.isArray(accounts)) return deny("malformed request", "malformed");
  for (const account of accounts) {
    if (typeof account !== "string" || !isPublicKey(account, "account")) {
      return deny("malformed request", "malformed");
    }
    if (account === trust.systemAccount) return deny("not allowed to delete system account");
  }
  return { accounts };
}

function success(host: ResolverHost, account: string, message: string): string {
  const data = { ...(account === "" ? {} : { account }), code: 200, message };
  return JSON.stringify({ server: host.server(), data });
}

function failed(host: ResolverHost, account: string, message: string, refusal: JwtRefusal): ResolverResponse {
  const about = account === "" ? {} : { account };
  const error = { ...about, code: 500, description: `${message} - ${refusal.text}` };
  const replies = [JSON.stringify({ server: host.server(), error })];
  return { replies, changed: [], deleted: [], refusal };
}
