// What can happen to a server of east, or around it.

import type { Millis } from "../../../src/lib/clock.ts";
import { markSubject } from "../../../src/region/mark.ts";
import type { DeployedServer } from "../deployment.ts";
import { ACCOUNTS } from "../server-plan.ts";
import type { RegionDeployment } from "./deployment.ts";

interface RegionFault {
  /** The servers of east that may lose their role by it. */
  readonly harms: "it" | "all" | "none";
  begin(world: RegionDeployment, server: DeployedServer, millis: Millis): void;
}

export type RegionFaultName = keyof typeof REGION_FAULTS;

export const REGION_FAULTS = {
  kill: { harms: "it", begin: (_, server, millis) => server.restart(millis) },
  freeze: { harms: "it", begin: (_, server, millis) => server.process.freeze(millis) },
  yield: {
    harms: "it",
    begin: (_, server) => server.command(() => server.core.region!.yield("yield", server.core.now())),
  },
  stop: { harms: "it", begin: (_, server, millis) => stop(server, millis) },
  "no network": { harms: "it", begin: (world, server, millis) => world.stall(server, world.servers, millis) },
  "cluster cut": { harms: "it", begin: (world, server, millis) => world.stall(server, world.hubs, millis) },
  "cluster reset": { harms: "it", begin: (world, server) => world.sever(server, world.hubs, 0) },
  "link cut": { harms: "none", begin: (world, server, millis) => world.stall(server, world.east, millis) },
  "link reset": { harms: "none", begin: (world, server) => world.sever(server, world.east, 0) },
  "link blocked": {
    harms: "none",
    begin: (world, server, millis) => world.sever(server, world.east, millis),
  },
  "region cut": {
    harms: "it",
    begin: (world, server, millis) => world.stall(server, [world.others[0]!], millis),
  },
  "region blocked": {
    harms: "it",
    begin: (world, server, millis) => world.sever(server, [world.pick(world.others)], millis),
  },
  "account refused": { harms: "it", begin: refuseAccount },
  "hub killed": { harms: "all", begin: (world, server, millis) => hubOf(world, server).restart(millis) },
  "routes cut": {
    harms: "all",
    begin: (world, server, millis) => world.stall(hubOf(world, server), world.hubs, millis),
  },
  "routes blocked": {
    harms: "all",
    begin: (world, server, millis) => world.sever(hubOf(world, server), world.hubs, millis),
  },
  "sites cut": { harms: "all", begin: cutSites },
  "marks copied": {
    harms: "none",
    begin: (world, server, millis) => holdMarks(world, server, millis, "copied"),
  },
  "marks invented": {
    harms: "none",
    begin: (world, server, millis) => holdMarks(world, server, millis, "invented"),
  },
  "date set": { harms: "none", begin: setDate },
  "old configuration": { harms: "none", begin: omitRegion },
} as const satisfies Record<string, RegionFault>;

/** Hands over first, as src/appliance does. */
function stop(server: DeployedServer, millis: Millis): void {
  const { core, process } = server;
  const end = (): void => {
    if (core.region!.isHandingOver) process.after(10, end);
    else server.restart(millis, true);
  };
  server.command(() => {
    core.region!.yield("stop", core.now());
    end();
  });
}

function refuseAccount(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  server.reload({ refusedIn: world.pick(ACCOUNTS) });
  world.clock.after(millis, () => server.reload({ refusedIn: "" }));
}

/** One site has the server and its hub, the other one the rest of the region. */
function cutSites(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  const site = [server, hubOf(world, server)];
  const rest = [...world.east, ...world.hubs].filter((other) => !site.includes(other));
  for (const one of site) world.stall(one, rest, millis);
}

/** A client of the cluster subscribes to the marks of the server, or to such with a later term. */
function holdMarks(
  world: RegionDeployment,
  server: DeployedServer,
  millis: Millis,
  how: "copied" | "invented",
): void {
  const { host } = world.pick(world.hubs);
  for (const { core } of how === "copied" ? world.east : [server]) {
    for (const { marks, account } of core.sidecar.sessions) {
      const claims = marks!.claims.filter(({ gateway }) => gateway === server.plan.gateway);
      const invented = { ...marks!.seat, term: 1_000, regions: marks!.regions, nonce: "x", answers: "" };
      const subjects =
        how === "copied"
          ? claims.flatMap((claim) => [...claim.subjects])
          : [markSubject(invented, "a guess")];
      for (const subject of subjects)
        world.probes.subscribe(host, core.accounts.text(account), subject, millis);
    }
  }
}

/** By up to an hour, in either direction. */
function setDate(world: RegionDeployment, { process }: DeployedServer): void {
  process.dateAhead += (world.below(121) - 60) * 60_000;
}

/** Only this server does not know north. When it does again, it lacks north until both have dialed. */
function omitRegion(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  server.reload({ omits: "north" });
  world.clock.after(millis, () => {
    world.harm([server], 0);
    server.reload({ omits: "" });
  });
}

/** A server of the cluster to which this one is connected, or else any. */
function hubOf(world: RegionDeployment, server: DeployedServer): DeployedServer {
  const used = world.hubs.filter((hub) => world.network.path(server.host, hub.host).connections.size > 0);
  return world.pick(used.length > 0 ? used : world.hubs);
}
