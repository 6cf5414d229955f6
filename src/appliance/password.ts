// Checks passwords. Plain text is compared in constant time, and bcrypt hashes are verified on another
// thread.

import { allOf, isHash } from "../access/accounts/passwords.ts";
import { isSameSecret } from "../lib/digest.ts";

/** The maximum number of concurrent hash computations. It leaves one processor core for messages. */
export const PASSWORD_THREADS = Math.max(1, navigator.hardwareConcurrency - 1);

/** Returns whether `given` matches, or a function that finds out if a hash must be computed. `wanted` has all
 *  accepted passwords, each in plain text or as a bcrypt hash, as in nats-server's configuration. */
export function passwordMatches(given: string, wanted: string): boolean | (() => Promise<boolean>) {
  const answers = allOf(wanted).map((one) => matches(given, one));
  if (answers.includes(true)) return true;
  const slow = answers.filter((answer) => typeof answer === "function");
  if (slow.length === 0) return false;
  return async () => {
    for (const check of slow) if (await check()) return true;
    return false;
  };
}

function matches(given: string, wanted: string): boolean | (() => Promise<boolean>) {
  if (isHash(wanted)) {
    const hash = wanted.replace(/^\$2[axy]\$/, "$2b$");
    // An invalid hash matches nothing.
    return () => Bun.password.verify(given, hash, "bcrypt").catch(() => false);
  }
  return isSameSecret(given, wanted);
}
