// Advertises temporary interest in reply subjects, so that a hub or another server of our cluster sends
// responses back over this connection. That server's clients see a forwarded request's reply subject without
// its gateway prefix, so nothing else would route their responses here. See
// docs/develop/decisions/0004-interest-between-hubs-and-gateways.md.

import type { SessionCore } from "../../connection/session/core.ts";
import type { ReplyPath } from "../../connection/session/routed-replies.ts";
import { AgedMap } from "../../lib/aged-map.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REPLY_MAPPING_MAX, REPLY_MAPPING_MILLIS } from "../../lib/limits.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import { hasWhiteSpace, isPublishable } from "../../protocol/subject/subject.ts";

interface Expected {
  readonly account: number;
  readonly reply: Uint8Array;
  readonly until: Millis;
}

export class ReplyInterest {
  /** The expected responses, keyed by account and reply subject. */
  readonly #expected = new AgedMap<string, Expected>(REPLY_MAPPING_MAX, (_key, { reply }) => reply.length);

  constructor(
    private readonly core: SessionCore,
    /** Returns the weight of the plain interest (without a queue group) that we advertise to the peer for a
     *  node of the interest store. */
    private readonly weightAt: (node: number) => number,
    /** Advertises interest in the subject; a weight of 0 withdraws it. */
    private readonly advertise: (account: number, subject: Uint8Array, weight: 0 | 1) => void,
  ) {}

  /** Advertises interest in the reply subject, without its prefix. A client may put any text in its reply, so
   *  only valid literal subjects are advertised: the peer would close the connection for an invalid subject,
   *  and would read a wildcard as interest in other subjects. It would take interest in `$LDS.` for a loop,
   *  another leaf node or the presence of a sidecar. */
  add({ account, buf, from: start, to, prefixBytes, now }: ReplyPath): void {
    const from = start + prefixBytes;
    if (!isPublishable(buf, from, to) || hasWhiteSpace(buf, from, to) || isLoopSubject(buf, from, to)) return;
    const key = keyOf(account, buf, from, to);
    const isNew = this.#expected.get(key) === undefined;
    if (isNew && !this.#expected.hasRoom(to - from)) return;
    const reply = buf.slice(from, to);
    this.#expected.set(key, { account, reply, until: now + REPLY_MAPPING_MILLIS });
    if (isNew) this.advertise(account, reply, 1);
  }

  /** Removes expired entries, and withdraws their interest unless a subscription now has the same subject. */
  expire(now: Millis): void {
    this.#expected.dropWhile(({ account, reply, until }) => {
      if (until <= now && !this.isSubscribed(account, reply)) this.advertise(account, reply, 0);
      return until <= now;
    });
  }

  /** Forgets all entries without sending anything. Call it when the peer no longer has this interest. */
  clear(): void {
    this.#expected.dropWhile(() => true);
  }

  /** Whether the reply subject is already advertised to the peer, because of a subscription in the store. */
  isSubscribed(account: number, reply: Uint8Array): boolean {
    const node = this.core.store.node(account, reply, 0, reply.length);
    return node !== 0 && this.weightAt(node) > 0;
  }

  /** Call it when plain interest in buf[from, to) begins or ends. Returns false if the new interest must not
   *  be sent, because the subject is already advertised as a reply. nats-server would count the interest
   *  twice, and its other peers would then keep it for ever. */
  shouldSend(account: number, buf: Uint8Array, from: number, to: number, isAdded: boolean): boolean {
    if (this.#expected.size === 0) return true;
    const key = keyOf(account, buf, from, to);
    if (!isAdded) this.#expected.delete(key);
    return this.#expected.get(key) === undefined;
  }

  /** Yields the reply subjects that are advertised only by this class, and not for a subscription too. */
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
