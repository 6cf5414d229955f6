// The keys for the message authentication codes (MACs) in reply tags; see reply-tag.ts. A response may arrive
// at a server other than the one that tagged its reply subject, so the servers of a region or cluster learn
// each other's keys.

import { digest } from "../../lib/digest.ts";

/** A MAC begins with the id of its key. The digest that follows has 96 bits. */
const ID_CHARACTERS = 6;
const DIGEST_CHARACTERS = 16;
export const MAC_CHARACTERS = ID_CHARACTERS + DIGEST_CHARACTERS;

/** The maximum number of other servers' keys, including keys from before their restarts. Beyond it, the
 *  oldest key is forgotten, and responses tagged with that key are denied. */
const KEYS_MAX = 256;

export class ReplyKeys {
  readonly #others = new Map<string, string>();
  #own: string | null = null;

  /** `secret` returns this process's random secret. */
  constructor(private readonly secret: () => string) {}

  get own(): string {
    this.#own ??= replyKeyOf(this.secret());
    return this.#own;
  }

  /** Accepts the MACs of another server from now on. */
  learn(key: string): void {
    const id = key.slice(0, ID_CHARACTERS);
    this.#others.delete(id);
    if (this.#others.size >= KEYS_MAX) this.#others.delete(this.#others.keys().next().value!);
    this.#others.set(id, key);
  }

  sign(...texts: readonly string[]): string {
    return macOf(this.own, texts);
  }

  verifies(mac: string, ...texts: readonly string[]): boolean {
    const id = mac.slice(0, ID_CHARACTERS);
    const key = this.own.startsWith(id) ? this.own : this.#others.get(id);
    if (key === undefined) return false;
    const right = macOf(key, texts);
    // Compare in constant time.
    let difference = mac.length ^ right.length;
    for (let i = 0; i < right.length; i++) difference |= mac.charCodeAt(i) ^ right.charCodeAt(i);
    return difference === 0;
  }
}

/** Derives a server's key from its secret. The key does not reveal the secret. */
export function replyKeyOf(secret: string): string {
  return digest("reply key", secret);
}

function macOf(key: string, texts: readonly string[]): string {
  return key.slice(0, ID_CHARACTERS) + digest(key, ...texts).slice(0, DIGEST_CHARACTERS);
}
