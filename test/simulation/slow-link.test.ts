// A link between two regions that stands still now and then: what waits for it is put in order, and nothing
// is lost, duplicated or reordered on its subject.

import { expect, setDefaultTimeout, test } from "bun:test";
import { PlannedWorld } from "./planned-world.ts";
import { GATEWAYS } from "./scenarios.ts";
import { expectClean, seeds, sum } from "./support.ts";

setDefaultTimeout(0);

const STALL_MILLIS = 300;
/** Messages are on time again this long after a stall began. */
const DELAY_MILLIS = 1_000;

test("messages of several traffic classes that wait for a link all arrive, in order on their subject", () => {
  let waited = 0;
  const reports = seeds([7]).map((seed) => {
    const world = new PlannedWorld({ ...GATEWAYS.resumable, resumable: false, faults: false, seed });
    world.start();
    const { clock, network } = world;
    const path = network.path("a", "b");
    path.window = 8_000;
    // The checker knows of the stalls as faults that delay messages and lose none.
    path.isResumable = true;
    for (let at = 6_000; at < 12_000; at += DELAY_MILLIS) {
      clock.after(at, () => {
        network.stall(path, STALL_MILLIS);
        path.pauses.push([clock.now(), clock.now() + DELAY_MILLIS]);
      });
      clock.after(at + STALL_MILLIS, () => {
        for (const { core } of world.appliances.values())
          for (const { egress } of core.outbounds) waited += egress.queue!.bytes;
      });
    }
    world.act();
    const report = world.check();
    expectClean(seed, report);
    return report;
  });
  expect(waited).toBeGreaterThan(10_000);
  expect(sum(reports, ({ owed }) => owed.delayed)).toBeGreaterThan(100);
});
