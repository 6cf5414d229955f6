// `isthmus bench`: loads a running deployment through two NATS endpoints, and reports what it can carry.

import { writeFileSync } from "node:fs";
import { flagOf, LOGIN, loginOf, overridden, splitUrls, TLS_FIRST } from "./client-login.ts";
import { CommandError, type Flag, type Invocation } from "./command.ts";
import type { LoadEnd } from "./load/endpoint.ts";
import { CHILD_VARIABLE } from "./load/generator.ts";
import type { LoadPlan } from "./load/measure.ts";
import type { Workload } from "./load/report.ts";
import { checkWritable, type Out } from "./output.ts";

export const EXIT_NOT_MEASURED = 2;
const EXIT_INTERRUPTED = 130;

/** The generator's timer adds up to a millisecond or two to the latency. */
const BUDGET_MILLIS_MIN = 5;

const COUNT = { takes: "count", pattern: /^[1-9]\d{0,7}$/, example: "10000" };
const DURATION = { takes: "duration", pattern: /^(?=.*[1-9])\d{1,4}(?:\.\d+)?(?:ms|s|m)?$/, example: "30s" };
const PREFIX = { takes: "prefix", pattern: /^[^\s.*>]+(?:\.[^\s.*>]+)*$/ };

export const BENCH_FLAGS: readonly Flag[] = [
  {
    names: ["--from"],
    takes: "url",
    help: "NATS server to publish to, or a comma-separated list for failover",
  },
  { names: ["--to"], takes: "url", help: "NATS server to subscribe and reply on, or such a list" },
  { names: ["--sweep"], help: "Raise the rate in steps, and report the highest rate that holds" },
  {
    names: ["--p99"],
    takes: "duration",
    // A number without a unit would be mistaken for milliseconds.
    pattern: /^\d{1,5}(?:\.\d+)?m?s$/,
    example: "50ms",
    help: "Budget for the 99th percentile of the one-way latency (default in a sweep: 100ms)",
  },
  {
    names: ["--rate"],
    takes: "count|max",
    pattern: /^(?:[1-9]\d{0,7}|max)$/,
    example: "10000",
    help: "Messages per second, or max for no limit; a sweep begins here (default: 1000)",
  },
  { names: ["--max-rate"], ...COUNT, help: "Highest rate of a sweep (default: 1000000)" },
  {
    names: ["--duration"],
    ...DURATION,
    help: "Length of the test (default: 30s), or of a step (default: 5s)",
  },
  { names: ["--max-duration"], ...DURATION, help: "Time limit of a sweep (default: 5m)" },
  { names: ["--size"], takes: "bytes", pattern: /^\d{1,8}$/, help: "Payload size (default: 512)" },
  { names: ["--subjects"], ...COUNT, help: "Number of subjects for each process (default: 100)" },
  {
    names: ["--requests"],
    takes: "percent",
    pattern: /^(?:100|\d{1,2}(?:\.\d+)?)%?$/,
    help: "Percentage of messages that are requests (default: 10)",
  },
  { names: ["--subject"], ...PREFIX, help: "Subject prefix (default: isthmus.bench)" },
  { names: ["--inbox-prefix"], ...PREFIX, help: "Reply subject prefix (default: _INBOX)" },
  { names: ["--timeout"], ...DURATION, help: "Time to wait for a connection or a message (default: 5s)" },
  {
    names: ["--processes"],
    takes: "count",
    pattern: /^[1-9]\d?$/,
    help: "Processes that generate the load (default: 1, and a sweep adds more as needed)",
  },
  {
    names: ["--monitor"],
    takes: "url",
    isRepeatable: true,
    help: "Report the CPU and memory of the server with this monitoring URL (repeatable)",
  },
  { names: ["--json"], help: "Print JSON" },
  { names: ["--html"], takes: "file", help: "Also write the report, with charts, to this file" },
  ...[...LOGIN.map(flagOf), TLS_FIRST].flatMap((flag) => {
    const name = flag.names[0]!.slice("--".length);
    const ends = name.startsWith("tls") ? ["from", "to"] : ["to"];
    const only = (end: string): Flag => ({
      ...flag,
      names: [`--${end}-${name}`],
      help: `  The same for --${end} only`,
    });
    return [flag, ...ends.map(only)];
  }),
];

/** Exits with 0 if the report has no problems, with 1 if it has, with 2 if nothing could be measured, and
 *  with 130 after a signal. */
