// Builds the map's cards: one for each other region, one for all leaf node links to the same cluster, and one
// for all routes.

import { many } from "../api/format.ts";
import { isAccepted, type LinkHealth, type LinkSummary } from "../api/links.ts";
import { type RegionLink, regionLinks } from "../api/regions.ts";
import type { OwnRegion } from "../api/shapes/gatewayz.ts";
import type { RegionReport, Statusz } from "../api/shapes/statusz.ts";

type Shown = "key" | "kind" | "name" | "why" | "since" | "nextAttempt" | "rttMillis";

export interface Card extends Pick<LinkSummary, Shown> {
  /** "degraded" means that some of the card's links are down, or that the region reports a problem. */
  readonly state: LinkHealth | "degraded";
  /** Never empty. */
  readonly links: readonly LinkSummary[];
  /** The state that the region reports about itself. */
  readonly report?: RegionReport;
}

/** Ordered from worst to best. */
const STATES: readonly LinkHealth[] = ["down", "oneway", "connecting", "up", "standby", "off"];

type Status = Pick<Statusz, "regions" | "problems">;

export function cardsOf(links: readonly LinkSummary[], status: Status, own?: OwnRegion): Card[] {
  const others = links.filter(({ kind }) => kind !== "gateway");
  const groups = Map.groupBy(others, ({ kind, cluster }) => `${kind}:${cluster}`);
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

/**
 * Returns the cards to show on the map. Of the cards of accepted leaf nodes only the first five are kept, so
 * `cards` must have the busiest first. All other cards are kept.
 */
export function cardsOnMap(cards: readonly Card[]): Card[] {
  const hidden = new Set(cards.filter((card) => card.links.every(isAccepted)).slice(5));
  return cards.filter((card) => !hidden.has(card));
}

function regionCard(link: RegionLink, { regions, problems }: Status): Card {
  const report = regions.find(({ name }) => name === link.name)?.report;
  const card = report === undefined ? link : { ...link, report };
  const kinds = problems
    .filter(({ region, reported }) => reported && region === link.name)
    .map(({ kind }) => kind);
  if (link.state !== "up" || kinds.length === 0) return card;
  return { ...card, state: "degraded", why: `Reports: ${[...new Set(kinds)].join(", ")}` };
}

/**
 * Merges the links to one cluster into one card. With many accounts, `links` is incomplete: /leafz returns
 * only one page of remotes, with those that are down first. So the totals are taken from `report`.
 */
function merged(key: string, links: readonly LinkSummary[], report: RegionReport | undefined): Card {
  const worstFirst = links.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const { kind, cluster, state, why, since, nextAttempt } = worstFirst[0]!;
  const trips = links.flatMap(({ rttMillis }) => (rttMillis === null ? [] : [rttMillis]));
  const rttMillis = trips.length === 0 ? null : Math.max(...trips);
  const card = { key, kind, name: cluster, state, why, since, nextAttempt, rttMillis, links: worstFirst };
  const listed = links.filter((link) => link.state !== "off");
  const listedDown = listed.filter((link) => link.state !== "up" && link.state !== "standby").length;
  const all = Math.max(listed.length, report?.accounts ?? 0);
  const down = all > listed.length ? Math.max(listedDown, all - report!.accounts_up) : listedDown;
  if (down === 0 || down === all) return card;
  const part = `${down} of ${many(all, kind === "route" ? "route" : "account")} down`;
  return { ...card, state: "degraded", why: part };
}
