// Two pairs of Isthmus servers that face each other, each beside a cluster of nats-servers. What one region
// says to the other must not come back to it, least of all while two servers of a pair are connected to their
// cluster: nats-servers close a connection that returns what is theirs.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { LOST_MAX, Pair } from "../../examples/pair/pair.ts";
import { FACING_STEPS } from "../../examples/pair/steps.ts";
import { guardProcesses } from "../support/process.ts";
import { describeWith } from "../support/sides.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** What the nats-servers say of connections that they refused. */
const refusals = ({ world }: Pair): string[] =>
  ["CLUSTER", "REGION"]
    .flatMap((name) => world.members(name))
    .flatMap(
      ({ log }) => log.match(/.*(Loop detected|Subscription Violation|Permissions Violation).*/g) ?? [],
    );

for (const kind of ["2.15", "2.10"] as const) {
  describeWith(
    `two pairs that face each other, one beside a cluster of ${kind}`,
    ["isthmus", "2.15", kind],
    () => {
      let pair: Pair;
      beforeAll(async () => {
        pair = await Pair.startFacing(kind);
      });
      afterAll(() => pair?.close());

      test.each(FACING_STEPS)(
        "$name: nothing arrives twice, and no cluster refuses a connection",
        async (step) => {
          const before = refusals(pair);
          const deliveries = await pair.run(step);
          expect(refusals(pair).filter((line) => !before.includes(line))).toEqual([]);
          for (const { doubled, lost } of deliveries) {
            expect(doubled).toBe(0);
            if (step.isLossless) expect(lost).toBeLessThanOrEqual(LOST_MAX);
          }
        },
      );
    },
  );
}
