// The two regions of the sidecar suite, for both the servers and the applications.

import type { JsonObject } from "../../test/lab/member.ts";

export const REGIONS = ["east", "west"] as const;
export type Region = (typeof REGIONS)[number];
export type ByRegion<T> = Readonly<Record<Region, T>>;

/** The password of all applications. */
export const PASSWORD = "bench";

export function otherOf(region: Region): Region {
  return region === "east" ? "west" : "east";
}

export function byRegion<T>(of: (region: Region) => T): ByRegion<T> {
  return { east: of("east"), west: of("west") };
}

/** The accounts of the applications in a super-cluster. */
export function accountsIn(region: Region): JsonObject {
  const users = (user: string) => [{ user, password: PASSWORD }];
  const other = otherOf(region);
  return {
    SHOP: { users: users("shop"), jetstream: "enabled", exports: [{ service: "prices.>" }] },
    BILLING: { users: users("billing"), imports: [{ service: { account: "SHOP", subject: "prices.>" } }] },
    LEGACY: { users: users("legacy"), mappings: { [`legacy.${other}.>`]: `orders.${other}.>` } },
    SYS: { users: users("admin") },
  };
}
