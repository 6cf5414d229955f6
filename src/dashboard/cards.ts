// Makes the cards of the map: one for each other region, one for all leaf node links to the same cluster,
// and one for all routes.

import { isAccepted, type LinkHealth, type LinkSummary } from "../monitoring-api/links.ts";
import { regionLinks } from "../monitoring-api/regions.ts";
import type { OwnRegion } from "../monitoring-api/shapes/gatewayz.ts";

/** Number of cards for accepted leaf nodes; a table lists the others. */
const ACCEPTED_MAX = 5;

type Shown = "key" | "kind" | "name" | "state" | "why" | "since" | "nextAttempt" | "rttMillis";

export interface Card extends Pick<LinkSummary, Shown> {
  /** At least one. */
  readonly links: readonly LinkSummary[];
}

/** Except for regions, the state of a card is the first one that one of its links has. */
const STATES: readonly LinkHealth[] = ["down", "oneway", "connecting", "up", "standby", "off"];

/** Accepted leaf nodes are expected with the busiest first. */
export function cardsOf(links: readonly LinkSummary[], own?: OwnRegion): Card[] {
  const others = links.filter(({ kind }) => kind !== "gateway");
  const groups = Map.groupBy(others, ({ kind, cluster }) => `${kind}:${cluster}`);
  const cards = [...groups].map(([key, members]) => {
    const [first] = members as [LinkSummary];
    if (members.length > 1) return merged(key, members);
    return { ...first, name: first.kind === "hub" ? first.cluster : first.name, links: members };
  });
  const accepted = cards.filter((card) => card.links.every(isAccepted));
  const hidden = new Set(accepted.slice(ACCEPTED_MAX));
  return [...regionLinks(links, own), ...cards.filter((card) => !hidden.has(card))];
}

function merged(key: string, links: readonly LinkSummary[]): Card {
  const worstFirst = links.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const worst = worstFirst[0]!;
  const { kind, cluster, state, since, nextAttempt } = worst;
  const same = links.filter((link) => link.state === state).length;
  const why =
    worst.why === "" || same === links.length ? worst.why : `${same} of ${links.length}: ${worst.why}`;
  const trips = links.flatMap(({ rttMillis }) => (rttMillis === null ? [] : [rttMillis]));
  const rttMillis = trips.length === 0 ? null : Math.max(...trips);
  return { key, kind, name: cluster, state, why, since, nextAttempt, rttMillis, links: worstFirst };
}
