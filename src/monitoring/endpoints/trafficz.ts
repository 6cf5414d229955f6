// /trafficz shows the subjects that crossed between this server and the other regions.

import { DIRECTIONS, PERIODS, TRAFFIC_SORTS, type Trafficz, VERDICTS } from "../api/shapes/trafficz.ts";
import { declared, type Option, type OptionValue, parsed, text, uint } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import { head } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { MonitorSource } from "../query/source.ts";
import { trafficOf } from "../status/traffic/report.ts";

const DEFAULT_ROWS = 1_024;

export const TRAFFIC_FILTERS = {
  period: oneOf("period", PERIODS, "minute"),
  region: text("region"),
  direction: oneOf("direction", DIRECTIONS, ""),
  account: text("account"),
  verdict: oneOf("verdict", VERDICTS, ""),
  sort: oneOf("sort", TRAFFIC_SORTS, "bytes"),
  limit: parsed(uint("limit"), (limit) => limit || DEFAULT_ROWS),
};

export const TRAFFICZ_OPTIONS = declared(TRAFFIC_FILTERS);

function oneOf<Value extends string, const Absent extends string>(
  name: string,
  values: readonly Value[],
  absent: Absent,
): Option<Value | Absent> {
  return parsed(text(name), (given) => {
    const value = given === "" ? absent : values.find((each) => each === given);
    if (value !== undefined) return value;
    throw new QueryError(`Invalid ${name} ${JSON.stringify(given)}: use one of ${values.join(", ")}`);
  });
}

export function* trafficz(
  source: MonitorSource,
  query: OptionValue<typeof TRAFFICZ_OPTIONS>,
): Sliced<Trafficz> {
  return { ...head(source), ...(yield* trafficOf(source.core, source.history.subjects, query)) };
}
