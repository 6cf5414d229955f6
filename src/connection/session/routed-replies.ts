// Remembers the routing prefixes that were removed from reply subjects before requests went to a client, leaf
// node or route. The responses need these prefixes to go back the way the request came. Source:
// gateway.md §4.4.

import { AgedMap } from "../../lib/aged-map.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REPLY_MAPPING_MAX, REPLY_MAPPING_MILLIS } from "../../lib/limits.ts";
import { regionOf } from "../../lib/region-name.ts";

/** The information that is needed to route a response back. The request's reply subject is buf[from, to). */
export interface ReplyPath {
  readonly account: number;
  readonly buf: Uint8Array;
  readonly from: number;
  /** The end of the reply, excluding the subject that JetStream appends to it. */
  readonly to: number;
  /** The length of the routing prefix in bytes, and the hash of the reply subject without that prefix. */
  readonly prefixBytes: number;
  readonly hash: number;
  /** Id of the leaf node connection that the request came from; 0 for a gateway. */
  readonly leaf: number;
  /** True if the request came through a stream import, so that the requester is in another account. */
  readonly isImported?: boolean;
  /** True if no leaf node or nats-server may see the prefix; see ReplyRouter.guarded(). */
  readonly isGuarded?: boolean;
  readonly now: Millis;
}

export interface RoutedReply extends Pick<ReplyPath, "prefixBytes" | "leaf" | "isImported"> {
  /** The prefix and the original reply. */
  readonly prefixed: Uint8Array;
  readonly until: Millis;
  /** The number of echoes that are still expected. An echo is a response that we sent to the requester's
   *  cluster, and that this cluster forwards back to us for other subscribers. */
  echoesDue: number;
  /** The gateway to which the response was sent. Only messages from its region count as echoes. For an inbox
   *  subject it is null, which means that an echo may come from any region. */
  echoesFrom: string | null;
}

/** Expiry times are rounded up to whole seconds, so that many sessions expire together. */
const STEP_MILLIS = 1_000;

/** Entries are keyed by the hash of the original reply subject in the client's account. The bytes are
 *  compared on every hit. */
export class RoutedReplies {
  readonly #mappings = new AgedMap<number, RoutedReply>(
    REPLY_MAPPING_MAX,
    (_hash, { prefixed }) => prefixed.length,
  );
  /** When to call `expire`, so that an idle session does not keep old entries. */
  deadline: Millis = NEVER;

  get count(): number {
    return this.#mappings.size;
  }

  remember({ hash, buf, from, to, prefixBytes, leaf, isImported = false, now }: ReplyPath): void {
    const { echoesDue = 0, echoesFrom = null } = this.#mappings.get(hash) ?? {};
    this.#sweep(now, to - from);
    this.#mappings.set(hash, {
      prefixed: buf.slice(from, to),
      prefixBytes,
      leaf,
      isImported,
      until: now + REPLY_MAPPING_MILLIS,
      echoesDue,
      echoesFrom,
    });
    if (this.deadline === NEVER) this.#setDeadline(now + REPLY_MAPPING_MILLIS);
  }

  /** Removes expired entries. Call it at or after `deadline`. */
  expire(now: Millis): void {
    if (now < this.deadline) return;
    this.#sweep(now);
    this.deadline = NEVER;
    const { oldest } = this.#mappings;
    if (oldest !== undefined) this.#setDeadline(oldest.until);
  }

  /** Sets the deadline to the first whole second after the oldest entry expires. */
  #setDeadline(until: Millis): void {
    this.deadline = (Math.floor(until / STEP_MILLIS) + 1) * STEP_MILLIS;
  }

  /** @hot Returns where a response to buf[from, to) goes; null if it is not a known reply. */
  find(hash: number, buf: Uint8Array, from: number, to: number, now: Millis): RoutedReply | null {
    const mapping = this.#mappings.get(hash);
    if (mapping === undefined || mapping.until < now) return null;
    const { prefixed, prefixBytes } = mapping;
    if (prefixed.length - prefixBytes !== to - from) return null;
    for (let i = from, at = prefixBytes; i < to; i++, at++) if (buf[i] !== prefixed[at]) return null;
    return mapping;
  }

  /** Reports whether a message from `gateway` is an echo: a response that this server sent to that region,
   *  and that the region now sends back. Subscribers here already have it. */
  isEcho(hash: number, buf: Uint8Array, from: number, to: number, now: Millis, gateway: string): boolean {
    const mapping = this.find(hash, buf, from, to, now);
    if (mapping === null || mapping.echoesDue === 0) return false;
    if (mapping.echoesFrom !== null && regionOf(mapping.echoesFrom) !== regionOf(gateway)) return false;
    mapping.echoesDue--;
    return true;
  }

  /** Removes expired entries, and the oldest ones until there is room for this many bytes. */
  #sweep(now: Millis, bytes = 0): void {
    this.#mappings.dropWhile(({ until }) => until < now || (bytes > 0 && !this.#mappings.hasRoom(bytes)));
  }
}
