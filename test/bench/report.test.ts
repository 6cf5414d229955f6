// The outputs of a report: the first screen, plots and a page.

import { expect, test } from "bun:test";
import type { Report, SummaryRow, WholeReport } from "../../bench/lib/report.ts";
import { chartsOf } from "../../bench/report/charts.ts";
import { escaped, scriptJson } from "../../bench/report/escape.ts";
import { alignedOf, pageOf } from "../../bench/report/page.ts";
import { summaryText } from "../../bench/report/summary.ts";
import { lineChart } from "../../src/cli/load/chart.ts";

const ROW: SummaryRow = {
  name: "events",
  hasTls: true,
  perSecond: { isthmus: 2_500_000, nats: 41_000 },
  p99Micros: { isthmus: 1_500, nats: 12_000 },
  cpuMicros: { isthmus: 10, nats: 25 },
  ratio: 2.5,
  ratios: { median: 2.5, min: 1.75, max: 3 },
  isLimited: { isthmus: true, nats: false },
};

function wholeOf(report: Partial<Report>, busyCores = 0): WholeReport {
  return {
    machine: {
      date: "2026-01-02T03:04:05Z",
      cpu: "a CPU",
      cores: 2,
      memoryGib: 24,
      kernel: "Linux",
      bun: "1",
    },
    systems: { nats: "nats-server 2", isthmus: "Isthmus 1" },
    busyCores,
    seconds: 5,
    suites: [{ suite: "made up", text: "", figures: null, failures: [], ...report }],
  };
}

const EVIL = `</script><img src=x onerror="a&b">`;

const line = (name: string, points: [number, number][], xUnit = "s") => ({ name, unit: "µs", xUnit, points });

const charted = (...series: ReturnType<typeof line>[]) => chartsOf(wholeOf({ series }));

test("text is escaped in markup and scripts", () => {
  expect(escaped(EVIL)).toBe("&lt;/script&gt;&lt;img src=x onerror=&quot;a&amp;b&quot;&gt;");
  expect(scriptJson([EVIL])).not.toContain("<");
  expect(JSON.parse(scriptJson([EVIL]))).toEqual([EVIL]);
});

test("a page has only escaped names, and loads nothing from other places", () => {
  const series = [line(`${EVIL}: ${EVIL}`, [[1, 2]])];
  const summary = [{ title: EVIL, baseline: EVIL, rows: [{ ...ROW, name: EVIL, note: EVIL }] }];
  const page = pageOf(wholeOf({ text: EVIL, summary, series, failures: [EVIL] }));
  expect(page).not.toContain(EVIL);
  expect(page.match(/<script/g)?.length).toBe(3);
  expect(page).not.toMatch(/<(?:script|img|link)[^>]* (?:src|href)=/);
});

test("a page has one script, and its charts are valid JSON", () => {
  const series = [line("Memory: east", [[1, 2]])];
  const page = pageOf(wholeOf({ series }));
  const scripts = [...page.matchAll(/<script([^>]*)>([\s\S]*?)<\/script>/g)];
  expect(scripts.map(([, kind]) => kind)).toEqual(["", ' type="application/json" id="charts"', ""]);
  const [chart] = JSON.parse(scripts[1]![2]!) as { title: string; data: number[][] }[];
  expect(chart).toMatchObject({ title: "Memory", data: [[1], [2]] });
  expect(() => new Function(scripts[2]![2]!)).not.toThrow();
});

test("lines with the same title share a plot, and others do not", () => {
  const charts = charted(line("A: one", [[1, 1]]), line("B: one", [[1, 1]]), line("A: two", [[1, 1]]));
  expect(charts.map(({ title, lines }) => [title, lines.map(({ name }) => name)])).toEqual([
    ["A", ["one", "two"]],
    ["B", ["one"]],
  ]);
});

test("a line without a title has its own plot, and one without points has none", () => {
  expect(charted(line("alone", [[1, 1]]), line("empty", [])).map(({ title }) => title)).toEqual(["alone"]);
});

test("percentiles are placed by their number of nines, and sizes by their logarithm", () => {
  const [percentiles] = charted(
    line(
      "L: a",
      [
        [90, 1],
        [99, 1],
        [99.9, 1],
      ],
      "percentile",
    ),
  );
  expect(percentiles!.lines[0]!.points.map(([x]) => Math.round(x * 100) / 100)).toEqual([1, 2, 3]);
  const [sizes] = charted(
    line(
      "T: a",
      [
        [16, 1],
        [1_024, 1],
      ],
      "B",
    ),
  );
  expect(sizes!.lines[0]!.points.map(([x]) => x)).toEqual([4, 10]);
  expect(sizes!.ticks).toEqual([
    [4, "16"],
    [10, "1 Ki"],
  ]);
});

