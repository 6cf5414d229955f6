#!/usr/bin/env bun
// Entry point: runs the command line. The only file that ends the process.

import { runWorker } from "./appliance/processes/worker.ts";
import { Out } from "./cli/output.ts";
import { runCommandLine } from "./cli/run.ts";

const argv = process.argv.slice(2);
const exit = (code: number): void => process.exit(code);

if (argv[0] === "process" && process.send !== undefined) runWorker(exit);
else {
  const out = new Out();
  const exitCode = await runCommandLine(argv, { environment: process.env, exit }, out);
  await out.flushed();
  exit(exitCode);
}
