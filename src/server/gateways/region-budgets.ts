// The budgets of all regions. Messages, tables and interest are charged before they are stored. What a
// connection holds besides them is measured here at each tick.

import type { Refusals } from "../../border/refusals.ts";
import { MEMORY_KEY, RegionBudget } from "../../border/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import { type GatewayOptions, optionsOf } from "../../sessions/gateway/options.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { limitsKeyOf } from "../../sessions/gateway/region-limits.ts";

type GatewaySession = GatewayInbound | GatewayOutbound;

interface Connections {
  readonly options: GatewayOptions;
  readonly inbounds: Iterable<GatewayInbound>;
  readonly outbounds: Iterable<GatewayOutbound>;
}

export class RegionBudgets {
  /** By `limitsKeyOf`, so only the configuration adds entries. */
  readonly #budgets = new Map<string, RegionBudget>();

  constructor(
    private readonly gateways: Connections,
    private readonly refusals: Refusals,
  ) {}

  /** Returns the budget for a new connection of this gateway; "" stands for one that has not logged in. */
  of(gateway: string): RegionBudget {
    const key = limitsKeyOf(this.gateways.options, gateway);
    const known = this.#budgets.get(key);
    // Other owners of names are sessions and accounts, whose ids are positive.
    const budget = known ?? new RegionBudget(key || "*", -1 - this.#budgets.size, this.refusals);
    this.#budgets.set(key, budget);
    if (known === undefined || gateway !== "") this.#configure(key, budget, gateway);
    return budget;
  }

  /** Applies the current options. */
  reconfigure(): void {
    for (const [key, budget] of this.#budgets) this.#configure(key, budget, "");
  }

  /** Regions that are not listed can pose as each other, so they have one budget. It is the sum of theirs, as
   *  they were connected at the last login or reload. `joining`: the gateway that logs in now. */
  #configure(key: string, budget: RegionBudget, joining: string): void {
    const { options, inbounds, outbounds } = this.gateways;
    const sharing =
      key === "" ? [...outbounds, ...inbounds].filter(({ memory }) => memory.budget === budget) : [];
    const regions = new Set([joining, ...sharing.map(({ gateway }) => gateway)].map(regionOf));
    regions.delete("");
    const count = Math.max(1, regions.size);
    const { memoryBytes, interestBytes, isUntrusted } = optionsOf(options.budgets, key);
    budget.configure({ memoryBytes: count * memoryBytes, interestBytes: count * interestBytes, isUntrusted });
  }

  tick(now: Millis): void {
    for (const budget of this.#budgets.values()) budget.tick(now);
    const { inbounds, outbounds } = this.gateways;
    const open = [...outbounds, ...inbounds].filter(({ gateway, ended }) => gateway !== "" && !ended);
    for (const [budget, sessions] of Map.groupBy(open, ({ memory }) => memory.budget))
      closeLargest(budget, sessions, now);
  }
}

/** Closes the connections that hold most, until the others are within the budget. Lines that a peer does not
 *  read cannot be left out, and neither can the context of a compression. */
function closeLargest(budget: RegionBudget, sessions: GatewaySession[], now: Millis): void {
  let over = sessions.reduce((sum, { memory }) => sum + memory.heldBytes, -budget.connectionBytesMax);
  if (over <= 0) return;
  // Of equal ones, the newest is closed first.
  sessions.sort((one, other) => one.memory.heldBytes - other.memory.heldBytes);
  while (over > 0 && sessions.length > 0) {
    const session = sessions.pop()!;
    over -= session.memory.heldBytes;
    if (session.closing === null) budget.refuse("connections", MEMORY_KEY, now);
    session.close("Over Budget");
    // Frees its output at once, also if it was closing already.
    session.closeBlocked();
  }
}
