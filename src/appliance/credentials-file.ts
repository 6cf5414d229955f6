// Reads one .creds file, with which a leaf node connection logs in at its hub.

import { statSync } from "node:fs";
import { parseCredentials } from "../accounts/credentials.ts";
import { readClaims } from "../accounts/jwt/claims.ts";
import { readFile } from "../config/load.ts";
import type { Millis } from "../lib/clock.ts";
import type { LeafCredentials } from "../sessions/leaf/options.ts";
import { stateOf } from "./watched-files.ts";

export interface FileContent {
  /** Changes when the file is written or replaced. */
  readonly state: string;
  /** The credentials, or a sentence that names the file and says why it has none. */
  readonly content: LeafCredentials | string;
}

/** What a user JWT says. Its signature is not verified: the hub does that. */
interface UserFacts {
  /** The public key of its account in the cluster; "" if the JWT cannot be decoded. */
  readonly clusterAccount: string;
  /** Since 1970; Infinity if it does not expire. */
  readonly expiresAt: Millis;
}

/** Returns `before` if the file has not changed since it gave credentials. Never throws. */
export function readCredentialsFile(file: string, before: FileContent | undefined): FileContent {
  const state = stateOf(file);
  // A failed read is repeated: its cause, such as a lack of file descriptors, may end without a write.
  if (before?.state === state && typeof before.content !== "string") return before;
  const read = isSpecial(file) ? { problem: "not a regular file" } : readFile(file);
  if ("problem" in read) return { state, content: `${file}: ${read.problem}` };
  const content = parseCredentials(read.text) ?? `${file}: not a .creds file with a user JWT and its seed`;
  return { state, content };
}

/** Opening a pipe would block the process. */
function isSpecial(file: string): boolean {
  try {
    return !statSync(file).isFile();
  } catch {
    return false;
  }
}

const FACTS = new WeakMap<LeafCredentials, UserFacts>();

export function factsOf(credentials: LeafCredentials): UserFacts {
  let facts = FACTS.get(credentials);
  if (facts === undefined) {
    const read = readClaims(credentials.jwt, "user");
    const { issuerAccount = "", issuer = "", expires = 0 } = "claims" in read ? read.claims : {};
    facts = { clusterAccount: issuerAccount || issuer, expiresAt: expires * 1_000 || Infinity };
    FACTS.set(credentials, facts);
  }
  return facts;
}
