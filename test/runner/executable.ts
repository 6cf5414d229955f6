// The executable that tests with real peers start, about a thousand times in a run. test/cli starts the
// sources, and test/packaging the executable of a release.

import { compileExecutable } from "../../packaging/executable.ts";

/** Prints the compiler's errors and doesn't throw: the tests that need the file then fail and are counted. */
export function compileForTests(outfile: string): Promise<void> {
  return compileExecutable({ outfile }).catch(console.error);
}
