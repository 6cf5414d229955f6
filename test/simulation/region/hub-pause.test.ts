// A nats-server of the cluster pauses. Wherever the sidecars are connected, messages are only delayed.

import { expect, test } from "bun:test";
import type { DeployedServer } from "../deployment.ts";
import { watchLosses } from "../incidents.ts";
import { HUB_PAUSE_MILLIS_MAX, RegionDeployment } from "./deployment.ts";
import { PAIR } from "./layout.ts";

/** The nats-servers to which the sidecar is connected. */
function hubsOf({ core }: DeployedServer): string[] {
  return [...new Set(core.failover.hubs.keys().map(({ peer }) => peer.serverName))].sort();
}

/** Starts a world in which each sidecar has its two accounts at exactly these nats-servers. */
function connectedTo(ofActive: readonly string[], ofStandby: readonly string[]): RegionDeployment {
  const world = new RegionDeployment(1, { ...PAIR, west: 2 }, 100);
  world.start();
  const isPlaced = (): boolean =>
    hubsOf(world.active).join() === ofActive.join() && hubsOf(world.standby).join() === ofStandby.join();
  while (!isPlaced()) {
    world.pass(1_100);
    for (const server of world.east) {
      const wanted = server === world.active ? ofActive : ofStandby;
      const [session] = [...server.core.failover.hubs.keys()].filter(
        ({ account, peer }, _, all) =>
          peer.serverName !== wanted[all.filter((other) => other.account < account).length % wanted.length],
      );
      server.command(() => session?.close("Client Closed"));
    }
    world.pass(1_500);
  }
  world.settle();
  return world;
}

test.each([
  ["the active sidecar's", ["hub1.east"], ["hub2.east"]],
  ["the standby's", ["hub2.east"], ["hub1.east"]],
  ["both sidecars'", ["hub1.east"], ["hub1.east"]],
  ["one account's", ["hub1.east", "hub2.east"], ["hub3.east"]],
  ["a third", ["hub2.east"], ["hub3.east"]],
])("nothing is lost or reordered when %s nats-server pauses for 8 s", (_, ofActive, ofStandby) => {
  const world = connectedTo(ofActive, ofStandby);
  world.pass(2_000);
  const { clock, probes, changes } = world;
  const watches = [...world.east, ...world.west].map(watchLosses);
  const from = clock.now();
  world.pauseHub(world.named("hub1.east"), HUB_PAUSE_MILLIS_MAX);
  world.pass(HUB_PAUSE_MILLIS_MAX + 1_000);
  world.settle();
  expect(probes.strayed(from, clock.now() - 200)).toEqual([]);
  expect([world.changes, probes.worst.lateMillis, world.violations]).toEqual([changes, 0, []]);
  expect(watches.flatMap(({ log }) => log.all)).toEqual([]);
});
