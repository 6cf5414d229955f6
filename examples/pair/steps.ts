// What can happen to the active one of two servers, and to what is around it.

import { gatewaysLinked, monitor } from "../../test/support/gatewayz.ts";
import type { LinkTap, Way } from "../../test/support/link-tap.ts";
import type { JsonObject, Member } from "../../test/support/member.ts";
import type { Pair, Step } from "./pair.ts";

/** How long something is frozen or cut off. The cluster would keep the connection for minutes. */
const OUTAGE_MILLIS = 3_000;

export const START: Step = {
  name: "the standby starts",
  isLossless: true,
  act: ({ standby }) => standby.start(),
};
const KILL: Step = { name: "the active server is killed", act: ({ active }) => active.kill() };

/** Each step follows on the one before. */
export const STEPS: readonly Step[] = [
  START,
  KILL,
  { name: "it comes back", isLossless: true, act: ({ standby }) => standby.start() },
  { name: "the active server stops", isLossless: true, act: ({ active }) => active.stop() },
  { name: "it comes back", isLossless: true, act: ({ standby }) => standby.start() },
  { name: "the active server yields", isLossless: true, act: (pair) => pair.yield() },
  { name: "both servers are upgraded, one after the other", isLossless: true, act: upgrade },
  {
    name: "the active server freezes for 3 s",
    act: async ({ active: { process } }) => {
      process.freeze();
      await Bun.sleep(OUTAGE_MILLIS);
      process.thaw();
    },
  },
];

/** These begin with a standby. */
export const CUTS: readonly Step[] = [
  {
    name: "the active server has no network for 3 s",
    act: ({ cables, active, standby, world }) => {
      const others = ["REGION", standby.name].flatMap((name) => world.cables(name).gateways);
      return unplug([
        ...[...cables.hubs, ...cables.gateways].map((tap): Cable => [tap]),
        ...others.map((tap): Cable => [tap, active.name]),
      ]);
    },
  },
  {
    name: "the active server has no network to the cluster for 3 s",
    act: ({ cables }) => unplug(cables.hubs.map((tap) => [tap])),
  },
  {
    name: "the cluster gets nothing from the active server for 3 s",
    act: ({ cables }) => stall(cables.hubs, "forth"),
  },
  {
    name: "the active server gets nothing from the cluster for 3 s",
    act: ({ cables }) => stall(cables.hubs, "back"),
  },
  {
    name: "its connection to the cluster is reset",
    act: async ({ cables }) => {
      for (const tap of cables.hubs) tap.cut();
    },
  },
  {
    name: "its server of the cluster is killed",
    act: async (pair) => {
      const server = pair.world.member("CLUSTER", await pair.hub());
      await server.kill();
      await Bun.sleep(OUTAGE_MILLIS);
      await server.start();
    },
  },
  {
    name: "only the active server loses the region",
    act: ({ regionCables }) => sever(regionCables),
  },
  {
    name: "the cluster is cut in two for 3 s",
    cutsCluster: true,
    act: async (pair) => {
      const { routes } = pair.world.cables("CLUSTER");
      const hub = await pair.hub();
      const { server_id } = await monitor<{ server_id: string }>(pair.world.member("CLUSTER", hub), "varz");
      await sever(routes.map((tap, i) => (i === hub ? [tap] : [tap, server_id])));
    },
  },
];

/** For two pairs that face each other. */
export const FACING_STEPS: readonly Step[] = [
  START,
  {
    name: "the active servers of both regions yield",
    isLossless: true,
    act: async (pair) => void (await Promise.all([pair.yield(), pair.facing!.yield()])),
  },
  { name: "the rules of a pair change", isLossless: true, act: changeRules },
  { name: "the other pair is upgraded", isLossless: true, act: ({ facing }) => upgrade(facing!) },
  {
    name: "a server of the cluster restarts",
    act: async (pair) => pair.world.member("CLUSTER", await pair.hub()).restart(),
  },
  {
    name: "the active server yields, and the other region has no standby",
    isLossless: true,
    act: async (pair) => {
      await pair.facing!.standby.stop();
      await pair.yield();
    },
  },
  KILL,
];

/** As in docs/operate/upgrade.md. */
async function upgrade(pair: Pair): Promise<void> {
  const { active, standby } = pair;
  await standby.restart();
  await pair.settled();
  await active.restart();
}

/** As in docs/guide/high-availability.md. */
async function changeRules(pair: Pair): Promise<void> {
  const change = async (server: Member): Promise<void> => {
    await server.reload((config) => {
      const gateway = config["gateway"] as JsonObject;
      const gateways = [...(gateway["gateways"] as JsonObject[]), { name: "*", deny: ["internal.>"] }];
      return { ...config, gateway: { ...gateway, gateways } };
    });
    for (const other of [pair.facing!.active, pair.facing!.standby]) {
      await gatewaysLinked(server.name, [server], other.name, [other]);
      await gatewaysLinked(other.name, [other], server.name, [server]);
    }
  };
  await change(pair.standby);
  await pair.yield();
  await pair.settled();
  await change(pair.standby);
}

type Cable = readonly [LinkTap, dialer?: string];

async function unplug(cables: readonly Cable[]): Promise<void> {
  for (const [tap, dialer] of cables) tap.unplug(dialer);
  await Bun.sleep(OUTAGE_MILLIS);
  for (const [tap] of cables) tap.mend();
}

async function stall(taps: readonly LinkTap[], way: Way): Promise<void> {
  for (const tap of taps) tap.stall(way);
  await Bun.sleep(OUTAGE_MILLIS);
  for (const tap of taps) tap.resume(way);
}

async function sever(cables: readonly Cable[]): Promise<void> {
  for (const [tap, dialer] of cables) tap.sever(dialer);
  await Bun.sleep(OUTAGE_MILLIS);
  for (const [tap] of cables) tap.mend();
}
