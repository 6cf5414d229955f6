// Generates docs/reference/metrics.md from the list of all metrics. `bun run generate`
// writes it; a test checks that the file is up to date.

import { writeFileSync } from "node:fs";
import { METRICS, type Metric } from "../src/monitoring/metrics/catalogue.ts";

export const METRICS_PAGE = `${import.meta.dir}/../docs/reference/metrics.md`;

const GROUPS = [
  ["Server", (name: string) => !/^isthmus_(?:region|gateway|leaf|link|tunnel)_/.test(name)],
  ["Tunnels", (name: string) => /^isthmus_(?:link|tunnel)_/.test(name)],
  ["Regions", (name: string) => name.startsWith("isthmus_region_")],
  ["Gateways", (name: string) => /^isthmus_gateway_(?!account_)/.test(name)],
  ["Accounts on gateways", (name: string) => name.startsWith("isthmus_gateway_account_")],
  ["Leaf nodes", (name: string) => name.startsWith("isthmus_leaf_")],
] as const;

const HEAD = `# Metrics

<!-- Written by \`bun run generate\` from src/monitoring/metrics/catalogue.ts. -->

This page lists the metrics of gateway boxes, sidecars and tunnels, for people who build dashboards and
[alerts](../how-to/monitoring.md#alerts). \`/metrics\` on the monitoring port returns them in the Prometheus
text format. If your dashboards use the \`gnatsd_*\` metrics, point prometheus-nats-exporter at the same port,
as you would for a nats-server.

Counters start at 0 when the process starts. The exceptions are a [tunnel's counters](#tunnels) of lost
messages, unconfirmed messages and incidents of unknown loss, which keep their values across a restart.

The metrics of a configured gateway or hub are exported even while its connection is down, and counters keep
their values when a peer reconnects.

These labels appear on many metrics:

| Label | Meaning |
| --- | --- |
| \`region\` | The part of a gateway name before the slash, or the whole name if it has no slash. |
| \`direction\` | \`outbound\` (sent) or \`inbound\` (received) on a gateway; \`out\` or \`in\` elsewhere. |
| \`from\`, \`to\` | The sending region and the receiving region. |
| \`reason\` | For a connection, [why it was closed or failed](../how-to/troubleshooting.md#reasons). |

To get the total bytes, costs or losses between two regions, sum the corresponding \`isthmus_link_*\` metric
over all tunnels in both regions. The sum includes no byte twice, because traffic that passes through two
tunnels is counted only by the sending tunnel.

\`isthmus_problems\` counts the current problems. A tunnel exports only its own problems, while a sidecar
or box also exports those of other Isthmus servers, including servers in remote regions.

\`isthmus_region_standbys\` and \`isthmus_region_changes_total\` describe failover within a pair of sidecars.
They are exported only if \`gateway.name\` has the form used in a pair, such as \`east/1\`.

Isthmus exports metrics for at most 1,000 gateways, 1,000 leaf nodes and 1,000 combinations of account,
gateway and direction. For example, an account that uses two gateways in both directions takes four
combinations, so there is room for 250 such accounts. \`isthmus_metrics_left_out\` counts what was omitted.
Accounts get equal parts of the 1,000 leaf nodes, as far as they need them.

A label's value is cut after 128 characters. It then ends with \`…\` and a digest of the whole value, so
that different names keep separate series.

Scrapes share [a limited amount of CPU time](limits.md#monitoring) with other monitoring requests, and get
status 503 if too many requests are waiting. The health checks \`/livez\`, \`/readyz\` and \`/healthz\` are
exempt from this limit, and are always answered.
`;

export function metricsPage(): string {
  const all: [string, Metric][] = Object.entries(METRICS);
  const tables = GROUPS.map(([title, belongs]) => {
    const rows = all
      .filter(([name]) => belongs(name))
      .map(([name, { type, labels, help }]) => {
        const shown = labels.map((label) => `\`${label}\``).join(" ");
        return `| \`${name}\` | ${type} | ${shown} | ${help.replaceAll("|", "\\|")} |`;
      });
    return `\n## ${title}\n\n| name | type | labels | description |\n| --- | --- | --- | --- |\n${rows.join("\n")}\n`;
  });
  return HEAD + tables.join("");
}

if (import.meta.main) writeFileSync(METRICS_PAGE, metricsPage());
