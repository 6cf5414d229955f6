// Two sidecars beside one cluster whose names do not make them peers.

import { expect, setDefaultTimeout, test } from "bun:test";
import { type DeployedServer, Deployment } from "../deployment.ts";
import { PAIR, plansOf } from "./layout.ts";

setDefaultTimeout(0);

const HOSTS = ["gw1.east", "gw2.east"];

const forwardedAccounts = ({ core }: DeployedServer): number =>
  [...core.failover.hubs.keys()].filter(({ ready }) => ready).length;

test.each([
  ["east-1", "east-2"],
  ["east/1", "orient/2"],
  ["east", "orient/2"],
])("if %s and %s both forward, exactly one remains, and the other says why", (one, other) => {
  const plans = plansOf(PAIR).map((plan) =>
    HOSTS.includes(plan.host) ? { ...plan, gateway: [one, other][HOSTS.indexOf(plan.host)]! } : plan,
  );
  const world = new Deployment(1, plans, 1_000);
  const sidecars = HOSTS.map((host) => world.named(host));
  const hubs = world.servers.filter(({ plan }) => plan.cluster === "nats-east");
  // For 7 s the cluster is cut in two, and each sidecar reaches one part.
  world.sever(hubs[0]!, [...hubs, sidecars[1]!], 7_000);
  world.sever(sidecars[0]!, hubs.slice(1), 7_000);
  world.start();
  world.pass(6_500);
  expect(sidecars.map(forwardedAccounts)).toEqual([2, 2]);
  world.pass(4_000);
  expect(sidecars.map(forwardedAccounts)).toEqual([2, 0]);
  expect(sidecars[1]!.core.failover.conflicts.problem).toContain("set gateway.name");
});
