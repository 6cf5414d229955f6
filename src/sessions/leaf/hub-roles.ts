// The roles of a connection to a hub. Of several Isthmus servers that connect one cluster to a region, one is
// active and the others are its standbys.
//
// A connection never changes between active and standby, because a hub sends its whole interest only once.
// It closes, and the next connection finds its role from the start.

import type { CloseReason } from "../common/close.ts";

export type HubRole =
  | "handshake"
  /** Searches the hub's interest list for marks of other servers. */
  | "surveying"
  /** The list had no marks, but may hide them: waits for a pulse. */
  | "listening"
  | "standby"
  | "active"
  /** Active beside the server that hands over to this one, see hand-over.ts. */
  | "joining"
  /** Active while it hands over to a standby. */
  | "leaving";

export type HubEvent =
  /** This server reaches regions in the account, so another one may do the same. */
  | "regions"
  /** The hub's list proves nothing. */
  | "unsure"
  /** No other server is active. */
  | "alone"
  /** Another server is active, and goes first. */
  | "rival"
  /** The active server waits for this one to take over. */
  | "awaited"
  /** This server begins an orderly hand-over. */
  | "yields"
  /** The standby can take over now: the hand-over has ended, or there is none. */
  | "handedOver";

/** The next role, or the reason with which the connection closes. */
type HubTransition = HubRole | { readonly closes: CloseReason };

const TAKES_OVER = { closes: "Standby Takes Over" } as const;
const STANDS_DOWN = { closes: "Region Already Joined" } as const;
const LEAVES = { closes: "Yields To Standby" } as const;

/** An empty cell changes nothing. */
export const HUB_ROLES: Readonly<Record<HubRole, Partial<Record<HubEvent, HubTransition>>>> = {
  handshake: { alone: "active", regions: "surveying" },
  surveying: { alone: "active", rival: "standby", awaited: "joining", unsure: "listening" },
  listening: { alone: "active", rival: "standby", awaited: "joining" },
  standby: { alone: TAKES_OVER, awaited: TAKES_OVER },
  active: { rival: STANDS_DOWN, handedOver: LEAVES, yields: "leaving" },
  joining: { rival: STANDS_DOWN, handedOver: "active" },
  leaving: { rival: STANDS_DOWN, handedOver: LEAVES },
};
