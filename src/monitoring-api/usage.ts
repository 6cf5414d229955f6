// What was sent to other regions on the current day and in the current month.

import type { Sent, UsageByDate } from "./shapes/gatewayz.ts";

export interface CurrentUsage {
  readonly today: Sent;
  readonly month: Sent;
}

/** The sums over several links or accounts. `now`: the server's time, which begins with the date in UTC. */
export function currentUsage(now: string, usages: readonly (UsageByDate | undefined)[]): CurrentUsage {
  return {
    today: sumOfSent(usages.map((usage) => usage?.days[now.slice(0, "2026-12-31".length)])),
    month: sumOfSent(usages.map((usage) => usage?.months[now.slice(0, "2026-12".length)])),
  };
}

export function sumOfSent(all: readonly (Sent | undefined)[]): Sent {
  const sum = (of: (sent: Sent) => number): number =>
    all.reduce((total, sent) => total + (sent === undefined ? 0 : of(sent)), 0);
  return {
    wire_bytes: sum((sent) => sent.wire_bytes),
    saved_bytes: sum((sent) => sent.saved_bytes),
    ...(all.some((sent) => sent?.cost !== undefined) ? { cost: sum((sent) => sent.cost ?? 0) } : {}),
  };
}
