// Sends our interest in the connection's account to a leaf node or hub, as LS+ and LS- lines. Source:
// leafnode.md §3.

import type { SessionCore } from "../../connection/session/core.ts";
import type { Cursor } from "../../interest/store.ts";
import { assert } from "../../lib/assert.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { SLICE_MILLIS } from "../../lib/time-slice.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import { InterestSender } from "../inter-server/interest-sender.ts";
import { interestForLeaf } from "../inter-server/receivers.ts";
import type { LeafSession } from "./session.ts";

/** The patterns of routed replies, for requests that crossed a gateway. The second pattern is for nats-server
 *  before 2.1.2. */
const MAPPED_REPLIES = ["_GR_.>", "$GR.*.>"].map(bytesOf);

/** Selects the interest of all kinds of subscribers. `weightFor` then decides which of it this peer gets. */
const ALL_HOLDERS = -1;

/** Maximum number of hidden subjects that one step of a snapshot skips. Skipping this many takes about as
 *  long as writing one subject. */
const SKIPPED_MAX = 32;

interface LeafSnapshot {
  readonly account: number;
  /** What the snapshot does with the subjects that the peer is permitted to see. "loops" adds only the
   *  loop detection subjects. */
  readonly allowed: "add" | "keep" | "withdraw" | "loops";
  /** Returns whether the peer already has a subject's plain line, which must not be sent twice. Only a
   *  repeated snapshot has this test; see again(). */
  readonly wasSent: SubjectTest | null;
}

type SubjectTest = (subject: Uint8Array, from: number, to: number) => boolean;

export class LeafInterestSender extends InterestSender<LeafSnapshot> {
  /** Whether snapshots also withdraw denied subjects, which the peer may have received before the permissions
   *  changed. */
  #removesDenied = false;

  constructor(
    core: SessionCore,
    private readonly host: { loopSubject(account: number): Uint8Array },
    private readonly session: LeafSession,
  ) {
    super(core, session.egress, ALL_HOLDERS);
  }

  /** Checking permissions can be slow, and a tenant chooses both them and the number of its leaf nodes. */
  protected override get sliceMillis(): Millis {
    return this.session.solicited || this.session.rights.in.isOpen ? super.sliceMillis : SLICE_MILLIS;
  }

  /** Whether the peer may still have interest that its permissions no longer allow. */
  get isRemovingDenied(): boolean {
    return this.#removesDenied && !this.isIdle;
  }

  /** Sends the loop detection subject, and then all interest. */
  start(): void {
    const loop = this.host.loopSubject(this.session.account);
    this.write(loop, 0, loop.length, 0, 1);
    if (this.core.hasGateways) {
      for (const subject of MAPPED_REPLIES) this.write(subject, 0, subject.length, 0, 1);
    }
    this.#snapshot("add");
  }

  /** Sends all interest once more, and removes what permissions no longer allow. `wasSent` tells whether a
   *  subject was in the earlier snapshots, which must be finished. */
  again(wasSent: SubjectTest): void {
    assert(this.isIdle, "interest is sent again only after the earlier snapshots");
    this.#removesDenied = true;
    this.#snapshot("add", wasSent);
  }

  /** Removes what permissions no longer allow, after the snapshots that are in progress. */
  removeDenied(): void {
    this.#removesDenied = true;
    this.#snapshot("keep");
  }

  /** Sends the loop detection subjects once more, after the snapshots that are in progress. */
  repeatLoopSubjects(): void {
    this.#snapshot("loops");
  }

  /** Withdraws everything that start() has sent. Returns false if the withdrawal does not fit into one slice,
   *  or if a snapshot is in progress. The interest can then only be removed by closing the connection. */
  withdraw(): boolean {
    if (!this.isIdle) return false;
    for (const subject of [...MAPPED_REPLIES, ...this.session.expectedReplies])
      this.write(subject, 0, subject.length, 0, 0);
    this.#snapshot("withdraw");
    const loop = this.host.loopSubject(this.session.account);
    this.write(loop, 0, loop.length, 0, 0);
    return this.isIdle;
  }

  /** Starts a snapshot after those that are in progress. */
  #snapshot(allowed: LeafSnapshot["allowed"], wasSent: SubjectTest | null = null): void {
    this.enqueue({ account: this.session.account, allowed, wasSent });
    this.pump();
  }

  /** Skips subjects that have only subscribers whose interest this peer does not get. For an isolated leaf
   *  node, that is nearly every subject. */
  protected override writeNext(snapshot: LeafSnapshot, cursor: Cursor): boolean {
    const holders = interestForLeaf(this.session.peer.isSpoke, this.session.peer.isolated, true);
    const node = cursor.nextOf(holders, SKIPPED_MAX);
    if (node !== 0) this.beginSubject(snapshot, node);
    return true;
  }

  protected override wantsSubject({ allowed }: LeafSnapshot): boolean {
    const { subject, subjectLength: length } = this;
    const line = this.#lineFor(allowed);
    // Withdraw a loop detection subject whatever its weight: the peer may still have one whose weight is now
    // 0 because its region is disconnected.
    if (line === "LS-" && isLoopSubject(subject, 0, length)) this.write(subject, 0, length, 0, 0);
    return line !== null;
  }

  protected writeGroup({ allowed, wasSent }: LeafSnapshot, node: number, queue: number): void {
    const { session, subject, subjectLength: length } = this;
    // The permissions may have changed since the subject began.
    const line = this.#lineFor(allowed);
    const weight = line === null ? 0 : this.core.interest.weightFor(session, node, queue);
    if (weight === 0) return;
    if (line === "LS-") this.write(subject, 0, length, queue, 0);
    else if (queue !== 0) this.write(subject, 0, length, queue, weight);
    else if (!wasSent?.(subject, 0, length)) this.write(subject, 0, length, 0, 1);
  }

  /** Returns the kind of line that a snapshot writes for the current subject, or null if it writes none. */
  #lineFor(allowed: LeafSnapshot["allowed"]): "LS+" | "LS-" | null {
    if (allowed === "loops") return isLoopSubject(this.subject, 0, this.subjectLength) ? "LS+" : null;
    const isAllowed = this.session.maySendInterest(this.subject, 0, this.subjectLength);
    if (isAllowed ? allowed === "keep" : !this.#removesDenied) return null;
    return isAllowed && allowed === "add" ? "LS+" : "LS-";
  }

  /** Writes one LS+, or LS- if the weight is 0. */
  write(subject: Uint8Array, from: number, to: number, queue: number, weight: number): void {
    if (queue === 0 && this.isRepeated("", subject, from, to, weight)) return;
    const name = this.queueName(queue);
    this.line({ verb: "LS", origin: null, account: null, queue: name, weight }, subject, from, to);
  }

  protected override written(at: number): void {
    this.session.refusedInterest?.written(this.egress.buf, at, this.egress.to);
  }
}
