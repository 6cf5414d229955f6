import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Allowance } from "../../src/access/budgets/allowance.ts";
import { InterestCharge } from "../../src/access/budgets/interest-charge.ts";
import { InterestStore } from "../../src/interest/store.ts";
import { bytesOf, textOf } from "../../src/lib/bytes.ts";
import { hasRoutingPrefix } from "../../src/protocol/subject/reserved.ts";
import { isValidSubject } from "../../src/protocol/subject/subject.ts";
import { rowOf } from "../support/interest-row.ts";
import { VECTORS } from "../support/line-vectors.ts";

const NAME = "ACC";
const CLASS = 1;
const OWNER = 9;
const MANY = 8_000_000_000;

/** Processes lines with the batch reader, called as long as it makes progress; returns where it stopped. */
function toldOf(
  store: InterestStore,
  account: number,
  buf: Uint8Array,
  from: number,
  to: number,
  room: number,
): number {
  const { batchReader } = store;
  let left = room;
  batchReader.setAccount(account, bytesOf(NAME));
  for (let at = from; ; at += batchReader.consumed) {
    batchReader.feed(buf, at, to);
    if (batchReader.receiveInterest(CLASS, OWNER, left) === 0) return at;
    left -= batchReader.cost;
  }
}

/** The expected effect, line by line; returns where the reader must stop. */
function toldSlowly(
  store: InterestStore,
  account: number,
  buf: Uint8Array,
  from: number,
  to: number,
  room: number,
): number {
  const budget = { usualInterest: new Allowance(), longInterest: new Allowance() };
  budget.usualInterest.max = room;
  const charge = new InterestCharge(budget);
  let at = from;
  for (;;) {
    const line = /^RS([+-]) ACC ([^\0-\x20]+)\r\n/.exec(Buffer.from(buf.subarray(at, to)).toString("latin1"));
    if (line === null) return at;
    const subjectFrom = at + "RS+ ACC ".length;
    const subjectTo = at + line[0].length - 2;
    if (!isValidSubject(buf, subjectFrom, subjectTo)) return at;
    if (charge.isLong(buf, subjectFrom, subjectTo, 0)) return at;
    const key = { account, buf, from: subjectFrom, to: subjectTo, queue: 0, holder: CLASS, owner: OWNER };
    if (line[1] === "+") {
      if (!charge.take(buf, subjectFrom, subjectTo, 0)) return at;
      if (store.addOnce({ ...key, tag: 0, weight: 1 }) === 0) charge.give(buf, subjectFrom, subjectTo, 0);
    } else {
      const row = store.find(key);
      if (row !== 0) store.remove(row);
      if (row !== 0) charge.give(buf, subjectFrom, subjectTo, 0);
    }
    at += line[0].length;
  }
}

function entriesOf(store: InterestStore, account: number): string[] {
  const cursor = store.cursor(account);
  const entries: string[] = [];
  for (let node = cursor.next(); node !== 0; node = cursor.next()) {
    const group = store.nodeFirstGroup(node);
    const row = store.groupFirstRow(group);
    const wild = store.nodeWild(node) ? "wild " : "";
    entries.push(`${wild}${store.subjectText(node)} ${store.rowOwner(row)} ${store.rowWeight(row)}`);
  }
  cursor.close();
  return entries;
}

const token = fc.constantFrom("a", "b", "eightbyt", "longer-than-eight", "*", ">", "", "é", "a*");
const subject = fc.array(token, { minLength: 1, maxLength: 4 }).map((tokens) => tokens.join("."));
const usual = fc
  .tuple(fc.constantFrom("+", "+", "-"), subject)
  .map(([sign, name]) => `RS${sign} ACC ${name}\r\n`);
const odd = fc.constantFrom(
  "RS+ ACC a.b q 1\r\n",
  ...[15, 16].map((tokens) => `RS+ ACC ${"a.".repeat(tokens)}>\r\n`),
  ...[256, 257].map((bytes) => `RS+ ACC ${"a".repeat(bytes)}\r\n`),
  "RS+ ACD a.b\r\n",
  "RS+ ACCX a.b\r\n",
  "RS+  ACC a.b\r\n",
  "RS+ ACC a.b \r\n",
  "RS+ ACC a.b\n",
  "RS+ ACC \r\n",
  "rs+ ACC a\r\n",
  "A+ ACC\r\n",
  "RS+ ACC a.b",
);
const lines = fc.array(fc.oneof({ weight: 20, arbitrary: usual }, { weight: 1, arbitrary: odd }), {
  maxLength: 60,
});

