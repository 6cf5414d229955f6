// Pauses the JetStream consumers that deliver to a region or leaf node while its resumable link has no
// connection. The link keeps its peer's interest, so a nats-server would otherwise go on delivering, use up
// `max_deliver`, and skip those messages if the link never resumes. A consumer pauses when its delivery
// subject has no interest. See docs/develop/decisions/0021-resumable-links.md.

import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import type { Session } from "../../connection/session/session.ts";
import { MatchList } from "../../interest/store.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Frame } from "../../protocol/frame.ts";
import { afterPrefixes, isJetStreamAck, serverReplyAt } from "../../protocol/subject/reserved.ts";

/** The reason with which a link drops a silent connection. A nats-server would keep such a connection for
 *  longer, and with it the pull requests and ephemeral consumers that a pause could end. */
const SILENT: CloseReason = "Stale Connection";
/** About how much longer a nats-server keeps a silent gateway connection, with its default ping settings. */
const SILENT_GRACE_MILLIS: Millis = 30_000;

const matched = new MatchList();

/** The subject of a message as the peer gets it. */
interface Subject {
  readonly subjectBuf: Uint8Array;
  readonly subjectFrom: number;
  readonly subjectTo: number;
}

/** The interest that the link's peer has sent. */
interface PeerInterest {
  /** Returns the peer's row in a group of the interest store, or 0 if it has none. */
  rowIn(group: number): number;
  /** Stops advertising a row to other servers, and returns a function that advertises it again. */
  withdraw(row: number): () => void;
}

export class PausedConsumers {
  /** When a nats-server would lose its connection in the current outage, or NEVER if there is no outage. */
  #closesAt: Millis = NEVER;
  readonly #restores: (() => void)[] = [];

  constructor(
    private readonly session: Pick<Session, "egress"> & { readonly core: SessionCore },
    private readonly interest: PeerInterest,
  ) {}

  /** Call it with the reason whenever the link loses a connection. */
  linkPaused(why: string, now: Millis): void {
    this.session.egress.queue?.noteOutage(true);
    this.#closesAt = Math.min(this.#closesAt, why === SILENT ? now + SILENT_GRACE_MILLIS : now);
    if (now >= this.#closesAt) this.#discardExpiredPulls(NEVER);
  }

  /** @cold Call it for each message that is queued while the peer is unreachable. If the message is a
   *  consumer's delivery, this withdraws all of the peer's subscriptions that match it. */
  queued(account: number, { buf, replyFrom, replyTo }: Frame, subject: Subject): void {
    if (!isJetStreamAck(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo)) return;
    if (this.session.core.now() < this.#closesAt) return;
    const { store } = this.session.core;
    const { subjectBuf, subjectFrom, subjectTo } = subject;
    store.match(account, subjectBuf, afterPrefixes(subjectBuf, subjectFrom, subjectTo), subjectTo, matched);
    // Find all rows first, because withdrawing one can change the groups.
    const rows = Array.from(matched.ids.subarray(0, matched.length), (group) => this.interest.rowIn(group));
    for (const row of rows)
      if (row !== 0 && store.rowWeight(row) > 0) this.#restores.push(this.interest.withdraw(row));
  }

  /** Call it when the peer's acknowledgement becomes overdue, and when it no longer is. A silent outage
   *  begins in this way, long before the connection is closed. */
  linkOverdue(isOverdue: boolean): void {
    this.session.egress.queue?.noteOutage(isOverdue || this.#closesAt !== NEVER);
  }

  linkResumed(now: Millis): void {
    this.session.egress.queue?.noteOutage(false);
    if (now >= this.#closesAt) this.#discardExpiredPulls(now);
    this.#closesAt = NEVER;
    this.restore();
  }

  /** Advertises the withdrawn subscriptions again. */
  restore(): void {
    for (const restore of this.#restores.splice(0)) restore();
  }

  /** Makes the queue discard the pull requests that were queued before `until`, if they expire while they
   *  wait. */
  #discardExpiredPulls(until: Millis): void {
    const { queue } = this.session.egress;
    if (queue !== null) queue.unreachableUntil = until;
  }
}
