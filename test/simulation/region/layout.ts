// The deployment in which the election runs: the region east beside a cluster of three, and other regions.

import type { ServerPlan } from "../server-plan.ts";

export interface RegionLayout {
  /** Number of servers of west. East has two. */
  readonly west: number;
  /** A test can start east/0 beside them. */
  readonly hasThird: boolean;
  /** There is a third region, whose connections are like those of a nats-server. */
  readonly hasNorth: boolean;
  /** The processes of east pause again and again, for up to a second. */
  readonly isBusy: boolean;
  /** The servers of east never reach each other. */
  readonly hasFirewall: boolean;
  /** The cluster has isolate_leafnode_interest. */
  readonly hidesPresence: boolean;
  /** The resumable links between regions are compressed. */
  readonly compresses: boolean;
}

export const PAIR: RegionLayout = {
  west: 1,
  hasThird: false,
  hasNorth: false,
  isBusy: false,
  hasFirewall: false,
  hidesPresence: false,
  compresses: false,
};

export function plansOf({ west, hasThird, hasNorth, hidesPresence, compresses }: RegionLayout): ServerPlan[] {
  const north = { host: "north", region: "north", gateway: "north", hasClients: true, isPlain: true };
  const third = { host: "gw0.east", region: "east", gateway: "east/0", hub: "nats-east", isUnlisted: true };
  return [
    ...cluster("east", 3).map((plan) => ({ ...plan, isolates: hidesPresence })),
    ...sidecars("east", 2, compresses),
    ...cluster("west", west),
    ...sidecars("west", west, compresses),
    ...(hasNorth ? [north] : []),
    ...(hasThird ? [third] : []),
  ];
}

function cluster(region: string, length: number): ServerPlan[] {
  return Array.from({ length }, (_, i) => ({
    host: `hub${i + 1}.${region}`,
    region,
    cluster: `nats-${region}`,
    hasClients: true,
  }));
}

function sidecars(region: string, length: number, compresses: boolean): ServerPlan[] {
  return Array.from({ length }, (_, i) => {
    const gateway = length === 1 ? region : `${region}/${i + 1}`;
    return { host: `gw${i + 1}.${region}`, region, gateway, hub: `nats-${region}`, compresses };
  });
}
