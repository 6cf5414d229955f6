// The nats command line tool, which a few tests run if it is installed.

import { whyNo } from "../skip.ts";
import { findTool } from "./find.ts";

export function findNatsCli(): string | undefined {
  return findTool("nats");
}

export function whyNoNatsCli(): string | undefined {
  return whyNo("nats", findNatsCli());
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