test("a batch of lines gives the same interest and cost as single lines, up to the first unusual line", async () => {
  const fast = new InterestStore(1);
  const slow = new InterestStore(2);
  let account = 0;
  await fc.assert(
    fc.property(lines, fc.nat(5), fc.oneof(fc.nat(12_000), fc.constant(MANY)), (said, cut, room) => {
      const text = bytesOf(`..${said.join("")}`);
      const to = Math.max(2, text.length - cut);
      account++;
      for (const store of [fast, slow])
        store.add(rowOf(text.subarray(0, 1), { account, holder: CLASS, owner: OWNER + 1 }));
      const at = toldOf(fast, account, text, 2, to, room);
      expect(at).toBe(toldSlowly(slow, account, text, 2, to, room));
      expect(entriesOf(fast, account)).toEqual(entriesOf(slow, account));
    }),
    { numRuns: 1000 },
  );
}, 30_000);

test("batches process only plain interest lines, with the same result as the parser", () => {
  for (const { text, result } of VECTORS.filter(({ protocol }) => protocol === "gateway")) {
    const store = new InterestStore(1);
    const [, op, subject] = /^(Subscribe|Unsubscribe) (\S+)\/\/1$/.exec(result) ?? [];
    const isPlain = text === `RS${op === "Subscribe" ? "+" : "-"} ACC ${subject}\r\n`;
    const at = toldOf(store, 1, bytesOf(text), 0, text.length, MANY);
    expect([text, at]).toEqual([text, isPlain ? text.length : 0]);
    const isAdded = isPlain && op === "Subscribe";
    expect(entriesOf(store, 1).map((entry) => entry.replace("wild ", ""))).toEqual(
      isAdded ? [`${subject} ${OWNER} 1`] : [],
    );
  }
});

test("more lines than fit into one batch are all processed", () => {
  const store = new InterestStore(1);
  const text = bytesOf(Array.from({ length: 20_000 }, (_, i) => `RS+ ACC orders.${i}.*\r\n`).join(""));
  expect(toldOf(store, 1, text, 0, text.length, MANY)).toBe(text.length);
  expect(store.rows(1)).toBe(20_000);
});

/** Classes 0 and 2 as bits. */
const ADVERTISED = 0b101;
const advertised = fc.constantFrom(
  "a",
  "*",
  ">",
  "_GR_",
  "$GR",
  "_GR_.x",
  "$GR.x",
  "_GR_x.y",
  "$GRx",
  "a.eightbyt.c",
);
const entry = fc.record({ subject: advertised, cls: fc.nat(3), queue: fc.constantFrom(0, 0, 5) });

test("a list contains all plain interest, except subjects reserved for servers", async () => {
  const store = new InterestStore(1);
  let account = 46;
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 40 }), fc.integer({ min: 1, max: 200 }), (entries, room) => {
      account++;
      const expected = new Set<string>();
      for (const { subject, cls, queue } of entries) {
        const buf = bytesOf(subject);
        store.add(rowOf(buf, { account, queue, holder: cls }));
        const isAdvertised =
          queue === 0 && (ADVERTISED & (1 << cls)) !== 0 && !hasRoutingPrefix(buf, 0, buf.length);
        if (isAdvertised) expected.add(`RS+ ACC ${subject}\r\n`);
      }
      const cursor = store.cursor(account);
      const lines: string[] = [];
      while (!cursor.isDone) {
        const chunk = textOf(store.writeSnapshot(cursor, bytesOf(NAME), ADVERTISED, room));
        expect(chunk.length).toBeLessThan(room + "RS+ ACC a.eightbyt.c\r\n".length);
        lines.push(...chunk.split(/(?<=\n)/).filter((line) => line !== ""));
      }
      cursor.close();
      expect(lines.length).toBe(expected.size);
      expect(new Set(lines)).toEqual(expected);
    }),
    { numRuns: 500 },
  );
}, 30_000);

test("a list of a large account with few matching entries is written in several calls", () => {
  const store = new InterestStore(1);
  const text = bytesOf(Array.from({ length: 100_000 }, (_, i) => `RS+ ACC orders.${i}\r\n`).join(""));
  toldOf(store, 1, text, 0, text.length, MANY);
  const cursor = store.cursor(1);
  let calls = 0;
  for (; !cursor.isDone; calls++)
    expect(store.writeSnapshot(cursor, bytesOf(NAME), ADVERTISED, 65_536)).toHaveLength(0);
  expect(calls).toBeGreaterThan(10);
});
