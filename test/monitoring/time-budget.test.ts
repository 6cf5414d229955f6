// Responses use only their share of the time, however many requests there are, and are not delayed while
// there is little to do.

import { expect, test } from "bun:test";
import { inOneStep } from "../../src/monitoring/query/slices.ts";
import { TimeBudget } from "../../src/monitoring/query/time-budget.ts";
import { rejectionOf } from "../lab/wait.ts";

/** A clock that work and sleep advance. */
function makeWorld() {
  const world = {
    millis: 0,
    now: () => world.millis,
    sleep: async (millis: number) => {
      world.millis += millis;
    },
  };
  return { world, share: new TimeBudget(world) };
}

const takes = (world: { millis: number }, millis: number) =>
  inOneStep(() => {
    world.millis += millis;
  });

test("occasional requests are answered immediately", () => {
  const { world, share } = makeWorld();
  for (let i = 0; i < 100; i++) {
    const answer = share.run(() =>
      inOneStep(() => {
        world.millis += 50;
        return i;
      }),
    );
    expect(answer).toBe(i);
    world.millis += 1_000;
  }
});

test("queued work gets a sixth of the time over a longer period, in its order", async () => {
  const { world, share } = makeWorld();
  const order: number[] = [];
  const work = (i: number) => () =>
    inOneStep(() => {
      world.millis += 100;
      order.push(i);
    });
  for (let round = 0; round < 10; round++) {
    await Promise.all(Array.from({ length: 16 }, (_, i) => share.run(work(round * 16 + i))));
  }
  expect(order).toEqual(Array.from({ length: 160 }, (_, i) => i));
  expect((160 * 100) / world.millis).toBeWithin(0.15, 0.21);
});

test("requests over the queue limit are rejected, and the queued ones are answered", async () => {
  const { world, share } = makeWorld();
  share.run(() => takes(world, 400));
  const asked = Array.from({ length: 100 }, () => share.run(() => inOneStep(() => "answer")));
  expect(asked.filter((answer) => answer === null)).toHaveLength(84);
  expect((await Promise.all(asked)).filter((answer) => answer === "answer")).toHaveLength(16);
  expect(share.run(() => inOneStep(() => "answer"))).toBe("answer");
});

test("owners take turns, and one that floods leaves places for the others", async () => {
  const { world, share } = makeWorld();
  const order: string[] = [];
  const ask = (owner: string) => share.run(() => inOneStep(() => order.push(owner)), owner);
  share.run(() => takes(world, 400));
  const flood = Array.from({ length: 100 }, () => ask("flood"));
  await Promise.all([...flood, ask("one"), ask("one"), ask("two")]);
  expect(order.slice(0, 6)).toEqual(["flood", "one", "two", "flood", "one", "flood"]);
  expect(order).toHaveLength(16 + 3);
});

test("a very long response delays others for a few seconds at most", async () => {
  const { world, share } = makeWorld();
  share.run(() => takes(world, 60_000));
  const from = world.millis;
  await share.run(() => takes(world, 0));
  expect(world.millis - from).toBeWithin(4_000, 6_000);
});

test("work that throws counts towards the time, and the next work is done", async () => {
  const { world, share } = makeWorld();
  const broken = () =>
    inOneStep((): never => {
      world.millis += 500;
      throw new Error("broken");
    });
  expect(() => share.run(broken)).toThrow("broken");
  const [first, second] = [share.run(broken), share.run(() => inOneStep(() => 2))];
  expect(await rejectionOf(first as Promise<never>)).toMatch("broken");
  expect(await second).toBe(2);
});

test("the slices of a short answer are short, and a long answer takes less than three times its work", async () => {
  const { world, share } = makeWorld();
  const slices: number[] = [];
  const { sleep } = world;
  let from = 0;
  world.sleep = async (millis) => {
    slices.push(world.millis - from);
    await sleep(millis);
    from = world.millis;
  };
  await share.run(function* () {
    for (let step = 0; step < 16_000; step++) {
      world.millis += 1 / 16;
      yield;
    }
  });
  expect(Math.max(...slices.slice(0, 50))).toBe(0.125);
  expect(Math.max(...slices)).toBe(2);
  expect(world.millis).toBeLessThan(3 * 1_000);
});
