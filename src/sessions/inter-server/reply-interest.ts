// Temporary interest in replies that a hub, or another server of our cluster, must send back over this
// connection. Its clients see the reply subject of a forwarded request without its gateway prefix, so without
// this interest their responses would not return. See
// docs/develop/decisions/0004-interest-between-hubs-and-gateways.md.

import { AgedMap } from "../../lib/aged-map.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REPLY_MAPPING_MAX, REPLY_MAPPING_MILLIS } from "../../lib/limits.ts";
import { hasWhiteSpace, isPublishable } from "../../protocol/subject/subject.ts";
import type { SessionCore } from "../common/core.ts";
import type { WayBack } from "../common/routed-replies.ts";

interface Expected {
  readonly account: number;
  readonly reply: Uint8Array;
  readonly until: Millis;
}

export class ReplyInterest {
  /** By account and reply subject. */
  readonly #expected = new AgedMap<string, Expected>(REPLY_MAPPING_MAX, (_key, { reply }) => reply.length);

  constructor(
    private readonly core: SessionCore,
    /** Number of members advertised to the peer for a subject of the store, without queue groups. */
    private readonly weightAt: (node: number) => number,
    /** Advertises interest in the subject; 0: it ended. */
    private readonly advertise: (account: number, subject: Uint8Array, weight: 0 | 1) => void,
  ) {}

  /** Sends interest in the reply without its prefix. A client may name any text as its reply. The peer would
   *  close the connection for an invalid subject, and read a wildcard as interest in other subjects. */
  add({ account, buf, from: start, to, prefixBytes, now }: WayBack): void {
    const from = start + prefixBytes;
    if (!isPublishable(buf, from, to) || hasWhiteSpace(buf, from, to)) return;
    const key = keyOf(account, buf, from, to);
    const isNew = !this.#expected.delete(key);
    if (isNew && !this.#expected.hasRoom(to - from)) return;
    const reply = buf.slice(from, to);
    this.#expected.set(key, { account, reply, until: now + REPLY_MAPPING_MILLIS });
    if (isNew) this.advertise(account, reply, 1);
  }

  /** Removes expired interest, unless a subscription needs it now. */
  expire(now: Millis): void {
    this.#expected.dropWhile(({ account, reply, until }) => {
      if (until <= now && !this.isSubscribed(account, reply)) this.advertise(account, reply, 0);
      return until <= now;
    });
  }

  /** Forgets all interest, which the peer no longer has. */
  clear(): void {
    this.#expected.dropWhile(() => true);
  }

  /** Whether the peer has the reply as interest of the store. */
  isSubscribed(account: number, reply: Uint8Array): boolean {
    const node = this.core.store.node(account, reply, 0, reply.length);
    return node !== 0 && this.weightAt(node) > 0;
  }

  /** Call it when plain interest in buf[from, to) begins or ends. Returns false if the peer has that line
   *  already: nats-server counts a repeated one, and its other peers then keep the subject for ever. */
  isNews(account: number, buf: Uint8Array, from: number, to: number, isAdded: boolean): boolean {
    if (this.#expected.size === 0) return true;
    const key = keyOf(account, buf, from, to);
    if (!isAdded) this.#expected.delete(key);
    return this.#expected.get(key) === undefined;
  }

  /** Those that the peer has only from here. */
  *replies(): Iterable<Uint8Array> {
    for (const { account, reply } of this.#expected.values())
      if (!this.isSubscribed(account, reply)) yield reply;
  }

  /** When the next entry expires. */
  get deadline(): Millis {
    return this.#expected.oldest?.until ?? NEVER;
  }
}

function keyOf(account: number, buf: Uint8Array, from: number, to: number): string {
  return `${account} ${latin1TextOf(buf, from, to)}`;
}
