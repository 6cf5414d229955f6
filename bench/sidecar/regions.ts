// The two regions of the sidecar suite, for both the servers and the applications.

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
