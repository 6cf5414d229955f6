// The deployment in which the election runs: the region east beside a cluster of three, and other regions.

import type { ServerPlan } from "../server-plan.ts";

export interface RegionLayout {
  /** Number of servers of east, and of west. */
  readonly east: number;
  readonly west: number;
  /** There is a third region, whose connections are like those of a nats-server. */
  readonly hasNorth: boolean;
  /** The processes of east pause again and again, for up to a second. */
  readonly isBusy: boolean;
  /** The servers of east never reach each other. */
  readonly hasFirewall: boolean;
  /** The cluster has isolate_leafnode_interest. */
  readonly hidesMarks: boolean;
  /** The resumable links between regions are compressed. */
  readonly compresses: boolean;
}

export const PAIR: RegionLayout = {
  east: 2,
  west: 1,
  hasNorth: false,
  isBusy: false,
  hasFirewall: false,
  hidesMarks: false,
  compresses: false,
};

export function plansOf({ east, west, hasNorth, hidesMarks, compresses }: RegionLayout): ServerPlan[] {
  const north = { host: "north", region: "north", gateway: "north", hasClients: true, isPlain: true };
  return [
    ...cluster("east", 3).map((plan) => ({ ...plan, isolates: hidesMarks })),
    ...sidecars("east", east, compresses),
    ...cluster("west", west),
    ...sidecars("west", west, compresses),
    ...(hasNorth ? [north] : []),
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
