// Finds nats-server binaries of several versions for the interop tests, and checks the version of each with
// `--version`.

import { existsSync } from "node:fs";
import { join } from "node:path";

export const REPO_ROOT = join(import.meta.dir, "../../..");
export const CACHE_DIR = join(REPO_ROOT, ".cache");

/** The supported release lines of nats-server, each with the release that fetch.ts builds. */
export const NATS_LINES = {
  "2.15": "2.15.4",
  "2.14": "2.14.6",
  "2.12": "2.12.8",
  "2.11": "2.11.11",
  "2.10": "2.10.29",
  "2.9": "2.9.25",
  "2.8": "2.8.4",
} as const;

export type NatsLine = keyof typeof NATS_LINES;

/** All release lines but the newest. */
export const OLD_LINES = Object.keys(NATS_LINES).slice(1) as readonly NatsLine[];

/** Ends the title of each suite with an old release line; `bun run test old` selects by it. */
export const OLD_MARK = "#old";

export interface Found {
  readonly path: string;
  readonly version: string;
}

const found = new Map<NatsLine, Found | undefined>();

/** The binary for a release line: `$NATS_SERVER`, or else the one on the PATH, or else the one in the cache
 *  of this repository. It must be the release in NATS_LINES or a later one of the same line. For the newest
 *  line, `$NATS_SERVER` may also name a release of a later line, so that a new release can be tried. */
export function findNatsServer(line: NatsLine): Found | undefined {
  if (!found.has(line)) found.set(line, search(line));
  return found.get(line);
}

/** Why tests of this release line are skipped, as a sentence; undefined if they can run. */
export function whyMissing(line: NatsLine): string | undefined {
  if (findNatsServer(line) !== undefined) return undefined;
  const remedy = `put it on the PATH, or build it with Go: bun test/lab/tools/fetch.ts ${line}`;
  return `there is no nats-server ${NATS_LINES[line]}; ${remedy}`;
}

export function cachedNatsServer(line: NatsLine): string {
  return join(CACHE_DIR, "nats-server", NATS_LINES[line], "nats-server");
}

/** The version that the binary at `path` reports, such as "2.15.2"; undefined if it doesn't run. */
export function versionOf(path: string): string | undefined {
  try {
    const run = Bun.spawnSync([path, "--version"], { stdout: "pipe", stderr: "pipe" });
    return /v?(\d+\.\d+\.\d+)/.exec(`${run.stdout}`)?.[1];
  } catch {
    return undefined;
  }
}

function search(line: NatsLine): Found | undefined {
  const named = process.env["NATS_SERVER"];
  for (const path of [named, Bun.which("nats-server"), cachedNatsServer(line)]) {
    if (!path || !existsSync(path)) continue;
    const version = versionOf(path);
    const range = path === named && !OLD_LINES.includes(line) ? ">=" : "~";
    if (version && Bun.semver.satisfies(version, range + NATS_LINES[line])) return { path, version };
  }
  return undefined;
}
