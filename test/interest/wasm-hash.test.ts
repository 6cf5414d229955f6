import { expect, test } from "bun:test";
import { InterestMemory } from "../../src/interest/wasm/interest.ts";
import { KEY_COUNT, KEYS, TEXT } from "../../src/interest/wasm/interest-layout.ts";
import { bytesOf } from "../../src/lib/bytes.ts";
import { SeededRandom } from "../../src/lib/random.ts";

const memory = new InterestMemory(new BigUint64Array(KEY_COUNT));

/** Sets other hash keys for everything that is hashed from now on. */
function draw(seed: number): void {
  const random = new SeededRandom(seed);
  const keys = new BigUint64Array(memory.bytes.buffer, KEYS, KEY_COUNT);
  for (let i = 0; i < KEY_COUNT; i++) {
    keys[i] = (BigInt(random.uint32()) << 32n) | BigInt(random.uint32()) | 1n;
  }
}

function hashOf(subject: string | number[], account = 1): number {
  const bytes = typeof subject === "string" ? bytesOf(subject) : Uint8Array.from(subject);
  memory.bytes.set(bytes, TEXT);
  return memory.code.hashOf(account, bytes.length);
}

test("bytes after a subject do not change its hash", () => {
  draw(5);
  const hash = hashOf("orders.eu.42");
  for (const rest of [".x", "x", "\r\nRS+", ">>>>>>>>>>"]) {
    hashOf(`orders.eu.42${rest}`);
    expect(memory.code.hashOf(1, "orders.eu.42".length)).toBe(hash);
  }
});

test("similar subjects, accounts and seeds have hashes with different low bits", () => {
  draw(77);
  const low = new Map<number, number>();
  const count = 1 << 16;
  for (let i = 0; i < count; i++) {
    const bucket = hashOf(`a.${i >> 8}.${i & 255}`, i & 3) & (count - 1);
    low.set(bucket, (low.get(bucket) ?? 0) + 1);
  }
  // If n balls fall into n bins, a share of 1 - 1/e of the bins is hit.
  expect(low.size / count).toBeCloseTo(1 - 1 / Math.E, 2);
  expect(Math.max(...low.values())).toBeLessThan(12);
  const seeds = new Set(
    Array.from({ length: 1000 }, (_, seed) => {
      draw(seed);
      return hashOf("a.b");
    }),
  );
  expect(seeds.size).toBe(1000);
});

test("subjects that differ where multiplication is weak collide under few seeds", () => {
  const a = 0x61;
  const word = [a, a, a, a, a, a, a, a];
  // Changes of the topmost bit of one word and of the bits to which folding moves it in the next: without
  // secret keys they would cancel out.
  const top = [a, a, a, a, a, a, a, 0xe1];
  const pairs: [number[], number[]][] = [
    [
      [...word, ...word],
      [...top, a, a, a, 0xe1, a, a, a, 0xe1],
    ],
    [
      [...word, ...word],
      [...top, ...top],
    ],
    [
      [a, 0x2e, 0x62, 0x2e, 0x63],
      [0x62, 0x2e, a, 0x2e, 0x63],
    ],
    [
      [a, a, 0x2e, a],
      [a, 0x2e, a, a],
    ],
    [[a], [a, 0]],
  ];
  for (const [one, other] of pairs) {
    let same = 0;
    for (let seed = 0; seed < 2000; seed++) {
      draw(seed);
      if (hashOf(one) === hashOf(other)) same++;
    }
    expect(same).toBeLessThan(3);
  }
});
