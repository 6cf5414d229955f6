// Logs each problem that lasts, and its end. One that only a single check finds gets no line.

import type { Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { Problem } from "../../monitoring-api/shapes/servers.ts";

export const PROBLEM_CHECK_MILLIS: Millis = 5_000;
/** Lines for one kind in one check; a failed cluster is a problem of each of its accounts. */
const LINES_MAX = 5;

export class ProblemLog {
  /** The problems of the last check, by their identity. */
  #known = new Map<string, { readonly problem: Problem; readonly isLogged: boolean }>();

  constructor(private readonly log: Log) {}

  /** Call it every PROBLEM_CHECK_MILLIS. */
  check(problems: readonly Problem[]): void {
    const before = this.#known;
    this.#known = new Map(
      problems.map((problem) => [keyOf(problem), { problem, isLogged: before.has(keyOf(problem)) }]),
    );
    const lasting = problems.filter((problem) => before.get(keyOf(problem))?.isLogged === false);
    const ended = [...before].filter(([key, { isLogged }]) => isLogged && !this.#known.has(key));
    this.#write("warn", "Problem", lasting, ({ reason, remedy }) => `${reason}; ${remedy}`);
    this.#write(
      "info",
      "Problem ended",
      ended.map(([, { problem }]) => problem),
      ({ reason }) => reason,
    );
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
