// The metric of the list of problems.

import type { Core } from "../../server/core.ts";
import { REMEDIES } from "../problems/kinds.ts";
import { problemsOf } from "../problems/problems.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf } from "./text.ts";

/** Each kind has a series, also at 0. /healthz names the accounts. */
export function scrapeProblems(scrape: MetricsWriter, core: Core): void {
  const byKind = Map.groupBy(problemsOf(core), ({ kind }) => kind);
  for (const kind of Object.keys(REMEDIES))
    scrape.add("isthmus_problems", labelsOf({ kind }), byKind.get(kind)?.length ?? 0);
}
