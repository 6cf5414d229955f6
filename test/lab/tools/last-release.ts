// The last release of Isthmus, which tests run beside this version. fetch.ts builds it once from its commit.
// Only this file names it; docs/develop/tests.md says when to change it.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { CACHE_DIR } from "./nats-server.ts";

interface Release {
  readonly version: string;
  readonly commit: string;
}

/** null: there is no release yet, and this version stands in for it. */
export const LAST_RELEASE = null as Release | null;

export function executableOf({ commit }: Release): string {
  return join(CACHE_DIR, "isthmus", commit, "isthmus");
}

/** Why tests with the last release are skipped; undefined if they can run. */
export function whyNoLastRelease(): string | undefined {
  if (LAST_RELEASE === null || existsSync(executableOf(LAST_RELEASE))) return undefined;
  const { version, commit } = LAST_RELEASE;
  return `no Isthmus ${version} in .cache; in a clone with commit ${commit}, run: bun test/lab/tools/fetch.ts release`;
}
