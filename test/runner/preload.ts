// Runs before the tests of each process (bunfig.toml), and gives all properties the seed of the run.

import fc from "fast-check";
import { TEST_SEED } from "../lab/seed.ts";

fc.configureGlobal({ seed: TEST_SEED });
console.error(`TEST_SEED=${TEST_SEED}`);
