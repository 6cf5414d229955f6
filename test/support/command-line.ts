// Runs a command line of Isthmus in the process of the test.

import { Out } from "../../src/cli/output.ts";
import { runCommandLine } from "../../src/cli/run.ts";

export async function commandLine(argv: readonly string[], environment: Record<string, string> = {}) {
  const printed = { stdout: "", stderr: "" };
  const out = new Out(async (to, text) => {
    printed[to] += text;
  });
  const exitCode = await runCommandLine(argv, { environment, exit: () => {} }, out);
  return { exitCode, ...printed };
}
