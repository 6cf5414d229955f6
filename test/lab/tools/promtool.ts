// Prometheus's own tool, which evaluates packaging/compose/alerts.yaml and other queries over given metrics.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findTool } from "./find.ts";
import { REPO_ROOT } from "./nats-server.ts";

export const PROMTOOL = findTool("promtool");

/** The text of /metrics by server; "" if the server does not answer. */
export type Scrapes = Readonly<Record<string, string>>;

const PHASE_MINUTES = 10;

/** Returns each alert that fires while the phases follow each other, as "severity name region", sorted. */
export async function firedAlerts(...phases: readonly Scrapes[]): Promise<string[]> {
  const alerts = `max_over_time(ALERTS{alertstate="firing"}[${timeOf(phases)}])`;
  const [fired] = await evaluate([alerts], ...phases);
  return fired!
    .map(({ labels }) => {
      const { severity, alertname, region, instance } = labels;
      return `${severity} ${alertname} ${region ?? instance}`;
    })
    .sort();
}

/** Returns the summaries with which an alert fires at the end of the last phase. */
export async function summariesOf(alertname: string, ...phases: readonly Scrapes[]): Promise<string[]> {
  const { output } = await testRules({ alert_rule_test: [{ alertname, eval_time: timeOf(phases) }] }, phases);
  return Array.from(output.matchAll(/summary="(.*)"/g), ([, summary]) => summary!);
}

async function testRules(test: object, phases: readonly Scrapes[]) {
  const tests = [{ interval: "1m", input_series: seriesOf(phases), ...test }];
  const dir = mkdtempSync(join(tmpdir(), "isthmus-alerts-"));
  const file = join(dir, "test.json");
  await Bun.write(
    file,
    JSON.stringify({ rule_files: [join(REPO_ROOT, "packaging/compose/alerts.yaml")], tests }),
  );
  const { exitCode, stdout, stderr } = await Bun.$`${PROMTOOL} test rules ${file}`.nothrow().quiet();
  rmSync(dir, { recursive: true });
  // The tests expect nothing, so promtool prints all that they got.
  return { exitCode, output: `${stdout}${stderr}` };
}

/** Whether one of `firedAlerts` is about lost, unconfirmed or uncounted messages. */
export function isLossAlert(alert: string): boolean {
  return /Isthmus(MessagesLost|MessagesUnconfirmed|LossUnknown) /.test(alert);
}

export interface Result {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Returns the result of each query at the end of the last phase. Throws for an invalid query. */
export async function evaluate(
  queries: readonly string[],
  ...phases: readonly Scrapes[]
): Promise<Result[][]> {
  const numbered = queries.map((query, i) => ({
    expr: `label_replace(${query}, "query", "${i}", "", "")`,
    eval_time: timeOf(phases),
  }));
  const { exitCode, output } = await testRules({ promql_expr_test: numbered }, phases);
  const got = output.match(/^ *got: ?.*$/gm) ?? [];
  if (exitCode !== 0 && (got.length === 0 || /, err: /.test(output))) throw new Error(`promtool: ${output}`);
  const results = queries.map((): Result[] => []);
  for (const [, text, value] of got.join("\n").matchAll(/\{(.*?")\} ([^,\s]+)/g)) {
    const pairs = Array.from(text!.matchAll(/(\w+)="(.*?)"/g), ([, name, each]) => [name, each]);
    const { query, ...labels } = Object.fromEntries(pairs);
    results[Number(query)]!.push({ labels, value: Number(value) });
  }
  return results;
}

function timeOf(phases: readonly Scrapes[]): string {
  return `${phases.length * PHASE_MINUTES - 1}m`;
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
