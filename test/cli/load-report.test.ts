// What the report of a load test says about its verdict, gaps and interruptions, as text and as a page.

import { expect, test } from "bun:test";
import { reportHtml } from "../../src/cli/load/page.ts";
import { problemsOf, reportText } from "../../src/cli/load/render.ts";
import type { LoadReport, LoadStep, SweepResult } from "../../src/cli/load/report.ts";
import { verdictOf } from "../../src/cli/load/verdict.ts";

const COUNTS = {
  sent: 5000,
  received: 5000,
  lost: 0,
  duplicated: 0,
  reordered: 0,
  delayMillis: { p50: 2, p90: 3, p99: 4, p999: 5, max: 6 },
};
const BOX = { url: "http://gw-1:8222", name: "gw-1", version: "isthmus 0.11.0", missedSamples: 0 };
const BUSY = { held: false, failure: "latency", limitedBy: "machine" } as const;
const OUTAGE = { millis: 7475, atSeconds: 2.5, isUnfinished: true };

/** A step that holds. The box uses 1% of a core and 1 MiB for each 100 messages per second. */
function step(rate: number, more: Partial<LoadStep> = {}): LoadStep {
  return {
    rate,
    seconds: 5,
    messagesPerSecond: rate,
    megabytesPerSecond: 1,
    messages: COUNTS,
    responses: COUNTS,
    queueMillis: 0,
    held: true,
    failure: null,
    interrupted: false,
    limitedBy: null,
    processCount: 1,
    generatorCpu: 0.1,
    generatorPauseMillis: 0,
    messageGap: { millis: 50, atSeconds: 1, isUnfinished: false },
    responseGap: { millis: 900, atSeconds: 2, isUnfinished: false },
    reconnects: [],
    timeline: [{ received: 5000, delayMillis: 6 }],
    servers: [{ ...BOX, cpu: rate / 10_000, cpuMicrosPerMessage: 100, memoryBytes: (rate / 100) * 2 ** 20 }],
    ...more,
  };
}

function report(steps: readonly LoadStep[], more: Partial<LoadReport> = {}): LoadReport {
  const end = { url: "nats://gw-1:4222", name: "gw-1", version: "2.15.4" };
  return {
    date: "2026-01-02T03:04:05.000Z",
    version: "0.11.0",
    machine: { cpuModel: "Example CPU", coreCount: 8 },
    from: end,
    to: end,
    load: {
      sizeBytes: 512,
      rate: 1000,
      subjectCount: 100,
      requestPercent: 10,
      seconds: 5,
      budgetMillis: 100,
      subjectPrefix: "load",
      inboxPrefix: "_INBOX",
      timeoutMillis: 5000,
    },
    steps,
    sweep: null,
    verdict: verdictOf(steps, more.sweep ?? null),
    interrupted: steps.some(({ interrupted }) => interrupted),
    problems: [],
    ...more,
  };
}

function sweep(
  steps: readonly LoadStep[],
  highestRate: number | null,
  endedBy: SweepResult["endedBy"],
): LoadReport {
  return report(steps, { sweep: { budgetMillis: 100, highestRate, endedBy } });
}

/** A step with these latencies in milliseconds. The budget is 250 ms. */
function timed(rate: number, p50: number, p99: number, more: Partial<LoadStep> = {}): LoadStep {
  return step(rate, {
    messages: { ...COUNTS, delayMillis: { p50, p90: p50, p99, p999: p99, max: p99 } },
    timeline: [2, p99].map((delayMillis) => ({ received: 2500, delayMillis })),
    held: p99 <= 250,
    failure: p99 <= 250 ? null : "latency",
    servers: [{ ...BOX, cpu: 0.18, cpuMicrosPerMessage: 14, memoryBytes: 1 << 26 }],
    ...more,
  });
}

const stalled = (rate: number): LoadStep => timed(rate, 1.9, 310);
const queued = (rate: number): LoadStep => timed(rate, 300, 590, { queueMillis: 290 });
const lossy = (rate: number): LoadStep => step(rate, { held: false, failure: "loss" });
const twice = (make: (rate: number) => LoadStep, ...rates: number[]) =>
  rates.flatMap((rate) => [make(rate), make(rate)]);

/** The first steps of a sweep on a shared machine, whose p99 latency does not follow the rate. */
const NOISY = [timed(1000, 1.6, 30), timed(4000, 1.7, 246), timed(8000, 1.8, 52), timed(12_000, 1.8, 180)];

/** The part of the page before its first chart. */
const summaryOf = (whole: LoadReport): string => reportHtml(whole).split("<svg")[0]!;

test("stalls with a flat median are inconclusive, however often they recur", () => {
  const text = reportText(sweep([...NOISY, ...twice(stalled, 16_000, 14_000, 13_000)], 12_000, "latency"));
  expect(text).toContain("The result is inconclusive.");
  expect(text).toContain("is 12,000 messages/s, but the deployment may carry more.");
  expect(text).toContain("At 13,000 messages/s, the p99 latency was 310 ms, but no queue built up");
  expect(text).toContain("gw-1, used 18% of a core");
  expect(text).not.toContain("is the limit");
});

