// What can happen to the connections of a region. These steps need a layout with cables.

import { type Cable, cut, during, gatewayCables, hubCables, isolate, stall } from "../../faults/faults.ts";
import type { Way } from "../../faults/link-tap.ts";
import type { JsonObject } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { withLogin, withUsers } from "../../topology/sidecars.ts";
import type { Pair, Step } from "./pair.ts";
import { LONG_OUTAGE_MILLIS, OUTAGE_MILLIS, outage, UNNOTICED } from "./steps.ts";

/** Time in which the servers notice a reset and react to it. */
const RESET_MILLIS = 500;

export const NO_NETWORK: Step = {
  name: "the active server has no network for 3 s",
  changes: 1,
  act: (pair) => during(isolate(pair.world, pair.active), outage(pair)),
};

export const NO_CLUSTER: Step = {
  name: "only its way to the cluster is cut, until the standby has taken over",
  changes: 1,
  act: (pair) => during(cut("unplug", toCluster(pair)), outage(pair)),
};

export const oneWayCut = (way: Way): Step => ({
  name: `only what it ${way === "forth" ? "sends to" : "gets from"} the cluster is held up, until the standby has taken over`,
  changes: 1,
  act: (pair) => during(stall(pair.world.cables(pair.active.name).hubs, way), outage(pair)),
});

export const directLinkCut = (how: "unplug" | "sever", seconds: number): Step => ({
  name: `only the direct link is ${how === "unplug" ? "silent" : "reset and refused"} for ${seconds} s`,
  ...UNNOTICED,
  act: (pair) => during(cut(how, direct(pair)), seconds * 1_000),
});

export const CLUSTER_RESET: Step = {
  name: "its connections to the cluster are reset",
  changes: 0,
  act: (pair) => reset(toCluster(pair)),
};

export const BOTH_RESET: Step = {
  name: "these and the direct link are reset together",
  mayDuplicate: true,
  act: (pair) => reset([...toCluster(pair), ...direct(pair)]),
};

export const REGION_LOST: Step = {
  name: "only the active server loses the other region for 3 s",
  changes: 1,
  act: (pair) => during(cut("sever", toWest(pair)), outage(pair)),
};

export const ACTIVES_APART: Step = {
  name: "only the two active servers lose each other for 5 s",
  act: (pair) => during(cut("sever", toWest(pair, [pair.facing!.active])), LONG_OUTAGE_MILLIS),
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
    await Promise.all([reset(toCluster(pair)), outage(pair)]);
    await admit(pair, OWN_LOGIN);
  },
};

export const STANDBY_NO_NETWORK: Step = {
  name: "the standby has no network for 5 s",
  ...UNNOTICED,
  act: (pair) => during(isolate(pair.world, pair.standby), LONG_OUTAGE_MILLIS),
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
      ...toCluster(pair).filter((_, i) => i !== hub),
      toCluster(pair, pair.standby)[hub]!,
    ];
    await during(cut("sever", across), LONG_OUTAGE_MILLIS);
  },
};

export const CLUSTER_SPLIT: Step = {
  name: "the cluster is cut in two for 3 s, and the direct link works",
  cutsCluster: true,
  changes: 0,
  act: async (pair) => during(cut("sever", await routesOf(pair, await pair.hub())), OUTAGE_MILLIS),
};

/** The gateway connections between the two servers. */
export function direct(pair: Pair): Cable[] {
  return gatewayCables(pair.world, [pair.active], [pair.standby]);
}

function toCluster({ world, active }: Pair, server = active): Cable[] {
  return hubCables(world, server);
}

function toWest({ world, active, facing }: Pair, others = facing?.servers ?? world.members("WEST")): Cable[] {
  return gatewayCables(world, [active], others);
}

async function routesOf({ world }: Pair, hub: number): Promise<Cable[]> {
  const { server_id } = await monitor<{ server_id: string }>(world.member("EAST", hub), "varz");
  return world.cables("EAST").routes.map((tap, i) => (i === hub ? [tap] : [tap, server_id]));
}

async function reset(cables: readonly Cable[]): Promise<void> {
  await during(cut("sever", cables), Promise.resolve());
  await Bun.sleep(RESET_MILLIS);
}

function admit({ world }: Pair, ...users: readonly JsonObject[]): Promise<unknown> {
  return Promise.all(world.members("EAST").map((hub) => hub.reload(withUsers("APP", ...users))));
}
