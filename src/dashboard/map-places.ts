// Computes the positions of cards on the map: gateways and hubs above the server, leaf nodes below.

import type { Card } from "./cards.ts";

/** The centre of a card. */
export interface CardPlace {
  readonly card: Card;
  /** In percent of the map's width. */
  readonly x: number;
  /** In pixels from the top. */
  readonly y: number;
}

export interface MapPlaces {
  readonly cards: readonly CardPlace[];
  /** Both in pixels. */
  readonly height: number;
  /** The height at which the server is. */
  readonly centre: number;
}

/** Maximum number of cards in a row without overlap. */
const ROW_MAX = 5;

/** Distance from the server to the row, and how much closer the ends of the row are. Unit: pixels. */
const DISTANCE = 238;
const BOW = 92;

/** Space for half of a card and for half of the server, with a margin. Unit: pixels. */
const HALF_CARD = 92;
const HALF_SERVER = 80;

/** Returns null if there are too many cards for a map. */
export function placesOf(cards: readonly Card[]): MapPlaces | null {
  const above = cards.filter(({ kind }) => kind !== "spoke");
  const below = cards.filter(({ kind }) => kind === "spoke");
  if (above.length > ROW_MAX || below.length > ROW_MAX) return null;
  const room = ({ length }: readonly Card[]): number => (length === 0 ? HALF_SERVER : DISTANCE + HALF_CARD);
  const centre = room(above);
  return {
    cards: [...row(above, centre, -1), ...row(below, centre, 1)],
    height: centre + room(below),
    centre,
  };
}

function row(cards: readonly Card[], centre: number, side: -1 | 1): CardPlace[] {
  const { length } = cards;
  return cards.map((card, i) => {
    const x = length === 2 ? 18 + 64 * i : (100 * (i + 0.5)) / length;
    const outward = Math.abs(x - 50) / 40;
    // One or two cards are not placed on an arc.
    const y = centre + side * (DISTANCE - (length <= 2 ? BOW / 2 : BOW * Math.min(1, outward) ** 2));
    return { card, x, y };
  });
}
