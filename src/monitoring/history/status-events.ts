// Derives events from changes in /statusz: problems and notices that start or end, and changes of another
// region's active server.

import type { Millis } from "../../lib/clock.ts";
import { Lasting } from "../../lib/lasting.ts";
import { namesText } from "../api/format.ts";
import type { RegionProblem, Statusz } from "../api/shapes/statusz.ts";
import type { Timeline } from "./timeline.ts";

/** All problems or notices of one kind in one region. */
interface Group {
  readonly title: "problem" | "notice";
  readonly first: RegionProblem;
  /** The affected accounts, servers or subjects. */
  readonly scope: string;
}

export class StatusEvents {
  readonly #groups = new Lasting<Group>();
  /** The same groups, keyed by the group's key plus its `scope`. This shows for how long a group has affected
   *  the same accounts, servers or subjects. */
  readonly #scopes = new Lasting<Group>();
  /** Maps each group's key to the affected accounts, servers or subjects that its latest event named. */
  readonly #shown = new Map<string, string>();
  /** The active server of each other region. */
  #active = new Map<string, string>();

  constructor(private readonly timeline: Timeline) {}

  check({ regions, problems, notices = [] }: Statusz, now: Millis): void {
    this.#checkGroups([...groupsOf("problem", problems), ...groupsOf("notice", notices)], now);
    const before = this.#active;
    this.#active = new Map();
    for (const { name: region, link, report } of regions) {
      const earlier = before.get(region) ?? "";
      const active = report?.active || earlier;
      this.#active.set(region, active);
      if (link === "own" || earlier === "" || earlier === active) continue;
      const text = `${active} is active, no longer ${earlier}`;
      this.timeline.add("other regions", { at: now, kind: "active", region, text, cause: "" });
    }
  }

  /**
   * Adds events only for problems that last for several checks, because every failover causes brief ones.
   */
  #checkGroups(groups: readonly (readonly [key: string, Group])[], now: Millis): void {
    const { ended } = this.#groups.check(groups, now);
    this.#scopes.check(
      groups.map(([key, group]) => [key + group.scope, group]),
      now,
    );
    for (const { key, value: group, since, checks } of this.#groups.all) {
      // Delay the event while the list of those affected keeps changing, as when accounts reconnect one by
      // one. A group's first event is delayed at most until the third check.
      const isOverdue = checks > 2 && !this.#shown.has(key);
      const at = this.#scopes.get(key + group.scope)?.since ?? (isOverdue ? since : null);
      if (at === null || this.#shown.get(key) === group.scope) continue;
      this.#shown.set(key, group.scope);
      this.#add(group, false, at);
    }
    for (const { key, value: group } of ended) {
      const scope = this.#shown.get(key);
      if (scope !== undefined) this.#add({ ...group, scope }, true, now);
      this.#shown.delete(key);
    }
  }

  #add({ title, first, scope }: Group, hasEnded: boolean, at: Millis): void {
    const { region, reported, reason } = first;
    const kind = hasEnded ? (`${title} ended` as const) : title;
    const text = scope === "" ? first.kind : `${first.kind}: ${scope}`;
    const why = hasEnded ? { cause: "" } : { cause: reason, ...(reported ? { reported } : {}) };
    this.timeline.add(reported ? "other regions" : "problems", { at, kind, region, text, ...why });
  }
}

function groupsOf(title: Group["title"], all: readonly RegionProblem[]): [key: string, Group][] {
  const groups = Map.groupBy(all, ({ region, kind, reported }) =>
    JSON.stringify([title, region, kind, reported]),
  );
  return [...groups].map(([key, same]) => [key, { title, first: same[0]!, scope: scopeOf(same) }]);
}

function scopeOf(problems: readonly RegionProblem[]): string {
  const count = problems.reduce((sum, { account_count }) => sum + account_count, 0);
  const names = problems.flatMap(({ accounts, about = "", region }) => {
    if (count > 0) return accounts;
    return about === "" || about === region ? [] : about;
  });
  return namesText([...new Set(names)].sort(), 3, count || undefined);
}
