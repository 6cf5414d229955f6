// How the connections of a region divide `link.max_rate` between them.

import { expect, test } from "bun:test";
import type { Egress } from "../../../src/wan/queueing/egress.ts";
import { type Demand, RateShares } from "../../../src/wan/queueing/rate-shares.ts";

const IDLE: Demand = { bytesPerSecond: 0, isWaiting: false };
const BUSY: Demand = { bytesPerSecond: 300, isWaiting: true };

test.each([
  ["an equal share if the other tunnels are busy", [BUSY, BUSY], 0, 300],
  ["half of what an idle tunnel leaves", [BUSY, IDLE], 0, 450],
  ["the whole rate if the other tunnels are idle", [IDLE, IDLE], 0, 900],
  ["an equal share if the other tunnels have not reported for a minute", [IDLE, IDLE], 60_000, 300],
])("a connection with a backlog gets %s", (_, others, now, rateMax) => {
  const shares = new RateShares();
  const output = { pendingBytes: 1, wireBytes: 0, queue: { rateMax: 0 } };
  shares.heard(new Map([["west", others]]), 0);
  shares.divide("west", 900, [output as Egress], now);
  expect(output.queue.rateMax).toBe(rateMax);
});
