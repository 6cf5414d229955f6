// Writes the Prometheus text format, version 0.0.4. Metric families keep their order, and each has a HELP and
// a TYPE line. Label values are escaped and shortened, because peers choose some of them.

import { shortenedName } from "../../lib/digest.ts";
import { printableLines } from "../../lib/printable.ts";
import { ResponseText } from "../query/response-text.ts";
import { forEachInSlices, type Sliced } from "../query/slices.ts";

/** The content type that scrapers request. */
export const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export interface Family {
  readonly type: "counter" | "gauge";
  readonly help: string;
}

/** The formatted labels of a series, without the braces. Built once and reused for many metric families. */
export type Labels = string & { readonly __labels?: never };

export const NO_LABELS: Labels = "";

/** Keeps the given order; label names are constants and are not validated. */
export function labelsOf(values: Readonly<Record<string, string>>): Labels {
  const parts: string[] = [];
  for (const [name, value] of Object.entries(values)) parts.push(`${name}="${escapedValue(value)}"`);
  return parts.join(",");
}

export function withLabels(labels: Labels, more: Readonly<Record<string, string>>): Labels {
  return labels === NO_LABELS ? labelsOf(more) : `${labels},${labelsOf(more)}`;
}

/** The text of one scrape. */
export class MetricsText<Name extends string> {
  readonly #families = new Map<string, { readonly head: string; readonly lines: string[] }>();

  /** Each family is in the output, even without samples. */
  constructor(families: Readonly<Record<Name, Family>>) {
    for (const [name, { type, help }] of Object.entries<Family>(families)) {
      const head = `# HELP ${name} ${escapedHelp(help)}\n# TYPE ${name} ${type}\n`;
      this.#families.set(name, { head, lines: [] });
    }
  }

  add(name: Name, labels: Labels, value: number): void {
    const braces = labels === NO_LABELS ? "" : `{${labels}}`;
    this.#families.get(name)!.lines.push(`${name}${braces} ${numberText(value)}\n`);
  }

  *bytes(): Sliced<Uint8Array<ArrayBuffer>> {
    const text = new ResponseText();
    for (const { head, lines } of this.#families.values()) {
      text.add(head);
      yield* forEachInSlices(lines, (line) => text.add(line));
    }
    return yield* text.bytes();
  }
}

/** The format has no escape for most control characters, so they are escaped as in the log. */
function escapedValue(value: string): string {
  return shortenedName(value).replace(/[\\"]/g, "\\$&");
}

function escapedHelp(help: string): string {
  return printableLines(help).replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}

/** Formats a number in the syntax that Go parses. */
function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return "+Inf";
  return value === Number.NEGATIVE_INFINITY ? "-Inf" : String(value);
}
