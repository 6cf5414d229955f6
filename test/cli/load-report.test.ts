// What the report of a load test says about gaps, limits and interruptions, as text and as a page.

import { expect, test } from "bun:test";
import { problemsOf, reportHtml, reportText } from "../../src/cli/load/render.ts";
import type { LoadReport, LoadStep, SweepResult } from "../../src/cli/load/report.ts";

const COUNTS = {
  sent: 5000,
  received: 5000,
  lost: 0,
  duplicated: 0,
  reordered: 0,
  delayMillis: { p50: 2, p90: 3, p99: 4, p999: 5, max: 6 },
};
const BOX = { url: "http://gw-1:8222", name: "gw-1", version: "isthmus 0.10.0", missedSamples: 0 };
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
    held: true,
    failure: null,
    interrupted: false,
    limitedBy: null,
    processCount: 1,
    generatorCpu: 0.1,
    generatorPauseMillis: 0,
    messageGap: { millis: 50, atSeconds: 1, isUnfinished: false },
    responseGap: { millis: 1100, atSeconds: 2, isUnfinished: false },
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
    version: "0.10.0",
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
    interrupted: steps.some(({ interrupted }) => interrupted),
    problems: [],
    ...more,
  };
}

function sweep(steps: readonly LoadStep[], highestRate: number, endedBy: SweepResult["endedBy"]): LoadReport {
  return report(steps, { sweep: { budgetMillis: 100, highestRate, endedBy } });
}

/** The part of the page before its head. */
const summaryOf = (whole: LoadReport): string => reportHtml(whole).split("isthmus bench 0.10.0")[0]!;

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
  expect(text).toContain("gap between responses began after 2.0 s, and lasted 1,100 ms.");
  const responses = { ...COUNTS, sent: 0, received: 0, delayMillis: null };
  expect(reportText(report([step(1000, { responses })]))).not.toContain("responses");
});

test.each(["max-duration", "interrupt", "generator"] as const)(
  "a sweep that ends by %s names the limit",
  (by) => {
    const text = reportText(
      sweep([step(1000), step(2000, BUSY), step(2000, BUSY), step(1500, BUSY)], 1000, by),
    );
    expect(text).toContain("The lowest rate that failed is 1,500 messages/s.\nThis machine is the limit");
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

test("the page opens with the servers' usage at the highest rate that held", () => {
  const summary = summaryOf(sweep([step(1000), step(2000), step(4000, BUSY)], 2000, "generator"));
  expect(summary).toContain("<td>gw-1 (isthmus 0.10.0)</td><td>20%</td><td>100</td><td>20.0</td>");
  expect(summary).not.toMatch(/<td>[14]0%|longest gap/);
});

test.each<Partial<LoadStep>>([
  { reconnects: [{ end: "from", server: "gw-2", atSeconds: 2 }] },
  { responses: { ...COUNTS, received: 4890, lost: 110 } },
])("the page opens with the gaps after a reconnect or a loss (%#)", (outage) => {
  expect(summaryOf(report([step(1000, outage)]))).toMatch(/lasted 50 ms.*\n.*lasted 1,100 ms/);
});

test("the chart leaves out spoiled steps, and says that its axis is logarithmic", () => {
  const steps = [
    step(1000),
    step(2000, { ...BUSY, limitedBy: "deployment" }),
    step(1500, BUSY),
    step(1250, { ...BUSY, limitedBy: "generator" }),
  ];
  const page = reportHtml(sweep(steps, 1000, "generator"));
  expect(/<polyline points="([^"]*)"/.exec(page)![1]!.split(" ")).toHaveLength(2);
  expect(page).toContain("logarithmic");
  expect(page).toContain("are not plotted");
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
