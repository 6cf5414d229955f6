// Compares the effects of two lists of rules on all subjects that match a pattern. A subset of the pattern
// counts as allowed or denied only if a single entry covers it. So the comparison may report a difference
// that does not exist, but it never misses one.

import type { Permission, SubjectFilter } from "../../../access/permissions/permission.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { intersection } from "../../../protocol/subject/match.ts";
import { INBOX_PREFIXES } from "../../../protocol/subject/reserved.ts";

/** A rule of the configuration with its compiled lists. If `allow` is null, the allow list in `filter` is
 *  ignored. */
export interface Rule extends Permission {
  readonly name: string;
  readonly filter: SubjectFilter;
}

/** A subject passes only if it passes every rule of the list. */
export type Rules = readonly Rule[];

/** Returns the rules without their allow lists. */
export function denyLists(rules: Rules): Rules {
  return rules.map((rule) => ({ ...rule, allow: null }));
}

/** Looks for a subject within `pattern` that the rules in `wide` allow, but the rules in `narrow` deny.
 *  Returns the first rule of `narrow` that denies such a subject. */
export function stricterRule(pattern: string, wide: Rules, narrow: Rules): Rule | undefined {
  const parts = passingParts(pattern, wide);
  const passes = (denied: string): boolean => !isDenied(denied, wide);
  return narrow.find((rule) => {
    const added = rule.deny.filter(passes);
    return parts.some((part) => !allowsAll(rule, part) || intersections(part, added).some(passes));
  });
}

/** Like stricterRule(), for all subjects. Inboxes are also compared by the deny lists alone, because a
 *  response to a request that has crossed is exempt from allow lists. */
export function anyStricterRule(wide: Rules, narrow: Rules): Rule | undefined {
  const ofInboxes = INBOX_PREFIXES.map((prefix) =>
    stricterRule(`${prefix}>`, denyLists(wide), denyLists(narrow)),
  );
  return stricterRule(">", wide, narrow) ?? ofInboxes.find((rule) => rule !== undefined);
}

export function passesAll(pattern: string, rules: Rules): boolean {
  return stricterRule(pattern, [], rules) === undefined;
}

/** Intersects the pattern with all allow lists, and omits the resulting patterns that are entirely denied. */
export function passingParts(pattern: string, rules: Rules): string[] {
  let parts = [pattern];
  for (const rule of rules) parts = parts.flatMap((part) => allowedParts(rule, part));
  return parts.filter((part) => !isDenied(part, rules));
}

function allowedParts(rule: Rule, pattern: string): string[] {
  if (allowsAll(rule, pattern)) return [pattern];
  const bytes = bytesOf(pattern);
  const overlaps = rule.filter.allowsInterest(bytes, 0, bytes.length);
  return overlaps ? intersections(pattern, rule.allow!) : [];
}

function intersections(pattern: string, entries: readonly string[]): string[] {
  return entries.flatMap((entry) => intersection(pattern, entry) ?? []);
}

function allowsAll(rule: Rule, pattern: string): boolean {
  const bytes = bytesOf(pattern);
  return rule.allow === null || rule.filter.allowsAll(bytes, 0, bytes.length);
}

function isDenied(pattern: string, rules: Rules): boolean {
  const bytes = bytesOf(pattern);
  return rules.some(({ filter }) => filter.deniesAll(bytes, 0, bytes.length));
}
