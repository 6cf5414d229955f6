// Logs each problem or notice once two consecutive checks have found it, and again when it ends.

import type { Millis } from "../../../lib/clock.ts";
import { Lasting } from "../../../lib/lasting.ts";
import type { Log } from "../../../lib/log.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import { severityOf } from "./severity.ts";

export const PROBLEM_CHECK_MILLIS: Millis = 5_000;
/**
 * Maximum number of log lines per kind and check. A failed cluster would otherwise log one for each account.
 */
const LINES_MAX = 5;

type Title = "Problem" | "Notice";

export class ProblemLog {
  readonly #lasting = new Lasting<Problem>();
  /** The title under which each problem was last logged. A notice that becomes a problem is logged again. */
  readonly #titles = new Map<string, Title>();

  constructor(
    private readonly log: Log,
    private readonly isOfPair = false,
  ) {}

  /** Call it every PROBLEM_CHECK_MILLIS. `isAtStandby` is true if another server of this region is active. */
  check(problems: readonly Problem[], isAtStandby: boolean, now: Millis): void {
    const { ended } = this.#lasting.check(
      problems.map((problem) => [keyOf(problem), problem]),
      now,
    );
    const started: Record<Title, Problem[]> = { Problem: [], Notice: [] };
    for (const { key, value, since } of this.#lasting.all) {
      const severity = severityOf(value.kind, {
        isAtStandby,
        isOfPair: this.isOfPair,
        isAboutActive: false,
        code: value.code,
        lastedMillis: now - since,
      });
      const title = severity === "notice" ? "Notice" : "Problem";
      if (this.#titles.get(key) !== title) started[title].push(value);
      this.#titles.set(key, title);
    }
    const withRemedy = ({ reason, remedy }: Problem): string => `${reason}; ${remedy}`;
    this.#write("warn", "Problem", started.Problem, withRemedy);
    this.#write("info", "Notice", started.Notice, withRemedy);
    for (const [title, streaks] of Map.groupBy(ended, ({ key }) => this.#titles.get(key))) {
      const values = streaks.map(({ value }) => value);
      this.#write("info", `${title} ended`, values, ({ reason }) => reason);
    }
    for (const { key } of ended) this.#titles.delete(key);
  }

  #write(
    level: "warn" | "info",
    title: string,
    problems: readonly Problem[],
    textOf: (one: Problem) => string,
  ): void {
    for (const [kind, all] of Map.groupBy(problems, (problem) => problem.kind)) {
      for (const problem of all.slice(0, LINES_MAX)) {
        const { account } = problem;
        const where = account === undefined ? "" : ` in account "${account}"`;
        this.log[level](
          `${title} (${kind})${where}: ${textOf(problem)}`,
          account === undefined ? {} : { account },
        );
      }
      if (all.length > LINES_MAX) this.log[level](`${title} (${kind}): ${all.length - LINES_MAX} more`);
    }
  }
}

function keyOf({ kind, account, about }: Problem): string {
  return JSON.stringify([kind, account, about]);
}
