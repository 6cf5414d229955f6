import { describe, expect, test } from "bun:test";
import { InterestStore } from "../../../src/interest/store.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import type { ClientSession } from "../../../src/router/client/session.ts";
import { SidTable } from "../../../src/router/client/sid-table.ts";
import { type Subscription, SubscriptionTable } from "../../../src/router/client/subscriptions.ts";

const session = {} as ClientSession;

/** A sid of up to ten bytes, usually a typical one; from few letters, so that sids repeat. */
function anyName(random: SeededRandom): Uint8Array {
  if (below(random, 10) < 7) return Buffer.from(String(below(random, 300)));
  const letters = below(random, 2) === 0 ? [0x21, 0x30, 0x7e] : [0x00, 0x01, 0x31, 0xff];
  return Uint8Array.from({ length: 1 + below(random, 10) }, () => letters[below(random, letters.length)]!);
}

describe("the table of sids gives the same results as a Map", () => {
  for (let seed = 1; seed <= 20; seed++) {
    test(`with seed ${seed}`, () => {
      const random = new SeededRandom(seed);
      const all = new SubscriptionTable(new InterestStore(seed));
      const table = new SidTable(all, seed);
      const model = new Map<string, Subscription>();
      for (let step = 0; step < 4_000; step++) {
        const name = anyName(random);
        const key = Buffer.from(name).toString("hex");
        const around = Buffer.concat([Buffer.from("SUB "), name, Buffer.from(" ")]);
        const found = table.find(around, 4, 4 + name.length);
        expect(found).toBe(model.get(key));
        // The table alternately grows and shrinks.
        const grows = step % 1_000 < 500;
        if (found === undefined && grows) {
          const subscription = table.make(session, around, 4, 4 + name.length, 0);
          expect([...subscription.sidBytes]).toEqual([...name]);
          all.add(subscription);
          table.add(subscription);
          model.set(key, subscription);
        } else if (found !== undefined && !grows) {
          expect(table.delete(found)).toBe(true);
          expect(table.delete(found)).toBe(false);
          all.remove(found);
          model.delete(key);
        }
        expect(table.size).toBe(model.size);
      }
      expect(new Set(table.values())).toEqual(new Set(model.values()));
    });
  }
});

test("sids that collide under every polynomial hash are distributed like any others", () => {
  // Blocks of the Thue–Morse sequence, whose polynomials are equal modulo 2^32 for every multiplier.
  const thue = Array.from(
    { length: 256 },
    (_, i) => "ab"[i.toString(2).replaceAll("0", "").length % 2]!,
  ).join("");
  const morse = thue.replace(/./g, (letter) => (letter === "a" ? "b" : "a"));
  const hashes = new Set<number>();
  const all = new SubscriptionTable(new InterestStore(1));
  const table = new SidTable(all, 0x5eed);
  for (let n = 0; n < 512; n++) {
    const blocks = Array.from({ length: 9 }, (_, bit) => ((n >> bit) & 1 ? thue : morse));
    const name = Buffer.from(blocks.join(""));
    expect(table.find(name, 0, name.length)).toBeUndefined();
    const subscription = table.make(session, name, 0, name.length, 0);
    all.add(subscription);
    table.add(subscription);
    hashes.add(subscription.sidHash);
  }
  expect(hashes.size).toBe(512);
});
