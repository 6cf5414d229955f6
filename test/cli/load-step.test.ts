// Whether the generator's CPU, its window or a busy machine explains why a step failed.

import { expect, test } from "bun:test";
import type { Measurement } from "../../src/cli/load/load-test.ts";
import type { Workload } from "../../src/cli/load/report.ts";
import { stepOf } from "../../src/cli/load/step.ts";
import { Delays } from "../../src/cli/load/tally.ts";

const LOAD: Workload = {
  sizeBytes: 512,
  rate: 1000,
  subjectCount: 1,
  requestPercent: 0,
  seconds: 5,
  budgetMillis: 100,
  subjectPrefix: "load",
  inboxPrefix: "_INBOX",
  timeoutMillis: 5000,
};

function delays(...millis: readonly number[]): string {
  const all = new Delays();
  for (const each of millis) all.record(each);
  return all.encoded();
}

const gap = (millis: number, atSeconds = 0) => ({ millis, atSeconds, isUnfinished: false });

/** A process that uses 12% of a core, and whose messages all have the same delay and time in transit. */
function measured({ sent = 5000, lost = 0, delay = 40, transit = 40, ...more }): Measurement {
  const none = { sent: 0, received: 0, duplicated: 0, reordered: 0, delays: delays() };
  return {
    seconds: 5,
    interrupted: false,
    messages: { ...none, sent, received: sent - lost, delays: delays(delay) },
    responses: none,
    transitDelays: delays(transit),
    queueMillis: 0,
    lagMillis: 0,
    blockedMillis: 0,
    windowShare: 0.01,
    cpu: 0.12,
    pausedShare: 0,
    pauseMillis: 0,
    messageGap: gap(1),
    responseGap: gap(0),
    reconnects: [],
    timeline: [],
    ...more,
  };
}

test.each([
  ["all is well", {}, null, null],
  ["a saturated generator keeps up", { cpu: 0.95 }, null, null],
  ["a message is lost", { lost: 1 }, "loss", null],
  ["messages are slow in transit", { delay: 300, transit: 300, pauseMillis: 20 }, "latency", null],
  ["messages wait for a full window", { delay: 300, blockedMillis: 300 }, "latency", null],
  ["a queue fills the window", { sent: 3000, blockedMillis: 2000 }, "rate", null],
  [
    "the path alone fills the window",
    { sent: 3000, blockedMillis: 2000, windowShare: 0.97 },
    "rate",
    "window",
  ],
  [
    "a starved generator fills its window",
    { sent: 3000, windowShare: 1, pausedShare: 0.9 },
    "rate",
    "window",
  ],
  ["a queue grows, although the budget holds", { queueMillis: 400 }, "rate", null],
  ["a short queue stands", { queueMillis: 60 }, null, null],
  ["a queue is as long as a pause of the generator", { queueMillis: 400, pauseMillis: 400 }, null, null],
  [
    "the generator falls behind in many short pauses, but only after a while",
    { delay: 900, queueMillis: 300, lagMillis: 300, pauseMillis: 40, pausedShare: 0.5 },
    "latency",
    "machine",
  ],
  [
    "a full window makes the generator lag",
    { queueMillis: 400, lagMillis: 350, blockedMillis: 900 },
    "rate",
    null,
  ],
  ["the generator is saturated", { delay: 300, transit: 300, cpu: 0.95 }, "latency", "generator"],
  [
    "short pauses tip a slow path over the budget",
    { delay: 106, transit: 95, pauseMillis: 4 },
    "latency",
    null,
  ],
  ["the generator pauses", { delay: 300, pauseMillis: 300 }, "latency", "machine"],
  ["a burst after a pause queues", { delay: 600, transit: 300, pauseMillis: 500 }, "latency", "machine"],
  ["the generator is starved", { delay: 300, transit: 300, pausedShare: 0.8 }, "latency", "machine"],
  ["an idle generator misses the rate", { sent: 4000, pauseMillis: 1000 }, "rate", "machine"],
] as const)("%s", (_, figures, failure, limitedBy) => {
  expect(stepOf(LOAD, [measured(figures)])).toMatchObject({ failure, limitedBy, held: failure === null });
});

test("an interrupted step neither holds nor misses its rate", () => {
  const step = stepOf(LOAD, [measured({ sent: 1000, seconds: 1, interrupted: true })]);
  expect(step).toMatchObject({ held: false, failure: null, limitedBy: null, messagesPerSecond: 1000 });
});

test("processes add up their messages, and the longest gap counts", () => {
  const step = stepOf(LOAD, [
    measured({ sent: 2500, responseGap: gap(30, 1) }),
    measured({ sent: 2500, messageGap: gap(9, 2) }),
  ]);
  expect(step).toMatchObject({
    held: true,
    processCount: 2,
    messagesPerSecond: 1000,
    messageGap: gap(9, 2),
    responseGap: gap(30, 1),
  });
});

test("a long test misses its rate if the deployment delivers only 92% of it", () => {
  const load = { ...LOAD, seconds: 300, budgetMillis: null };
  const step = stepOf(load, [measured({ sent: 300_000, seconds: 326, delay: 26_000, transit: 26_000 })]);
  expect(step).toMatchObject({ held: false, failure: "rate", limitedBy: null });
});
