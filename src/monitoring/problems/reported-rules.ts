// What a region learns of our rules for its messages, so that its `explain` can name them as a cause.

import type { ReportedRule } from "../../protocol/report.ts";
import { intersection } from "../../protocol/subject/match.ts";
import type { RemoteRuleOptions, RuleOptions } from "../../sessions/gateway/rules.ts";

/** Longer rules are not sent. They go once for each connection, and again after a reload. */
const RULES_BYTES_MAX = 32_768;

/** Nor are rules that need more comparisons of two patterns: no message is forwarded meanwhile. */
const COMPARISONS_MAX = 100_000;

/** Returns null if they exceed a bound. The last entry is for all accounts without rules of their own. If
 *  there is no such account, it would name subjects outside every allow list. Entries that limit nothing are
 *  left out. */
export function reportedRules({ accounts, in: common }: RemoteRuleOptions): ReportedRule[] | null {
  const own = [...(accounts ?? [])].filter(([, rules]) => rules.in.length > 0);
  if (own.length !== accounts?.size) own.push(["", { in: [], out: [] }]);
  const budget = { comparisons: COMPARISONS_MAX };
  const reported: ReportedRule[] = [];
  for (const [account, rules] of own) {
    const all = [...common, ...rules.in];
    const denied = all.flatMap(({ permission }) => permission.deny);
    const [allow, deny] = [allowedParts([">"], all, budget), allowedParts(denied, all, budget)];
    if (allow === null || deny === null) return null;
    if (deny.length > 0 || !allow.includes(">")) reported.push([account, allow, deny]);
  }
  return Buffer.byteLength(JSON.stringify(reported)) > RULES_BYTES_MAX ? null : reported;
}

/** Only the parts within the allow lists: the reader learns no subject outside those. Returns null before it
 *  would exceed the budget. */
function allowedParts(
  patterns: readonly string[],
  rules: readonly RuleOptions[],
  budget: { comparisons: number },
): string[] | null {
  let parts = patterns;
  for (const { permission } of rules) {
    const entries = permission.allow ?? [">"];
    budget.comparisons -= parts.length * entries.length;
    if (budget.comparisons < 0) return null;
    parts = parts.flatMap((part) => entries.flatMap((entry) => intersection(part, entry) ?? []));
  }
  return [...new Set(parts)];
}
