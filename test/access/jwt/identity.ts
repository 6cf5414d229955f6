// Operators, accounts and users created with NATS's own libraries.

import { encodeAccount, encodeOperator, encodeUser } from "@nats-io/jwt";
import { createAccount, createOperator, createUser, type KeyPair } from "@nats-io/nkeys";
import type { AccountClaims } from "../../../src/access/jwt/claims.ts";
import { signNonce } from "../../../src/access/jwt/nkey.ts";
import { isRefusal, type JwtRefusal } from "../../../src/access/jwt/refusal.ts";
import { operatorOf, Trust } from "../../../src/access/jwt/trust.ts";
import type { LoginAttempt, UserLogin } from "../../../src/access/jwt/user-login.ts";
import { granted } from "./corpus.ts";

export const NOW = Math.floor(Date.now() / 1_000);
export const NO_LIMITS = { subs: -1, data: -1, payload: -1 };
const ACCOUNT_LIMITS = {
  ...NO_LIMITS,
  ...{ imports: -1, exports: -1, wildcards: true, conn: -1, leaf: -1 },
};

export const operator = createOperator();
export const operatorJwt = await encodeOperator("O", operator);
export const trust = new Trust({ operators: [granted(operatorOf(operatorJwt))], systemAccount: null });

export interface Member {
  readonly keys: KeyPair;
  readonly jwt: string;
}

/** An account JWT, signed by the operator unless another signer is given. `nats` is added to its claims. */
export async function accountJwt(keys: KeyPair, nats: object = {}, options: object = {}): Promise<string> {
  const { limits = {}, ...rest } = nats as { limits?: object };
  const claims = { limits: { ...ACCOUNT_LIMITS, ...limits }, ...rest };
  return await encodeAccount("A", keys, claims, { signer: operator, ...options });
}

export async function account(
  nats: object = {},
  options: object = {},
): Promise<Member & { claims: AccountClaims }> {
  const keys = createAccount();
  const jwt = await accountJwt(keys, nats, options);
  return { keys, jwt, claims: granted(trust.signedAccount(jwt)) };
}

/** A user; without `nats`, it has no limits. */
export async function user(issuer: KeyPair, nats: object = NO_LIMITS, options: object = {}): Promise<Member> {
  const keys = createUser();
  // The library modifies its argument.
  const jwt = await encodeUser("bob", keys, issuer, { ...nats }, { scopedUser: true, ...options });
  return { keys, jwt };
}

const NONCE = "HWUVjjAiWB3nLhg";

/** Logs in with a valid signature, from this address and at the current time; `more` overrides that. */
export function login(
  { keys, jwt }: Member,
  claims: AccountClaims,
  more: Partial<LoginAttempt> = {},
): UserLogin | JwtRefusal {
  const signature = signNonce(seedOf(keys), NONCE);
  const presented = trust.readUser(jwt);
  if (isRefusal(presented)) return presented;
  return trust.user(presented, claims, {
    ...{ nonce: NONCE, signature, connectionType: "STANDARD", sourceIp: "127.0.0.1", nowSeconds: NOW },
    ...more,
  });
}

const publicKeys = new WeakMap<KeyPair, string>();

/** The library computes it on each call, which takes milliseconds. */
export function publicKey(keys: KeyPair): string {
  const known = publicKeys.get(keys) ?? keys.getPublicKey();
  publicKeys.set(keys, known);
  return known;
}

/** A JWT of any format, signed as version 2. */
export function signed(
  keys: KeyPair,
  claims: object,
  header: object = { typ: "JWT", alg: "ed25519-nkey" },
): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  return signedText(keys, `${part(header)}.${part({ iss: publicKey(keys), ...claims })}`);
}

/** Uses the product's signer, which test/access/jwt/nkey.test.ts compares with the library; the library takes
 *  milliseconds. */
export function signedText(keys: KeyPair, text: string): string {
  return `${text}.${signNonce(seedOf(keys), text)}`;
}

const seedOf = (keys: KeyPair): string => Buffer.from(keys.getSeed()).toString();
