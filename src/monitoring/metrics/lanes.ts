// Metrics of the lanes in which messages wait for a slow link: what waits, how old it is, and what was
// dropped.

import type { Losses } from "../../sending/losses.ts";
import type { LinkOptions } from "../../sending/options.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { type Labels, withLabels } from "./text.ts";

/** Configured lanes have series whether the link is connected or not. */
export function scrapeLanes(
  scrape: MetricsWriter,
  kind: "gateway" | "leaf",
  of: Labels,
  { lanes }: LinkOptions,
  open: readonly Session[],
  losses: Losses,
): void {
  const waiting = new Map(lanes.map(({ name }) => [name, { bytes: 0, millis: 0 }]));
  for (const queue of open.flatMap(({ egress }) => egress.queue ?? [])) {
    for (const lane of queue.lanes) {
      const { bytes, millis } = waiting.get(lane.options.name) ?? { bytes: 0, millis: 0 };
      const longest = Math.max(millis, lane.ageMillis(queue.host.now()));
      waiting.set(lane.options.name, { bytes: bytes + lane.bytes, millis: longest });
    }
  }
  for (const [lane, { bytes, millis }] of waiting) {
    scrape.add(`isthmus_${kind}_lane_pending_bytes`, withLabels(of, { lane }), bytes);
    scrape.add(`isthmus_${kind}_lane_pending_age_seconds`, withLabels(of, { lane }), millis / 1_000);
  }
  for (const { lane, account, cause, messages } of losses.counts()) {
    const labels = kind === "leaf" ? { lane, cause } : { lane, account, cause };
    scrape.add(`isthmus_${kind}_lane_dropped_messages_total`, withLabels(of, labels), messages);
  }
}
