// A large burst moves to the fair queue while it is still being written.

import { expect, test } from "bun:test";
import { OFFERED_BYTES_MAX } from "../../../src/wan/queueing/egress.ts";
import { ONE_TRAFFIC_CLASS } from "../../../src/wan/queueing/options.ts";
import { ACCOUNTS, Link } from "./slow-link.ts";

const MESSAGES = 1_200;

test.each([0, OFFERED_BYTES_MAX])("a burst arrives whole and in order if %d bytes are in flight", (most) => {
  const link = new Link(ONE_TRAFFIC_CLASS);
  link.egress.inFlightBytesMax = most;
  const sent = Array.from({ length: MESSAGES }, (_, id) => id);
  for (const id of sent) {
    link.send(ACCOUNTS[id % ACCOUNTS.length]!, "orders", id, 10_000);
    // The transport stops in the middle of a message.
    if (id === 20) link.take(15_000);
  }
  expect(link.queue.bytes).toBeGreaterThan(0);
  link.takeAll();
  const { ids } = link;
  for (const at of ACCOUNTS.keys()) {
    const isOfAccount = (id: number): boolean => id % ACCOUNTS.length === at;
    expect(ids.filter(isOfAccount)).toEqual(sent.filter(isOfAccount));
  }
});
