// Verifies an operator's request to delete accounts. A full resolver keeps the request as each account's
// tombstone, and passes it to resolvers that missed it. Source: account-updates.md §5.

import { fieldsOf } from "./claim-reader.ts";
import { readGeneric } from "./claims.ts";
import { isSigned, unsigned } from "./jwt.ts";
import { isPublicKey } from "./nkey.ts";
import { isRefusal, type JwtRefusal, quoted, refuse } from "./refusal.ts";
import type { Trust } from "./trust.ts";

/** A verified request to delete accounts. */
export interface Deletion {
  readonly jwt: string;
  /** The public key of the operator, or of its signing key. */
  readonly by: string;
  /** Times in seconds since 1970. `expires` is 0 if the request does not expire. */
  readonly issuedAt: number;
  readonly expires: number;
  readonly accounts: readonly string[];
}

/** The maximum total length of the requests that a TombstoneReader remembers. That is enough for the keys of
 *  STORED_ACCOUNTS_MAX accounts. */
const REMEMBERED_CHARACTERS_MAX = 8 * 1024 * 1024;

/** The kinds of JWT that have claims of their own. A deletion is a JWT of any other kind. */
const OTHER_KINDS = [
  ...["operator", "account", "user", "activation", "cluster", "server"],
  ...["authorization_request", "authorization_response"],
];

/** Verifies a request, except for its expiry: an account stays deleted after the request has expired. In a
 *  refusal, `by` is the requester, or "" if it is unknown. The texts are those of nats-server. */
export function readDeletion(
  text: string,
  trust: Trust,
  nowSeconds: number,
): Deletion | (JwtRefusal & { readonly by: string }) {
  const read = readGeneric(text);
  if (isRefusal(read)) return { ...read, by: "" };
  const { jwt, head } = read;
  const { subject: by, issuer, issuedAt, expires } = head;
  if (!trust.signsAccounts(issuer, nowSeconds)) return { ...refuse("untrusted", "not trusted"), by };
  if (!isSigned(jwt)) return { ...unsigned(jwt), by: "" };
  const malformed = refuse("malformed", "malformed request");
  if (OTHER_KINDS.includes(jwt.kind)) return { ...malformed, by: "" };
  if (by !== issuer) return { ...refuse("untrusted", "not self signed"), by };
  if (head.notBefore > nowSeconds) return { ...refuse("not-yet-valid", "delete claim is not yet valid"), by };
  const accounts = fieldsOf(jwt.fields.get("nats"))?.get("accounts");
  if (!Array.isArray(accounts)) return { ...malformed, by };
  for (const account of accounts) {
    if (typeof account !== "string" || !isPublicKey(account, "account")) return { ...malformed, by };
    if (account === trust.systemAccount) {
      return { ...refuse("untrusted", "not allowed to delete system account"), by };
    }
  }
  return { jwt: text, by, issuedAt, expires, accounts };
}

/** Verifies the tombstones of one pack or directory. A request that deleted thousands of accounts is the
 *  tombstone of each of them, and is verified only once. */
export class TombstoneReader {
  readonly #results = new Map<string, Deletion>();
  #characters = 0;

  constructor(
    private readonly trust: Trust,
    private readonly nowSeconds: number,
  ) {}

  /** Like readDeletion(), but the request must name this account. */
  read(account: string, text: string): Deletion | JwtRefusal {
    const deletion = this.#results.get(text) ?? this.#verify(text);
    if (isRefusal(deletion) || deletion.accounts.includes(account)) return deletion;
    return refuse("wrong-subject", `delete claim does not include account ${quoted(account)}`);
  }

  #verify(text: string): Deletion | JwtRefusal {
    const deletion = readDeletion(text, this.trust, this.nowSeconds);
    if (isRefusal(deletion) || this.#characters + text.length > REMEMBERED_CHARACTERS_MAX) return deletion;
    this.#characters += text.length;
    this.#results.set(text, deletion);
    return deletion;
  }
}
