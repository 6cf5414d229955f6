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

This page lists the metrics of tunnels, sidecars and gateway boxes, for people who build dashboards and
[alerts](../how-to/monitoring.md#alerts). \`/metrics\` on the monitoring port returns them in the Prometheus
text format. If your dashboards use the \`gnatsd_*\` metrics, point prometheus-nats-exporter at the same port,
as you would for a nats-server.

Counters start at 0 when the process starts, except for the three loss counters under [Tunnels](#tunnels),
which survive a restart.

The metrics of a configured gateway or hub are exported even while its connection is down, and counters keep
their values when a peer reconnects.

These labels appear on many metrics:

| Label | Meaning |
| --- | --- |
| \`region\` | The part of a gateway name before the slash, or the whole name if it has no slash. |
| \`direction\` | \`outbound\` (sent) or \`inbound\` (received) on a gateway; \`out\` or \`in\` elsewhere. |
| \`from\`, \`to\` | The sending region and the receiving region. |
| \`reason\` | For a connection, [why it was closed or failed](../how-to/troubleshooting.md#reasons). |

In the \`isthmus_link_*\` metrics, each tunnel reports only the traffic that passes through it. To get the
total for a link between two regions, add up the bytes, costs or losses of all tunnels. The sum contains no
byte twice, because a tunnel counts the bytes that it receives only if the sending server has no tunnel to
count them.

In \`isthmus_problems\`, a tunnel counts only its own problems, while a sidecar also counts those that other
servers report to it.

Only a sidecar that is named as part of a pair, such as \`east/1\`, exports \`isthmus_region_standbys\` and
\`isthmus_region_changes_total\`.

Isthmus exports metrics for at most 1,000 gateways, 1,000 leaf nodes and 1,000 accounts. An account counts
toward its limit once for each gateway and direction, so an account that uses two gateways in both directions
counts four times. \`isthmus_metrics_left_out\` shows how many gateways, leaf nodes and accounts were omitted.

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
