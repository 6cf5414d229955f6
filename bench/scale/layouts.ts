// The deployments of the suite `scale`: one, two and four pairs of sidecars.

import type { Member } from "../../test/lab/member.ts";
import { World } from "../../test/lab/topology/world.ts";
import type { System } from "../lib/systems.ts";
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
];

function pairs(count: number): ScaleCase["start"] {
  return async (stack, isthmus) => {
    const deployment = new Deployment(stack.use(new World()), ACCOUNTS.length);
    const { sidecars, servers } = await deployment.withSidecars(isthmus, count);
    const entries = byRegion((region) => servers.filter(({ name }) => name.endsWith(region)));
    return { measured: sidecars, entries };
  };
}
