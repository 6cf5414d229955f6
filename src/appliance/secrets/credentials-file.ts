// Reads one .creds file, with which a leaf node connection logs in at its hub.

import { parseCredentials } from "../../access/accounts/credentials.ts";
import { readClaims } from "../../access/jwt/claims.ts";
import { readFile } from "../../config/load.ts";
import type { LeafCredentials } from "../../router/leaf/options.ts";
import { isSpecial, stateOf } from "./watched-files.ts";

export interface FileContent {
  /**
   * A fingerprint that changes when the file is written or replaced. It is "" after a failed read, so that
   * the read is retried: the cause, such as a lack of file descriptors, may end without a write.
   */
  readonly state: string;
  /** The credentials, or a sentence that names the file and says why it has none. */
  readonly content: LeafCredentials | string;
}

/** Returns `before` if the file has not changed. Never throws. */
export function readCredentialsFile(file: string, before: FileContent | undefined): FileContent {
  const state = stateOf(file);
  if (before?.state === state) return before;
  const read = isSpecial(file) ? { problem: "not a regular file" } : readFile(file);
  if ("problem" in read) return { state: "", content: `${file}: ${read.problem}` };
  const parsed = parseCredentials(read.text);
  if (parsed === null) return { state, content: `${file}: not a .creds file with a user JWT and its seed` };
  return { state, content: { ...parsed, ...claimsOf(parsed.jwt) } };
}

/** Reads the claims of a user JWT. Its signature is not verified here, because the hub does that. */
export function claimsOf(jwt: string): Omit<LeafCredentials, "jwt" | "seed"> {
  const read = readClaims(jwt, "user");
  const { issuerAccount = "", issuer = "", expires = 0, rights } = "claims" in read ? read.claims : {};
  return {
    clusterAccount: issuerAccount || issuer,
    expiresAt: expires * 1_000 || Infinity,
    payloadMax: rights?.payload ?? -1,
  };
}
