// `isthmus bench`: loads a running deployment through two NATS endpoints, and reports what arrived.

import { flagOf, LOGIN, loginOf, overridden, TLS_FIRST } from "./client-login.ts";
import { CommandError, type Flag, type Invocation } from "./command.ts";
import type { Result, Workload } from "./load/load-test.ts";
import type { Counts } from "./load/tally.ts";
import { type Out, table } from "./output.ts";

const EXIT_NOT_MEASURED = 2;

const DURATION = { takes: "duration", pattern: /^(?=.*[1-9])\d{1,4}(?:\.\d+)?[sm]?$/ };
const PREFIX = { takes: "prefix", pattern: /^[^\s.*>]+(?:\.[^\s.*>]+)*$/ };

export const BENCH_FLAGS: readonly Flag[] = [
  { names: ["--from"], takes: "url", help: "NATS server to publish to" },
  { names: ["--to"], takes: "url", help: "NATS server to subscribe and reply on" },
  { names: ["--size"], takes: "bytes", pattern: /^\d{1,8}$/, help: "Payload size (default: 512)" },
  {
    names: ["--rate"],
    takes: "count|max",
    pattern: /^(?:[1-9]\d{0,7}|max)$/,
    help: "Messages per second, or max for no limit (default: 1000)",
  },
  {
    names: ["--subjects"],
    takes: "count",
    pattern: /^[1-9]\d{0,7}$/,
    help: "Number of subjects (default: 100)",
  },
  {
    names: ["--requests"],
    takes: "percent",
    pattern: /^(?:100|\d{1,2}(?:\.\d+)?)%?$/,
    help: "Percentage of messages that are requests (default: 10)",
  },
  { names: ["--duration"], ...DURATION, help: "Length of the test, such as 10s or 5m (default: 30s)" },
  { names: ["--subject"], ...PREFIX, help: "Subject prefix (default: isthmus.bench)" },
  { names: ["--inbox-prefix"], ...PREFIX, help: "Reply subject prefix (default: _INBOX)" },
  { names: ["--timeout"], ...DURATION, help: "Time to wait for a connection or a message (default: 5s)" },
  { names: ["--json"], help: "Print JSON" },
  ...LOGIN.flatMap((each) => [
    flagOf(each),
    { names: [`--to-${each.key}`], takes: each.takes, help: "  The same for the --to server, if it differs" },
  ]),
  TLS_FIRST,
];

/** Exits with 0 if every message arrived once and in order and the rate was reached, with 1 if not, and with
 *  2 if nothing could be measured. */
export async function bench({ flags, environment }: Invocation, out: Out): Promise<number> {
  const { from, to } = flags;
  if (from === undefined || to === undefined) {
    throw new CommandError(
      "--from <url> and --to <url> are required; use one NATS server in each region",
      EXIT_NOT_MEASURED,
    );
  }
  const load = loadOf(flags);
  // Imported here, so that a server never loads the client library.
  const { openEndpoint } = await import("./load/endpoint.ts");
  const { LoadTest } = await import("./load/load-test.ts");
  const login = loginOf(flags, environment);
  const use = {
    name: "isthmus bench",
    ifDenied: "allow it, or choose other subjects with --subject and --inbox-prefix",
    // After a reconnect, the gap would count as lost messages, or another server would be measured.
    reconnect: false,
  };
  const endpoints = [];
  try {
    endpoints.push(await openEndpoint(from, login, load.timeoutMillis, use));
    endpoints.push(
      await openEndpoint(to, overridden(login, loginOf(flags, {}, "to-")), load.timeoutMillis, use),
    );
    const test = new LoadTest(endpoints[0]!, endpoints[1]!, load);
    if (flags["json"] !== "true")
      out.line(`${endpoints.map(({ name }) => name).join(" → ")}\n${loadText(load)}`);
    const result = await test.run();
    const problems = problemsOf(result);
    out.line(
      flags["json"] === "true" ? JSON.stringify({ ...result, problems }, null, 2) : report(result, problems),
    );
    return problems.length === 0 ? 0 : 1;
  } catch (error) {
    throw new CommandError((error as Error).message, EXIT_NOT_MEASURED);
  } finally {
    for (const { connection } of endpoints) void connection.close();
  }
}

function loadOf(flags: Invocation["flags"]): Workload {
  const seconds = (text: string): number => Number.parseFloat(text) * (text.endsWith("m") ? 60 : 1);
  return {
    sizeBytes: Number(flags["size"] ?? 512),
    rate: flags["rate"] === "max" ? null : Number(flags["rate"] ?? 1000),
    subjectCount: Number(flags["subjects"] ?? 100),
    requestPercent: Number.parseFloat(flags["requests"] ?? "10"),
    seconds: seconds(flags["duration"] ?? "30"),
    subjectPrefix: flags["subject"] ?? "isthmus.bench",
    inboxPrefix: flags["inbox-prefix"] ?? "_INBOX",
    timeoutMillis: 1000 * seconds(flags["timeout"] ?? "5"),
  };
}

const count = (value: number): string => Math.round(value).toLocaleString("en-US");

function loadText({ sizeBytes, rate, subjectCount, requestPercent, seconds }: Workload): string {
  const pace = rate === null ? "maximum throughput" : `${count(rate)} messages/s`;
  return `${pace} for ${seconds} s: ${count(sizeBytes)} B on ${count(subjectCount)} subjects, ${requestPercent} % requests`;
}

function problemsOf({ load, messages, responses, limitedBy }: Result): string[] {
  const problems = Object.entries({ messages, responses }).flatMap(([name, counts]) =>
    (["lost", "duplicated", "reordered"] as const)
      .filter((fault) => counts[fault] > 0)
      .map((fault) => `${count(counts[fault])} ${name} ${fault}`),
  );
  return load.rate === null || limitedBy === null ? problems : [...problems, "rate not reached"];
}

function report(result: Result, problems: readonly string[]): string {
  const { messages, responses, limitedBy } = result;
  const rows = (cells: (counts: Counts) => string[], names: readonly [string, string]): string[][] =>
    [messages, responses].flatMap((counts, at) =>
      counts.sent === 0 ? [] : [[names[at]!, ...cells(counts)]],
    );
  const counted = rows(
    (c) => [c.sent, c.received, c.lost, c.duplicated, c.reordered].map(count),
    ["messages", "responses"],
  );
  const delays = rows(
    (c) => Object.values(c.delayMillis ?? {}).map((millis) => millis.toFixed(2)),
    ["one way", "round trip"],
  );
  const limits = {
    generator:
      `The load generator is the limit (${count(100 * result.generatorCpu)} % of a core), not the deployment.\n` +
      "Run several instances of isthmus bench at once, on free cores or other machines, and add their rates.",
    deployment: "The deployment is the limit. The delays include the time in its queues.",
  };
  return [
    `\n${count(result.messagesPerSecond)} messages/s, ${result.megabytesPerSecond.toFixed(2)} MB/s\n`,
    ...table([["", "expected", "received", "lost", "duplicated", "reordered"], ...counted], 1),
    "",
    ...table([["delay in ms", "p50", "p90", "p99", "p99.9", "max"], ...delays], 1),
    "",
    ...(limitedBy === null ? [] : [limits[limitedBy]]),
    problems.length === 0 ? "OK: each message arrived once and in order." : `FAILED: ${problems.join(", ")}.`,
  ].join("\n");
}
