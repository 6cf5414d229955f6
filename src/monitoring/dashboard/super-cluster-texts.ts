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

/** Returns how well the server's messages reach other regions, judged by its worst connection. Without that
 *  information, returns the server's own state, such as "missing". */
export function stateOf({ state, deliveries = [] }: SuperClusterServer): ServerState {
  const rank = (delivery: Delivery): number => DELIVERY_STATES.indexOf(delivery.state);
  const [worst] = deliveries.toSorted((a, b) => rank(b) - rank(a));
  if (worst === undefined) return { icon: SERVER_ICONS[state], text: state };
  return { icon: DELIVERY_ICONS[worst.state], text: deliveryText(worst) };
}

/** Returns a server's state for an overview. Faults at the remote end are shown only on the links, because
 *  otherwise one failed region would mark every server in the other regions. */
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

/** `isPartial` means that some traffic is not counted. The rate is then a lower bound, and 0 is not shown. */
export function rateText({ bytes_per_second: rate }: SuperClusterTotals, isPartial = false): string {
  if (rate === undefined || (isPartial && rate === 0)) return NONE;
  return `${isPartial ? "≥\u00a0" : ""}${bytesPerSecond(Math.round(rate))}`;
}

export function linkRateText({ totals, uncounted }: SuperClusterLink): string {
  return rateText(totals, uncounted.length > 0);
}

/** Formats an amount without a currency, because Isthmus does not know the price's currency. */
export function moneyText(amount: number): string {
  if (amount > 0 && amount < 0.01) return "<\u00a00.01";
  return amount.toLocaleString("en-US", { minimumFractionDigits: 2, maximumFractionDigits: 2 });
}

/** Formats a figure that may be absent. A negative saving, from incompressible data, is shown as 0. */
export function shown(value: number | undefined, format: (value: number) => string): string {
  return value === undefined ? NONE : format(Math.max(0, value));
}
