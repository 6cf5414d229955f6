// What a suite gets from the command line, and what it returns. Reports are plain JSON.

import type { Machine } from "./machine.ts";
import type { Both } from "./systems.ts";

export interface SuiteOptions {
  /** Fewer cases and shorter rounds: those of the first screen. */
  readonly quick: boolean;
  /** Only cases whose name contains this text. */
  readonly only: string;
  readonly markdown: boolean;
  /** Source trees or executables of Isthmus; empty for this tree. */
  readonly isthmus: readonly string[];
  /** NAME=VALUE, for the processes of Isthmus. */
  readonly env: readonly string[];
  // The rest is for the sidecar suite, as written on the command line. The tunnel suite reads `rounds`
  // and `seconds`, and the throughput suite also `system`.
  readonly mix?: string;
  readonly variant?: string;
  readonly system?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly rate?: string;
  readonly set?: string;
}

export interface Report {
  /** All tables, and what is needed to read them. */
  readonly text: string;
  /** The same for programs, in a shape of the suite's own. */
  readonly figures: unknown;
  readonly summary?: readonly Section[];
  readonly series?: readonly Series[];
  /** Messages that Isthmus lost, duplicated or changed, and cases that could not run. */
  readonly failures: readonly string[];
}

/** A part of the first screen. */
export interface Section {
  readonly title: string;
  readonly rows: readonly SummaryRow[];
  readonly note?: string;
}

export interface SummaryRow {
  readonly name: string;
  /** The connections between regions have TLS. */
  readonly hasTls: boolean;
  readonly perSecond: Both<number | null>;
  readonly p99Micros?: Both<number | null>;
  /** For one message, line or transition. */
  readonly cpuMicros?: Both<number | null>;
  /** nats-server ÷ Isthmus, of the CPU time; without that, of p99. Without both, the inverse for the rate. */
  readonly ratio: number | null;
  /** The generator or the machine has limited the rate of a system. */
  readonly isLimited?: Both<boolean>;
  readonly note?: string;
}

/** A line of a plot. The text before the first ": " of its name is the title of the plot. */
export interface Series {
  readonly name: string;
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
  readonly systems: Both<string>;
  /** The most cores that other programs kept busy before, between and after the suites. */
  readonly busyCores: number;
  readonly seconds: number;
  readonly suites: readonly (Report & { readonly suite: string })[];
}

/** Throws an Error that lists the names, unless one of them contains `only`. */
export function checkOnly(names: readonly string[], only: string): void {
  if (names.some((name) => name.includes(only))) return;
  throw new Error([`no case has "${only}" in its name; there are:`, ...names].join("\n  "));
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
