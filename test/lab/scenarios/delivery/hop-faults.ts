// The faults of `lab delivery --hops`, each with the hop that the tunnel of east-1 must name.

import type { Hop } from "../../../../src/monitoring/api/shapes/delivery.ts";
import { limitCpu } from "../../faults/cpu-limit.ts";
import { during, freeze, type Repair } from "../../faults/faults.ts";
import * as packets from "../../faults/packet-faults.ts";
import type { JsonObject, Member } from "../../member.ts";
import type { SuperClusterLayout } from "../../topology/super-cluster.ts";
import type { DeliveryScenario } from "./scenario.ts";

export interface DeliveryCase {
  readonly title: string;
  /** null: it does no harm, and must raise no problem. */
  readonly hop: Hop | null;
  readonly layout?: SuperClusterLayout;
  /** No message is published, unless the fault does so. */
  readonly isIdle?: true;
  /** The connection moves to another remote server, which ends the problem. */
  readonly failsOver?: true;
  /** May return a repair, which runs before the servers are stopped. */
  cause(scenario: DeliveryScenario): unknown;
}

const TWO: SuperClusterLayout = { servers: 2 };
const MB = 1e6;

/** Lets the process run for a tenth of a second in every four. */
function stutter(member: Member): Repair {
  let thaw = freeze(member);
  const timer = setInterval(() => {
    thaw();
    setTimeout(() => {
      if (!isOver) thaw = freeze(member);
    }, 100);
  }, 4_000);
  let isOver = false;
  return () => {
    isOver = true;
    clearInterval(timer);
    thaw();
  };
}

function starve(scenario: DeliveryScenario, member: Member): Repair {
  scenario.publish(2 * MB, 1_000);
  return limitCpu(member, 0.01);
}

function fill(scenario: DeliveryScenario, bytesPerSecond: number): void {
  packets.narrow(scenario.sites.west, MB, 50);
  scenario.publish(bytesPerSecond, 2_000);
}

/** Changes the remote server's gateway block, and restarts it with its tunnel. */
async function restartRemote(
  scenario: DeliveryScenario,
  change: (gateway: JsonObject) => JsonObject,
): Promise<void> {
  const far = await scenario.far();
  await far.server.edit((config) => ({ ...config, gateway: change(config["gateway"] as JsonObject) }));
  await far.enable();
}

const OF_WAN: readonly Omit<DeliveryCase, "hop">[] = [
  { title: "a round trip of 3 s", cause: ({ sites }) => packets.lengthen(sites.west, 3_000) },
  {
    title: "a round trip of 3 s, idle",
    isIdle: true,
    cause: ({ sites }) => packets.lengthen(sites.west, 3_000),
  },
  { title: "a round trip of 14 s", cause: ({ sites }) => packets.lengthen(sites.west, 14_000) },
  { title: "a total cut", layout: TWO, cause: ({ sites }) => packets.blackHole(sites.west) },
  { title: "a total cut, idle", isIdle: true, cause: ({ sites }) => packets.blackHole(sites.west) },
  { title: "no packet gets there", cause: ({ sites }) => packets.oneWay(sites.west, "in") },
  { title: "no packet comes back", cause: ({ sites }) => packets.oneWay(sites.west, "out") },
  { title: "30 % of the packets are lost", cause: ({ sites }) => packets.lose(sites.west, 0.3) },
  {
    title: "an MTU black hole",
    cause(scenario) {
      scenario.publish(20_000, 4_000);
      return packets.mtuBlackHole(scenario.sites.west);
    },
  },
  { title: "clients send twice what the link takes", cause: (scenario) => fill(scenario, 2 * MB) },
  {
    title: "a firewall closes the remote gateway port",
    cause({ sites }) {
      packets.dialOutOnly(sites.west);
      packets.forget(sites.west, "reset");
    },
  },
];

export const DELIVERY_CASES: readonly DeliveryCase[] = [
  { title: "the local server is frozen", hop: "local server", cause: ({ near }) => freeze(near.server) },
  {
    title: "the local server is frozen, idle",
    hop: "local server",
    isIdle: true,
    cause: ({ near }) => freeze(near.server),
  },
  { title: "the local server is killed", hop: "local server", cause: ({ near }) => near.server.kill() },
  { title: "the local server stutters", hop: "local server", cause: ({ near }) => stutter(near.server) },
  {
    title: "the local tunnel has 1 % of a core",
    hop: "local tunnel",
    cause: (e) => starve(e, e.near.tunnel),
  },
  {
    title: "the local tunnel was frozen for 8 s",
    hop: "local tunnel",
    cause: ({ near }) => during(freeze(near.tunnel), 8_000),
  },
  {
    title: "max_backlog is full",
    hop: "local tunnel",
    layout: { tunnelTop: { max_backlog: "16MB" } },
    cause: (scenario) => fill(scenario, 5 * MB),
  },
  {
    title: "max_rate is too low",
    hop: "local tunnel",
    layout: { gateway: { link: { max_rate: "100KB" } } },
    cause: (scenario) => scenario.publish(300_000, 2_000),
  },
  ...OF_WAN.map((each) => ({ ...each, hop: "WAN" as const })),
  {
    title: "the only remote tunnel is frozen",
    hop: "remote tunnel",
    cause: async (e) => freeze((await e.far()).tunnel),
  },
  {
    title: "one of two remote tunnels is frozen",
    hop: "remote tunnel",
    failsOver: true,
    layout: TWO,
    cause: async (e) => freeze((await e.far()).tunnel),
  },
  {
    title: "one of two remote tunnels is killed",
    hop: null,
    layout: TWO,
    cause: async (e) => (await e.far()).tunnel.kill(),
  },
  {
    title: "the remote tunnel has 1 % of a core",
    hop: "remote tunnel",
    cause: async (e) => starve(e, (await e.far()).tunnel),
  },
  {
    title: "the remote tunnel refuses the login",
    hop: "remote tunnel",
    cause: (scenario) =>
      restartRemote(scenario, (gateway) => ({
        ...gateway,
        authorization: { user: "gateway", password: "another" },
      })),
  },
  {
    title: "the remote certificate has expired",
    hop: "remote tunnel",
    cause(scenario) {
      const tls = scenario.cluster.authority!.tls("expired", { names: "DNS:west.test", days: -1 });
      return restartRemote(scenario, (gateway) => ({ ...gateway, tls }));
    },
  },
  {
    title: "the only remote server is frozen",
    hop: "remote server",
    cause: async (e) => freeze((await e.far()).server),
  },
  {
    title: "one of two remote servers is frozen",
    hop: "remote server",
    failsOver: true,
    layout: TWO,
    cause: async (e) => freeze((await e.far()).server),
  },
  {
    title: "the only remote server is killed",
    hop: "remote server",
    cause: async (e) => (await e.far()).server.kill(),
  },
  {
    title: "the remote server stutters",
    hop: "remote server",
    cause: async (e) => stutter((await e.far()).server),
  },
  { title: "nothing happens", hop: null, layout: TWO, cause() {} },
  {
    title: "the WAN is cut for 3 s",
    hop: null,
    cause: ({ sites }) => during(packets.blackHole(sites.west), 3_000),
  },
  {
    title: "the local tunnel pauses for 2 s",
    hop: null,
    cause: ({ near }) => during(freeze(near.tunnel), 2_000),
  },
  { title: "1 % of the packets are lost", hop: null, cause: ({ sites }) => packets.lose(sites.west, 0.01) },
  {
    title: "one of two remote servers stops",
    hop: null,
    layout: TWO,
    cause: async (e) => (await e.far()).server.stop(),
  },
];
