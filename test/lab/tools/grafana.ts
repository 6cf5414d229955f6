// The dashboards in packaging/grafana.

import { readPage } from "../page.ts";

export interface Panel {
  readonly title: string;
  readonly type: string;
  readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[];
}

/** Leaves out the headings of rows, which Grafana stores as panels. */
export function panelsOf(dashboard: "isthmus" | "sidecars"): Panel[] {
  const { panels } = JSON.parse(readPage(`packaging/grafana/${dashboard}.json`)) as { panels: Panel[] };
  return panels.filter(({ type }) => type !== "row");
}

/** Replaces the variables of a query, as Grafana does. Throws for one that has no value. */
export function withVariables(query: string, values: Readonly<Record<string, string>>): string {
  return query.replace(/\$(\w+)/g, (_, name: string) => {
    if (values[name] === undefined) throw new Error(`no value for $${name} in ${query}`);
    return values[name];
  });
}
