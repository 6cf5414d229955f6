// Judges what `isthmus status` has answered, given the fault and whether the probes were lost.

import type { RegionProblem } from "../../../../src/monitoring/api/shapes/statusz.ts";
import type { Cause, Excuse } from "./faults.ts";

export type Verdict =
  "right" | "misleading" | "missed" | "false alarm" | "no loss" | "unknowable" | "not run";

export function isWrong(verdict: Verdict): boolean {
  return verdict !== "right" && verdict !== "no loss" && verdict !== "unknowable";
}

/** One run of `isthmus status`. */
export interface Answer {
  readonly host: string;
  readonly hasFailed: boolean;
  readonly first: RegionProblem | undefined;
  /** The problem must contain one of these names and addresses of the link's far end, if there are any. */
  readonly farEnd: readonly string[];
  /** If the fault is at one other server of the region, the problem must also name that server. */
  readonly nearEnd: readonly string[];
}

export interface Judgment {
  readonly verdict: Verdict;
  /** For each different answer, the first problem and what it lacks. */
  readonly lines: readonly string[];
}

/** `cause` is null for a healthy setup. */
export function judgmentOf(
  cause: Cause | null,
  hasLoss: boolean,
  answers: readonly Answer[],
  excuse?: Excuse,
): Judgment {
  const flaws = answers.map((answer) => (cause !== null && hasLoss ? flawOf(answer, cause) : undefined));
  const lines = answers.map(({ host, first }, i) => {
    const flaw = flaws[i] === undefined ? "" : ` [${flaws[i]}]`;
    return `${host}${flaw}: ${first === undefined ? "no problems" : textOf(first)}`;
  });
  const judged = (verdict: Verdict): Judgment => ({ verdict, lines: [...new Set(lines)] });
  if (cause === null) return judged(answers.some(({ hasFailed }) => hasFailed) ? "false alarm" : "right");
  if (!hasLoss) return judged("no loss");
  const found = answers.flatMap(({ host }, i) => (flaws[i] === undefined ? [] : `${host}: ${flaws[i]}`));
  if (found.length === 0) return judged("right");
  if (excuse !== undefined && found.every((flaw) => excuse.flaws.test(flaw)))
    return { verdict: "unknowable", lines: [excuse.reason, ...new Set(lines)] };
  return judged(answers.some(({ hasFailed }) => !hasFailed) ? "missed" : "misleading");
}

/** The far end is checked last, so that an excuse for it hides no other flaw. */
function flawOf({ hasFailed, first, farEnd, nearEnd }: Answer, cause: Cause): string | undefined {
  if (!hasFailed || first === undefined) return "passes";
  const { kind, about = "", code = "", reason, remedy, servers } = first;
  const finding = `${kind} ${about} ${code} ${reason}`;
  if (!mentions(`${finding} ${servers}`, nearEnd)) return `does not name ${nearEnd[0]}`;
  if (!cause.finding.test(finding)) return "does not name the cause";
  if (!cause.remedy.test(remedy)) return "the remedy points elsewhere";
  return mentions(`${finding} ${remedy}`, farEnd) ? undefined : `does not name ${farEnd[0]}`;
}

function mentions(text: string, names: readonly string[]): boolean {
  return names.length === 0 || names.some((name) => new RegExp(`\\b${RegExp.escape(name)}\\b`).test(text));
}

function textOf({ kind, about, code, servers, reason, remedy }: RegionProblem): string {
  const title = [kind, about, code].filter(Boolean).join(", ");
  return `${title} | at ${servers.join(", ")}: ${reason} | remedy: ${remedy}`;
}
