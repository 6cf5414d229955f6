// The state of the server in one line, for the header.

import { countsOf, type LinkHealth, type LinkSummary } from "../monitoring-api/links.ts";
import { regionLinks } from "../monitoring-api/regions.ts";
import type { OwnRegion } from "../monitoring-api/shapes/gatewayz.ts";

/** A missing server of a region that works is a warning. `leafNodes`: the number of accepted leaf nodes. */
export function healthOf(
  links: readonly LinkSummary[],
  leafNodes: number,
  own: OwnRegion | undefined,
): [LinkHealth, string] {
  if (own?.active === "") return ["down", `No server of ${own.name} is active`];
  const { all, up } = countsOf(links, leafNodes);
  if (all === 0) return ["off", "No links yet"];
  if (up === all) return ["up", "All links connected"];
  const [lost, ...more] = regionLinks(links, own).filter(({ state }) => state === "down");
  if (more.length > 0) return ["down", `${more.length + 1} regions cannot be reached`];
  if (lost !== undefined) return ["down", `Region ${lost.name.slice(0, 24)} cannot be reached`];
  const isDown = links.some(({ kind, state }) => kind !== "gateway" && state === "down");
  return [isDown ? "down" : "connecting", `${all - up} of ${all} links not connected`];
}
