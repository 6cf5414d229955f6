// Computes the positions of cards on the map: other regions above the server, its cluster beside it, and leaf
// nodes below.

import type { Card } from "./cards.ts";

/** The centre of a card. */
export interface CardPlace {
  readonly card: Card;
  /** The distance from the left, in percent of the map's width. */
  readonly x: number;
  /** In pixels from the top. */
  readonly y: number;
}

export interface MapPlaces {
  readonly cards: readonly CardPlace[];
  /** The height of the map in pixels. */
  readonly height: number;
  /** The server's distance from the top, in pixels. */
  readonly centre: number;
}

/** Maximum number of cards in a row without overlap. */
const ROW_MAX = 5;

/**
 * A row of cards forms an arc. DISTANCE is the vertical distance from the server to the middle of the arc.
 * The ends of the arc are closer to the server by BOW. Unit: pixels.
 */
const DISTANCE = 238;
const BOW = 92;

/** Space for half of a card and for half of the server, with a margin. Unit: pixels. */
const HALF_CARD = 108;
const HALF_SERVER = 80;

/** The height that each listed server adds to a region's card. Unit: pixels. */
const SERVER_LINE = 27;

/**
 * The horizontal positions of the cards to the left and right of the server, in percent of the map's width.
 */
const BESIDE = [15, 85];

/** Returns null if there are too many cards for a map. `ownServers`: the number of servers that the centre of
 *  the map lists. */
export function placesOf(cards: readonly Card[], ownServers = 0): MapPlaces | null {
  const beside = cards.filter(({ kind }) => kind === "hub" || kind === "route").slice(0, BESIDE.length);
  const above = cards.filter((card) => card.kind !== "spoke" && !beside.includes(card));
  const below = cards.filter(({ kind }) => kind === "spoke");
  if (above.length > ROW_MAX || below.length > ROW_MAX) return null;
  const servers = Math.max(1, ...above.map(({ kind, links }) => (kind === "gateway" ? links.length : 1)));
  const cardGrowth = servers > 1 ? (servers * SERVER_LINE) / 2 : 0;
  const centreGrowth = (Math.max(0, ownServers - 2) * SERVER_LINE) / 2;
  const isStraight = beside.length > 0 || ownServers > 0;
  const arc = { distance: DISTANCE + cardGrowth + centreGrowth, bow: isStraight ? 0 : BOW };
  const halfCentre = (isStraight ? HALF_CARD : HALF_SERVER) + centreGrowth;
  const room = ({ length }: readonly Card[]): number =>
    length === 0 ? halfCentre : arc.distance + HALF_CARD + cardGrowth;
  const centre = room(above);
  return {
    cards: [
      ...row(above, centre, -1, arc),
      ...beside.map((card, i) => ({ card, x: BESIDE[i]!, y: centre })),
      ...row(below, centre, 1, arc),
    ],
    height: centre + room(below),
    centre,
  };
}

function row(
  cards: readonly Card[],
  centre: number,
  side: -1 | 1,
  { distance, bow }: { distance: number; bow: number },
): CardPlace[] {
  const { length } = cards;
  return cards.map((card, i) => {
    const x = length === 2 ? 18 + 64 * i : (100 * (i + 0.5)) / length;
    const outward = Math.abs(x - 50) / 40;
    // One or two cards are not placed on an arc.
    const y = centre + side * (distance - (length <= 2 ? bow / 2 : bow * Math.min(1, outward) ** 2));
    return { card, x, y };
  });
}
