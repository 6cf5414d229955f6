// Judges what `isthmus status` has answered, given the fault and whether the probes were lost.

import type { RegionProblem } from "../../../../src/monitoring/api/shapes/statusz.ts";
import type { Cause } from "./faults.ts";

export type Verdict =
  | "right"
  | "misleading"
  | "missed"
  | "false alarm"
  | "no loss"
  | "unknowable"
  | "not run";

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
export function judgmentOf(cause: Cause | null, hasLoss: boolean, answers: readonly Answer[]): Judgment {
  const flaws = answers.map((answer) => (cause !== null && hasLoss ? flawOf(answer, cause) : undefined));
  const lines = answers.map(({ host, first }, i) => {
    const flaw = flaws[i] === undefined ? "" : ` [${flaws[i]}]`;
    return `${host}${flaw}: ${first === undefined ? "no problems" : textOf(first)}`;
  });
  const judged = (verdict: Verdict): Judgment => ({ verdict, lines: [...new Set(lines)] });
  if (cause === null) return judged(answers.some(({ hasFailed }) => hasFailed) ? "false alarm" : "right");
  if (!hasLoss) return judged("no loss");
  if (answers.some(({ hasFailed }) => !hasFailed)) return judged("missed");
  return judged(flaws.some((flaw) => flaw !== undefined) ? "misleading" : "right");
}

function flawOf({ hasFailed, first, farEnd, nearEnd }: Answer, cause: Cause): string | undefined {
  if (!hasFailed || first === undefined) return "passes";
  const { kind, about = "", code = "", reason, remedy, servers } = first;
  const finding = `${kind} ${about} ${code} ${reason}`;
  if (!mentions(`${finding} ${remedy}`, farEnd)) return `does not name ${farEnd[0]}`;
  if (!mentions(`${finding} ${servers}`, nearEnd)) return `does not name ${nearEnd[0]}`;
  if (!cause.finding.test(finding)) return "does not name the cause";
  return cause.remedy.test(remedy) ? undefined : "the remedy points elsewhere";
}

function mentions(text: string, names: readonly string[]): boolean {
  return names.length === 0 || names.some((name) => new RegExp(`\\b${RegExp.escape(name)}\\b`).test(text));
}

function textOf({ kind, about, code, servers, reason, remedy }: RegionProblem): string {
  const title = [kind, about, code].filter(Boolean).join(", ");
  return `${title} | at ${servers.join(", ")}: ${reason} | remedy: ${remedy}`;
}
