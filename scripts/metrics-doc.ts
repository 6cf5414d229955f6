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

\`/metrics\` on the monitoring port returns metrics in the Prometheus text format. For the \`gnatsd_*\`
metrics of existing dashboards, point prometheus-nats-exporter at that port, as for a nats-server.

- A configured remote has its metrics even while it is down.
- Counters start at 0 when the process starts, and continue after a reconnection.
- \`region\` is the part of a gateway name before the slash, or the whole name. Of the metrics of regions, a
  server whose own name has no slash has the first two. [Alerts](../how-to/monitoring.md#alerts) use them.
- \`direction\` of a gateway is \`outbound\` (messages that this server sends) or \`inbound\` (messages
  that it receives); elsewhere \`in\` or \`out\`.
- Each tunnel exports its own share as \`isthmus_link_*\`, \`from\` one region \`to\` another. The sum over
  all tunnels has each flow once: a receiver counts only the bytes of servers without a tunnel.
- \`reason\` is the [reason](../how-to/troubleshooting.md#reasons).
- At most 1,000 gateways, 1,000 accounts per direction and 1,000 leaf nodes have metrics.
  \`isthmus_metrics_left_out\` has the number of the others.

All monitoring requests together use at most a fifth of the CPU time of the process. Requests over this
limit wait, and are refused with status 503 if too many wait. \`/livez\`, \`/readyz\` and \`/healthz\`
are always answered.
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
