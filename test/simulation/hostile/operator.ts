// The accounts of accounts.ts as JWTs. The keys follow from the names, so that a seed always runs the same
// way.

import { createHash } from "node:crypto";
import { Prefix } from "@nats-io/nkeys";
// The package exports no way to make a seed from given bytes.
import { Codec } from "../../../node_modules/@nats-io/nkeys/lib/codec.js";
import { publicKeyOf, signNonce } from "../../../src/access/jwt/nkey.ts";
import type { Draw } from "../../lab/draw.ts";
import {
  ACCOUNTS,
  CLOSED_ACCOUNT,
  OPEN_ACCOUNT,
  type Policy,
  SYSTEM_ACCOUNT,
  TENANT_ACCOUNT,
} from "./accounts.ts";

export const NO_LIMITS = { subs: -1, data: -1, payload: -1 };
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
const ACCOUNT_KEYS = new Map(
  [...ACCOUNTS, SYSTEM_ACCOUNT].map((name) => [name, keysOf(Prefix.Account, name)]),
);
const TENANT = ACCOUNT_KEYS.get(TENANT_ACCOUNT)!;
const SIGNER = keysOf(Prefix.Account, "signing key");
/** A signing key that the tenant may list in a JWT of its own. */
export const SIGNING_KEY = SIGNER.key;

const KINDS = ["stream", "service"] as const;
/** The tenant's activation tokens of this time and before are revoked. */
const REVOKED_AT = 5;
/** The exports of the system account that nsc creates. */
const SYSTEM_EXPORTS = [
  { type: "service", subject: "$SYS.REQ.ACCOUNT.*.*", account_token_position: 4, response_type: "Stream" },
  { type: "stream", subject: "$SYS.ACCOUNT.*.>", account_token_position: 3 },
];
const ISSUED_TOKENS = new Map<string, { subject: string; token: string }[]>();

/** Returns the public key of an account. Any other text is returned as it is. */
export function keyOf(name: string): string {
  return ACCOUNT_KEYS.get(name)?.key ?? name;
}

/** The opposite of keyOf(). */
export function nameOf(key: string): string {
  return ACCOUNT_KEYS.entries().find(([, keys]) => keys.key === key)?.[0] ?? key;
}

function signed(issuer: Keys, subject: string, issuedAt: number, nats: object, head = {}): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  const claims = {
    ...head,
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

/** The exports of `secret.>` are private, and the tenant has no valid token for them. */
function privateExportsOf(name: string, { shares }: Policy): object[] {
  if (name === TENANT_ACCOUNT) return [];
  if (name === SYSTEM_ACCOUNT) return SYSTEM_EXPORTS;
  const subjects =
    name === OPEN_ACCOUNT && shares.length > 0 ? ["secret.>", "public.private.>"] : ["secret.>"];
  const revocations = { [TENANT.key]: REVOKED_AT };
  return subjects.flatMap((subject) =>
    KINDS.map((type) => ({ type, subject, token_req: true, revocations })),
  );
}

export function claimsOf(name: string, policy: Policy): object {
  const { shares, mappings } = policy;
  const isMapped = name !== CLOSED_ACCOUNT && name !== "$SYS";
  return {
    type: "account",
    limits: ACCOUNT_LIMITS,
    exports: [
      ...shares.filter(({ exporter }) => exporter === name).map(({ type, subject }) => ({ type, subject })),
      ...privateExportsOf(name, policy),
    ],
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

export function systemLogin(hasOperator: boolean): object {
  return hasOperator ? { jwt: userOf(SYSTEM_ACCOUNT).jwt } : { user: "system", pass: "system" };
}

/** The tenant's JWT with the fields that it has written itself. */
export function signedUnread({ nats, ...head }: Record<string, unknown>, issuedAt: number): string {
  return signed(OPERATOR, TENANT.key, issuedAt, nats as object, head);
}

/** An account JWT that no operator has signed. */
export function signedByTenant(subject: string, nats: object): string {
  return signed(TENANT, subject, 1, { type: "account", ...nats });
}

/** The JWT of a user who gets its rights from the template of SIGNING_KEY. */
export function scopedUser(account: string, name: string, tags: readonly string[]): string {
  return signed(SIGNER, USER.key, 1, { type: "user", issuer_account: keyOf(account), tags }, { name });
}

/** The genuine activation tokens that the tenant holds. Those for `secret.>` are revoked, have expired, or
 *  belong to another account. */
export function issuedTokens(exporter: string, kind: string): { subject: string; token: string }[] {
  const token = (subject: string, importer: string, issuedAt: number, head = {}) => {
    const nats = { type: "activation", kind, subject };
    return { subject, token: signed(ACCOUNT_KEYS.get(exporter) ?? TENANT, importer, issuedAt, nats, head) };
  };
  return ISSUED_TOKENS.getOrInsertComputed(`${exporter} ${kind}`, () => [
    token("public.private.>", TENANT.key, REVOKED_AT + 1),
    token("secret.>", TENANT.key, REVOKED_AT),
    token("secret.>", TENANT.key, REVOKED_AT + 1, { exp: REVOKED_AT + 2 }),
    token("secret.>", SIGNING_KEY, REVOKED_AT + 1),
  ]);
}

/** An activation token that the tenant has signed in the exporter's name. */
export function forgedToken(draw: Draw, exporter: string, kind: string, subject: string): string {
  const issuer = draw.of([TENANT, SIGNER, { ...TENANT, key: keyOf(exporter) }]);
  const nats = { type: "activation", kind, subject, issuer_account: keyOf(exporter) };
  return signed(issuer, TENANT.key, REVOKED_AT + 1, nats);
}
