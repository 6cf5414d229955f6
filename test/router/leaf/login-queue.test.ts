// How many logins are under way at each hub.

import { expect, test } from "bun:test";
import { Fence } from "../../../src/router/leaf/fence.ts";
import type { LeafDialRequest } from "../../../src/router/leaf/hub-session.ts";
import { parseLeafUrl } from "../../../src/router/leaf/leaf-url.ts";
import { LOGINS_MAX, LoginQueue } from "../../../src/router/leaf/login-queue.ts";

const requestTo = (host: string) => ({ url: parseLeafUrl(`nats-leaf://${host}:7422`) }) as LeafDialRequest;

test("a login waits for an earlier login to the same hub, unless that hub cannot be dialed", () => {
  const dials: LeafDialRequest[] = [];
  const queue = new LoginQueue((request) => dials.push(request));
  for (let i = 0; i < 100; i++) queue.add(requestTo("a"));
  queue.add(requestTo("b"));
  expect(dials).toHaveLength(LOGINS_MAX + 1);
  queue.end(dials[0]!);
  queue.end(dials[0]!);
  expect(dials).toHaveLength(LOGINS_MAX + 2);
  queue.end(dials[1]!, true);
  expect(new Set(dials).size).toBe(101);
});

test("a fence that is no longer needed when its turn comes ends without a login", () => {
  const dials: LeafDialRequest[] = [];
  const queue = new LoginQueue((request) => dials.push(request));
  const results: boolean[] = [];
  let isNeeded = true;
  for (let i = 0; i < LOGINS_MAX + 2; i++) {
    const order = { seat: { name: "two", cluster: "A/2(y)", hub: "" }, isNeeded: () => isNeeded };
    const fence = new Fence(order, 1, (hasLoggedIn) => results.push(hasLoggedIn));
    queue.add({ ...requestTo("a"), fence });
  }
  isNeeded = false;
  queue.end(dials[0]!);
  expect([dials.length, results]).toEqual([LOGINS_MAX, [false, false]]);
});
