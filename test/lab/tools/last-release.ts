// The last release of Isthmus, which tests run beside this version. fetch.ts builds it once from its commit.
// Only this file names it; docs/develop/tests.md says when to change it.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { CACHE_DIR } from "./nats-server.ts";

const version = "0.3.0";
const commit = "59ce8e78";

export const LAST_RELEASE = { version, commit, path: join(CACHE_DIR, "isthmus", commit, "isthmus") };

/** Why tests with the last release are skipped; undefined if they can run. */
export function whyNoLastRelease(): string | undefined {
  if (existsSync(LAST_RELEASE.path)) return undefined;
  return `no Isthmus ${version} in .cache; in a clone with commit ${commit}, run: bun test/lab/tools/fetch.ts release`;
}
