// Reads the marks of version 0.3, so that a pair can be upgraded one by one. Version 0.5 can drop this file.

import { digest } from "../lib/digest.ts";
import { gatewayOf } from "./mark.ts";

export const OLD_MARK_PREFIX = "$LDS.ISTHMUS.";

/** Tokens behind the prefix in the mark of an active server. Pulses and standbys have one more. */
const TOKENS = 8;

/** Returns the gateway name of the active server that made the mark; null for any other subject. `secret`:
 *  the seed, password or token of our login at the hub, with which 0.3 proved marks. Without one, any
 *  client can make them. */
export function authorOfOldMark(subject: string, secret: string | null): string | null {
  const tokens = subject.slice(OLD_MARK_PREFIX.length).split(".");
  if (tokens.length !== TOKENS) return null;
  const [server = "", proof, ...rest] = tokens;
  const said = rest.map((token) => Buffer.from(token, "base64url").toString());
  if (secret !== null && proof !== digest(digest("isthmus mark", secret), server, ...said, "")) return null;
  const [_name, _hub, cluster = ""] = said;
  return /^\P{C}+$/u.test(cluster) ? gatewayOf(cluster) : null;
}
