// Builds the map's cards: one for each other region, and one for all leaf node links to the same cluster.

import { many, namesText } from "../api/format.ts";
import type { LinkHealth, LinkSummary } from "../api/links.ts";
import { type RegionLink, regionLinks } from "../api/regions.ts";
import type { OwnRegion } from "../api/shapes/gatewayz.ts";
import type { KnownServer, RegionReport, Statusz } from "../api/shapes/statusz.ts";

type Shown = "key" | "kind" | "name" | "why" | "since" | "nextAttempt" | "rttMillis";

export interface Card extends Pick<LinkSummary, Shown> {
  /** "degraded" means that some of the card's links or servers are down, or that the region reports a
   *  problem. */
  readonly state: LinkHealth | "degraded";
  /** Never empty. */
  readonly links: readonly LinkSummary[];
  /** The state that the region reports about itself. */
  readonly report?: RegionReport;
  readonly servers?: readonly KnownServer[];
}

/** Ordered from worst to best. */
const STATES: readonly Card["state"][] = ["down", "oneway", "connecting", "degraded", "up", "standby", "off"];

type Status = Pick<Statusz, "regions" | "problems" | "boxes">;

export function cardsOf(links: readonly LinkSummary[], status: Status, own?: OwnRegion): Card[] {
  const leafs = links.filter(({ kind }) => kind === "hub" || kind === "spoke");
  const groups = Map.groupBy(leafs, ({ series }) => series);
  const dialsOne = [...groups.values()].filter(([link]) => link!.key.startsWith("remote:")).length === 1;
  const report = dialsOne ? status.regions[0]?.report : undefined;
  const cards = [...groups].map(([key, members]) => {
    const [first] = members as [LinkSummary];
    if (members.length > 1) return merged(key, members, first.key.startsWith("remote:") ? report : undefined);
    return { ...first, name: first.kind === "hub" ? first.cluster : first.name, links: members };
  });
  const regions = regionLinks(links, own).map((link) => regionCard(link, status));
  return [...regions, ...cards];
}

/** Sorts broken cards first, so that they are seen first and no limit hides them. */
export function worstFirst(cards: readonly Card[]): Card[] {
  const rank = ({ state }: Card): number => STATES.indexOf(state);
  return cards.toSorted((a, b) => rank(a) - rank(b));
}

function regionCard(link: RegionLink, { regions, problems, boxes }: Status): Card {
  const { report, servers = [] } = regions.find(({ name }) => name === link.name) ?? {};
  const card = { ...link, servers, ...(report === undefined ? {} : { report }) };
  if (link.state !== "up") return card;
  // The link may work at this box, and fail at another.
  const fault = boxes && problems.find(({ about, reported }) => !reported && about === link.name);
  if (fault) return { ...card, state: "degraded", why: `At ${namesText(fault.servers)}: ${fault.kind}` };
  const kinds = problems
    .filter(({ region, reported }) => reported && region === link.name)
    .map(({ kind }) => kind);
  if (kinds.length > 0)
    return { ...card, state: "degraded", why: `Reports: ${[...new Set(kinds)].join(", ")}` };
  return servers.every(({ state }) => state === "up") ? card : { ...card, state: "degraded" };
}

/**
 * Merges the links to one cluster into one card. With many accounts, `links` is incomplete: /leafz returns
 * only one page of remotes, with those that are down first. So the totals are taken from `report`.
 */
function merged(key: string, links: readonly LinkSummary[], report: RegionReport | undefined): Card {
  const sorted = links.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const { kind, cluster, state, why, since, nextAttempt } = sorted[0]!;
  const trips = links.flatMap(({ rttMillis }) => (rttMillis === null ? [] : [rttMillis]));
  const rttMillis = trips.length === 0 ? null : Math.max(...trips);
  const card = { key, kind, name: cluster, state, why, since, nextAttempt, rttMillis, links: sorted };
  const listed = links.filter((link) => link.state !== "off");
  const listedDown = listed.filter((link) => link.state !== "up" && link.state !== "standby").length;
  const all = Math.max(listed.length, report?.accounts ?? 0);
  const down = all > listed.length ? Math.max(listedDown, all - report!.accounts_up) : listedDown;
  if (down === 0 || down === all) return card;
  const part = `${down} of ${many(all, "account")} down`;
  return { ...card, state: "degraded", why: part };
}
