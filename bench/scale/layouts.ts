// The deployments of the suite `scale`: several pairs of sidecars, and a cluster of several gateway boxes.

import { Authority } from "../../test/lab/certificates.ts";
import type { Member } from "../../test/lab/member.ts";
import { routesLinked } from "../../test/lab/monitoring/routez.ts";
import { World } from "../../test/lab/topology/world.ts";
import { NATS_LINE, type System } from "../lib/systems.ts";
import { type ByRegion, byRegion } from "../sidecar/regions.ts";
import { accountNames, Deployment } from "./deployment.ts";

/** This number divides evenly among four pairs, three servers and two directions. */
export const ACCOUNTS = accountNames(24);

export interface Started {
  /** The Isthmus processes whose work is reported. */
  readonly measured: readonly Member[];
  /** The servers to which the applications connect. */
  readonly entries: ByRegion<readonly Member[]>;
}

export interface ScaleCase {
  readonly name: string;
  /** The target for the share of the messages that any one process forwards. */
  readonly shareMax?: number;
  start(stack: AsyncDisposableStack, isthmus: System): Promise<Started>;
}

export const LAYOUTS: readonly ScaleCase[] = [
  { name: "1 pair", start: pairs(1) },
  { name: "2 pairs", start: pairs(2) },
  { name: "4 pairs", start: pairs(4), shareMax: 0.3 },
  { name: "1 box", start: boxes(1) },
  { name: "3 boxes", start: boxes(3) },
];

function pairs(count: number): ScaleCase["start"] {
  return async (stack, isthmus) => {
    const deployment = new Deployment(stack.use(new World()), ACCOUNTS.length);
    const { sidecars, servers } = await deployment.withSidecars(isthmus, count);
    const entries = byRegion((region) => servers.filter(({ name }) => name.endsWith(region)));
    return { measured: sidecars, entries };
  };
}

/** East consists of the boxes, and west of three nats-servers. */
function boxes(count: 1 | 3): ScaleCase["start"] {
  return async (stack, { command }) => {
    const world = new World((dir) => {
      const common = { accounts: ACCOUNTS, gateway: { tls: new Authority(dir, "bench").tls("all") } };
      return {
        clusters: [
          { ...common, name: "east", kind: "isthmus", servers: count, gateways: ["west"] },
          { ...common, name: "west", kind: NATS_LINE, servers: 3, gateways: ["east"] },
        ],
      };
    });
    stack.use(world);
    const entries = byRegion((region) => world.members(region));
    for (const box of entries.east) box.command = command;
    // The boxes start first, or all of west would connect to whichever one is ready first.
    await world.startAll(entries.east);
    await world.startAll(entries.west);
    await routesLinked(entries.west);
    await world.linked();
    return { measured: entries.east, entries };
  };
}
