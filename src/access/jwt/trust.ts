// The chain of trust in operator mode: operators sign accounts, and accounts sign users. Cheap checks precede
// the verification of signatures. Source: client-and-auth.md §4.2.

import { isRevoked } from "./activation.ts";
import { parseBlock } from "./cidr.ts";
import { accountFaults, operatorFault, userFaults } from "./claim-rules.ts";
import {
  type AccountClaims,
  type OperatorClaims,
  readClaims,
  timeRefusal,
  type UserClaims,
} from "./claims.ts";
import { isSigned, type Jwt, undecorated, unsigned } from "./jwt.ts";
import { isPublicKey, verifyNonce } from "./nkey.ts";
import { isRefusal, type JwtRefusal, quoted, refuse } from "./refusal.ts";
import { effectivePermissions, limitOf, type UserRights } from "./rights.ts";
import { expandTemplate } from "./scope.ts";
import { openUntil } from "./time-of-day.ts";
import {
  defaultPermissions,
  type LoginAttempt,
  scopeMark,
  scopeOf,
  type UserLogin,
  withCalloutDenied,
} from "./user-login.ts";

export interface TrustOptions {
  /** The operators in the configuration, as read by operatorOf(). */
  readonly operators: readonly OperatorClaims[];
  /** The system account's public key. */
  readonly systemAccount: string | null;
  /** The only accounts that are allowed besides the system account. If it is null or absent, all accounts are
   *  allowed. */
  readonly pinnedAccounts?: readonly string[] | null;
}

/**
 * Reads an operator JWT from a configuration file, with or without lines of dashes. It must be signed by the
 * operator itself; its expiry is checked at each login.
 */
export function operatorOf(text: string): OperatorClaims | JwtRefusal {
  const read = readClaims(undecorated(text), "operator");
  if (isRefusal(read)) return read;
  const { jwt, claims } = read;
  const fault = operatorFault(claims);
  if (fault !== null) return refuse("malformed", fault);
  if (claims.issuer !== claims.subject && !claims.signingKeys.includes(claims.issuer)) {
    return refuse("untrusted", "operator JWT is not self-signed");
  }
  return isSigned(jwt) ? claims : unsigned(jwt);
}

/** Creates an operator from its public key alone. */
export function operatorOfKey(key: string): OperatorClaims {
  return {
    kind: "operator",
    version: 2,
    issuer: key,
    subject: key,
    name: key,
    id: "",
    issuedAt: 0,
    notBefore: 0,
    expires: 0,
    audience: "",
    tags: [],
    signingKeys: [],
    accountServerUrl: "",
    operatorServiceUrls: [],
    systemAccount: "",
    assertServerVersion: "",
    strictSigningKeyUsage: false,
  };
}

/** Returns the operator's keys that may sign accounts. With strict signing key usage, the main key may not,
 *  even if it is listed among the signing keys. */
export function accountSignersOf({ subject, signingKeys, strictSigningKeyUsage }: OperatorClaims): string[] {
  return strictSigningKeyUsage ? signingKeys.filter((key) => key !== subject) : [subject, ...signingKeys];
}

/** A user's JWT that has been decoded, but not verified. */
export interface PresentedUser {
  readonly jwt: Jwt;
  readonly claims: UserClaims;
  /** The public key of the account that it names. */
  readonly account: string;
}

export class Trust {
  readonly operators: readonly OperatorClaims[];
  readonly systemAccount: string | null;
  /** Keys that may sign accounts. */
  readonly #keys = new Set<string>();
  /** Signing keys of operators with `strictSigningKeyUsage`. An account signed by one of them must sign its
   *  users with a signing key, not with its main key. */
  readonly #strictKeys = new Set<string>();
  readonly #pinned: ReadonlySet<string> | null;

  constructor({ operators, systemAccount, pinnedAccounts = null }: TrustOptions) {
    this.operators = operators;
    this.systemAccount = systemAccount;
    this.#pinned = pinnedAccounts === null ? null : new Set([...pinnedAccounts, systemAccount ?? ""]);
    for (const operator of operators) {
      for (const key of accountSignersOf(operator)) {
        this.#keys.add(key);
        if (operator.strictSigningKeyUsage) this.#strictKeys.add(key);
      }
    }
  }

