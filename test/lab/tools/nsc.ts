// nsc, the tool for operators, accounts and users, which the test of the guide runs if it is installed.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { CACHE_DIR } from "./nats-server.ts";

export const NSC_VERSION = "2.15.0";
export const CACHED_NSC = join(CACHE_DIR, "nsc", NSC_VERSION, "nsc");

/** Looks at PATH, then the cache of this repository. */
export function findNsc(): string | undefined {
  return [Bun.which("nsc") ?? undefined, CACHED_NSC].find((path) => path !== undefined && existsSync(path));
}
