// The parts that all suite reports share, so that the same code can show, compare and plot them. Reports are
// plain JSON with additional details per suite.

import type { Machine } from "./machine.ts";
import type { Bound, Ratio, Series } from "./ratios.ts";

export interface Report {
  readonly suite: string;
  readonly machine: Machine;
  readonly ratios: readonly Ratio[];
  readonly bounds?: readonly Bound[];
  readonly series?: readonly Series[];
  /** Messages lost, duplicated or changed, and cases that couldn't run; empty if everything was correct. */
  readonly failures?: readonly string[];
  /** The suite couldn't run and has no details. */
  readonly isEmpty?: true;
}

export interface SuiteOptions {
  /** Fewer cases and shorter rounds. */
  readonly quick: boolean;
  /** Compares nats-server with itself: every difference from 1 is the error of the method. */
  readonly self: boolean;
  /** Only cases whose name contains this text. */
  readonly only: string;
  /** Duration of the flood of subjects, if `only` selects it. */
  readonly minutes: number;
  /** Source trees or executables of Isthmus; empty for this tree. */
  readonly isthmus: readonly string[];
  /** NAME=VALUE, for the processes of Isthmus. */
  readonly env: readonly string[];
  // The rest is for the sidecar suite, as written on the command line.
  readonly mix?: string;
  readonly variant?: string;
  readonly system?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly rate?: string;
  readonly set?: string;
  readonly markdown?: boolean;
}

/** Every suite of one run. */
export interface WholeReport {
  readonly machine: Machine;
  /** Versions of the compared systems. */
  readonly systems: { readonly nats: string; readonly isthmus: string };
  readonly quick: boolean;
  readonly seconds: number;
  readonly suites: readonly Report[];
}

/** Whether a row is selected, by a part of its name or by the name of one of its ratios. */
export function isWanted(name: string, only: string): boolean {
  return name.includes(only) || only.startsWith(`${name}:`);
}

/** Throws an Error that lists the names, unless one of them is selected. */
export function checkOnly(names: readonly string[], only: string): void {
  if (names.some((name) => isWanted(name, only))) return;
  throw new Error([`no case has "${only}" in its name; there are:`, ...names].join("\n  "));
}

/** Returns the selected cases. Throws as checkOnly does. */
export function selected<Case extends { readonly name: string }>(
  cases: readonly Case[],
  only: string,
): Case[] {
  const names = cases.map(({ name }) => name);
  checkOnly(names, only);
  return cases.filter(({ name }) => isWanted(name, only));
}

/** Whether a ratio has reached its target; null without a target or a measurement. */
export function reached({ ratio, target }: Ratio): boolean | null {
  return ratio === null || target === null ? null : ratio >= target;
}

/** The failures of all suites, each with the name of its suite. */
export function failuresOf(suites: readonly Report[]): string[] {
  return suites.flatMap(({ suite, failures }) => (failures ?? []).map((text) => `${suite}: ${text}`));
}
