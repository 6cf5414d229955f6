// /metrics: Isthmus's own metrics, and those of prometheus-nats-exporter.

import { declared, type OptionValue, parsed, text } from "../common/options.ts";
import { QueryError } from "../common/query.ts";
import type { Sliced } from "../common/slices.ts";
import type { MonitorListener, MonitorSource } from "../common/source.ts";
import { scrapeAccounts } from "./accounts.ts";
import { OwnMetricsWriter } from "./catalogue.ts";
import { ExporterScrape } from "./exporter.ts";
import { scrapeGateways, shownLinks } from "./gateways.ts";
import { scrapeLeafs } from "./leafs.ts";
import { scrapeProblems } from "./problems.ts";
import { scrapeProcess } from "./process.ts";
import { scrapeRegions } from "./regions.ts";
import { scrapeRoutes } from "./routes.ts";
import { MetricsText } from "./text.ts";

export const METRICS_OPTIONS = declared({
  /** Which metrics: Isthmus's own or the exporter's; "" for both. */
  only: parsed(text("only"), (only) => {
    if (only === "" || only === "isthmus" || only === "gnatsd") return only;
    throw new QueryError(
      only === "nats_core"
        ? "only=nats_core was removed: use only=isthmus or only=gnatsd, or run nats-surveyor with a user of the system account"
        : "only can be isthmus or gnatsd",
    );
  }),
});

type MetricsOptions = OptionValue<typeof METRICS_OPTIONS>;

/** A connection may close between two slices. Each series therefore adds up the closed and the open
 *  connections in one step, so that no counter ever decreases. */
export function* metrics(
  source: MonitorSource,
  { only }: MetricsOptions,
  listener: MonitorListener,
): Sliced<Uint8Array<ArrayBuffer>> {
  const { core } = source;
  const { removedRemotes } = core;
  core.forwarder.flushCounters(); // Adds the counts that the fast path still holds.
  core.gateways?.countUsage();
  const text = new MetricsText();
  if (only === "" || only === "isthmus") {
    const own = new OwnMetricsWriter(text);
    yield;
    scrapeProcess(own, source, listener, removedRemotes);
    yield;
    scrapeProblems(own, core);
    yield;
    scrapeRegions(own, core);
    yield* scrapeAccounts(own, core, removedRemotes, yield* scrapeGateways(own, core, removedRemotes));
    yield* scrapeLeafs(own, core, removedRemotes);
    scrapeRoutes(own, core, removedRemotes);
  }
  if (only === "" || only === "gnatsd") {
    yield* new ExporterScrape(text, source, listener).scrape(shownLinks(core, removedRemotes));
  }
  return yield* text.bytes();
}
