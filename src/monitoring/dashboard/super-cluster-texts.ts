// The texts and icons for the states and figures of /superclusterz. A figure that is absent is never shown as
// 0.

import { bytesPerSecond, NONE } from "../api/format.ts";
import { DELIVERY_STATES, type Delivery } from "../api/shapes/delivery.ts";
import type {
  SuperClusterLink,
  SuperClusterServer,
  SuperClusterTotals,
} from "../api/shapes/superclusterz.ts";
import { deliveryText } from "../api/status.ts";
import type { ShownState } from "./state.tsx";

export const DELIVERY_ICONS: Readonly<Record<SuperClusterLink["state"], ShownState>> = {
  "in time": "up",
  late: "degraded",
  stopped: "down",
  unknown: "off",
};

interface ServerState {
  readonly icon: ShownState;
  readonly text: string;
}

const SERVER_ICONS = {
  tunnel: "up",
  "no tunnel": "off",
  bypass: "degraded",
  missing: "missing",
  "not asked": "off",
} as const;

/** A server with deliveries has the state of the worst one. */
export function stateOf({ state, deliveries = [] }: SuperClusterServer): ServerState {
  const rank = (delivery: Delivery): number => DELIVERY_STATES.indexOf(delivery.state);
  const [worst] = deliveries.toSorted((a, b) => rank(b) - rank(a));
  if (worst === undefined) return { icon: SERVER_ICONS[state], text: state };
  return { icon: DELIVERY_ICONS[worst.state], text: deliveryText(worst) };
}

/**
 * The state of a server in an overview. Faults at the remote end are left to the links; else one failed
 * region would mark all servers of the others.
 */
export function ownStateOf(server: SuperClusterServer): ServerState {
  const deliveries = (server.deliveries ?? []).flatMap(({ hop, ...delivery }) =>
    hop === undefined || hop === "remote tunnel" || hop === "remote server" ? [] : [delivery],
  );
  return stateOf({ ...server, deliveries });
}

/** Such as "7 with a tunnel, 1 missing". */
export function serversText(servers: readonly SuperClusterServer[]): string {
  const { tunnel = [], bypass = [], missing = [] } = Object.groupBy(servers, ({ state }) => state);
  return [
    `${tunnel.length || "none"} with a tunnel`,
    ...(bypass.length === 0 ? [] : [`${bypass.length} in bypass`]),
    ...(missing.length === 0 ? [] : [`${missing.length} missing`]),
  ].join(", ");
}

/** `isPartial`: some of the traffic is not counted, so the rate is a lower bound, and 0 says nothing. */
export function rateText({ bytes_per_second: rate }: SuperClusterTotals, isPartial = false): string {
  if (rate === undefined || (isPartial && rate === 0)) return NONE;
  return `${isPartial ? "≥\u00a0" : ""}${bytesPerSecond(Math.round(rate))}`;
}

export function linkRateText({ totals, uncounted }: SuperClusterLink): string {
  return rateText(totals, uncounted.length > 0);
}

/** The currency is that of the price. */
export function moneyText(amount: number): string {
  if (amount > 0 && amount < 0.01) return "<\u00a00.01";
  return amount.toLocaleString("en-US", { minimumFractionDigits: 2, maximumFractionDigits: 2 });
}

/** Compression can make data slightly larger; that is shown as no saving. */
export function shown(value: number | undefined, format: (value: number) => string): string {
  return value === undefined ? NONE : format(Math.max(0, value));
}
