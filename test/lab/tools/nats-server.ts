// Finds nats-server binaries of several versions for the interop tests, and checks the version of each with
// `--version`.

import { existsSync } from "node:fs";
import { join } from "node:path";

export const REPO_ROOT = join(import.meta.dir, "../../..");
export const CACHE_DIR = join(REPO_ROOT, ".cache");

/** The supported release lines of nats-server, each with the accepted releases, preferred ones first. */
export const NATS_LINES = {
  "2.15": ["2.15.4", "2.15.1"],
  "2.14": ["2.14.6"],
  "2.12": ["2.12.8"],
  "2.11": ["2.11.11"],
  "2.10": ["2.10.29"],
  "2.9": ["2.9.25"],
  "2.8": ["2.8.4"],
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

/** The binary for a release line: `$NATS_SERVER`, or else the preferred release in the cache of this
 *  repository, or else the one in PATH. Undefined if none of them reports an accepted version. */
export function findNatsServer(line: NatsLine): Found | undefined {
  if (!found.has(line)) found.set(line, search(line));
  return found.get(line);
}

/** False if the tests run beside an earlier release of the newest line, because Go is missing. */
export function hasNewestRelease(): boolean {
  return findNatsServer("2.15")?.version === NATS_LINES["2.15"][0];
}

/** Why tests of this release line are skipped, as a sentence; undefined if they can run. */
export function whyMissing(line: NatsLine): string | undefined {
  if (findNatsServer(line) !== undefined) return undefined;
  const wanted = NATS_LINES[line].join(" or ");
  return `no nats-server ${wanted} in $NATS_SERVER, PATH or .cache; run: bun test/lab/tools/fetch.ts`;
}

export function cachedNatsServer(version: string): string {
  return join(CACHE_DIR, "nats-server", version, "nats-server");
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
  const accepted: readonly string[] = NATS_LINES[line];
  const candidates = [
    process.env["NATS_SERVER"],
    ...accepted.map(cachedNatsServer),
    Bun.which("nats-server") ?? undefined,
  ];
  for (const path of candidates) {
    if (path === undefined || !existsSync(path)) continue;
    const version = versionOf(path);
    if (version !== undefined && accepted.includes(version)) return { path, version };
  }
  return undefined;
}
