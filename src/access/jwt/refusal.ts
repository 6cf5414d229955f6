// The reasons for rejecting a JWT or a login. A client always sees `Authorization Violation`, so that it
// cannot learn which check failed. Source: client-and-auth.md §4.2.

import { QUOTED_CHARACTERS_MAX } from "./limits.ts";

export type RefusalCode =
  | "too-large"
  | "malformed"
  | "post-quantum"
  | "wrong-kind"
  | "bad-signature"
  | "untrusted"
  | "wrong-subject"
  | "expired"
  | "not-yet-valid"
  | "revoked"
  | "account-unknown"
  | "account-expired"
  | "account-not-yet-valid"
  | "not-pinned"
  | "scoped-permissions"
  | "template"
  | "bearer-forbidden"
  | "proxy-required"
  | "callout-required"
  | "connection-type"
  | "bad-nonce-signature"
  | "source-address"
  | "time-of-day"
  | "activation";

export interface JwtRefusal {
  readonly code: RefusalCode;
  /** The text for the log. It may contain public keys and names, but never a JWT or a signature. */
  readonly text: string;
}

export function refuse(code: RefusalCode, text: string): JwtRefusal {
  return { code, text };
}

export function isRefusal(answer: object): answer is JwtRefusal {
  return "code" in answer;
}

/** Reports whether the text was refused because it is not a JWT of the expected kind at all. */
export function isUnreadable({ code }: JwtRefusal): boolean {
  return code === "too-large" || code === "malformed" || code === "wrong-kind";
}

/** Quotes and shortens a name that a peer has chosen, so that it is safe in a log line. */
export function quoted(text: string): string {
  return JSON.stringify(truncated(text));
}

export function truncated(text: string): string {
  return text.length > QUOTED_CHARACTERS_MAX ? `${text.slice(0, QUOTED_CHARACTERS_MAX)}…` : text;
}
