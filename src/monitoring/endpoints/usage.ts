// What was sent to a remote cluster by day and month, in the bytes that a provider bills.

import type { ExplainedRegion } from "../../monitoring-api/shapes/explainz.ts";
import type { Sent, UsageByDate } from "../../monitoring-api/shapes/gatewayz.ts";
import type { Core } from "../../server/core.ts";
import type { Period } from "../../server/statistics/wire-usage.ts";
import { linkOptionsOf, usageOf } from "../../status/region-links.ts";

/** The unit of prices: providers bill in powers of ten. */
const GB = 1e9;

/** Days and months by their date in UTC; only those in which something was sent. `account`: "" for the sum of
 *  the cluster. `all`: also those before the current ones. */
export function usageFields(
  core: Core,
  cluster: string,
  account: string,
  all: boolean,
): { usage: UsageByDate } {
  const usage = usageOf(core);
  const { pricePerGb } = linkOptionsOf(core, cluster);
  const sent = (periods: readonly Period[]): Record<string, Sent> => {
    const shown = all ? periods : periods.slice(-1);
    return Object.fromEntries(
      shown.flatMap(({ name, clusters }) => {
        const found = clusters.get(cluster);
        const bytes = account === "" ? found?.all : found?.accounts.get(account);
        if (bytes === undefined) return [];
        // Parts of accounts have fractions.
        const [wire, plain] = [Math.round(bytes.wireBytes), Math.round(bytes.plainBytes)];
        const cost = pricePerGb === 0 ? {} : { cost: (wire * pricePerGb) / GB };
        return [[name, { wire_bytes: wire, saved_bytes: plain - wire, ...cost }] as const];
      }),
    );
  };
  return { usage: { days: sent(usage.days), months: sent(usage.months) } };
}

/** What a million messages cost that have this many bytes before compression, which is assumed to save as
 *  much as it did so far. Nothing without a price. */
export function costFields(
  core: Core,
  cluster: string,
  account: string,
  plainBytes: number,
): Partial<ExplainedRegion> {
  const { pricePerGb } = linkOptionsOf(core, cluster);
  if (pricePerGb === 0) return {};
  const sent = usageOf(core).total.clusters.get(cluster)?.accounts.get(account);
  const wirePart = sent === undefined ? 1 : sent.wireBytes / sent.plainBytes;
  return { cost_per_million: (plainBytes * wirePart * 1e6 * pricePerGb) / GB };
}
