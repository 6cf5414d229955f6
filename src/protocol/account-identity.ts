// Writes and reads the identity line, with which a sidecar tells another Isthmus server the public key that
// an account name has in the sidecar's cluster. Specification: docs/develop/protocol/reports.md.

import { jsonOf } from "../lib/json.ts";

/** The field in the dialer's first INFO that announces that identity lines will follow. */
export const IDENTITIES_FIELD = "isthmus_identities";
export const IDENTITY_FIELD = "isthmus_identity";

/** The public key of an account, or one of three keywords. `none`: the account has no key here, so there is
 *  nothing to compare. `unknown`: the cluster has not accepted the login yet. `removed`: the account was
 *  removed. */
export type AccountIdentity = AccountKey | "none" | "unknown" | "removed";

export type AccountKey = `A${string}`;

export function isAccountKey(text: string): text is AccountKey {
  return /^A[A-Z2-7]{55}$/.test(text);
}

export function identityLine(account: string, identity: AccountIdentity): string {
  return `INFO ${jsonOf({ [IDENTITY_FIELD]: [account, identity] })}\r\n`;
}

/** Parses a value of IDENTITY_FIELD into the account and its identity. Returns null if it is malformed. */
export function readIdentity(value: unknown): [account: string, identity: AccountIdentity] | null {
  const [account, identity] = Array.isArray(value) ? value : [];
  if (typeof account !== "string" || typeof identity !== "string") return null;
  const isWord = identity === "none" || identity === "unknown" || identity === "removed";
  return isWord || isAccountKey(identity) ? [account, identity] : null;
}
