// Short SHA-256 digests of names and secrets.

import { createHash, hash, timingSafeEqual } from "node:crypto";
import { KEPT_TEXT_MAX } from "./limits.ts";
import { printable } from "./printable.ts";
import { BASE62 } from "./random.ts";

/** Returns the SHA-256 digest of a list of texts, as 43 characters that are valid in a subject. With a secret
 *  as one of the texts, the digest serves as a MAC. The boundaries between texts count: ("ab", "c") and ("a",
 *  "bc") have different digests. */
export function digest(...texts: readonly string[]): string {
  return createHash("sha256").update(JSON.stringify(texts)).digest("base64url");
}

/** Enough characters of a digest that a peer cannot find two names with the same ones. */
const DISTINCT_CHARACTERS = 22;

/** Like printable(), but a result of more than KEPT_TEXT_MAX characters is cut there, and ends with "…" and a
 *  digest of the name. Long names with the same beginning therefore stay different. */
export function shortenedName(name: string): string {
  const text = printable(name.slice(0, KEPT_TEXT_MAX + 1));
  if (text.length <= KEPT_TEXT_MAX) return text;
  return `${text.slice(0, KEPT_TEXT_MAX).toWellFormed()}…${digest(name).slice(0, DISTINCT_CHARACTERS)}`;
}

/** Identifies a cluster or server in routed replies, as in nats-server. Returns six characters made from the
 *  first six bytes of SHA-256. Source: gateway.md §4.2. */
export function hash6(name: string): string {
  const digest = createHash("sha256").update(name).digest();
  let out = "";
  for (let i = 0; i < 6; i++) out += BASE62[digest[i]! % BASE62.length];
  return out;
}

/** Returns the four hex digits of the reply format used before 2.1.2. Source: gateway.md §4.6. */
export function hash4(name: string): string {
  return createHash("sha256").update(name).digest("hex").slice(0, 4);
}

/** Compares two secrets in a time that does not depend on where they differ. */
export function isSameSecret(one: string, other: string): boolean {
  return timingSafeEqual(hash("sha256", one, "buffer"), hash("sha256", other, "buffer"));
}
