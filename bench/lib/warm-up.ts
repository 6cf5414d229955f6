// Warms servers up until their JIT compiler is quiet, so that they resemble servers that have run for weeks.
// The compiler shares its threads with the garbage collector, so their CPU time does not show when it has
// finished. Instead, JavaScriptCore is asked to log each function that it optimizes.

import type { Member } from "../../test/lab/member.ts";
import { backgroundMicros, cpuMicros } from "../../test/lab/usage.ts";
import { positive, type SuiteOptions } from "./report.ts";

/** The default limits of a warm-up, for each system and case. */
export const WARM_UP_SECONDS = { full: 60, quick: 2 };
/** The compiler is quiet when it stays below this share of the CPU time for this many rounds in a row. */
const QUIET_SHARE = 0.05;
const QUIET_ROUNDS = 2;

const COMPILATION = /^Optimized .* bytes in ([\d.]+) ms.*\n/gm;

export interface WarmUp {
  /** The average for one system. */
  readonly seconds: number;
  readonly isQuiet: boolean;
  /** The compiler's largest share of the CPU time in the last rounds; NaN if it is unknown. */
  readonly jitShare: number;
}

export function warmUpMillisOf(options: SuiteOptions): number {
  return 1_000 * positive("--warm-up", options["warm-up"] ?? `${WARM_UP_SECONDS.full}`);
}

export function withoutJitLog(log: string): string {
  return log.replaceAll(COMPILATION, "");
}

/** Runs a round, and returns the compiler's share of the CPU time of the Isthmus processes among `servers`.
 *  It is an upper bound: the log gives elapsed time, which includes waiting for a core, and the background
 *  threads also collect garbage. The result is NaN without such a log. */
export async function jitShareOf(servers: readonly Member[], round: () => Promise<unknown>): Promise<number> {
  const ours = servers.filter(({ kind }) => kind === "isthmus");
  const total = (of: (pid: number) => number) => ours.reduce((sum, { process }) => sum + of(process.pid), 0);
  const logs = ours.map((server) => server.logFromNow());
  const before = { all: total(cpuMicros), background: total(backgroundMicros) };
  await round();
  if (ours.some(({ log }) => log.search(COMPILATION) < 0)) return Number.NaN;
  const compilations = logs.flatMap((log) => [...log().matchAll(COMPILATION)]);
  const loggedMicros = compilations.reduce((sum, [, millis]) => sum + 1_000 * Number(millis), 0);
  const jitMicros = Math.min(loggedMicros, total(backgroundMicros) - before.background);
  return jitMicros / Math.max(1, total(cpuMicros) - before.all);
}

/** Gives every system the same number of rounds, until all compilers are quiet or the systems have had
 *  `millisMax` each. `round` returns the result of `jitShareOf`. */
export async function warmUp<Side>(
  sides: readonly Side[],
  millisMax: number,
  round: (side: Side) => Promise<number>,
): Promise<WarmUp> {
  const from = performance.now();
  const shares: number[] = [];
  for (let count = 1; ; count++) {
    for (const side of sides) shares.push(await round(side));
    const jitShare = Math.max(...shares.slice(-QUIET_ROUNDS * sides.length));
    const isQuiet = count >= QUIET_ROUNDS && jitShare < QUIET_SHARE;
    const millis = (performance.now() - from) / sides.length;
    if (isQuiet || millis >= millisMax) return { seconds: millis / 1_000, isQuiet, jitShare };
  }
}

/** The entry for `Report.unsettled`, unless the compiler became quiet or the case has no warm-up. */
export function unsettledOf(name: string, result: WarmUp | null): string[] {
  if (result === null || result.isQuiet) return [];
  const share = Number.isNaN(result.jitShare)
    ? "an unknown share"
    : `up to ${Math.round(100 * result.jitShare)} %`;
  return [`${name}: ${share} of the CPU time after ${Math.round(result.seconds)} s`];
}
