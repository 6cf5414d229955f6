// Rows and responses of /trafficz, for tests of what is made of them.

import { type TrafficRow, type Trafficz, VERDICTS } from "../../src/monitoring/api/shapes/trafficz.ts";
import { linkText, sumOfVolumes } from "../../src/monitoring/api/traffic.ts";

export function trafficRow(keys: Partial<TrafficRow>): TrafficRow {
  const subjects = { region: "west", direction: "outbound", account: "SHOP", pattern: "orders" } as const;
  return { ...subjects, verdict: "sent", messages: 1, bytes: 100, share: 0, ...keys };
}

/** The response of a server that has counted these rows. Its outbound links have all optional figures. */
export function trafficzOf(
  name: string,
  counted: Partial<TrafficRow>[],
  more: Partial<Trafficz> = {},
): Trafficz {
  const rows = counted.map(trafficRow);
  const totalsOf = (group: TrafficRow[]) => {
    const entries = VERDICTS.map((verdict) => {
      const own = group.filter((row) => row.verdict === verdict);
      return [verdict, { ...sumOfVolumes(own), rows: own.length }];
    });
    return Object.fromEntries(entries) as Trafficz["totals"];
  };
  const interest_saved = { messages: 5, bytes: 500 };
  const outbound = { wire_bytes: 1_000, compression_saved_bytes: 3_000, cost: 0.00002, interest_saved };
  const links = [...Map.groupBy(rows, linkText).values()].map((group) => {
    const { region, direction } = group[0]!;
    return { region, direction, ...totalsOf(group), ...(direction === "outbound" ? outbound : {}) };
  });
  const head = { server_id: name, server_name: name, now: "2026-01-02T03:04:05Z", enabled: true };
  return { ...head, period: "minute", seconds: 60, links, totals: totalsOf(rows), rows, ...more };
}
