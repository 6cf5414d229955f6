// The fields for the bytes sent to a remote cluster by day and month, counted as a provider bills them.

import type { Period } from "../../connection/gateway/wire-usage.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { ExplainedRegion } from "../api/shapes/explainz.ts";
import type { Sent, UsageByDate } from "../api/shapes/gatewayz.ts";
import { GB } from "../api/traffic.ts";

/** Returns the usage by day and month (UTC), leaving out periods without traffic. `account` is "" for the
 *  cluster's total. With `all`, earlier periods are included as well as the current day and month. */
export function usageFields(
  core: AnyCore,
  cluster: string,
  account: string,
  all: boolean,
): { usage: UsageByDate } {
  const usage = core.regions.usage;
  const { pricePerGb } = core.regions.linkOptions(cluster);
  const sent = (periods: readonly Period[]): Record<string, Sent> => {
    const shown = all ? periods : periods.slice(-1);
    return Object.fromEntries(
      shown.flatMap(({ name, clusters }) => {
        const found = clusters.get(cluster);
        const bytes = account === "" ? found?.all : found?.accounts.get(account);
        if (bytes === undefined) return [];
        // An account's share of the bytes can be fractional.
        const [wire, plain] = [Math.round(bytes.wireBytes), Math.round(bytes.plainBytes)];
        const cost = pricePerGb === 0 ? {} : { cost: (wire * pricePerGb) / GB };
        return [[name, { wire_bytes: wire, saved_bytes: plain - wire, ...cost }] as const];
      }),
    );
  };
  return { usage: { days: sent(usage.days), months: sent(usage.months) } };
}

/**
 * Estimates the cost of a million messages of `plainBytes` each, assuming the compression ratio measured so
 * far. Empty if the link has no price.
 */
export function costFields(
  core: AnyCore,
  cluster: string,
  account: string,
  plainBytes: number,
): Partial<ExplainedRegion> {
  const { pricePerGb } = core.regions.linkOptions(cluster);
  if (pricePerGb === 0) return {};
  const sent = core.regions.usage.total.clusters.get(cluster)?.accounts.get(account);
  const wireRatio = sent === undefined ? 1 : sent.wireBytes / sent.plainBytes;
  return { cost_per_million: (plainBytes * wireRatio * 1e6 * pricePerGb) / GB };
}
