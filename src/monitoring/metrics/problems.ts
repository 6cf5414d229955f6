// The metric of the list of problems.

import { problemsOfRegions, reportsByRegion } from "../problems/all-regions.ts";
import { isKnownKind } from "../problems/kinds.ts";
import type { ProblemSource } from "../problems/problems.ts";
import { problemsOfServer } from "../problems/problems.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf } from "./text.ts";

/** Another region cannot make up labels: its name is that of a connection, and unknown kinds are one. */
export function scrapeProblems(scrape: MetricsWriter, source: ProblemSource): void {
  const problems = problemsOfRegions(source.core, reportsByRegion(source.core, problemsOfServer(source)));
  const series = Map.groupBy(problems, ({ region, kind, critical }) =>
    labelsOf({
      region,
      kind: isKnownKind(kind) ? kind : "other",
      severity: critical ? "critical" : "warning",
    }),
  );
  for (const [labels, { length }] of series) scrape.add("isthmus_problems", labels, length);
}
