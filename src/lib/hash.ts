// Fast, non-cryptographic hash of subjects, computed one byte at a time.

/**
 * One step is `hash = Math.imul(hash ^ byte, HASH_PRIME)` (FNV-1a). Peers can choose subjects that collide,
 * in spite of the seed. So this hash is only for tables of a fixed size, where a collision only causes a
 * cache miss. Tables that grow with input from peers use keyedHash.
 */
export const HASH_PRIME = 0x01000193;

/** Returns the initial hash for subjects of an account. Each server draws `seed` once. */
export function hashStart(seed: number, account: number): number {
  return Math.imul((account + 1) ^ seed, 0x9e3779b1) | 0;
}

/** Continues the hash `start` over buf[from, to). */
export function hashBytes(start: number, buf: Uint8Array, from: number, to: number): number {
  let hash = start;
  for (let i = from; i < to; i++) hash = Math.imul(hash ^ buf[i]!, HASH_PRIME);
  return hash;
}
