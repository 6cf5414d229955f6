// Declares the `budget` block, which limits how much of this server's resources one remote region may use. It
// can appear in `gateway` and in each entry of `gateway.gateways`.

import { type BudgetOptions, DEFAULT_BUDGET, UNTRUSTED_BUDGET } from "../../access/budgets/region-budget.ts";
import { size } from "../schema/kinds.ts";
import { block, key, type ValueOf } from "../schema/schema.ts";

const MIB = 1_024 ** 2;
const TIB = 1_024 ** 4;

export const BUDGET = block({
  memory: key(
    size({ min: 16 * MIB, max: TIB }),
    "Memory for the region's connections and messages (default: 1GB; see below).",
  ),
  interest: key(
    size({ min: MIB, max: TIB }),
    "Memory for the region's subscriptions in a nats-server, about 2KB each (default: 8GB; see below).",
  ),
});

/** Returns a region's budget with defaults. */
export function budgetOf(
  { memory, interest }: Partial<ValueOf<typeof BUDGET>>,
  isUntrusted: boolean,
): BudgetOptions {
  const usual = isUntrusted ? UNTRUSTED_BUDGET : DEFAULT_BUDGET;
  return {
    memoryBytes: memory ?? usual.memoryBytes,
    interestBytes: interest ?? usual.interestBytes,
    isUntrusted,
  };
}
