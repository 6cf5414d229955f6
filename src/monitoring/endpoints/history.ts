// /historyz and /eventz show the last hour's traffic and the server's recent events.

import { causesText, lossAmount, lossPlace } from "../api/losses.ts";
import type { Eventz, Historyz, ServerEvent } from "../api/shapes/history.ts";
import type { RegionLoss } from "../api/shapes/statusz.ts";
import { declared, type OptionValue, text } from "../query/options.ts";
import { head } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";
import { lossesOfRegions } from "../status/problems/region-losses.ts";

/** Number of samples in the overview of all series: five minutes. */
const OVERVIEW_SAMPLES = 60;

export const HISTORYZ_OPTIONS = declared({
  /** The series to return for the whole hour. "" selects the last five minutes of all series. */
  series: text("series"),
});

export function historyz(source: MonitorSource, { series }: OptionValue<typeof HISTORYZ_OPTIONS>): Historyz {
  const samples = series === "" ? OVERVIEW_SAMPLES : Number.POSITIVE_INFINITY;
  return { ...head(source), ...source.history.traffic(series, samples) };
}

export function eventz(source: MonitorSource): Eventz {
  const losses = lossesOfRegions(source.core, source.incidents.all).map(lossEvent);
  const events = [...losses, ...source.history.events()];
  return { ...head(source), events: events.sort((one, other) => Date.parse(other.at) - Date.parse(one.at)) };
}

function lossEvent(loss: RegionLoss): ServerEvent {
  const { start: at, region, reported } = loss;
  const text = `${lossPlace(loss)}: ${lossAmount(loss)}`;
  return { at, kind: "loss", region, text, cause: causesText(loss), ...(reported ? { reported } : {}) };
}
