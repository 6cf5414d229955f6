// Recognises the subjects of responses. A message is *awaited* if it has a reply subject, a status, or the
// subject of a response. That covers requests, responses, and JetStream's deliveries, acknowledgements,
// heartbeats and flow control. All other messages are *events*.

import { UNDERSCORE } from "../../lib/ascii.ts";
import type { Millis } from "../../lib/clock.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";

const DOLLAR = 0x24;
const DOT = 0x2e;
/** Number of inboxes with a custom prefix that are remembered; a power of two. If two inboxes hash to the
 *  same slot, the one with the latest request is kept. */
const SLOTS = 65_536;
/** An inbox is remembered for this long after its last request. */
const REMEMBERED_MILLIS: Millis = 600_000;

export class Inboxes {
  /** By slot: the hash of an inbox, and when it is forgotten. null until the first custom prefix is seen. */
  #slots: { readonly hashes: Int32Array; readonly until: Float64Array } | null = null;

  constructor(private readonly seed: number) {}

  /** @hot Remembers the inbox of a request's reply subject, buf[from, to). The inbox is the reply without its
   *  last token, which changes with each request. It must be remembered because client libraries let users
   *  choose any prefix in place of `_INBOX`. */
  remember(account: number, buf: Uint8Array, from: number, to: number, now: Millis): void {
    if (isReserved(buf[from]!)) return;
    // Allocates only once.
    this.#slots ??= { hashes: new Int32Array(SLOTS), until: new Float64Array(SLOTS) };
    const hash = this.#hashOf(account, buf, from, to);
    this.#slots.hashes[slotOf(hash)] = hash;
    this.#slots.until[slotOf(hash)] = now + REMEMBERED_MILLIS;
  }

  /** @hot Whether a message of the account with the subject buf[from, to) counts as a response. */
  has(account: number, buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    if (isReserved(buf[from]!)) return true;
    if (this.#slots === null) return false;
    const hash = this.#hashOf(account, buf, from, to);
    return this.#slots.hashes[slotOf(hash)] === hash && now < this.#slots.until[slotOf(hash)]!;
  }

  /** @hot The hash of the subject without its last token, or of the whole subject if it has one token. */
  #hashOf(account: number, buf: Uint8Array, from: number, to: number): number {
    let end = to;
    while (end > from && buf[end - 1] !== DOT) end--;
    return hashBytes(hashStart(this.seed, account), buf, from, end > from ? end : to);
  }
}

/** @hot Whether this byte begins NATS's own subjects, such as `_INBOX.`, `_GR_.`, `$JS.` and `$KV.`. */
function isReserved(firstByte: number): boolean {
  return firstByte === UNDERSCORE || firstByte === DOLLAR;
}

/** @hot */
function slotOf(hash: number): number {
  return (hash ^ (hash >>> 16)) & (SLOTS - 1);
}
