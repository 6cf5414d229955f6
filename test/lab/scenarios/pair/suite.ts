// Tests with the servers and the steps of `bun run lab pair`.

import { afterAll, beforeAll, expect, test } from "bun:test";
import type { Layout } from "../../topology/sidecars.ts";
import { brokenPromises } from "./outcome.ts";
import { Pair, type Step } from "./pair.ts";

/** Runs these servers for all tests of the describe block. Returns a function that returns them. */
export function usePair(layout: Partial<Layout> = {}): () => Pair {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start(layout);
    await pair.settled();
  });
  afterAll(() => pair?.close());
  return () => pair;
}

/** A test for each step, in their order. */
export function testSteps(pair: () => Pair, steps: readonly Step[]): void {
  for (const step of steps) test(step.name, () => expectKept(pair(), step));
}

/** Runs a step under traffic, and expects all that it promises. */
export async function expectKept(pair: Pair, step: Omit<Step, "name">): Promise<void> {
  expect(brokenPromises(step, await pair.run(step))).toEqual([]);
}

/** The same for servers that cannot settle, because they do not hear each other. */
export async function expectKeptUnsettled(pair: Pair, step: Omit<Step, "name">): Promise<void> {
  expect(brokenPromises(step, await pair.measure(() => step.act(pair)))).toEqual([]);
}
