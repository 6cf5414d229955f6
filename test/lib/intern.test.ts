import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { NameTable } from "../../src/lib/intern.ts";
import { keyedHash } from "../../src/lib/keyed-hash.ts";
import { below, SeededRandom } from "../../src/lib/random.ts";
import { bytes, joined } from "../support/bytes.ts";

/** Finds a name between other bytes, to detect reads outside its range. */
function find(table: NameTable, name: string): number {
  const around = joined([bytes("zz"), bytes(name), bytes("zz")]);
  return table.find(around, 2, around.length - 2);
}

test("a name keeps its id, by text and by bytes, and no other name has it", async () => {
  const names = fc.uniqueArray(fc.string({ unit: "grapheme" }), { maxLength: 200 });
  await fc.assert(
    fc.property(names, fc.integer(), (names, seed) => {
      const table = new NameTable(seed, 1_000);
      const ids = names.map((name) => table.intern(name));
      expect(ids).toEqual(names.map((_, i) => i + 1));
      expect(table.count).toBe(names.length);
      names.forEach((name, i) => {
        expect([table.intern(name), table.idOf(name), find(table, name)]).toEqual([i + 1, i + 1, i + 1]);
        expect([table.text(i + 1), table.bytes(i + 1)]).toEqual([name, bytes(name)]);
      });
    }),
    { numRuns: 50 },
  );
});

test("an unknown name has id 0, also if it starts like a known one", () => {
  const table = new NameTable(7, 10);
  table.intern("ACCOUNT");
  for (const name of ["", "A", "ACCOUN", "ACCOUNTS", "account"]) {
    expect([name, table.idOf(name), find(table, name)]).toEqual([name, 0, 0]);
  }
  expect([table.text(0), table.text(2), table.bytes(2).length]).toEqual(["", "", 0]);
  table.intern("OTHER");
  expect([table.text(2), table.bytes(2).length]).toEqual(["OTHER", 5]);
});

test("a full table adds no names and keeps existing ones", () => {
  const table = new NameTable(7, 3);
  expect(["a", "b", "c", "d", "a"].map((name) => table.intern(name))).toEqual([1, 2, 3, 0, 1]);
  expect([find(table, "d"), find(table, "c"), table.count]).toEqual([0, 3, 3]);
});

test("names with the same hash have different ids", () => {
  const seed = 99;
  const slotOf = (name: string): number => keyedHash(seed, ~seed, bytes(name), 0, name.length) & 127;
  const table = new NameTable(seed, 1_000);
  const same: string[] = [];
  for (let n = 0; same.length < 20; n++) if (slotOf(`n${n}`) === slotOf("n0")) same.push(`n${n}`);
  const ids = same.map((_, i) => i + 1);
  expect(same.map((name) => table.intern(name))).toEqual(ids);
  expect(same.map((name) => find(table, name))).toEqual(ids);
});

test("fifty thousand names are all found", () => {
  const table = new NameTable(3, 100_000);
  for (let n = 1; n <= 50_000; n++) table.intern(`account-${n}`);
  for (let n = 1; n <= 50_000; n += 7) expect(find(table, `account-${n}`)).toBe(n);
  expect(find(table, "account-50001")).toBe(0);
});

/** Interns a name as if a peer had sent it. */
function named(table: NameTable, name: string, payer = 1): number {
  const buf = bytes(name);
  return table.internBytes(buf, 0, buf.length, payer);
}

test("names are kept while they are in use, and ids are unique", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = new SeededRandom(seed);
    const table = new NameTable(seed, 10_000);
    const users = new Map<string, number>();
    for (let step = 0; step < 20_000; step++) {
      const name = "x".repeat(below(random, 3) * 20) + below(random, step % 4_000 < 2_000 ? 400 : 5);
      const count = users.get(name) ?? 0;
      if (below(random, 2) === 0) {
        table.hold(named(table, name));
        users.set(name, count + 1);
      } else if (count > 0) {
        table.release(table.idOf(name));
        if (count === 1) users.delete(name);
        else users.set(name, count - 1);
      }
    }
    const ids = [...users.keys()].map((name) => table.idOf(name));
    expect(new Set(ids).size).toBe(users.size);
    expect(ids.map((id) => table.text(id))).toEqual([...users.keys()]);
    expect(ids.map((id) => table.bytes(id))).toEqual([...users.keys()].map((name) => bytes(name)));
    // The table may keep one unused name.
    expect(table.count - users.size).toBeOneOf([0, 1]);
    for (const [name, count] of users) for (let i = 0; i < count; i++) table.release(table.idOf(name));
    expect(table.count).toBe(1);
  }
});

test("an unused name is removed when the next one is added, and its id is reused", () => {
  const freed: number[] = [];
  const table = new NameTable(7, 10, (id) => freed.push(id));
  const first = named(table, "a");
  expect([table.text(first), named(table, "a")]).toEqual(["a", first]);
  const { epoch } = table;
  expect([named(table, "b"), table.idOf("a"), freed]).toEqual([first, 0, [first]]);
  expect(table.epoch).toBeGreaterThan(epoch);
});

test("a peer may use half of the free names, so that others can add some", () => {
  const table = new NameTable(7, 100);
  const take = (payer: number): number => {
    for (let n = 0; ; n++) {
      const id = named(table, `${payer}-${n}`, payer);
      if (id === 0) return n;
      table.hold(id);
    }
  };
  expect([take(1), take(2), take(3)]).toEqual([50, 25, 12]);
  expect(named(table, "1-0", 3)).toBe(table.idOf("1-0"));
  expect(table.intern("of the configuration")).toBeGreaterThan(0);
  for (let n = 0; n < 50; n++) table.release(table.idOf(`1-${n}`));
  expect(take(4)).toBeGreaterThan(20);
});

test("a long name counts as several short ones toward a peer's limit", () => {
  const table = new NameTable(7, 100);
  expect(named(table, "x".repeat(13_000))).toBe(0);
  expect(named(table, "x".repeat(12_000))).toBe(1);
});
