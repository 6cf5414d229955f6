#!/usr/bin/env bun
// The entry point, which runs the command line. This is the only file that ends the process.

import { Out } from "./cli/output.ts";
import { runCommandLine } from "./cli/run.ts";

const exit = (code: number): void => process.exit(code);

const out = new Out();
const exitCode = await runCommandLine(process.argv.slice(2), { environment: process.env, exit }, out);
await out.flushed();
exit(exitCode);
