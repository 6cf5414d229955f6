// The executable that tests with real peers start, about a thousand times in a run. With bytecode and without
// the warm-up, a start takes a third of the processor time. test/cli starts the sources, and test/packaging
// the executable of a release, both with the warm-up.

import type { BunPlugin } from "bun";
import { compileExecutable } from "../../packaging/executable.ts";

const withoutWarmUp: BunPlugin = {
  name: "without warm-up",
  setup(build) {
    build.onLoad({ filter: /[\\/]warm-up\.ts$/ }, () => ({
      loader: "js",
      contents: "export function warmUp() {}",
    }));
  },
};

/** Prints the compiler's errors and doesn't throw: the tests that need the file then fail and are counted. */
export function compileForTests(outfile: string): Promise<void> {
  return compileExecutable({ outfile }, { bytecode: true, plugins: [withoutWarmUp] }).catch(console.error);
}
