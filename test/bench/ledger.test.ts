// The sidecar suite counts what is lost, duplicated or changed, and its rows say so.

import { expect, test } from "bun:test";
import { answerOf } from "../../bench/sidecar/answer.ts";
import type { Connection } from "../../bench/sidecar/connection.ts";
import { figuresOf } from "../../bench/sidecar/figures.ts";
import { Ledger, subjectEndOf } from "../../bench/sidecar/ledger.ts";
import { MIXES, VARIANTS } from "../../bench/sidecar/mixes.ts";
import { textOf } from "../../bench/sidecar/text.ts";

/** Headers and payload of a new publication. */
function published(ledger: Ledger): Buffer {
  let bytes = Buffer.alloc(0);
  const write = (text: string, body: Buffer): void => {
    bytes = Buffer.concat([Buffer.from(text.slice(text.indexOf("\n") + 1)), body.subarray(0, -2)]);
  };
  ledger.publish({ write } as Connection, "subject", ledger.open(0, 0));
  return bytes;
}

function arrive(ledger: Ledger, bytes: Buffer): void {
  ledger.close(ledger.check(bytes, 0, bytes.length));
}

test("lost, duplicated and changed messages are counted, each in its own round", () => {
  const ledger = new Ledger();
  const [twice, changed, cut, late] = Array.from({ length: 4 }, () => published(ledger)) as Buffer[];
  changed![changed!.length - 9]! ^= 1;
  for (const bytes of [twice!, twice!, changed!, cut!.subarray(0, -1)]) arrive(ledger, bytes);
  expect(ledger.settle()).toEqual({ lost: 1, duplicated: 1, changed: 2 });
  for (const bytes of [late!, published(ledger)]) arrive(ledger, bytes);
  expect(ledger.settle()).toEqual({ lost: 0, duplicated: 0, changed: 0 });
});

test("the messages have 10,000 subjects", () => {
  expect(new Set(Array.from({ length: 30_000 }, (_, id) => subjectEndOf(id))).size).toBe(10_000);
});

const counts = { millis: 1_000, messages: 1_000, completed: 1_000, bytes: 1e6, pathMicros: 30_000 };
const steady = { ...counts, middleMicros: [4_000, 6_000], loadMicros: 950_000, machineMicros: 0 };
const faults = { lost: 3, duplicated: 0, changed: 0 };
const sample = { ...steady, ...faults, steady, latency: null, peakBytes: 0, wanBytes: 0, fastShare: null };
const middle = { title: "Isthmus", isNats: false, command: [], importer: [], keys: {} };

test("a row says what was lost, that the rate was not kept, and that the generator was the limit", () => {
  const nats = { ...sample, middleMicros: [10_000, 15_000] };
  const systems = [figuresOf(MIXES["events-2k"], middle, [sample], { nats: [nats] })];
  const results = [{ variant: VARIANTS.default.title, mix: MIXES.events.title, warmUp: null, systems }];
  expect(textOf(results, { rounds: 1, millis: 1_000 }, true)).toMatch(
    /\| 10\.0 \[.*\| 2\.50 \[.*\| LOST 3, only 50 % of the rate, generator full \|/,
  );
  expect(answerOf(results, []).notes).toContain("With events, max. rate, Isthmus lost 3 messages.");
});

test("sidecars are compared with plain gateways by all servers' CPU time, and with another build", () => {
  const gateways = [{ ...sample, pathMicros: 15_000 }];
  const before = [{ ...sample, peakBytes: 100, wanBytes: 400 }];
  const after = [{ ...sample, middleMicros: [2_000, 6_000], peakBytes: 120, wanBytes: 100 }];
  const systems = [
    figuresOf(MIXES.events, { ...middle, isNats: true, isPlain: true }, gateways, {}),
    figuresOf(MIXES.events, middle, before, { gateways, first: before }),
    figuresOf(MIXES.events, { ...middle, title: "after" }, after, { gateways, first: before }),
  ];
  const results = [{ variant: VARIANTS.default.title, mix: MIXES.events.title, warmUp: null, systems }];
  expect(answerOf(results, []).rows.find(({ unit }) => unit === "µs")).toMatchObject({
    baseline: "gateways",
    nats: 15,
    isthmus: 30,
    ratio: 0.5,
  });
  expect(textOf(results, { rounds: 1, millis: 1_000 }, true)).toContain(
    "| events, max. rate | after | 0.80 [0.80–0.80] |  |  | 1.20 [1.20–1.20] | 0.25 [0.25–0.25] |",
  );
});
