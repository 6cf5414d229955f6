// The memory of what a resumable link keeps.

import { expect, spyOn, test } from "bun:test";
import * as bytes from "../../../src/lib/bytes.ts";
import { UnacknowledgedBytes } from "../../../src/wan/resumption/unacknowledged-bytes.ts";

test("bursts reuse their blocks, and trim() frees all but four of those that are not in use", () => {
  using free = spyOn(bytes, "freeBytes");
  const kept = new UnacknowledgedBytes();
  for (let burst = 0; burst < 10; burst++) {
    kept.release(kept.to);
    kept.push(new Uint8Array(16 * 65_536).fill(burst));
  }
  kept.release(kept.to - 2);
  kept.trim();
  expect(free).toHaveBeenCalledTimes(11);
  const last = new Uint8Array(2);
  kept.copy(kept.from, last, 0, 2);
  expect([...last]).toEqual([9, 9]);
});
