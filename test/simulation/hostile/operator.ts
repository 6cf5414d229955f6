// The accounts of accounts.ts as JWTs. The keys follow from the names, so that a seed always runs the same
// way.

import { createHash } from "node:crypto";
import { Prefix } from "@nats-io/nkeys";
import { Codec } from "@nats-io/nkeys/lib/codec.js";
import { publicKeyOf, signNonce } from "../../../src/access/jwt/nkey.ts";
import { ACCOUNTS, CLOSED_ACCOUNT, type Policy, TENANT_ACCOUNT } from "./accounts.ts";

const NO_LIMITS = { subs: -1, data: -1, payload: -1 };
const ACCOUNT_LIMITS = { ...NO_LIMITS, imports: -1, exports: -1, wildcards: true, conn: -1, leaf: -1 };

interface Keys {
  readonly seed: string;
  readonly key: string;
}

function keysOf(prefix: Prefix, name: string): Keys {
  const bytes = createHash("sha256").update(`${prefix} ${name}`).digest();
  const seed = Buffer.from(Codec.encodeSeed(prefix, bytes)).toString();
  return { seed, key: publicKeyOf(seed) };
}

const OPERATOR = keysOf(Prefix.Operator, "operator");
const USER = keysOf(Prefix.User, "user");
const ACCOUNT_KEYS = new Map([...ACCOUNTS, "$SYS"].map((name) => [name, keysOf(Prefix.Account, name)]));

/** Returns the public key of an account. Any other text is returned as it is. */
export function keyOf(name: string): string {
  return ACCOUNT_KEYS.get(name)?.key ?? name;
}

/** The opposite of keyOf(). */
export function nameOf(key: string): string {
  return ACCOUNT_KEYS.entries().find(([, keys]) => keys.key === key)?.[0] ?? key;
}

function signed(issuer: Keys, subject: string, issuedAt: number, nats: object): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  const claims = {
    jti: `${issuedAt}`,
    iat: issuedAt,
    iss: issuer.key,
    sub: subject,
    nats: { ...nats, version: 2 },
  };
  const text = `${part({ typ: "JWT", alg: "ed25519-nkey" })}.${part(claims)}`;
  return `${text}.${signNonce(issuer.seed, text)}`;
}

/** The keys of a file for operator mode. Only the system account is preloaded unless `hasAll` is set. */
export function operatorBlock(policy: Policy, revision: number, hasAll: boolean): object {
  const names = hasAll ? [...ACCOUNT_KEYS.keys()] : ["$SYS"];
  const jwtOf = (name: string): string => signed(OPERATOR, keyOf(name), 1 + revision, claimsOf(name, policy));
  return {
    trusted_keys: [OPERATOR.key],
    system_account: keyOf("$SYS"),
    resolver_preload: Object.fromEntries(names.map((name) => [keyOf(name), jwtOf(name)])),
  };
}

function claimsOf(name: string, { shares, mappings }: Policy): object {
  const isMapped = name !== CLOSED_ACCOUNT && name !== "$SYS";
  return {
    type: "account",
    limits: ACCOUNT_LIMITS,
    exports: shares
      .filter(({ exporter }) => exporter === name)
      .map(({ type, subject }) => ({ type, subject })),
    imports: shares
      .filter(({ importer }) => importer === name)
      .map(({ type, exporter, subject, to }) => ({
        type,
        account: keyOf(exporter),
        subject,
        local_subject: to,
        share: type === "service",
      })),
    mappings: Object.fromEntries((isMapped ? mappings : []).map(([from, subject]) => [from, [{ subject }]])),
  };
}

/** The credentials of a user. Its JWT is a bearer token, so that a played peer need not sign a nonce. */
export function userOf(account: string, policy?: Policy) {
  const { permission, allowsResponses } = policy ?? {};
  const rights = permission && {
    pub: permission,
    sub: permission,
    ...(allowsResponses && { resp: { max: 1, ttl: 0 } }),
  };
  const nats = { type: "user", bearer_token: true, ...NO_LIMITS, ...rights };
  return { jwt: signed(ACCOUNT_KEYS.get(account)!, USER.key, 1, nats), seed: USER.seed };
}

/** The fields with which the hostile tenant logs in. */
export function hostileLogin(hasOperator: boolean, policy: Policy): object {
  return hasOperator ? { jwt: userOf(TENANT_ACCOUNT, policy).jwt } : { user: "hostile", pass: "hostile" };
}