  /** Reports whether this public key may sign accounts, and belongs to an operator that is valid now. */
  signsAccounts(key: string, nowSeconds: number): boolean {
    return this.#keys.has(key) && this.#isOperatorValid(key, nowSeconds);
  }

  /** Reports whether this key may sign the account's activation tokens. A scoped key may sign only users. */
  signsActivations(account: AccountClaims, key: string): boolean {
    return this.#mayIssue(account, key) && scopeOf(account, key) === null;
  }

  /** Validates an account JWT from a resolver. It must be signed by an operator, well formed and currently
   *  valid. `wanted` is the requested account, or null to accept any account. */
  account(jwt: string, nowSeconds: number, wanted: string | null = null): AccountClaims | JwtRefusal {
    const claims = this.signedAccount(jwt);
    if (isRefusal(claims)) return claims;
    if (wanted !== null && claims.subject !== wanted) {
      return refuse("wrong-subject", `requested the JWT of ${quoted(wanted)}, got that of ${claims.subject}`);
    }
    return timeRefusal(claims, nowSeconds) ?? claims;
  }

  /** Like account(), but ignores expiry and start time. A resolver may store any JWT that passes. */
  signedAccount(text: string): AccountClaims | JwtRefusal {
    const read = readClaims(text, "account");
    if (isRefusal(read)) return read;
    const { claims } = read;
    const distrust = this.signatureRefusal(read);
    if (distrust !== null) return distrust;
    const fault = accountFaults(claims)[0];
    return fault === undefined ? claims : refuse("malformed", `account ${claims.subject}: ${fault}`);
  }

  /** Returns why the account's JWT is not validly signed by an operator, or null. */
  signatureRefusal({
    jwt,
    claims,
  }: {
    readonly jwt: Jwt;
    readonly claims: AccountClaims;
  }): JwtRefusal | null {
    const { subject, issuer } = claims;
    if (!isPublicKey(subject, "account")) return refuse("malformed", "subject is not an account public key");
    if (this.#keys.has(issuer)) return isSigned(jwt) ? null : unsigned(jwt);
    const isStrict = this.operators.some((operator) => operator.subject === issuer);
    const reason = "operator requires issuer to be a signing key";
    return refuse("untrusted", isStrict ? reason : `account ${subject} is not signed by a trusted operator`);
  }

  /** Decodes a user's JWT, whose account the caller resolves before calling user(). Returns a refusal if it
   *  names no valid, allowed account. Nothing is verified, and a client can name any account, so the caller
   *  must limit the rate of lookups. */
  readUser(userJwt: string): PresentedUser | JwtRefusal {
    const read = readClaims(userJwt, "user");
    if (isRefusal(read)) return read;
    const account = accountOf(read.claims);
    if (!isPublicKey(account, "account")) {
      return refuse("account-unknown", `${quoted(account)} is not an account public key`);
    }
    return this.#isPinned(account) ? { ...read, account } : notPinned(account);
  }

  /** Makes the checks of a login that need no account, and returns a refusal or null. Call it before fetching
   *  the account. If the JWT sets no permissions or limits, the nonce's signature is checked only later: the
   *  account may have a scoped signing key that makes the JWT a bearer token, which needs no signature. */
  earlyRefusal({ jwt, claims }: PresentedUser, nonce: string, signature: string): JwtRefusal | null {
    if (!isSigned(jwt)) return unsigned(jwt);
    const { subject, rights, setsRights } = claims;
    const mustSign = !rights.bearer && setsRights;
    return mustSign && !verifyNonce(subject, nonce, signature) ? unsignedNonce(`user ${subject}`) : null;
  }

  /** Validates a user's login. `account` is a result of account(). */
  user({ jwt, claims }: PresentedUser, account: AccountClaims, login: LoginAttempt): UserLogin | JwtRefusal {
    const accountRefusal = this.#accountRefusal(claims, account);
    if (accountRefusal !== null) return accountRefusal;
    if (!isSigned(jwt)) return unsigned(jwt);
    const fault = userFaults(claims)[0];
    if (fault !== undefined) return refuse("malformed", `user ${claims.subject}: ${fault}`);
    const { nowSeconds } = login;
    const untimely =
      this.#operatorTime(account, nowSeconds) ??
      timeRefusal(claims, nowSeconds) ??
      accountTime(account, nowSeconds);
    if (untimely !== null) return untimely;
    const rights = rightsOf(claims, account);
    if (isRefusal(rights)) return rights;
    const refusal = loginRefusal(claims, rights, account, login);
    if (refusal !== null) return refusal;
    const { sources, times, timeZone } = rights;
    if (!isAllowedSource(sources, login.sourceIp)) {
      return refuse(
        "source-address",
        `user ${claims.subject} is not allowed to connect from ${quoted(login.sourceIp)}`,
      );
    }
    const until = times.length === 0 ? 0 : openUntil(times, timeZone, login.nowSeconds);
    if (until === null)
      return refuse("time-of-day", `user ${claims.subject} is not allowed to connect at this time`);
    return loginOf(claims, rights, account, until);
  }

  /** Checks a connected user against the account's latest claims, and returns null if the user may stay
   *  connected. The refusal decides which error the user receives, so the checks have nats-server's order.
   *  Source: account-updates.md §1. */
  review(login: UserLogin, account: AccountClaims, nowSeconds: number): JwtRefusal | null {
    const untimely = accountTime(account, nowSeconds);
    if (untimely?.code === "account-expired") return untimely;
    const refusal = bearerRefusal(login, account) ?? revocation(login, account);
    if (refusal !== null) return refusal;
    const { userKey, issuer } = login;
    if (!this.#mayIssue(account, issuer) || scopeMark(account, issuer) !== login.scope) {
      return refuse("untrusted", `the signing key of user ${userKey} was removed or its scope changed`);
    }
    return null;
  }

  /** Returns a refusal unless an operator that signs this account is valid now. Connected users are not
   *  affected. Source: nats-server 2.15.4, isTrustedIssuer. */
  #operatorTime({ subject, issuer }: AccountClaims, nowSeconds: number): JwtRefusal | null {
    if (this.#isOperatorValid(issuer, nowSeconds)) return null;
    const remedy = "renew its JWT and restart the server";
    return refuse(
      "untrusted",
      `the operator of account ${subject} has expired or is not valid yet; ${remedy}`,
    );
  }

  #isOperatorValid(issuer: string, nowSeconds: number): boolean {
    return this.operators.some(
      ({ subject, signingKeys, expires, notBefore }) =>
        (subject === issuer || signingKeys.includes(issuer)) &&
        notBefore <= nowSeconds &&
        (expires <= 0 || nowSeconds < expires),
    );
  }

