// Events from the changes of /statusz: problems that begin and end, and other regions' active servers.

import type { Millis } from "../../lib/clock.ts";
import type { RegionProblem, Statusz } from "../../monitoring-api/shapes/statusz.ts";
import { listText, type Timeline } from "./timeline.ts";

/** The problems of one kind in one region, whatever their number. */
interface Tracked {
  readonly problems: readonly RegionProblem[];
  /** The affected accounts, servers or subjects. */
  readonly scope: string;
  /** When the scope was first found. */
  readonly at: Millis;
  /** Number of checks in a row that have found it. */
  readonly checks: number;
  /** The scope in the last event; null: there was none. */
  readonly shown: string | null;
}

export class StatusEvents {
  #tracked = new Map<string, Tracked>();
  /** By other region. */
  #active = new Map<string, string>();

  constructor(private readonly timeline: Timeline) {}

  check({ regions, problems }: Statusz, now: Millis): void {
    this.#checkProblems(problems, now);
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

  /** As in the log, a problem counts when two checks in a row find it: a switchover causes short ones. */
  #checkProblems(all: readonly RegionProblem[], now: Millis): void {
    const before = this.#tracked;
    this.#tracked = new Map();
    const keyOf = ({ region, kind, reported }: RegionProblem) => JSON.stringify([region, kind, reported]);
    for (const [key, problems] of Map.groupBy(all, keyOf)) {
      const earlier = before.get(key);
      const scope = scopeOf(problems);
      const isSame = earlier?.scope === scope;
      let shown = earlier?.shown ?? null;
      const checks = (earlier?.checks ?? 0) + 1;
      // While the scope changes, as when accounts return one by one, the event waits; the first one not long.
      if (earlier !== undefined && shown !== scope && (isSame || (shown === null && checks > 2))) {
        this.#add("problem", problems[0]!, scope, earlier.at);
        shown = scope;
      }
      this.#tracked.set(key, { problems, scope, checks, at: isSame ? earlier.at : now, shown });
    }
    for (const [key, { problems, shown }] of before)
      if (shown !== null && !this.#tracked.has(key)) this.#add("problem ended", problems[0]!, shown, now);
  }

  #add(kind: "problem" | "problem ended", problem: RegionProblem, scope: string, at: Millis): void {
    const { region, reported, reason } = problem;
    const text = scope === "" ? problem.kind : `${problem.kind}: ${scope}`;
    const why = kind === "problem" ? { cause: reason, ...(reported ? { reported } : {}) } : { cause: "" };
    this.timeline.add(reported ? "other regions" : "problems", { at, kind, region, text, ...why });
  }
}

function scopeOf(problems: readonly RegionProblem[]): string {
  const count = problems.reduce((sum, { account_count }) => sum + account_count, 0);
  if (count > 0) return listText([...new Set(problems.flatMap(({ accounts }) => accounts))].sort(), count);
  return listText(
    [
      ...new Set(
        problems.flatMap(({ about = "", region }) => (about === "" || about === region ? [] : about)),
      ),
    ].sort(),
  );
}
