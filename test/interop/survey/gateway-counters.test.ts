// When the survey warns that a link's rate is rough.

import { expect, test } from "bun:test";
import { Field } from "../../../src/cli/survey/field.ts";
import { GatewayCounters } from "../../../src/cli/survey/gateway-counters.ts";

const SECONDS = 30;

/** West answers every poll and has bytes pending for east, which answers from the poll `eastFrom` on. */
function isRough(pendingAt: (poll: number) => number, eastFrom: number): boolean | undefined {
  const counters = new GatewayCounters();
  for (let poll = 0; poll <= SECONDS; poll++) {
    const answer = (region: string, gateways: object): void => {
      const gatewayz = new Field({
        name: region,
        now: new Date(1e12 + 1_000 * poll).toISOString(),
        ...gateways,
      });
      counters.read(gatewayz, { id: region, name: region, region, version: "2.15.4" }, poll, 0);
    };
    const connection = { cid: 1, out_msgs: 1_000, out_bytes: 1e7, pending_bytes: pendingAt(poll) };
    answer("west", { outbound_gateways: { east: { connection } } });
    if (poll >= eastFrom) answer("east", { inbound_gateways: { west: [{ connection: { cid: 1 } }] } });
  }
  return counters.trafficOf(counters.links[0]!, SECONDS)?.isRough;
}

test("a sender's rate is rough even with a small backlog, but not after a single burst", () => {
  expect([isRough(() => 200_000, Infinity), isRough((poll) => (poll === 9 ? 200_000 : 0), Infinity)]).toEqual(
    [true, false],
  );
});

test("a receiver's rate is rough only if a backlog has kept it silent for most of the survey", () => {
  expect([isRough(() => 5e6, 25), isRough(() => 5e6, 0)]).toEqual([true, false]);
});
