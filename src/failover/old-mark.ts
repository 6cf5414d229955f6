// Reads the marks of version 0.3, so that a pair can be upgraded one by one. Version 0.5 can drop this file.

import { digest } from "../lib/digest.ts";
import { gatewayOf } from "./presence.ts";

export const OLD_MARK_PREFIX = "$LDS.ISTHMUS.";

/** Tokens behind the prefix in the mark of an active server. Pulses and standbys have one more. */
const TOKENS = 8;

/** An active server of 0.3 shows one for each server of the regions that it reaches. */
export interface OldMark {
  /** The gateway name of its author. */
  readonly gateway: string;
  isFor(serverId: string): boolean;
}

/** Returns null if the subject is not the mark of an active server. `secret`: the seed, password or token of
 *  our login at the hub, with which 0.3 proved marks. Without one, any client can make them. */
export function readOldMark(subject: string, secret: string | null): OldMark | null {
  const tokens = subject.slice(OLD_MARK_PREFIX.length).split(".");
  if (tokens.length !== TOKENS) return null;
  const [server = "", proof, ...rest] = tokens;
  const said = rest.map((token) => Buffer.from(token, "base64url").toString());
  const key = secret === null ? null : digest("isthmus mark", secret);
  if (key !== null && proof !== digest(key, server, ...said, "")) return null;
  const [_name, _hub, cluster = ""] = said;
  const isFor = (id: string): boolean => server === (key === null ? digest(id) : digest(key, id));
  return /^\P{C}+$/u.test(cluster) ? { gateway: gatewayOf(cluster), isFor } : null;
}
