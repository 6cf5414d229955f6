// The rows of one peer and the interest store agree, whatever is added and removed.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { InterestKind } from "../../../src/connection/session/kind.ts";
import { OwnedRows } from "../../../src/router/inter-server/owned-rows.ts";
import { bytes } from "../../support/bytes.ts";
import { TestServer } from "../../support/test-server.ts";

function rig() {
  const server = new TestServer();
  const { core } = server;
  const { account, id: owner } = server.spoke("edge").session;
  const keyOf = (n: number, queue = 0) => {
    const buf = bytes(`s.${n}`);
    return { account, buf, from: 0, to: buf.length, queue, holder: InterestKind.Spoke, owner };
  };
  return { core, account, keyOf, rows: new OwnedRows(core) };
}

test("after any additions and removals, the list has exactly the rows that are left in the store", async () => {
  const { core, keyOf, rows } = rig();
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat({ max: 59 })), { maxLength: 200, size: "max" });
  await fc.assert(
    fc.property(steps, (changes) => {
      const wanted = new Set<number>();
      for (const [isAdded, n] of changes) {
        if (isAdded) {
          expect(rows.add(keyOf(n), 1, 100)).toBe(wanted.has(n) ? "known" : "new");
          wanted.add(n);
        } else expect(rows.remove(keyOf(n))).toBe(wanted.delete(n));
      }
      expect([...rows].sort()).toEqual([...wanted].map((n) => core.store.find(keyOf(n))).sort());
      for (let row = rows.pop(); row !== 0; row = rows.pop()) core.interest.remove(row);
      expect([rows.count, core.store.rows()]).toEqual([0, 0]);
    }),
  );
});

test("at the limit, a new row is refused and a known queue group still changes its weight", () => {
  const { core, account, keyOf, rows } = rig();
  const group = keyOf(1, core.queues.internBytes(bytes("q"), 0, 1, account));
  const results = [rows.add(group, 2, 1), rows.add(keyOf(2), 1, 1), rows.add(group, 5, 1)];
  expect(results).toEqual(["new", "full", "known"]);
  expect([...rows].map((row) => core.store.rowWeight(row))).toEqual([5]);
});
