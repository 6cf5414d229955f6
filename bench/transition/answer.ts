// The figures of the transition suite that the default run shows.

import { type Ratio, ratioOf } from "../lib/ratios.ts";
import type { AnsweredQuestion } from "../lib/report.ts";
import { type CaseResult, ratiosOf } from "./figures.ts";

/** The name of a figure in the full table, and its name in the answer. */
const NAMES = {
  "receive 1,000×1: transitions":
    "Receiving 1,000 accounts with one subscription each: transitions completed",
  "receive 100×1,000: lines received":
    "Receiving 100 accounts with 1,000 subscriptions each: subscriptions applied",
  "send 100×1,000: lines sent": "Sending 100 accounts with 1,000 subscriptions each: subscriptions sent",
  "send 100×1,000: CPU per line":
    "Sending 100 accounts with 1,000 subscriptions each: CPU time per subscription",
  "receive 1×100,000, live, known account: live p99 during":
    "Live messages while 100,000 subscriptions arrive: 99th percentile of the delay",
};

export function answerOf(results: readonly CaseResult[]): AnsweredQuestion {
  const figures = results.flatMap(ratiosOf);
  const rows = Object.entries(NAMES).flatMap(([wanted, name]) =>
    figures
      .filter((figure) => figure.name === wanted)
      .map((figure): Ratio => {
        if (wanted.includes("p99"))
          return ratioOf(name, "ms", figure.better, millisOf(figure.nats), millisOf(figure.isthmus));
        return { ...figure, name, unit: figure.better === "higher" ? "/s" : figure.unit };
      }),
  );
  return {
    question: "How fast are mode transitions?",
    setup:
      "When a gateway switches an account to interest-only mode, one side sends all of the account's " +
      "subscriptions, and the other side applies them. Isthmus and nats-server take turns on the same core, " +
      "with TLS.",
    rows,
  };
}

function millisOf(micros: number | null): number | null {
  return micros && micros / 1e3;
}