export async function bench(invocation: Invocation, out: Out): Promise<number> {
  // The modules are imported here, so that a server never loads the client library.
  if (invocation.environment[CHILD_VARIABLE] !== undefined) {
    await (await import("./load/generator-process.ts")).serveParent();
    return 0;
  }
  const { measure } = await import("./load/measure.ts");
  const { ProgressLines } = await import("./load/progress.ts");
  const { reportHtml } = await import("./load/page.ts");
  const { reportText } = await import("./load/render.ts");
  const { json, html } = invocation.flags;
  const progress = new ProgressLines(out, process.stderr.isTTY === true);
  const interrupt = new AbortController();
  try {
    const plan = planOf(invocation);
    if (html !== undefined) checkWritable(html);
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interrupt.abort());
    const report = await measure(plan, progress, interrupt.signal).finally(() => progress.clear());
    out.line(json === "true" ? JSON.stringify(report, null, 2) : reportText(report));
    if (html !== undefined) writeFileSync(html, reportHtml(report));
    if (interrupt.signal.aborted) return EXIT_INTERRUPTED;
    return report.problems.length === 0 ? 0 : 1;
  } catch (error) {
    throw interrupt.signal.aborted ? new CommandError((error as Error).message, EXIT_INTERRUPTED) : error;
  }
}

function planOf({ flags, environment }: Invocation): LoadPlan {
  const endOf = (flag: LoadEnd["flag"]): LoadEnd => {
    const list = flags[flag];
    if (list === undefined)
      throw new Error("--from <url> and --to <url> are required; use one NATS server in each region");
    const login = overridden(loginOf(flags, environment), loginOf(flags, {}, `${flag}-`));
    return { flag, urls: splitUrls(list), login };
  };
  const load = loadOf(flags);
  return {
    ends: [endOf("from"), endOf("to")],
    load,
    sweep: sweepOf(flags, load),
    processCount: flags["processes"] === undefined ? null : Number(flags["processes"]),
    monitorUrls: flags["monitor"]?.split(" ").flatMap(splitUrls) ?? [],
  };
}

function loadOf(flags: Invocation["flags"]): Workload {
  const isSweep = flags["sweep"] === "true";
  const budget = flags["p99"] ?? (isSweep ? "100ms" : undefined);
  if (budget !== undefined && millisOf(budget) < BUDGET_MILLIS_MIN)
    throw new Error(
      `--p99 must be at least ${BUDGET_MILLIS_MIN}ms, because the generator's timer is too coarse for less`,
    );
  return {
    sizeBytes: Number(flags["size"] ?? 512),
    rate: flags["rate"] === "max" ? null : Number(flags["rate"] ?? 1000),
    subjectCount: Number(flags["subjects"] ?? 100),
    requestPercent: Number.parseFloat(flags["requests"] ?? "10"),
    seconds: millisOf(flags["duration"] ?? (isSweep ? "5s" : "30s")) / 1000,
    budgetMillis: budget === undefined ? null : millisOf(budget),
    subjectPrefix: flags["subject"] ?? "isthmus.bench",
    inboxPrefix: flags["inbox-prefix"] ?? "_INBOX",
    timeoutMillis: millisOf(flags["timeout"] ?? "5s"),
  };
}

function sweepOf(flags: Invocation["flags"], { rate, seconds }: Workload): LoadPlan["sweep"] {
  if (flags["sweep"] !== "true") {
    const misplaced = ["max-rate", "max-duration"].find((key) => key in flags);
    if (misplaced !== undefined) throw new Error(`--${misplaced} limits a sweep; add --sweep`);
    return null;
  }
  const maxRate = Number(flags["max-rate"] ?? 1_000_000);
  const maxSeconds = millisOf(flags["max-duration"] ?? "5m") / 1000;
  if (rate === null || rate > maxRate)
    throw new Error(`a sweep begins at --rate, which must be a number up to --max-rate (${maxRate})`);
  if (seconds >= maxSeconds)
    throw new Error(
      `--duration is the length of one step, and must be less than --max-duration (${maxSeconds}s)`,
    );
  return { maxRate, maxSeconds };
}

/** A duration without a unit is in seconds. */
function millisOf(duration: string): number {
  return Number.parseFloat(duration) * (duration.endsWith("ms") ? 1 : duration.endsWith("m") ? 60_000 : 1000);
}