  #isPinned(account: string): boolean {
    return this.#pinned === null || this.#pinned.has(account);
  }

  /** Reports whether this key may sign for the account. With strict signing key usage, whether the account or
   *  its operator demands it, the main key may not, even if it is listed among the signing keys. */
  #mayIssue(account: AccountClaims, issuer: string): boolean {
    if (issuer !== account.subject) return account.signingKeys.has(issuer);
    return !account.strictSigningKeyUsage && !this.#strictKeys.has(account.issuer);
  }

  /** Returns a refusal if the user does not belong to the account, or if the account is not accepted; else
   *  null. */
  #accountRefusal(claims: UserClaims, account: AccountClaims): JwtRefusal | null {
    const name = accountOf(claims);
    if (name !== account.subject) {
      return refuse("account-unknown", `user ${quoted(claims.subject)} belongs to account ${quoted(name)}`);
    }
    if (!this.#isPinned(name)) return notPinned(name);
    if (!this.#keys.has(account.issuer)) {
      return refuse("untrusted", `account ${name} is not signed by a trusted operator`);
    }
    if (this.#mayIssue(account, claims.issuer)) return null;
    const who = `user ${quoted(claims.subject)}`;
    if (claims.issuer === name) {
      const reason = `strict_signing_key_usage requires a signing key of account ${name}`;
      return refuse("untrusted", `${who} is signed by the account's main key, but ${reason}`);
    }
    return refuse("untrusted", `${who} is not signed by a key of account ${name}`);
  }
}

const notPinned = (account: string): JwtRefusal =>
  refuse("not-pinned", `account ${account} is not a pinned account`);

const accountOf = ({ issuer, issuerAccount }: UserClaims): string =>
  issuerAccount === "" ? issuer : issuerAccount;

