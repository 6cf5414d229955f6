// Random numbers and ids, from the machine or from a seed for tests and the simulator.

export interface Random {
  /** Returns an unsigned 32-bit integer. */
  uint32(): number;
}

/** Random numbers from the machine. */
export class SystemRandom implements Random {
  readonly #pool = new Uint32Array(256);
  #left = 0;

  uint32(): number {
    if (this.#left === 0) {
      crypto.getRandomValues(this.#pool);
      this.#left = this.#pool.length;
    }
    return this.#pool[--this.#left]!;
  }
}

/** A repeatable sequence (mulberry32): the same seed gives the same numbers. The state is one word, which may
 *  be in shared memory, so that WebAssembly continues the sequence. */
export class SeededRandom implements Random {
  constructor(
    seed: number,
    private readonly state: Int32Array = new Int32Array(1),
  ) {
    state[0] = seed;
  }

  uint32(): number {
    this.state[0]! += 0x6d2b79f5;
    let z = this.state[0]!;
    z = Math.imul(z ^ (z >>> 15), z | 1);
    z ^= z + Math.imul(z ^ (z >>> 7), z | 61);
    return (z ^ (z >>> 14)) >>> 0;
  }
}

/** Returns an integer 0 ≤ n < bound; `bound` must be at least 1. */
export function below(random: Random, bound: number): number {
  return Math.floor((random.uint32() / 0x1_0000_0000) * bound);
}

/** Returns a new array with the items in random order. */
export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const out = items.slice();
  for (let i = out.length - 1; i > 0; i--) {
    const j = below(random, i + 1);
    const kept = out[i]!;
    out[i] = out[j]!;
    out[j] = kept;
  }
  return out;
}

export const BASE62 = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/** Returns `length` characters of A–Z, a–z, 0–9. */
export function base62(random: Random, length: number): string {
  let out = "";
  for (let i = 0; i < length; i++) out += BASE62[below(random, BASE62.length)];
  return out;
}

/** Returns 32 hexadecimal digits: 128 random bits. */
export function makeLinkId(random: Random): string {
  const word = (): string => random.uint32().toString(16).padStart(8, "0");
  return word() + word() + word() + word();
}

const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const SERVER_ID_LENGTH = 56;

/** Returns a server id in the format of nats-server, a public server nkey, but without a seed: "N" and 55
 *  random base32 characters. The id stays the same while Isthmus runs. */
export function makeServerId(random: Random): string {
  let out = "N";
  while (out.length < SERVER_ID_LENGTH) out += BASE32[random.uint32() & 31];
  return out;
}
