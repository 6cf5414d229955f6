// The metrics of problems and notices.

import type { RegionProblem } from "../../monitoring-api/shapes/statusz.ts";
import { problemsOfRegions, reportsByRegion } from "../../status/problems/all-regions.ts";
import { isKnownKind } from "../../status/problems/kinds.ts";
import type { ProblemSource } from "../../status/problems/problems.ts";
import { problemsOfServer } from "../../status/problems/problems.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf } from "./text.ts";

/**
 * Peers cannot create arbitrary labels here: a region's name comes from its connection, not from its report,
 * and all unknown kinds become "other".
 */
export function scrapeProblems(scrape: MetricsWriter, source: ProblemSource): void {
  const reports = reportsByRegion(source.core, problemsOfServer(source));
  const { problems, notices = [] } = problemsOfRegions(source.core, reports, source.lasting);
  const labels = ({ region, kind }: RegionProblem) => ({ region, kind: isKnownKind(kind) ? kind : "other" });
  const bySeverity = Map.groupBy(problems, (each) =>
    labelsOf({ ...labels(each), severity: each.critical ? "critical" : "warning" }),
  );
  for (const [series, { length }] of bySeverity) scrape.add("isthmus_problems", series, length);
  for (const [series, { length }] of Map.groupBy(notices, (each) => labelsOf(labels(each))))
    scrape.add("isthmus_notices", series, length);
}