/** Returns a refusal if the account has expired or is not valid yet, else null. An account has expired as
 *  soon as the second `expires` begins, whereas a user is valid until that second ends. */
function accountTime(account: AccountClaims, nowSeconds: number): JwtRefusal | null {
  const { subject, expires, notBefore } = account;
  if (expires > 0 && expires <= nowSeconds)
    return refuse("account-expired", `account ${subject} has expired`);
  if (notBefore <= nowSeconds) return null;
  return refuse("account-not-yet-valid", `account ${subject} is not yet valid`);
}

/** Returns the user's own rights, or those of its signing key's template. */
function rightsOf(claims: UserClaims, account: AccountClaims): UserRights | JwtRefusal {
  const scope = scopeOf(account, claims.issuer);
  if (scope === null) return claims.rights;
  if (!claims.setsRights) return expandTemplate(scope.template, claims, account);
  const reason = "scoped users require no permissions or limits set";
  return refuse("scoped-permissions", `user ${claims.subject}: ${reason}`);
}

/** Returns why the user may not log in this way, or null. */
function loginRefusal(
  claims: UserClaims,
  rights: UserRights,
  account: AccountClaims,
  login: LoginAttempt,
): JwtRefusal | null {
  const who = `user ${claims.subject}`;
  const { users } = account.authorization;
  if (rights.proxyRequired)
    return refuse("proxy-required", `${who} requires a trusted proxy, which is not supported`);
  if (users.length > 0 && !users.includes(claims.subject)) {
    return refuse("callout-required", `${who} requires auth callout, which is not supported`);
  }
  const bearer = { userKey: claims.subject, bearer: rights.bearer };
  const forbidden = bearerRefusal(bearer, account);
  if (forbidden !== null) return forbidden;
  const types = rights.connectionTypes.map((type) => type.toUpperCase());
  if (types.length > 0 && !types.includes(login.connectionType)) {
    return refuse("connection-type", `${who} is not allowed to use connection type ${login.connectionType}`);
  }
  if (!rights.bearer && !verifyNonce(claims.subject, login.nonce, login.signature)) {
    return unsignedNonce(who);
  }
  return revocation({ userKey: claims.subject, issuedAt: claims.issuedAt }, account);
}

const unsignedNonce = (who: string): JwtRefusal =>
  refuse("bad-nonce-signature", `${who} did not sign the nonce`);

function bearerRefusal(
  { userKey, bearer }: Pick<UserLogin, "userKey" | "bearer">,
  { limits }: AccountClaims,
): JwtRefusal | null {
  if (!bearer || !limits.bearerForbidden) return null;
  return refuse("bearer-forbidden", `the account of user ${userKey} does not allow bearer tokens`);
}

function revocation(
  { userKey, issuedAt }: Pick<UserLogin, "userKey" | "issuedAt">,
  { revocations }: AccountClaims,
): JwtRefusal | null {
  if (!isRevoked(revocations, userKey, issuedAt)) return null;
  return refuse("revoked", `user ${userKey} is revoked`);
}

function isAllowedSource(sources: readonly string[], sourceIp: string): boolean {
  if (sources.length === 0) return true;
  for (const source of sources) {
    const contains = parseBlock(source);
    if (contains === null) return false; // A template may contain an invalid block.
    if (contains(sourceIp)) return true;
  }
  return false;
}

/** `until` is the end of the permitted time range in seconds since 1970, or 0 if there is none. */
function loginOf(claims: UserClaims, rights: UserRights, account: AccountClaims, until: number): UserLogin {
  const own = effectivePermissions(rights.permissions);
  const { publish, subscribe, allowResponses } =
    own === null ? defaultPermissions(account) : withCalloutDenied(own, account);
  const ends = [claims.expires, until].filter((end) => end > 0);
  return {
    userKey: claims.subject,
    name: claims.name,
    publish,
    subscribe,
    allowResponses,
    expiresAt: ends.length === 0 ? 0 : Math.min(...ends),
    limits: { subs: limitOf(rights.subs), payload: limitOf(rights.payload), data: rights.data },
    tags: claims.tags,
    issuer: claims.issuer,
    issuedAt: claims.issuedAt,
    bearer: rights.bearer,
    usesDefaults: own === null,
    scope: scopeMark(account, claims.issuer),
  };
}
