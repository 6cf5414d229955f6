// Connections that outlive their remote server. `SIM_SEEDS=50` adds new seeds; `bun run sim tunnel-replay
// SEED` shows one.

import { afterAll, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { TunnelFailover } from "../../../../src/tunnel/failover/failover.ts";
import { FAILOVER } from "../../../../src/tunnel/failover/states.ts";
import { seeds } from "../../support.ts";
import { FailoverDeployment } from "./deployment.ts";
import { failoverTrialOf, STORIES } from "./trial.ts";

setDefaultTimeout(0);

const DRAWN_SEEDS = 3;
const FIRST_SEEDS = Array.from({ length: STORIES.length + DRAWN_SEEDS }, (_, i) => i + 1);

/** Each state and event that have met, and the seeds that have run. */
const [reached, finished] = [new Set<string>(), new Set<number>()];
const { on } = TunnelFailover.prototype;
const spy = spyOn(TunnelFailover.prototype, "on").mockImplementation(function (
  this: TunnelFailover,
  event,
  ...rest
) {
  if (this["session"].closing === null) reached.add(`${this.state} ${event}`);
  on.call(this, event, ...rest);
});
afterAll(() => spy.mockRestore());

function run(seed: number): string[] {
  finished.add(seed);
  return [...new FailoverDeployment(failoverTrialOf(seed)).run().violations.values()];
}

test.each(seeds(FIRST_SEEDS))("a failover keeps its promises in seed %d", (seed) => {
  expect(run(seed)).toEqual([]);
});

test("the stories reach each cell of the table", () => {
  for (let seed = 1; seed <= STORIES.length; seed++) if (!finished.has(seed)) run(seed);
  const cells = Object.entries(FAILOVER).flatMap(([state, row]) =>
    Object.entries(row).flatMap(([event, next]) => (next === null ? [] : [`${state} ${event}`])),
  );
  expect(cells.filter((cell) => !reached.has(cell))).toEqual([]);
});
