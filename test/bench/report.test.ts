// The outputs of a report: the answers as text, the plots and the page.

import { expect, test } from "bun:test";
import { type Ratio, ratioOf, ratiosTable } from "../../bench/lib/ratios.ts";
import type { AnsweredQuestion, Report, Series, WholeReport } from "../../bench/lib/report.ts";
import { tablesOf } from "../../bench/report/answers.ts";
import { chartsOf } from "../../bench/report/charts.ts";
import { pageOf } from "../../bench/report/page.ts";
import { ratioChart } from "../../bench/report/ratio-chart.ts";
import { answersText } from "../../bench/report/text.ts";
import { lineChart } from "../../src/cli/load/chart.ts";

/** A row in which a lower figure is better. `range` has the lowest and highest ratio of the rounds. */
function rowOf(nats: number | null, isthmus: number, ...range: number[]): Ratio {
  const row = ratioOf("CPU time", "µs", "lower", nats, isthmus);
  return range.length === 0 ? row : { ...row, ratios: { min: range[0]!, max: range[1]! } };
}

function answerOf(...rows: Ratio[]): AnsweredQuestion {
  return { question: "How fast?", setup: "One server.", rows };
}

function wholeOf(report: Partial<Report>, more: Partial<WholeReport> = {}): WholeReport {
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
    busyCores: 0,
    seconds: 5,
    isQuick: false,
    isInterrupted: false,
    suites: [{ suite: "made up", text: "", figures: null, failures: [], ...report }],
    ...more,
  };
}

const EVIL = `</script><img src=x onerror="a&b">`;

function line(name: string, points: [number, number][], xUnit = "s"): Series {
  return { name, system: "isthmus", unit: "µs", xUnit, points };
}

const charted = (...series: Series[]) => chartsOf(wholeOf({ series }).suites[0]!);

test("a page has only escaped names and no script, and loads nothing from other places", () => {
  const series = [line(`${EVIL}: ${EVIL}`, [[1, 2]])];
  const answer = {
    question: EVIL,
    setup: EVIL,
    rows: [{ ...rowOf(2, 1), name: EVIL, unit: EVIL }],
    notes: [EVIL],
  };
  const page = pageOf(wholeOf({ text: EVIL, answer, series, failures: [EVIL] }));
  expect(page).not.toMatch(/<\/?(?:script|img|link)/);
});

test("a page has the chart of ratios, then each answer with its plots, and then all figures", () => {
  const report = wholeOf({
    text: "all",
    answer: answerOf(rowOf(2, 1)),
    series: [line("Delay: a", [[1, 2]])],
  });
  expect(pageOf(report)).toMatch(/Isthmus is worse.*<h2>How fast\?.*<table>.*<polyline.*<pre>all</s);
});

