// The Prometheus text format is valid with any names and texts.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { printable, printableLines } from "../../src/lib/printable.ts";
import { labelsOf, MetricsText, NO_LABELS, withLabels } from "../../src/monitoring/metrics/text.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { readPrometheus } from "./prometheus.ts";

const textOf = (text: MetricsText<string>): string => new TextDecoder().decode(runAtOnce(text.bytes()));

/** Texts that may break a line, a label or the parser. */
const hostile = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.string({
    unit: fc.constantFrom("\\", '"', "\n", "n", "{", "}", ",", "=", " ", "#", "\r", "\0", "é", "🦊"),
  }),
);

test("labels with any text are read back as logs show them", async () => {
  await fc.assert(
    fc.property(hostile, hostile, hostile, (a, b, help) => {
      const text = new MetricsText({ m_total: { type: "counter", help } });
      text.add("m_total", withLabels(labelsOf({ a }), { b }), 1);
      const family = readPrometheus(textOf(text)).get("m_total");
      expect(family).toEqual({
        type: "counter",
        help: printableLines(help),
        samples: [{ name: "m_total", labels: { a: printable(a), b: printable(b) }, value: 1 }],
      });
    }),
  );
});

test("any number is read back unchanged", async () => {
  await fc.assert(
    fc.property(fc.double(), (value) => {
      const text = new MetricsText({ m: { type: "gauge", help: "h" } });
      text.add("m", NO_LABELS, value);
      const read = readPrometheus(textOf(text)).get("m")?.samples[0]?.value;
      expect(read).toBe(value === 0 ? 0 : value); // A scraper reads -0 as 0.
    }),
  );
});

test("samples are grouped by family, in whatever order they were added", () => {
  const text = new MetricsText<string>({ a: { type: "gauge", help: "a" }, b: { type: "gauge", help: "b" } });
  for (const at of ["1", "2"]) for (const name of ["b", "a"]) text.add(name, labelsOf({ at }), Number(at));
  expect(textOf(text)).toBe(
    '# HELP a a\n# TYPE a gauge\na{at="1"} 1\na{at="2"} 2\n' +
      '# HELP b b\n# TYPE b gauge\nb{at="1"} 1\nb{at="2"} 2\n',
  );
});

test("the parser of these tests rejects invalid input", () => {
  const head = "# HELP m h\n# TYPE m gauge\n";
  const bad = [
    "m 1\n",
    `${head}m 1`,
    `${head}m{a="1",a="2"} 1\n`,
    `${head}m{a="1"} 1\nm{a="1"} 2\n`,
    `${head}m{a="\\x"} 1\n`,
    `${head}m{a="x} 1\n`,
    `${head}m{} 1\n`,
    `${head}m  1\n`,
    `${head}m 1 \n`,
    `${head}m one\n`,
    `${head}n 1\n`,
    `${head}${head}`,
    "# HELP m h\nm 1\n",
    "# TYPE m gauge\nm 1\n",
    `${head}\nm 1\n`,
    `${head}# a comment\n`,
  ];
  for (const text of bad) expect(() => readPrometheus(text)).toThrow();
  expect(readPrometheus(`${head}m{a="1"} +Inf\n`).get("m")?.samples[0]?.value).toBe(Number.POSITIVE_INFINITY);
});
