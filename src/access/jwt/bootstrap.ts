// Provides claims for the system account until a resolver has its JWT, so that a user can log in and push
// that JWT. Source: account-updates.md §4.

import { assert } from "../../lib/assert.ts";
import { type AccountClaims, readClaims } from "./claims.ts";
import { isRefusal } from "./refusal.ts";
import type { Trust } from "./trust.ts";

const HEADER = { typ: "JWT", alg: "ed25519-nkey" };
const NO_LIMITS = { subs: -1, data: -1, payload: -1, conn: -1, leaf: -1 };
const NO_SIGNATURE = Buffer.alloc(64).toString("base64url");

/** Returns claims that admit each user that is signed by the system account's own key. Returns null if there
 *  is no system account, or if an operator forbids that use of the key. The claims must not be stored. */
export function bootstrapClaims({ operators, systemAccount }: Trust): AccountClaims | null {
  if (systemAccount === null || operators.some((each) => each.strictSigningKeyUsage)) return null;
  const { subject: iss } = operators.find((each) => each.systemAccount === systemAccount) ?? operators[0]!;
  const claims = { iss, sub: systemAccount, nats: { type: "account", version: 2, limits: NO_LIMITS } };
  const parts = [HEADER, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  const read = readClaims([...parts, NO_SIGNATURE].join("."), "account");
  assert(!isRefusal(read), "the claims for bootstrapping are well formed");
  return read.claims;
}
