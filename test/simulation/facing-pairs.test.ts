// Two clusters, and beside each a pair of servers that connect it to the other one, in virtual time: a
// hand-over in one region or in both loses and doubles nothing. `SIM_SEEDS=50` runs more seeds.

import { expect, test } from "bun:test";
import { ConnectedServers, type Server } from "./connected-servers.ts";

const SEEDS = Number(process.env["SIM_SEEDS"] ?? 2);
const HOMES = ["east", "west"] as const;
const WORLD = HOMES.flatMap((home) => [
  ...[1, 2].map((i) => ({ name: `${home}-${i}`, cluster: home })),
  ...[1, 2].map((i) => ({ name: `${home}-gw-${i}`, gateway: `${home}-gw-${i}`, hub: home })),
]);
/** Time from a hand-over in one region to that in the other one. A hand-over takes one to two seconds. */
const DELAYS_MILLIS = [0, 300, 700, 3_000];

const linkOf = ({ server }: Server) => server.core.leafs!.remotes.all[0]!.session;

function activeOf(world: ConnectedServers, home: string): Server {
  const pair = world.all.filter(({ plan }) => plan.hub === home);
  expect(pair.map((each) => linkOf(each)?.isStandby).sort()).toEqual([false, true]);
  return pair.find((each) => linkOf(each)?.ready === true)!;
}

test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))(
  "seed %d: two pairs that face each other hand over, and each message arrives once",
  (seed) => {
    const world = new ConnectedServers(WORLD, seed);
    world.run(5_000);
    for (const delay of DELAYS_MILLIS) {
      const { sent } = world;
      const before = HOMES.map((home) => activeOf(world, home));
      for (const active of before) {
        expect(active.server.core.leafs!.standby.yieldToStandby("test")).toEqual(["$G"]);
        world.run(delay);
      }
      world.run(4_000);
      expect([delay, ...world.strayed(sent)]).toEqual([delay]);
      for (const [i, home] of HOMES.entries()) expect(activeOf(world, home)).not.toBe(before[i]!);
    }
  },
);
