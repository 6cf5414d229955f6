// The texts that describe plans, differences and coverage.

import type { Difference, Stage, Verdict } from "./comparison.ts";
import { DEPLOYMENTS, type Deployment } from "./deployments.ts";
import { describeClient, describeListener } from "./observations.ts";
import { combinationsOf, type Listener, type Plan, type Step } from "./plan.ts";
import type { Rule } from "./rules.ts";

export function describePlan({ sites, rules, steps }: Plan): string {
  const section = (title: string, lines: string[]): string[] => [
    `  ${title}`,
    ...lines.map((line) => `    ${line}`),
  ];
  return [
    ...section(
      "sites",
      sites.map(({ name, ...settings }) => `${name}: ${describeFields(settings)}`),
    ),
    ...section("rules", rules.map(describeRule)),
    ...section(
      "steps",
      steps.map((step) => describeStage(step, rules)),
    ),
  ].join("\n");
}

/** A reload names only those of its rules that are among `rules`. */
export function describeStage(stage: Stage, rules: readonly Rule[] = []): string {
  if (typeof stage === "string") return stage;
  if (stage.kind === "reload") {
    const missing = stage.without.filter((rule) => rules.includes(rule));
    return [stage.operation, ...missing.map((rule) => `without ${describeRule(rule)}`)].join("\n      ");
  }
  const title = `${stage.id} ${stage.operation} (${stage.path}) by ${describeClient(stage.client)}`;
  if (stage.kind === "system") return `${title} about ${describeClient(stage.target)}`;
  if (stage.kind === "jetstream")
    return `${title} through ${stage.apiPrefix}, for ${stage.owner} at ${stage.home}`;
  const list = (listeners: readonly Listener[]): string =>
    listeners.map((each) => `${describeListener(each)}${each.stays ? " (stays)" : ""}`).join(", ");
  const receivers = stage.operation === "no responders" ? "" : `; to ${list(stage.receivers)}`;
  const observers = stage.observers.length > 0 ? `; observed by ${list(stage.observers)}` : "";
  return `${title} on ${stage.subject}, count: ${stage.count}, headers: ${stage.headers}${receivers}${observers}`;
}

/** The result, and then the violations and differences. */
export function describeVerdict({ result, violations, differences }: Verdict): string {
  const found = violations.map(({ stage, what }) => `  ${what}\n    in ${describeStage(stage)}`);
  return [result, ...found, ...differences.map(describeDifference)].join("\n");
}

/** Lists the observations that only one side has made, or that it has made more often. */
export function describeDifference({ stage, control, tested }: Difference): string {
  const only = (side: string, own: readonly string[], other: readonly string[]): string[] => {
    const countIn = (lines: readonly string[], line: string) => lines.filter((each) => each === line).length;
    return [...new Set(own)]
      .filter((line) => countIn(own, line) > countIn(other, line))
      .map((line) => {
        const counts =
          countIn(own, line) > 1 ? ` (${countIn(own, line)} times, against ${countIn(other, line)})` : "";
        return `    ${side} ${line}${counts}`;
      });
  };
  const lines = [
    ...only("only nats-server:", control, tested),
    ...only("only Isthmus:    ", tested, control),
  ];
  return [`  difference in ${describeStage(stage)}`, ...lines].join("\n");
}

function describeRule({ kind, account, at, ...settings }: Rule): string {
  const title = kind === "stream" || kind === "service" ? `${kind} import` : kind;
  return `${title} of ${account} at ${at.join(", ")}: ${describeFields(settings)}`;
}

function describeFields(fields: object): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== false)
    .map(([key, value]) =>
      value === true ? key : `${key}=${typeof value === "string" ? value : JSON.stringify(value)}`,
    )
    .join(" ");
}

/** How often each combination has succeeded with nats-server, so that two equal failures are no coverage. */
export class Coverage {
  readonly #counts = new Map<string, number>();

  add(deployment: Deployment, successes: readonly Step[]): void {
    for (const step of successes)
      this.#counts.set(`${deployment}: ${titleOf(step)}`, this.#countOf(deployment, titleOf(step)) + 1);
  }

  /** The combinations that have never succeeded. */
  get gaps(): string[] {
    return DEPLOYMENTS.flatMap((deployment) =>
      combinationsOf(deployment)
        .map(titleOf)
        .filter((title) => this.#countOf(deployment, title) === 0)
        .map((title) => `${deployment}: ${title}`),
    );
  }

  toString(): string {
    const row = (title: string, cells: readonly unknown[]): string =>
      title.padEnd(34) + cells.map((cell) => String(cell).padStart(10)).join("");
    const cell = (deployment: Deployment, title: string) =>
      combinationsOf(deployment).map(titleOf).includes(title) ? this.#countOf(deployment, title) : "-";
    const titles = new Set(DEPLOYMENTS.flatMap(combinationsOf).map(titleOf));
    const rows = [...titles].map((title) =>
      row(
        title,
        DEPLOYMENTS.map((each) => cell(each, title)),
      ),
    );
    return [row("successes with nats-server", DEPLOYMENTS), ...rows].join("\n");
  }

  #countOf(deployment: Deployment, title: string): number {
    return this.#counts.get(`${deployment}: ${title}`) ?? 0;
  }
}

function titleOf({ operation, path }: Pick<Step, "operation" | "path">): string {
  return `${operation} (${path})`;
}
