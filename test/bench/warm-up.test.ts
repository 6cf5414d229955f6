// A warm-up gives all systems the same rounds, and ends when the JIT compiler is quiet or at its limit.

import { expect, test } from "bun:test";
import { withJitLog } from "../../bench/lib/systems.ts";
import { jitShareOf, unsettledOf, warmUp } from "../../bench/lib/warm-up.ts";
import { World } from "../lab/topology/world.ts";
import { eventually } from "../lab/wait.ts";

test("the baseline gets as many rounds as Isthmus needs to be quiet twice in a row", async () => {
  const shares = [0.4, 0.01, 0.2, 0.02, 0.01, 0.01];
  const order: string[] = [];
  const result = await warmUp(["nats", "isthmus"], Number.POSITIVE_INFINITY, async (side) => {
    order.push(side);
    return side === "nats" ? 0 : shares.shift()!;
  });
  expect(order).toEqual(Array(5).fill(["nats", "isthmus"]).flat());
  expect(unsettledOf("events", result)).toEqual([]);
});

test.each([
  [0.3, "up to 30 %"],
  [Number.NaN, "an unknown share"],
])(
  "a warm-up in which the compiler's share stays %p ends at its limit with a remark",
  async (share, text) => {
    const result = await warmUp(["isthmus"], 5, () => Bun.sleep(1).then(() => share));
    expect(unsettledOf("events", result)).toEqual([expect.stringContaining(`events: ${text} of`)]);
  },
);

test("this version of Bun logs the compilations of a process", async () => {
  await using world = new World();
  const script = `${world.dir}/hot.js`;
  await Bun.write(
    script,
    `if (process.argv.includes("-v")) process.exit(0);
    let count = 0;
    const loop = "; for (let i = 0; i < 1e6; i++) sum ^= i;";
    setInterval(() => new Function("let sum = " + count++ + loop)(), 20);
    console.log("Server is ready");`,
  );
  const server = world.add("hot", "isthmus");
  server.command = withJitLog({ title: "", isNats: false, command: [process.execPath, script] }).command;
  await server.start();
  // One compilation can have used its CPU time before the round began.
  const compiled = async () => {
    const log = server.logFromNow();
    await eventually(() => expect(log()).toMatch(/(Optimized .*\n){10}/), 20_000);
  };
  expect(await jitShareOf([server], compiled)).toBeGreaterThan(0);
}, 30_000);
