// Reports unusable and expiring credentials of leaf node remotes, for the list of problems and `isthmus
// check`.

import { dayText, type Millis } from "../../lib/clock.ts";

/** Credentials and certificates are reported as a problem when they expire within this time. */
export const EXPIRY_WARNING_MILLIS: Millis = 14 * 24 * 60 * 60 * 1_000;

/** A credentials file or folder, as it was last read. */
export interface CredentialsStatus {
  readonly file: string;
  /** The remote's account. It is null for a folder, and for a remote that has no account. */
  readonly account: string | null;
  /** A sentence that names the file and says why its content is not used; null if it is used. */
  readonly fault: string | null;
  /** When the credentials for the next login expire, in milliseconds since 1970. It is Infinity if they never
   *  expire, or if there are none. */
  readonly expiresAt: Millis;
}

/** Yields a problem for each unusable or expiring credentials file. `date` is the current time, in
 *  milliseconds since 1970. */
export function* credentialsProblems(statuses: readonly CredentialsStatus[], date: Millis) {
  for (const { file, account, fault, expiresAt } of statuses) {
    const where = account === null ? { about: file } : { account, about: file };
    if (fault !== null) yield { kind: "credentials unusable", ...where, reason: fault } as const;
    if (expiresAt - date >= EXPIRY_WARNING_MILLIS) continue;
    const when =
      expiresAt <= date ? "have expired, so the hub will refuse them" : `expire on ${dayText(expiresAt)}`;
    yield { kind: "credentials expire", ...where, reason: `the credentials in ${file} ${when}` } as const;
  }
}
