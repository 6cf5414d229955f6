import { expect, test } from "bun:test";
import { warmUp } from "../../src/appliance/warm-up.ts";
import { processorMillis } from "../support/processor-time.ts";

test("the warm-up forwards messages and ends in time", async () => {
  const before = processorMillis();
  let crossed = 0;
  let runs = 0;
  // On a busy machine one run gets little processor time.
  for (; crossed <= 50 && runs < 20; runs++) crossed += await warmUp(1_000);
  expect(crossed).toBeGreaterThan(50);
  expect(processorMillis() - before).toBeLessThan(5_000 * runs);
});

test("the warm-up leaves no timer and no socket, so the process can exit", async () => {
  const code = `import { warmUp } from "${import.meta.dir}/../../src/appliance/warm-up.ts"; await warmUp(1);`;
  const child = Bun.spawn([process.execPath, "-e", code], { timeout: 10_000 });
  expect(await child.exited).toBe(0);
});