test("a system has the same color in every plot, and its further lines are dashed", () => {
  const of = (name: string, system: Series["system"]) => ({ ...line(name, [[1, 1]]), system });
  const [first, second] = charted(
    ...[of("A: 1", "isthmus"), of("A: 2", "nats"), of("A: 3", "gateways")],
    ...[of("B: 1", "nats"), of("B: 2", "isthmus"), of("B: 3", "isthmus")],
  );
  const [isthmus, nats, gateways] = first!.lines.map(({ color }) => color);
  expect(new Set([isthmus, nats, gateways]).size).toBe(3);
  expect(second!.lines.map(({ color }) => color)).toEqual([nats, isthmus, isthmus]);
  expect(second!.lines.map(({ dashes }) => dashes === "none")).toEqual([true, true, false]);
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

const OUT_OF = { outOf: { nats: 98, isthmus: 1_098 } };

test.each<[string, string, string, Ratio]>([
  ["2.1× better (1.8–2.4)", "21.3 µs", "10.0 µs", rowOf(21.3, 10, 1.81, 2.44)],
  ["1.4× worse (1.2–1.7)", "10.0 µs", "14.0 µs", rowOf(10, 14, 1 / 1.7, 1 / 1.2)],
  ["no clear difference (1.3× worse to 1.5× better)", "12.0 µs", "10.0 µs", rowOf(12, 10, 1 / 1.3, 1.5)],
  ["2.0× worse (1.0–4.0)", "10.0 µs", "20.0 µs", rowOf(10, 20, 1 / 4, 1.02)],
  ["no clear difference", "102 µs", "100 µs", rowOf(102, 100)],
  ["1,200× better", "12,300 µs", "10.0 µs", rowOf(12_345, 10)],
  ["3.0× worse", "300/s", "100/s", ratioOf("Rate", "/s", "higher", 300, 100)],
  ["better", "50 of 98", "0 of 1,098", { ...rowOf(50, 0), ...OUT_OF }],
  ["worse", "0 of 98", "3 of 1,098", { ...rowOf(0, 3), ...OUT_OF }],
  ["the same", "0 of 98", "0 of 1,098", { ...rowOf(0, 0), ...OUT_OF }],
  ["not compared", "20.0 µs", "10.0 µs", { ...rowOf(20, 10), ratio: null, isInconclusive: true } as const],
  [
    "2.0× better",
    "20.0 µs (4 ms)",
    "10.0 µs (5 ms)",
    { ...rowOf(20, 10), beside: { nats: "4 ms", isthmus: "5 ms" } },
  ],
  ["not compared", "–", "10.0 µs", rowOf(null, 10)],
])("a row says %p for %p against %p", (verdict, baseline, isthmus, row) => {
  expect(tablesOf(answerOf(row))[0]![1]).toEqual([row.name, baseline, isthmus, verdict]);
  expect(ratioChart([answerOf(row)])).not.toMatch(/NaN|Infinity/);
});

test("a ratio is the quotient of the two figures as they are shown, whatever the rounds' ratios are", () => {
  // The rounds' ratios are 3.7, 2.6 and 4.0.
  const rate = ratioOf("Rate", "/s", "higher", [50_000, 80_900, 71_040], [185_000, 210_340, 284_160]);
  // Before rounding, the quotient is 8.5.
  const cpu = ratioOf("CPU", "µs", "lower", 1.054, 0.124);
  expect(tablesOf(answerOf(rate, cpu))[0]!.slice(1)).toEqual([
    ["Rate", "71,000/s", "210,000/s", "3.0× better (2.6–4.0)"],
    ["CPU", "1.05 µs", "0.12 µs", "8.8× better"],
  ]);
  expect(ratiosTable([rate], true)).toContain("| 71,000 | 210,000 | /s | 2.96× | 2.60–4.00 |");
});

test("each baseline has a table whose head names it, also in Markdown", () => {
  const report = wholeOf({ answer: answerOf(rowOf(2, 1), { ...rowOf(1, 3), baseline: "gateways" }) });
  const lines = answersText(report, true).split("\n");
  expect(lines.filter((one) => /^(#|\| \w)/.test(one))).toEqual([
    "### How fast?",
    "| Measurement | nats-server | Isthmus | Verdict on Isthmus |",
    "| CPU time | 2.00 µs | 1.00 µs | 2.0× better |",
    "| Measurement | plain gateways | Isthmus | Verdict on Isthmus |",
    "| CPU time | 1.00 µs | 3.00 µs | 3.0× worse |",
  ]);
});

test("long names and verdicts are wrapped to 110 columns, and lose no word", () => {
  const long = "word ".repeat(50);
  const answer = { ...answerOf({ ...rowOf(1e7, 1e7, 0.01, 100), name: long }), setup: long, notes: [long] };
  const text = answersText(wholeOf({ answer }), false);
  expect(text.split("\n").filter(({ length }) => length > 110)).toEqual([]);
  expect(text.match(/word/g)).toHaveLength(150);
  expect(text).toContain("(100× worse to 100× better)");
});

test("the bar of a better figure points right, and that of an equally worse one is as long and points left", () => {
  const svg = ratioChart([answerOf(rowOf(2, 1), rowOf(1, 2), rowOf(4, 1))]);
  const bars = [...svg.matchAll(/d="M(\d+) \S+H(\d+)l/g)].map(([, from, to]) => Number(to) - Number(from));
  expect(bars[0]).toBeGreaterThan(0);
  expect(bars[1]).toBe(-bars[0]!);
  expect(bars[2]! / bars[0]!).toBeCloseTo(2, 1);
});

const OUTPUTS = [(report: WholeReport) => answersText(report, false), pageOf];

test("the text and the page name what was left out, busy cores and an interruption", () => {
  const leftOut = [{ what: "outages", why: "they need root" }];
  for (const output of OUTPUTS) {
    expect(output(wholeOf({}, { busyCores: 0.1 }))).not.toMatch(/WARNING|INTERRUPTED/);
    expect(output(wholeOf({}, { busyCores: 0.8 }))).toContain("WARNING: other programs used 0.8 of 2 cores");
    expect(output(wholeOf({}, { isInterrupted: true }))).toContain("INTERRUPTED");
    expect(output(wholeOf({ leftOut }))).toMatch(/LEFT OUT, because they need root.*\n.*outages/);
  }
});

test("a full run lists each unfinished warm-up, and a quick run has one sentence about all of them", () => {
  const unsettled = ["events: 12 % after 10 s", "requests: 9 % after 10 s"];
  for (const output of OUTPUTS) {
    expect(output(wholeOf({ unsettled }))).toMatch(/JIT compiler was not quiet.*\n.*events: 12 % after 10 s/);
    const quick = output(wholeOf({ unsettled }, { isQuick: true }));
    expect(quick.match(/JIT compiler was still at work/g)).toHaveLength(1);
    expect(quick).not.toMatch(/WARNING|12 %/);
  }
});
