// Turns /statusz and /superclusterz into text, for `isthmus status` and the dashboard.

import { duration, many, timeOf } from "./format.ts";
import type { RegionProblem, RegionStatus, Statusz } from "./shapes/statusz.ts";
import type { SuperClusterLink } from "./shapes/superclusterz.ts";

type Findings = Pick<Statusz, "problems" | "notices">;

/** The problems, and then the notices. */
export function findingsOf({ problems, notices = [] }: Findings): RegionProblem[] {
  return [...problems, ...notices];
}

/** Such as "2 problems, 1 notice". `none` stands for zero problems. */
export function findingsText({ problems, notices = [] }: Findings, none = "no problems"): string {
  const text = problems.length === 0 ? none : many(problems.length, "problem");
  return notices.length === 0 ? text : `${text}, ${many(notices.length, "notice")}`;
}

/** Whether the problems cover every server of our cluster. If not, "no problems" would claim too much. */
export function isClusterKnown({ boxes = [] }: Statusz): boolean {
  return boxes.every(({ state }) => state === "up");
}

/** Such as "late: WAN". */
export function deliveryText({ state, hop }: Pick<SuperClusterLink, "state" | "hop">): string {
  return hop === undefined ? state : `${state}: ${hop}`;
}

/** Such as "EU, US" or "1000 accounts: EU, US, …"; "" if the problem does not concern accounts. */
export function accountsText({ accounts, account_count: count }: RegionProblem): string {
  const names = accounts.join(", ");
  return count > accounts.length ? `${count} accounts: ${names}, …` : names;
}

/** Such as "for 5 s"; "" if the problem's start is unknown. `now` is in milliseconds since 1970. */
export function ageText({ since }: RegionProblem, now: number): string {
  const start = timeOf(since);
  return start === null ? "" : `for ${duration(Math.max(1_000, now - start))}`;
}

/**
 * Groups the regions or boxes without a report by the reason. Regions that are down are left out, because
 * they are already listed as problems.
 */
export function unreportedRegions(
  regions: readonly (Pick<RegionStatus, "name" | "unknown"> & { link?: string })[],
): { names: string; why: string }[] {
  const silent = regions.filter(({ link, unknown }) => unknown !== undefined && link !== "down");
  return [...Map.groupBy(silent, ({ unknown }) => unknown!)].map(([why, all]) => {
    return { names: all.map(({ name }) => name).join(", "), why };
  });
}
