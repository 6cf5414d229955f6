// What a suite gets from the command line, and what it returns. Reports are plain JSON.

import type { Machine } from "./machine.ts";
import type { Ratio } from "./ratios.ts";

export interface Both<T> {
  nats: T;
  isthmus: T;
}

/** "nats" is a nats-server in Isthmus's place, and "gateways" is the same deployment with nothing there. */
export type SystemName = "isthmus" | "nats" | "gateways";

export interface SuiteOptions {
  /** Fewer cases and shorter rounds: those of the default run. */
  readonly quick: boolean;
  /** Only cases whose name contains this text. */
  readonly only: string;
  readonly markdown: boolean;
  /** Source trees or executables of Isthmus; empty for this tree. */
  readonly isthmus: readonly string[];
  /** NAME=VALUE, for the processes of Isthmus. */
  readonly env: readonly string[];
  /** The limit of a warm-up in seconds. */
  readonly "warm-up"?: string;
  // The rest is for single suites, as written on the command line: see docs/develop/benchmarks.md.
  readonly mix?: string;
  readonly variant?: string;
  readonly system?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly rate?: string;
  readonly set?: string;
  readonly "cpu-limit"?: string;
}

export interface Report<Figures = unknown> {
  /** All tables, and what is needed to read them. */
  readonly text: string;
  /** The same for programs, in a shape of the suite's own. */
  readonly figures: Figures;
  readonly answer?: AnsweredQuestion;
  readonly series?: readonly Series[];
  /** Cases whose warm-up reached its limit before the JIT compiler was quiet. */
  readonly unsettled?: readonly string[];
  readonly leftOut?: readonly LeftOut[];
  /** Messages that Isthmus lost, duplicated or changed, and cases that ended with an error. */
  readonly failures: readonly string[];
}

/** Something that cannot be measured on this machine. That is not a failure. */
export interface LeftOut {
  readonly what: string;
  readonly why: string;
}

/** Ends a suite or a case for which this machine lacks a program or a privilege. */
class Unavailable extends Error {}

/** Throws `Unavailable` if there is a reason. */
export function leaveOutIf(why: string | undefined): void {
  if (why !== undefined) throw new Unavailable(why);
}

/** What a report says about the suite or case `what`, which has thrown `error`. */
export function endedBy(what: string, error: Error): Pick<Report, "leftOut" | "failures"> {
  if (error instanceof Unavailable) return { leftOut: [{ what, why: error.message }], failures: [] };
  return { failures: [error.message] };
}

/** One of the questions of the default run, and the figures that answer it. */
export interface AnsweredQuestion {
  /** The heading, such as "What does a box carry?" */
  readonly question: string;
  /** Whole sentences that say what was deployed, and what Isthmus is compared with. */
  readonly setup: string;
  /** Each name says in plain words what the load was and what was measured. */
  readonly rows: readonly Ratio[];
  readonly notes?: readonly string[];
}

/** A line of a plot. The text before the first ": " of its name is the title of the plot. */
export interface Series {
  readonly name: string;
  /** Selects the color of the line. */
  readonly system: SystemName;
  /** Unit of the second number of each point. */
  readonly unit: string;
  /** Unit of the first number. "percentile" and "B" have their own scales; others are linear. */
  readonly xUnit?: string;
  /** y is linear, however large its range. */
  readonly linear?: true;
  readonly points: readonly (readonly [number, number])[];
}

/** Every suite of one run. */
export interface WholeReport {
  readonly machine: Machine;
  /** The compared programs with their versions. */
  readonly systems: { readonly isthmus: string; readonly nats: string | null };
  /** The most cores that other programs kept busy before, between and after the suites. */
  readonly busyCores: number;
  readonly seconds: number;
  readonly isQuick: boolean;
  readonly isInterrupted: boolean;
  readonly suites: readonly (Report & { readonly suite: string })[];
}

/** Throws an Error that lists the names, unless one of them contains `only`. */
export function checkOnly(names: readonly string[], only: string): void {
  if (names.some((name) => name.includes(only))) return;
  throw new Error([`no case has "${only}" in its name; there are:`, ...names].join("\n  "));
}

export function positive(option: string, text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new Error(`${option}: expected a number above 0, got "${text}"`);
}

/** Returns the selected cases. Throws as checkOnly does. */
export function selected<Case extends { readonly name: string }>(
  cases: readonly Case[],
  only: string,
): Case[] {
  const names = cases.map(({ name }) => name);
  checkOnly(names, only);
  return cases.filter(({ name }) => name.includes(only));
}

/** The failures of all suites, each with the name of its suite. */
export function failuresOf({ suites }: WholeReport): string[] {
  return suites.flatMap(({ suite, failures }) => failures.map((text) => `${suite}: ${text}`));
}
