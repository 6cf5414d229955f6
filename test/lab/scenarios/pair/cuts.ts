// What can happen to the connections of a region. These steps need a layout with cables.

import type { LinkTap, Way } from "../../faults/link-tap.ts";
import type { JsonObject, Member } from "../../member.ts";
import { monitor } from "../../monitoring/gatewayz.ts";
import { withLogin, withUsers } from "../../topology/sidecars.ts";
import type { Pair, Step } from "./pair.ts";
import { LONG_OUTAGE_MILLIS, OUTAGE_MILLIS, outage, UNNOTICED } from "./steps.ts";

/** The connections through a tap: those of one dialing server, or all. */
export type Cable = readonly [LinkTap, dialer?: string];

/** Time in which the servers notice a reset and react to it. */
const RESET_MILLIS = 500;

export const NO_NETWORK: Step = {
  name: "the active server has no network for 3 s",
  changes: 1,
  act: (pair) => cut("unplug", allOf(pair, pair.active), outage(pair)),
};

export const NO_CLUSTER: Step = {
  name: "only its way to the cluster is cut for 3 s",
  changes: 1,
  act: (pair) => cut("unplug", toCluster(pair, pair.active), outage(pair)),
};

export const oneWayCut = (way: Way): Step => ({
  name: `only what it ${way === "forth" ? "sends to" : "gets from"} the cluster is held up for 3 s`,
  changes: 1,
  async act(pair) {
    const { hubs } = pair.world.cables(pair.active.name);
    for (const tap of hubs) tap.stall(way);
    await outage(pair);
    for (const tap of hubs) tap.resume(way);
  },
});

export const directLinkCut = (how: "unplug" | "sever", seconds: number): Step => ({
  name: `only the direct link is ${how === "unplug" ? "silent" : "reset and refused"} for ${seconds} s`,
  ...UNNOTICED,
  act: (pair) => cut(how, direct(pair), Bun.sleep(seconds * 1_000)),
});

export const CLUSTER_RESET: Step = {
  name: "its connections to the cluster are reset",
  changes: 0,
  act: (pair) => reset(toCluster(pair, pair.active)),
};

export const BOTH_RESET: Step = {
  name: "these and the direct link are reset together",
  mayDuplicate: true,
  act: (pair) => reset([...toCluster(pair, pair.active), ...direct(pair)]),
};

export const REGION_LOST: Step = {
  name: "only the active server loses the other region for 3 s",
  changes: 1,
  act: (pair) => cut("sever", toWest(pair, pair.active), outage(pair)),
};

export const ACTIVES_APART: Step = {
  name: "only the two active servers lose each other for 5 s",
  act: (pair) => cut("sever", between(pair, pair.active, pair.facing!.active), Bun.sleep(LONG_OUTAGE_MILLIS)),
};

const OWN_LOGIN = { user: "own", password: "own-pass" };

export const ACCOUNT_REFUSED: Step = {
  name: "only the active server is refused in one account for 3 s",
  changes: 1,
  async prepare(pair) {
    await admit(pair, OWN_LOGIN);
    await pair.standby.stop();
    await pair.standby.reconfigured(withLogin("APP", OWN_LOGIN));
    await pair.settled();
    await pair.yield();
  },
  async act(pair) {
    await admit(pair);
    // A nats-server checks the login of a leaf node only when it connects.
    await Promise.all([reset(toCluster(pair, pair.active)), outage(pair)]);
    await admit(pair, OWN_LOGIN);
  },
};

export const STANDBY_NO_NETWORK: Step = {
  name: "the standby has no network for 5 s",
  ...UNNOTICED,
  act: (pair) => cut("unplug", allOf(pair, pair.standby), Bun.sleep(LONG_OUTAGE_MILLIS)),
};

export const SITES_APART: Step = {
  name: "two sites, each with a server and a part of the cluster, are cut apart for 5 s",
  cutsCluster: true,
  mayDuplicate: true,
  async act(pair) {
    const hub = await pair.hub();
    const across = [
      ...(await routesOf(pair, hub)),
      ...direct(pair),
      ...toCluster(pair, pair.active).filter((_, i) => i !== hub),
      toCluster(pair, pair.standby)[hub]!,
    ];
    await cut("sever", across, Bun.sleep(LONG_OUTAGE_MILLIS));
  },
};

export const CLUSTER_SPLIT: Step = {
  name: "the cluster is cut in two for 3 s, and the direct link works",
  cutsCluster: true,
  changes: 0,
  act: async (pair) => cut("sever", await routesOf(pair, await pair.hub()), Bun.sleep(OUTAGE_MILLIS)),
};

/** The gateway connections between the two servers. */
export function direct(pair: Pair): Cable[] {
  return between(pair, pair.active, pair.standby);
}

export function toCluster({ world }: Pair, { name }: Member): Cable[] {
  return world.cables(name).hubs.map((tap) => [tap]);
}

function toWest(pair: Pair, server: Member): Cable[] {
  return (pair.facing?.servers ?? pair.world.members("WEST")).flatMap((other) =>
    between(pair, server, other),
  );
}

function allOf(pair: Pair, server: Member): Cable[] {
  return [...toCluster(pair, server), ...toWest(pair, server), ...direct(pair)];
}

export function between({ world }: Pair, one: Member, other: Member): Cable[] {
  return [
    [world.cables(one.name).gateways[0]!, other.name],
    [world.cables(other.name).gateways[0]!, one.name],
  ];
}

async function routesOf({ world }: Pair, hub: number): Promise<Cable[]> {
  const { server_id } = await monitor<{ server_id: string }>(world.member("EAST", hub), "varz");
  return world.cables("EAST").routes.map((tap, i) => (i === hub ? [tap] : [tap, server_id]));
}

/** "unplug": no byte passes, and both ends keep their sockets. "sever": connections end, new ones too. */
export async function cut(
  how: "unplug" | "sever",
  cables: readonly Cable[],
  time: Promise<unknown>,
): Promise<void> {
  for (const [tap, dialer] of cables) tap[how](dialer);
  try {
    await time;
  } finally {
    for (const [tap, dialer] of cables) tap.restore(dialer);
  }
}

async function reset(cables: readonly Cable[]): Promise<void> {
  await cut("sever", cables, Promise.resolve());
  await Bun.sleep(RESET_MILLIS);
}

function admit({ world }: Pair, ...users: readonly JsonObject[]): Promise<unknown> {
  return Promise.all(world.members("EAST").map((hub) => hub.reload(withUsers("APP", ...users))));
}
