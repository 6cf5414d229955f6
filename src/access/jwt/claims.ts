// Typed claims of operator, account, user and activation JWTs. Reading them does not verify signatures or
// trust. Source: client-and-auth.md §4.

import { type AccountClaims, readAccount } from "./account-claims.ts";
import { type ClaimHead, readHead } from "./claim-head.ts";
import { ClaimReader } from "./claim-reader.ts";
import { decodeJwt, type Jwt } from "./jwt.ts";
import { isRefusal, type JwtRefusal, quoted, refuse } from "./refusal.ts";
import { readRights, setsRights } from "./rights.ts";

export type OperatorClaims = ReturnType<typeof readOperator>;
export type UserClaims = ReturnType<typeof readUser>;
/** Allows an account to import a private export. */
export type ActivationClaims = ReturnType<typeof readActivation>;

export type { AccountClaims } from "./account-claims.ts";
export type Claims = OperatorClaims | AccountClaims | UserClaims | ActivationClaims;

const READERS = {
  operator: readOperator,
  account: readAccount,
  user: readUser,
  activation: readActivation,
} as const;

type ClaimKind = keyof typeof READERS;
type ClaimsOf<K extends ClaimKind> = Extract<Claims, { kind: K }>;

/** Reads a JWT and its claims, and refuses a JWT of any other kind. It does not verify the signature. */
export function readClaims<K extends ClaimKind>(
  text: string,
  kind: K,
): { readonly jwt: Jwt; readonly claims: ClaimsOf<K> } | JwtRefusal {
  const jwt = decodeJwt(text);
  if (isRefusal(jwt)) return jwt;
  if (jwt.kind !== kind) return refuse("wrong-kind", `not ${kind} claim`);
  const reader = new ClaimReader(jwt.fields);
  const claims = READERS[kind](readHead(reader, jwt), reader) as ClaimsOf<K>;
  if (kind !== "activation" && jwt.version === 2) checkPublicKey(reader.object("nats"), claims.subject);
  return reader.fault === null ? { jwt, claims } : refuse("malformed", `${kind} claims: ${reader.fault}`);
}

/** `public_key` replaces the subject by a post-quantum key. Ignoring it would keep the old key valid. */
function checkPublicKey(nats: ClaimReader, subject: string): void {
  const key = nats.text("public_key");
  if (key === "" || key === subject) return;
  nats.addFault("public_key differs from the subject, and post-quantum keys are not supported");
}

/** Reads only the common fields of a JWT of any kind. */
export function readGeneric(text: string): { readonly jwt: Jwt; readonly head: ClaimHead } | JwtRefusal {
  const jwt = decodeJwt(text);
  if (isRefusal(jwt)) return jwt;
  const reader = new ClaimReader(jwt.fields);
  const head = readHead(reader, jwt);
  return reader.fault === null ? { jwt, head } : refuse("malformed", reader.fault);
}

function readOperator(head: ClaimHead, reader: ClaimReader) {
  const nats = reader.object("nats");
  const isOld = head.version === 1;
  return {
    kind: "operator",
    ...head,
    signingKeys: nats.texts("signing_keys"),
    accountServerUrl: nats.text("account_server_url"),
    operatorServiceUrls: nats.texts("operator_service_urls"),
    /** The system account's public key, or "". */
    systemAccount: nats.text("system_account"),
    assertServerVersion: isOld ? "" : nats.text("assert_server_version"),
    /** Whether only signing keys may sign, and not the main keys of the operator and its accounts. */
    strictSigningKeyUsage: !isOld && nats.flag("strict_signing_key_usage"),
  } as const;
}

function readUser(head: ClaimHead, reader: ClaimReader) {
  const nats = reader.object("nats");
  const isOld = head.version === 1;
  const rights = readRights(nats, isOld ? -1 : 0);
  return {
    kind: "user",
    ...head,
    rights: isOld ? { ...rights, proxyRequired: false, connectionTypes: [] } : rights,
    setsRights: setsRights(rights, nats),
    /** The public key of the user's account if one of the account's signing keys signed the JWT, or else
     *  "". */
    issuerAccount: (isOld ? reader : nats).text("issuer_account"),
  } as const;
}

/** In version 1, `type` is the kind of import; in version 2 it is the kind of JWT. */
function readActivation(head: ClaimHead, reader: ClaimReader) {
  const nats = reader.object("nats");
  const isOld = head.version === 1;
  return {
    kind: "activation",
    ...head,
    importSubject: nats.text("subject"),
    importType: nats.word(isOld ? "type" : "kind", ["stream", "service"]),
    issuerAccount: (isOld ? reader : nats).text("issuer_account"),
  } as const;
}

/** Returns a refusal if the JWT has expired or is not valid yet, else null. */
export function timeRefusal(head: ClaimHead, nowSeconds: number): JwtRefusal | null {
  const { expires, notBefore, name } = head;
  if (expires > 0 && nowSeconds > expires) return refuse("expired", `claim is expired: ${quoted(name)}`);
  if (notBefore > 0 && notBefore > nowSeconds) {
    return refuse("not-yet-valid", `claim is not yet valid: ${quoted(name)}`);
  }
  return null;
}
