// Which failed jobs run a second time. Real peers run in real time, so a busy machine can fail their tests.
// Nothing else depends on the machine: a unit test, a property or a simulation that fails has found a fault.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { JobResult } from "./job.ts";

/** More failed files than this are no matter of timing. */
const REPEATED_COUNT_MAX = 5;

const OPENS_SOCKET_OR_PROCESS =
  /\b(?:Bun\.(?:spawn|listen|connect|serve)|chromium\.launch)\b|from "node:(?:net|tls)"/;
const RELATIVE_IMPORT = /^(?:import (?!type )|\} ).*from "(\..*)";$/gm;

/** Whether the file, or a file of the tests that it imports, opens a socket or starts a process beside it. */
export function hasRealPeers(file: string): boolean {
  const files = new Set([file]);
  for (const each of files) {
    const text = readFileSync(each, "utf8");
    if (OPENS_SOCKET_OR_PROCESS.test(text)) return true;
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      const imported = join(dirname(each), path!);
      if (imported.startsWith("test/")) files.add(imported);
    }
  }
  return false;
}

/** Runs each job with real peers once more if only its tests have failed, one job after the other. Returns
 *  all results, with the second in place of the first. */
export async function withRepeats(
  results: readonly JobResult[],
  runAgain: (first: JobResult) => Promise<JobResult>,
): Promise<JobResult[]> {
  const repeated = results.filter(
    ({ job, failures }) => job.hasRealPeers && failures.length > 0 && failures.every(({ isTest }) => isTest),
  );
  const final = [...results];
  for (const first of repeated.length > REPEATED_COUNT_MAX ? [] : repeated)
    final[results.indexOf(first)] = { ...(await runAgain(first)), firstFailures: first.failures };
  return final;
}
