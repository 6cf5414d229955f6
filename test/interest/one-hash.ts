// Hash keys with which all subjects have the same hash, so that only comparisons give correct results.

import { KEY_COUNT } from "../../src/interest/wasm/interest-layout.ts";

export const ONE_HASH = new BigUint64Array(KEY_COUNT);
