// Holds each region's resource budget, and enforces its memory limit. Memory for messages, tables and
// interest is charged before it is allocated. All other memory that a connection holds is measured here at
// each tick.

import type { Refusals } from "../../access/budgets/refusals.ts";
import { MEMORY_KEY, RegionBudget } from "../../access/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Session } from "../session/session.ts";
import { type GatewayOptions, limitsKeyOf, optionsOf } from "./options.ts";

/** An open connection of a region. */
export interface BudgetUser {
  readonly session: Session;
  /** The peer's gateway name; "" before its login. */
  readonly gateway: string;
  readonly budget: RegionBudget;
  /** Bytes that the connection holds in addition to those already charged to the budget. */
  readonly heldBytes: number;
}

export class RegionBudgets {
  /** Keyed by `limitsKeyOf`, so the number of entries depends on the configuration and not on peers. */
  readonly #budgets = new Map<string, RegionBudget>();

  constructor(
    private readonly options: () => GatewayOptions,
    private readonly users: () => Iterable<BudgetUser>,
    private readonly refusals: Refusals,
  ) {}

  /** Returns the budget for a new connection of this gateway. Pass "" if the peer has not logged in. */
  of(gateway: string): RegionBudget {
    const key = limitsKeyOf(this.options(), gateway);
    const known = this.#budgets.get(key);
    // A budget's id is used as an owner id in the name tables. It is negative, because sessions and accounts
    // use the positive owner ids.
    const budget = known ?? new RegionBudget(key || "*", -1 - this.#budgets.size, this.refusals);
    this.#budgets.set(key, budget);
    if (known === undefined || gateway !== "") this.#configure(key, budget, gateway);
    return budget;
  }

  /** Applies the current options. */
  reconfigure(): void {
    for (const [key, budget] of this.#budgets) this.#configure(key, budget, "");
  }

  /** Sets the limits of a budget. All unlisted regions share one budget, because they can impersonate each
   *  other. That budget's limits are multiplied by the number of unlisted regions that are connected now,
   *  including `joining`, the gateway that is logging in. */
  #configure(key: string, budget: RegionBudget, joining: string): void {
    const sharing = key === "" ? [...this.users()].filter((user) => user.budget === budget) : [];
    const regions = new Set([joining, ...sharing.map(({ gateway }) => gateway)].map(regionOf));
    regions.delete("");
    const count = Math.max(1, regions.size);
    const { memoryBytes, interestBytes, isUntrusted } = optionsOf(this.options().budgets, key);
    budget.configure({ memoryBytes: count * memoryBytes, interestBytes: count * interestBytes, isUntrusted });
  }

  tick(now: Millis): void {
    for (const budget of this.#budgets.values()) budget.tick(now);
    const open = [...this.users()].filter(({ gateway, session }) => gateway !== "" && !session.ended);
    for (const [budget, users] of Map.groupBy(open, (user) => user.budget)) closeLargest(budget, users, now);
  }
}

/** Closes the connections that hold the most memory, until the rest are within the budget. There is no other
 *  way to free that memory: neither unread control lines nor the state of a compressor can be dropped. */
function closeLargest(budget: RegionBudget, users: BudgetUser[], now: Millis): void {
  let over = users.reduce((sum, { heldBytes }) => sum + heldBytes, -budget.connectionBytesMax);
  if (over <= 0) return;
  // Among connections that hold the same amount, the newest is closed first.
  users.sort((one, other) => one.heldBytes - other.heldBytes);
  while (over > 0 && users.length > 0) {
    const { session, heldBytes } = users.pop()!;
    over -= heldBytes;
    if (session.closing === null) budget.refuse("connections", MEMORY_KEY, now);
    session.close("Over Budget");
    // Frees the session's output at once, even if the session was already closing.
    session.closeBlocked();
  }
}
