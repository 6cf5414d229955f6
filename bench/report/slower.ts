// The rows of a run in which Isthmus is slower than nats-server, each with its reason.

import type { WholeReport } from "../lib/report.ts";
import { timesText } from "./targets.ts";

/** The first pattern counts that matches `suite: case`. docs/develop/profiles.md has the measurements. */
const REASONS: readonly (readonly [cases: RegExp, reason: string])[] = [
  [/extra memory/, "The JIT compiles code for the first long list."],
  [/first remote|first burst/, "The JIT is still compiling this code, on the same core."],
  [/^transition: send 1×1(,000)?:/, "The handshake takes most of the time, with cold caches."],
  [/TLS of the/, "Bun copies decrypted data four times."],
  [/^subjects: new subject/, "Isthmus prepares the fast path for it, which pays from the next messages on."],
  [/16 KiB/, "Both servers spend their time in the copies of the kernel."],
  [/^tails: .*reloaded/, "The whole file is parsed and checked in the thread that forwards messages."],
  [/^tails: .*certificate/, "The new files are read and checked in the thread that forwards messages."],
  [
    /^tails: .*(first times|after the start)/,
    "The JIT compiles this code in threads that share the one core.",
  ],
  [/^tails: metrics/, "A few steps of a scrape take up to a millisecond, and the machine itself pauses."],
  [/p99|max/, "Garbage collections, compiler threads on the same core, and pauses of the machine itself."],
];

/** These compare with programs that do not parse messages. */
const RELAYS = /(relay|splice|loop) ÷/;

/** Suite, case, ratio and reason of each ratio below 1, the lowest first. */
export function slowerRows(report: WholeReport): string[][] {
  return report.suites
    .flatMap(({ suite, ratios }) => ratios.map((row) => ({ suite, row, ratio: row.ratio ?? 1 })))
    .filter(({ row, ratio }) => ratio < 1 && !RELAYS.test(row.name))
    .sort((one, other) => one.ratio - other.ratio)
    .map(({ suite, row }) => {
      const found = REASONS.find(([cases]) => cases.test(`${suite}: ${row.name}`));
      return [suite, row.name, timesText(row), found?.[1] ?? "Not examined."];
    });
}
