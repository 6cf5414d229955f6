// Prometheus's own tool, which evaluates packaging/compose/alerts.yaml over given metrics.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CACHE_DIR, REPO_ROOT } from "./nats-server.ts";

/** From the environment, PATH or the cache of this repository. */
export function findTool(name: string): string | undefined {
  const variable = process.env[name.toUpperCase().replaceAll("-", "_")];
  const candidates = [variable, Bun.which(name) ?? undefined, cachedTool(name)];
  return candidates.find((path) => path !== undefined && existsSync(path));
}

export function cachedTool(name: string): string {
  return join(CACHE_DIR, name, name);
}

export const PROMTOOL = findTool("promtool");

/** The text of /metrics by server; "" if the server does not answer. */
export type Scrapes = Readonly<Record<string, string>>;

const PHASE_MINUTES = 10;

/** Returns each alert that fires while the phases follow each other, as "severity name region", sorted. */
export async function firedAlerts(...phases: readonly Scrapes[]): Promise<string[]> {
  const time = `${phases.length * PHASE_MINUTES - 1}m`;
  const query = { expr: `max_over_time(ALERTS{alertstate="firing"}[${time}])`, eval_time: time };
  const tests = [{ interval: "1m", input_series: seriesOf(phases), promql_expr_test: [query] }];
  const dir = mkdtempSync(join(tmpdir(), "isthmus-alerts-"));
  const file = join(dir, "test.json");
  await Bun.write(
    file,
    JSON.stringify({ rule_files: [join(REPO_ROOT, "packaging/compose/alerts.yaml")], tests }),
  );
  const { exitCode, stdout, stderr } = await Bun.$`${PROMTOOL} test rules ${file}`.nothrow().quiet();
  rmSync(dir, { recursive: true });
  // The query expects nothing, so promtool prints all that it got.
  const fired = [...`${stdout}${stderr}`.matchAll(/\{alertname=[^}]*\}/g)].map(([labels]) => {
    const label = (name: string) => new RegExp(`\\b${name}="([^"]*)"`).exec(labels)?.[1];
    return `${label("severity")} ${label("alertname")} ${label("region") ?? label("instance")}`;
  });
  if (exitCode !== 0 && fired.length === 0) throw new Error(`promtool: ${stdout}${stderr}`);
  return fired.sort();
}

function seriesOf(phases: readonly Scrapes[]): { series: string; values: string }[] {
  const values = new Map<string, string[]>();
  for (const [phase, scrapes] of phases.entries()) {
    for (const [instance, text] of Object.entries(scrapes)) {
      const samples = `${text}\nup ${Number(text !== "")}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm);
      for (const [, name, labels = "", value] of samples) {
        const series = `${name}{job="isthmus",instance="${instance}",${labels}}`;
        if (!values.has(series))
          values.set(
            series,
            phases.map(() => `stale _x${PHASE_MINUTES - 1}`),
          );
        values.get(series)![phase] = `${value}+0x${PHASE_MINUTES - 1}`;
      }
    }
  }
  return [...values].map(([series, each]) => ({ series, values: each.join(" ") }));
}
