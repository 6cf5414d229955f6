// The `budget` block of `gateway` and of its entries: what one region may use of this server.

import { type BudgetOptions, DEFAULT_BUDGET, UNTRUSTED_BUDGET } from "../../border/region-budget.ts";
import { size } from "../schema/kinds.ts";
import { block, key, type ValueOf } from "../schema/schema.ts";

const MIB = 1_024 ** 2;
const TIB = 1_024 ** 4;

export const BUDGET = block({
  memory: key(
    size({ min: 16 * MIB, max: TIB }),
    "Memory for its connections; a message may have 1/16 of it (default: 1GB; under an allow list 128MB).",
  ),
  interest: key(
    size({ min: MIB, max: TIB }),
    "Interest, as memory in a nats-server: about 2KB a subject (default: 8GB; under an allow list 512MB).",
  ),
});

export function budgetOf(
  { memory, interest }: Partial<ValueOf<typeof BUDGET>>,
  isUntrusted: boolean,
): BudgetOptions {
  const usual = isUntrusted ? UNTRUSTED_BUDGET : DEFAULT_BUDGET;
  return { memoryBytes: memory ?? usual.memoryBytes, interestBytes: interest ?? usual.interestBytes };
}
