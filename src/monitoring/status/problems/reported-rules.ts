// Computes the rules that we report to another region: our rules for the messages that come from it. With
// them, `isthmus explain` in that region can name our rules as the reason why a message does not cross.

import type { RemoteRuleOptions, RuleOptions } from "../../../access/border/rules.ts";
import type { ReportedRule } from "../../../protocol/report.ts";
import { intersection } from "../../../protocol/subject/match.ts";

/**
 * Maximum size of the reported rules in bytes; larger ones are not sent. They are sent once per connection,
 * and again after a reload.
 */
const RULES_BYTES_MAX = 32_768;

/**
 * Maximum number of pattern comparisons for computing the reported rules. The limit is needed because no
 * messages are forwarded during the computation. Rules that need more comparisons are not sent.
 */
const COMPARISONS_MAX = 100_000;

/**
 * Returns the inbound rules to report; null if they exceed one of the limits above. Entries that restrict
 * nothing are left out. The entry for account "" covers all accounts without rules of their own. It is sent
 * only if such accounts exist, because otherwise it would reveal subjects that no account may send.
 */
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

/**
 * Intersects the patterns with the allow lists, so that the reader learns no subject outside those lists.
 * Returns null if that would exceed the budget of comparisons.
 */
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