test("values with a large range have a logarithmic scale", () => {
  expect(
    charted(
      line("a", [
        [1, 1],
        [2, 29],
      ]),
    )[0]!.isLog,
  ).toBe(false);
  expect(
    charted(
      line("a", [
        [1, 1],
        [2, 31],
      ]),
    )[0]!.isLog,
  ).toBe(true);
});

test("lines of one plot with different x values share one axis", () => {
  const [chart] = charted(
    line("A: one", [
      [1, 5],
      [3, 6],
    ]),
    line("A: two", [[2, 7]]),
  );
  expect(alignedOf(chart!)).toMatchObject({
    data: [
      [1, 2, 3],
      [5, null, 6],
      [null, 7, null],
    ],
  });
});

/** x and y of the points of each line of an SVG. */
function pointsOf(svg: string): number[][][] {
  return [...svg.matchAll(/points="([^"]*)"/g)].map(([, all]) =>
    all!.split(" ").map((point) => point.split(",").map(Number)),
  );
}

test("a line goes from left to right, and rises with its values", () => {
  const [points] = pointsOf(
    lineChart(
      charted(
        line("A: one", [
          [0, 0],
          [1, 10],
          [2, 20],
        ]),
      )[0]!,
    ),
  );
  const [first, second, third] = points as [number[], number[], number[]];
  expect(second[0]! - first[0]!).toBeCloseTo(third[0]! - second[0]!, 0);
  expect(first[1]! - second[1]!).toBeCloseTo(second[1]! - third[1]!, 0);
  expect(first[1]!).toBeGreaterThan(third[1]!);
});

test("on a logarithmic scale equal factors have equal distances, and zeros are left out", () => {
  const points = [
    [0, 0],
    [1, 1],
    [2, 10],
    [3, 100],
  ] as [number, number][];
  const [drawn] = pointsOf(lineChart(charted(line("A: one", points))[0]!));
  expect(drawn!.length).toBe(3);
  expect(drawn![0]![1]! - drawn![1]![1]!).toBeCloseTo(drawn![1]![1]! - drawn![2]![1]!, 0);
});

test("a plot of one point or of equal values has no infinite coordinates", () => {
  for (const points of [
    [[1, 5]],
    [
      [1, 5],
      [2, 5],
    ],
    [[0, 0]],
  ] as [number, number][][]) {
    expect(lineChart(charted(line("A", points))[0]!)).not.toMatch(/NaN|Infinity/);
  }
});

test("the screen and the page have the same figures, and mark a rate that the load has limited", () => {
  const report = wholeOf({ summary: [{ title: "Path", baseline: null, rows: [ROW] }] });
  const cells = ["events", "yes", "*2.50M", "41.0k", "1.50", "12.0", "10.0", "25.0", "2.50", "1.75–3.00"];
  expect(summaryText(report).replaceAll(/ +/g, " ")).toContain(`Path\n ${cells.join(" ")}\n`);
  expect(pageOf(report)).toContain(cells.map((cell) => `<td>${cell}</td>`).join(""));
});

test("a very low ratio does not run into its range", () => {
  const rows = [{ ...ROW, ratio: 0.08, ratios: { ...ROW.ratios!, min: 0.071, max: 0.092 } }];
  const report = wholeOf({ summary: [{ title: "Path", baseline: null, rows }] });
  expect(summaryText(report)).toContain(" 0.080 0.07–0.09\n");
});

test("a row without TLS says so", () => {
  const report = wholeOf({ summary: [{ title: "Path", baseline: null, rows: [{ ...ROW, hasTls: false }] }] });
  expect(summaryText(report)).toMatch(/ TLS .*\nPath\n +events +no /);
});

test("the screen and the page name the baseline, an unfinished warm-up and what was left out", () => {
  const report = wholeOf({
    summary: [{ title: "Path", baseline: "plain gateways", rows: [ROW] }],
    unsettled: ["events: 12 % after 10 s"],
    leftOut: [{ what: "outages", why: "they need root" }],
  });
  for (const output of [summaryText, pageOf]) {
    expect(output(report)).toContain("Baseline: plain gateways.");
    expect(output(report)).toMatch(/JIT compiler was not quiet.*\n.*events: 12 % after 10 s/);
    expect(output(report)).toMatch(/LEFT OUT, because they need root.*\n.*outages/);
  }
});

test("both warn if other programs were busy", () => {
  for (const output of [summaryText, pageOf]) {
    expect(output(wholeOf({}, 0.1))).not.toContain("WARNING");
    expect(output(wholeOf({}, 0.8))).toContain("WARNING: other programs used 0.8 of 2 cores");
  }
});
