// The seed of a test run. All random input of the tests comes from it, so that a failure can be reproduced.

import { createCipheriv, createHash, randomInt } from "node:crypto";

const SEED_LIMIT = 2 ** 31;

/** `$TEST_SEED`, or else a new one. test/run.ts passes its own to all jobs. */
export const TEST_SEED = seedOf(process.env["TEST_SEED"]);

const KEY = createHash("sha256").update(String(TEST_SEED)).digest();
const newKeystream = () => createCipheriv("aes-256-ctr", KEY, Buffer.alloc(16));
let keystream = newKeystream();

/** Called before each test file, so that its input does not depend on the files that ran before it. */
export function restartSeededSequence(): void {
  keystream = newKeystream();
}

/** The next `count` bytes of an incompressible sequence that depends only on the seed. */
export function seededBytes(count: number): Buffer {
  return keystream.update(Buffer.alloc(count));
}

/** An integer 0 ≤ n < bound, from the same sequence. */
export function seededInteger(bound: number): number {
  return Math.floor((seededBytes(4).readUInt32LE() / 2 ** 32) * bound);
}

/** 36 hexadecimal digits, as long as a UUID, from the same sequence. */
export function seededId(): string {
  return seededBytes(18).toString("hex");
}

function seedOf(text: string | undefined): number {
  if (text === undefined || text === "") return randomInt(SEED_LIMIT);
  if (/^\d+$/.test(text) && Number(text) < SEED_LIMIT) return Number(text);
  throw new Error(`TEST_SEED: expected a whole number below ${SEED_LIMIT}, got "${text}"`);
}
