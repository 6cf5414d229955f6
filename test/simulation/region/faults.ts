// What can happen to a server of east, or around it.

import { textOf } from "../../../src/lib/bytes.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { presenceSubject, readPresence } from "../../../src/router/sidecar/failover/presence.ts";
import { SUSPECT_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import type { DeployedServer } from "../deployment.ts";
import { Outlet } from "../frames.ts";
import type { End } from "../network.ts";
import { LEAF_PORT } from "../server.ts";
import { ACCOUNTS } from "../server-plan.ts";
import { PAUSE_MILLIS_MAX, type RegionDeployment } from "./deployment.ts";

export interface RegionFault {
  /** The servers of east that may lose their role by it. */
  readonly harms: "it" | "all" | "none";
  /** It is over at once, whatever its length. */
  readonly isInstant?: true;
  /** A random trial adds this to its length. */
  readonly leastMillis?: Millis;
  begin(world: RegionDeployment, server: DeployedServer, millis: Millis): void;
}

export type RegionFaultName = keyof typeof REGION_FAULTS;

/** In bytes a millisecond: less than the clients of east send. */
const SLOW_RATE = 0.4;
const FORGED_TERM = 1_000;

export const REGION_FAULTS = {
  kill: { harms: "it", begin: (_, server, millis) => server.restart(millis) },
  freeze: { harms: "it", begin: (_, server, millis) => server.process.freeze(millis) },
  yield: {
    harms: "it",
    isInstant: true,
    begin: (_, server) => yieldRole(server),
  },
  stop: { harms: "it", begin: (_, server, millis) => stop(server, millis) },
  "no network": { harms: "it", begin: (world, server, millis) => world.stall(server, world.servers, millis) },
  "cluster cut": { harms: "it", begin: (world, server, millis) => world.stall(server, world.hubs, millis) },
  "cluster reset": {
    harms: "it",
    isInstant: true,
    begin: (world, server) => world.sever(server, world.hubs, 0),
  },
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
  "region cut for all": { harms: "none", begin: cutRegionForAll },
  "region blocked for all": {
    harms: "none",
    begin: (world, _, millis) => world.west.forEach((each) => void world.sever(each, world.east, millis)),
  },
  "region slow for all": {
    // A new connection may not finish its handshake in time.
    harms: "all",
    begin: (world, _, millis) =>
      world.west.forEach((each) => void world.throttle(each, world.east, SLOW_RATE, millis)),
  },
  "account refused": { harms: "it", begin: refuseAccount },
  "hub killed": { harms: "all", begin: (world, server, millis) => hubOf(world, server).restart(millis) },
  "hub paused": {
    harms: "none",
    begin: (world, server, millis) => world.pauseHub(hubOf(world, server), millis),
  },
  "any hub paused": {
    harms: "none",
    begin: (world, _, millis) => world.pauseHub(world.pick(world.hubs), millis),
  },
  "routes cut": {
    harms: "all",
    begin: (world, server, millis) => world.stall(hubOf(world, server), world.hubs, millis),
  },
  "routes blocked": {
    harms: "all",
    begin: (world, server, millis) => world.sever(hubOf(world, server), world.hubs, millis),
  },
  "sites cut": { harms: "all", begin: cutSites },
  "presence copied": {
    harms: "none",
    begin: (world, server, millis) => holdPresence(world, server, millis, "copied"),
  },
  "presence invented": {
    harms: "none",
    begin: (world, server, millis) => holdPresence(world, server, millis, "invented"),
  },
  "replies forged": { harms: "none", begin: forgeReplies },
  "machine stalls": { harms: "none", begin: stallMachine },
  "link cut, yield": { harms: "it", leastMillis: 4_000, begin: yieldBehindCutLink },
  "link cut, cluster reset": { harms: "it", isInstant: true, begin: resetBehindCutLink },
  "date set": { harms: "none", begin: setDate },
  "old configuration": { harms: "none", begin: omitRegion },
} as const satisfies Record<string, RegionFault>;

/** Yields first, as src/appliance does. */
function stop(server: DeployedServer, millis: Millis): void {
  const { core, process } = server;
  const end = (): void => {
    if (core.pair!.isYielding) process.after(10, end);
    else server.restart(millis, true);
  };
  server.command(() => {
    core.pair!.yield("stop", core.now());
    end();
  });
}

function refuseAccount(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  server.reload({ refusedIn: world.pick(ACCOUNTS) });
  world.clock.after(millis, () => server.reload({ refusedIn: "" }));
}

/** A server that has closed its connections meanwhile needs longer to reach the region again. */
function cutRegionForAll(world: RegionDeployment, _: DeployedServer, millis: Millis): void {
  const { east, west, clock } = world;
  for (const each of west) world.stall(each, east, millis);
  const hasClosed = ({ core }: DeployedServer): boolean =>
    !core.outbounds.some(({ gateway }) => gateway.startsWith("west"));
  clock.after(millis, () => world.harm(east.filter(hasClosed), 0));
}

/** One site has the server and its hub, the other one the rest of the region. */
function cutSites(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  const site = [server, hubOf(world, server)];
  const rest = [...world.east, ...world.hubs].filter((other) => !site.includes(other));
  for (const one of site) world.stall(one, rest, millis);
}

/** A client of the cluster subscribes to the presence subscriptions of the server, or to such with a later
 *  term. */
function holdPresence(
  world: RegionDeployment,
  server: DeployedServer,
  millis: Millis,
  how: "copied" | "invented",
): void {
  const { host } = world.pick(world.hubs);
  for (const { core } of how === "copied" ? world.east : [server]) {
    for (const [{ account, seat }, hub] of core.failover.hubs) {
      const claims = hub.claims.filter(({ gateway }) => gateway === server.plan.gateway);
      const invented = {
        ...seat,
        term: FORGED_TERM,
        regions: hub.regions,
        nonce: "x",
        repliesTo: "",
      };
      const subjects =
        how === "copied"
          ? claims.flatMap((claim) => [...claim.subjects])
          : [presenceSubject(invented, "a guess")];
      for (const subject of subjects)
        world.probes.subscribe(host, core.accounts.text(account), subject, millis);
    }
  }
}

/** A leaf node of the cluster poses as the server, with a later term. Unlike a client, it sees probes. */
function forgeReplies(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  const [hub] = server.core.failover.hubs.values();
  if (hub === undefined) return;
  const { session, regions } = hub;
  const { seat } = session;
  const account = server.core.accounts.text(session.account);
  const presenceLine = (repliesTo: string): string =>
    `LS+ ${presenceSubject({ ...seat, term: FORGED_TERM, regions, nonce: "x", repliesTo }, "a guess")}\r\n`;
  const opened = (end: End): void => {
    const outlet = new Outlet(world.clock, end);
    let rest = "";
    const data = (chunk: Uint8Array): void => {
      const lines = (rest + textOf(chunk)).split("\r\n");
      rest = lines.pop()!;
      for (const line of lines) {
        const presence = line.startsWith("LS+ ") ? readPresence(line.slice("LS+ ".length)) : null;
        if (presence?.term === null) outlet.put(presenceLine(presence.nonce));
      }
    };
    end.events = { data, drain: () => outlet.flush(), gone: () => {} };
    const login = { user: account, pass: account, name: `forger ${world.random.uint32()}` };
    outlet.put(`CONNECT ${JSON.stringify(login)}\r\n${presenceLine("")}`);
    world.clock.after(millis, () => end.terminate());
  };
  const { host } = world.pick(world.hubs);
  world.network.dial({ from: host, to: host, port: LEAF_PORT, opened, failed: () => {} });
}

/** The standby freezes. When it wakes, it takes the processor from the active server for a second. */
function stallMachine(world: RegionDeployment, _: DeployedServer, millis: Millis): void {
  const { active, standby } = world;
  world.harm([standby], millis);
  standby.process.freeze(millis);
  world.clock.after(millis, () => {
    // A second pause would make it a freeze.
    if (world.layout.isBusy) world.harm([active], 0);
    world.pause(active, PAUSE_MILLIS_MAX);
  });
}

/** The heartbeats of the time in which the server was not sure of its role arrive long after it. */
function resetBehindCutLink(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  world.stall(server, world.east, millis);
  world.clock.after(Math.min(millis, SUSPECT_MILLIS), () => {
    world.harm([server], 0);
    world.sever(server, world.hubs, 0);
  });
}

/** The standby reads of the yield long after it has happened. */
function yieldBehindCutLink(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  world.stall(server, world.east, millis);
  yieldRole(server);
}

function yieldRole(server: DeployedServer): void {
  server.command(() => server.core.pair!.yield("yield", server.core.now()));
}

/** By up to an hour, in either direction. */
function setDate(world: RegionDeployment, { process }: DeployedServer): void {
  process.dateAhead += (world.below(121) - 60) * 60_000;
}

/** Only this server does not know north. When it does again, it misses north until both have dialed. */
function omitRegion(world: RegionDeployment, server: DeployedServer, millis: Millis): void {
  server.reload({ omits: "north" });
  world.clock.after(millis, () => {
    world.harm([server], 0);
    server.reload({ omits: "" });
  });
}

/** A server of the cluster to which this one is connected, or else any. */
export function hubOf(world: RegionDeployment, server: DeployedServer): DeployedServer {
  const used = world.hubs.filter((hub) => world.network.path(server.host, hub.host).connections.size > 0);
  return world.pick(used.length > 0 ? used : world.hubs);
}
