// Combines the gateway links to a region's servers into one link, and describes the roles of our own region's
// servers. Only the dashboard uses this file.

import type { LinkHealth, LinkSummary } from "./links.ts";
import type { OwnRegion } from "./shapes/gatewayz.ts";

export interface RegionLink extends LinkSummary {
  /**
   * The links to the region's servers; never empty. Sorted by state, best first, and then by number of
   * messages.
   */
  readonly links: readonly LinkSummary[];
}

/** A lower rank is a better state. */
const RANKS: Record<LinkHealth, number> = { up: 0, oneway: 1, standby: 2, down: 3, connecting: 4, off: 5 };

/** Returns one link for each other region. Its state is the best state among the links to that region's
 *  servers. */
export function regionLinks(links: readonly LinkSummary[], own: OwnRegion | undefined): RegionLink[] {
  const gateways = links.filter(({ kind, cluster }) => kind === "gateway" && cluster !== own?.name);
  return [...Map.groupBy(gateways, ({ cluster }) => cluster).values()].map(combined);
}

/** Combines the links to a region's servers. The counts come from the best link alone, because a link to a
 *  standby counts every message as suppressed. */
function combined(servers: readonly LinkSummary[]): RegionLink {
  const rank = ({ state }: LinkSummary): number => RANKS[state];
  const messages = (link: LinkSummary): number => link.out.messages + link.in.messages;
  const links = servers.toSorted((a, b) => rank(a) - rank(b) || messages(b) - messages(a));
  const best = links[0]!;
  return { ...best, key: `gateway:${best.cluster}`, name: best.cluster, links };
}

/** Such as "standby, missing west". */
export function roleText({ role, link, missing }: OwnRegion["servers"][number]): string {
  const texts = [
    role === "unknown" ? "" : role,
    link === "down" ? "not connected" : "",
    missing.length === 0 ? "" : `missing ${missing.join(", ")}`,
  ];
  return texts.filter((text) => text !== "").join(", ");
}