test("a queue that builds up twice makes the deployment the limit", () => {
  const text = reportText(sweep([...NOISY, ...twice(queued, 13_000)], 12_000, "latency"));
  expect(text).toContain("The deployment is the limit.");
  expect(text).toContain("a queue built up: it added at least 290 ms");
  expect(text).not.toMatch(/inconclusive|may carry more/);
});

test.each<[string, LoadStep[], string, string]>([
  ["a loss in two attempts", twice(lossy, 24_000), "deployment", "loss"],
  ["a loss in one attempt", [lossy(24_000), step(24_000)], "inconclusive", "unconfirmed"],
  ["a queue in one attempt", [queued(13_000)], "inconclusive", "unconfirmed"],
  ["a queue and then a stall", [queued(13_000), stalled(13_000)], "inconclusive", "no-queue"],
  ["one queue at each of two rates", [queued(14_000), queued(13_000)], "inconclusive", "unconfirmed"],
  ["stalls just below a queue", [...twice(queued, 14_000), ...twice(stalled, 13_000)], "deployment", "queue"],
  [
    "stalls far below a queue",
    [...twice(queued, 24_000), ...twice(stalled, 13_000)],
    "inconclusive",
    "no-queue",
  ],
  [
    "long stalls that raise the median a little",
    twice((rate) => timed(rate, 40, 900, { queueMillis: 30 }), 13_000),
    "inconclusive",
    "no-queue",
  ],
  [
    "a queue in the generator",
    twice((rate) => ({ ...queued(rate), limitedBy: "generator" }), 13_000),
    "inconclusive",
    "generator",
  ],
  [
    "a loss during an outage",
    twice((rate) => ({ ...lossy(rate), messageGap: OUTAGE }), 13_000),
    "inconclusive",
    "outage",
  ],
  [
    "a loss while no responses returned",
    twice((rate) => ({ ...lossy(rate), responseGap: OUTAGE }), 13_000),
    "inconclusive",
    "outage",
  ],
  [
    "stalls that delay most messages",
    twice((rate) => timed(rate, 300, 800), 13_000),
    "inconclusive",
    "no-queue",
  ],
  ["no failure before the time limit", [], "inconclusive", "unfinished"],
])("the verdict of a sweep with %s", (_, failed, result, reason) => {
  expect<object>(sweep([...NOISY, ...failed], 12_000, "max-duration").verdict).toMatchObject({
    result,
    reason,
  });
});

test("a failure that the next attempts outvoted is not a limit", () => {
  const steps = [queued(1000), step(1000), step(1000), step(2000)];
  expect(sweep(steps, 2000, "max-rate").verdict.result).toBe("passed");
});

test("a path that is slower than the budget is not taken for a lack of capacity", () => {
  const far = (rate: number) => timed(rate, 301, 303, { timeline: [{ received: 5000, delayMillis: 302 }] });
  expect(reportText(sweep(twice(far, 1000), null, "latency"))).toMatch(
    /inconclusive.*slower than the budget/s,
  );
});

test("a path that is sometimes fast is not called slower than the budget", () => {
  const cold = (rate: number) => timed(rate, 593, 1765);
  expect(reportText(sweep(twice(cold, 1000), null, "latency"))).toContain("This points to brief stalls");
});

test.each<[string, LoadStep, string]>([
  ["holds", step(1000), "passed"],
  ["builds up a queue", queued(1000), "deployment"],
  ["stalls", stalled(1000), "inconclusive"],
  ["never fails over", { ...lossy(1000), messageGap: OUTAGE }, "faults"],
  [
    "queues during a reconnect",
    { ...queued(1000), reconnects: [{ end: "to", server: "gw-2", atSeconds: 2 }] },
    "inconclusive",
  ],
  ["fills its window at maximum throughput", step(1000, { rate: null }), "deployment"],
  ["has too small a window", step(1000, { rate: null, limitedBy: "window" }), "inconclusive"],
])("the verdict of a single step that %s", (_, only, result) => {
  expect<string>(report([only]).verdict.result).toBe(result);
});

test("the head names the generator's machine and the announced version, and counts subjects by process", () => {
  const text = reportText(report([step(1000, { processCount: 2 })]));
  expect(text).toContain("Generator: Example CPU, 8 cores");
  expect(text).toContain("gw-1, which announces protocol version 2.15.4");
  expect(text).toContain("for 5 s, 512 B on 100 subjects for each process");
  expect(text).toEndWith("OK: each message arrived once and in order.");
});

test("an unfinished gap is a lower bound, and responses have their own gap if there are requests", () => {
  const text = reportText(report([step(1000, { messageGap: OUTAGE })]));
  expect(text).toContain(
    "after 2.5 s, and lasted at least 7,475 ms; traffic had not resumed when the test ended.",
  );
  expect(text).toContain("gap between responses began after 2.0 s, and lasted 900 ms.");
  const responses = { ...COUNTS, sent: 0, received: 0, delayMillis: null };
  expect(reportText(report([step(1000, { responses })]))).not.toContain("responses");
});

