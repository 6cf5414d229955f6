// The nats command line tool, which a few tests run if it is installed.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { CACHE_DIR } from "./nats-server.ts";

export const NATS_CLI_VERSION = "0.5.1";
export const CACHED_NATS_CLI = join(CACHE_DIR, "natscli", NATS_CLI_VERSION, "nats");

/** Looks at `$NATS_CLI`, then PATH, then the cache of this repository. */
export function findNatsCli(): string | undefined {
  const candidates = [process.env["NATS_CLI"], Bun.which("nats") ?? undefined, CACHED_NATS_CLI];
  return candidates.find((path) => path !== undefined && existsSync(path));
}

export function whyNoNatsCli(): string | undefined {
  return findNatsCli() === undefined ? "there is no nats command line" : undefined;
}

/** Runs the tool until it exits. It doesn't use the caller's contexts and doesn't wait for terminal input. */
export async function nats(
  cli: string,
  url: string,
  args: readonly string[],
  timeoutMillis = 30_000,
): Promise<{ code: number; out: string; err: string }> {
  const child = Bun.spawn([cli, "--server", url, "--no-context", ...args], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    timeout: timeoutMillis,
    killSignal: "SIGKILL",
  });
  const [out, err, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  return { code, out, err };
}
