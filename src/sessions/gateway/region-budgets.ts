// The budgets of all regions. Messages, tables and interest are charged before they are stored. What a
// connection holds besides them is measured here at each tick.

import type { Refusals } from "../../border/budgets/refusals.ts";
import { MEMORY_KEY, RegionBudget } from "../../border/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Session } from "../common/session.ts";
import { type GatewayOptions, optionsOf } from "./options.ts";
import { limitsKeyOf } from "./region-limits.ts";

/** An open connection of a region. */
export interface BudgetUser {
  readonly session: Session;
  /** "" before its login. */
  readonly gateway: string;
  readonly budget: RegionBudget;
  /** Bytes that it holds besides its charges. */
  readonly heldBytes: number;
}

export class RegionBudgets {
  /** By `limitsKeyOf`, so only the configuration adds entries. */
  readonly #budgets = new Map<string, RegionBudget>();

  constructor(
    private readonly options: () => GatewayOptions,
    private readonly users: () => Iterable<BudgetUser>,
    private readonly refusals: Refusals,
  ) {}

  /** Returns the budget for a new connection of this gateway; "" stands for one that has not logged in. */
  of(gateway: string): RegionBudget {
    const key = limitsKeyOf(this.options(), gateway);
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

/** Closes the connections that hold most, until the others are within the budget. Lines that a peer does not
 *  read cannot be left out, and neither can the context of a compression. */
function closeLargest(budget: RegionBudget, users: BudgetUser[], now: Millis): void {
  let over = users.reduce((sum, { heldBytes }) => sum + heldBytes, -budget.connectionBytesMax);
  if (over <= 0) return;
  // Of equal ones, the newest is closed first.
  users.sort((one, other) => one.heldBytes - other.heldBytes);
  while (over > 0 && users.length > 0) {
    const { session, heldBytes } = users.pop()!;
    over -= heldBytes;
    if (session.closing === null) budget.refuse("connections", MEMORY_KEY, now);
    session.close("Over Budget");
    // Frees its output at once, also if it was closing already.
    session.closeBlocked();
  }
}
