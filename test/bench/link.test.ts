// Counts of what arrived over a link, and the outputs of its report.

import { expect, test } from "bun:test";
import { text } from "../../bench/link/link.ts";
import { docsText } from "../../bench/report/docs.ts";
import { ratio, reportOf, wholeOf } from "./reports.ts";

test("a suite of its own has a page with its command, and its figures below their situation", () => {
  const report = reportOf("link", [ratio("urgent: age p50", 2)], {
    bounds: [{ name: "urgent: age p50", unit: "s", value: 1, most: 0.4 }],
  });
  const page = docsText(wholeOf([report]), ["link"]);
  expect(page).toContain("Written by `bun run bench link --write-docs`");
  expect(text(report)).toMatch(/urgent messages twice a second\n +age p50 +2\.00 +1\.00 +µs +≤ 0\.400/);
});