test.each(["max-duration", "interrupt", "generator"] as const)(
  "a sweep that ends by %s names the limit",
  (by) => {
    const text = reportText(
      sweep([step(1000), step(2000, BUSY), step(2000, BUSY), step(1500, BUSY)], 1000, by),
    );
    expect(text).toContain("At 1,500 messages/s, this machine is the limit");
    expect(text).toMatch(/within budget\n.*machine too busy\n.*machine too busy \(attempt 2\)\n.*too busy\n/);
  },
);

test("an interrupted test ends by saying so, and does not claim its planned duration", () => {
  const cut = { held: false, interrupted: true, seconds: 3.2, messageGap: OUTAGE };
  const fixed = reportText(report([step(1000, cut)]));
  expect(fixed).toContain("Load: 1,000 messages/s until it was interrupted after 3.2 s,");
  expect(fixed).toMatch(/\nINTERRUPTED: a signal .*$/);
  const swept = reportText(sweep([step(1000), step(2000, cut)], 1000, "max-duration"));
  expect(swept).toContain("traffic had not resumed");
  expect(swept).toMatch(/\nINTERRUPTED: --max-duration .*$/);
  expect(fixed + swept).not.toContain("OK");
});

test("the page opens with the verdict and the headroom at the highest rate that held", () => {
  const held = [step(1000), step(2000)];
  const summary = summaryOf(sweep([...held, ...twice(queued, 2250)], 2000, "latency"));
  expect(summary).toMatch(/The deployment is the limit.*>2,000<.*Headroom.*>2×<.*4% of the 100 ms.*>20%</s);
  expect(summary).not.toMatch(/<table|Longest gap/);
  expect(summaryOf(sweep([...held, ...twice(stalled, 2250)], 2000, "latency"))).toMatch(
    /inconclusive.*>≥ 2×</s,
  );
});

test.each([
  ["a loss", lossy, "loss"],
  ["Ctrl-C", queued, "interrupt"],
] as const)("the headroom is a lower bound if %s ends the sweep before it bisects", (_, failed, endedBy) => {
  const summary = summaryOf(sweep([step(1000), step(2000), ...twice(failed, 4000)], 2000, endedBy));
  expect(summary).toMatch(/The deployment is the limit.*may carry more.*At 4,000 .*>≥ 2×</s);
});

test("the page has each table once, also if the highest rate held twice", () => {
  const page = reportHtml(sweep([step(1000), stalled(2000), step(2000), step(2000)], 2000, "max-rate"));
  const heads = page.match(/<tr><th>.*/g)!;
  expect(heads).toHaveLength(4);
  expect(new Set(heads).size).toBe(4);
  expect(page).not.toMatch(/<pre|<br/);
});

test("the page escapes the names that servers announce", () => {
  const servers = [{ ...BOX, name: "<i>", cpu: 1, cpuMicrosPerMessage: 1, memoryBytes: 1 }];
  const from = { url: "nats://gw-1:4222", name: "<i>", version: "<i>" };
  expect(reportHtml(report([{ ...queued(1000), servers }], { from }))).not.toContain("<i>");
});

test.each<Partial<LoadStep>>([
  { reconnects: [{ end: "from", server: "gw-2", atSeconds: 2 }] },
  { responses: { ...COUNTS, received: 4890, lost: 110 } },
])("the page opens with the longest gap after a reconnect or a loss (%#)", (outage) => {
  expect(summaryOf(report([step(1000, outage)]))).toMatch(/Longest gap.*>0\.9 s</);
});

test("the chart leaves out spoiled and interrupted steps, and says that its axis is logarithmic", () => {
  const steps = [
    step(1000),
    step(2000, { ...BUSY, limitedBy: null }),
    step(1500, BUSY),
    step(1250, { ...BUSY, limitedBy: "generator" }),
    step(1125, { held: false, interrupted: true }),
  ];
  const page = reportHtml(sweep(steps, 1000, "generator"));
  expect(/<polyline points="([^"]*)"/.exec(page)![1]!.split(" ")).toHaveLength(2);
  expect(page).toContain("logarithmic");
  expect(page).toContain("say nothing about the deployment");
});

test("the labels of the chart's axes have no trailing zeros", () => {
  const page = reportHtml(sweep([step(50), step(100)], 100, "max-rate"));
  const labels = [...page.matchAll(/>([\d.,]+)<\/text>/g)].map(([, label]) => label);
  expect(labels).toEqual(["1", "10", "100", "0", "20", "40", "60", "80", "100"]);
});

test("a missing CPU figure has its reason", () => {
  const servers = [{ ...BOX, cpu: null, cpuMicrosPerMessage: null, memoryBytes: 1 << 20 }];
  expect(reportText(report([step(1000, { servers })]))).toContain("Sampling begins 2 s into a step.");
  expect(reportText(report([step(1000)]))).not.toContain("Sampling");
});

test("a sweep that is interrupted in its first step does not say that the rate failed", () => {
  const sweep = { budgetMillis: 100, highestRate: null, endedBy: "interrupt" } as const;
  expect(problemsOf([step(1000, { held: false, interrupted: true })], sweep)).toEqual(["no step completed"]);
});
