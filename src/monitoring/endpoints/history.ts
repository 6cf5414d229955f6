// /historyz and /eventz: the traffic of the last hour, and what has happened.

import type { Eventz, Historyz } from "../../monitoring-api/shapes/history.ts";
import { declared, type OptionValue, text } from "../common/options.ts";
import { head } from "../common/response.ts";
import type { MonitorSource } from "../common/source.ts";

/** Five minutes. */
const OVERVIEW_SAMPLES = 60;

export const HISTORYZ_OPTIONS = declared({
  /** The whole hour of this series; "": the last minutes of all. */
  series: text("series"),
});

export function historyz(source: MonitorSource, { series }: OptionValue<typeof HISTORYZ_OPTIONS>): Historyz {
  const samples = series === "" ? OVERVIEW_SAMPLES : Number.POSITIVE_INFINITY;
  return { ...head(source), ...source.history.traffic(series, samples) };
}

export function eventz(source: MonitorSource): Eventz {
  return { ...head(source), events: source.history.events() };
}
