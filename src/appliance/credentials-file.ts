// Reads the .creds file with which a leaf node connection logs in at its hub.

import { readFileSync } from "node:fs";
import { parseCredentials } from "../accounts/credentials.ts";
import type { Log } from "../lib/log.ts";
import type { LeafRemoteOptions } from "../sessions/leaf/options.ts";

/** The remote with the current content of its file, unless it is disabled. Throws an Error that names a file
 *  that cannot be read or has no credentials. */
export function withCredentials(remote: Omit<LeafRemoteOptions, "credentials">): LeafRemoteOptions {
  const { credentialsFile: file = null } = remote;
  if (file === null || remote.disabled) return { ...remote, credentials: null };
  const credentials = parseCredentials(readFileSync(file, "utf8"));
  if (credentials === null) throw new Error(`${file}: not a .creds file with a user JWT and its seed`);
  return { ...remote, credentials };
}

/** The same before each dial, because the file may be renewed. If it is unusable, logs a warning and keeps
 *  the previous credentials. */
export function withFreshCredentials(remote: LeafRemoteOptions, log: Log): LeafRemoteOptions {
  try {
    return withCredentials(remote);
  } catch (error) {
    log.warn(`${(error as Error).message}; the previous credentials stay in use`);
    return remote;
  }
}
