// The interest that a leaf node or hub gets: LS+ and LS- in the account of its connection. Source:
// leafnode.md §3.
//
// Normally each subject goes out with its own queue groups. During a switchover, other lines are sent in
// addition or instead; see `Lines` and src/sidecar/failover/switchover.ts.

import type { Cursor } from "../../interest/store.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../common/core.ts";
import { interestForLeaf, RECEIVERS } from "../common/receivers.ts";
import { Lines } from "../common/switchover-group.ts";
import { InterestSender } from "../inter-server/interest-sender.ts";
import type { LeafHost } from "./host.ts";
import type { LeafSession } from "./session.ts";

/** The patterns of routed replies, for requests that crossed a gateway. The second pattern is for nats-server
 *  before 2.1.2. */
const MAPPED_REPLIES = ["_GR_.>", "$GR.*.>"].map(bytesOf);

/** Selects all kinds of holders. `weightFor` then decides whose interest this particular leaf node gets. */
const ALL_HOLDERS = -1;

/** Maximum number of hidden subjects that one step of a snapshot skips. Skipping this many takes about as
 *  long as writing one subject. */
const SKIPPED_MAX = 32;

/** A snapshot changes the forms in which the peer has our interest, from `before` to `after`. Both are bit
 *  sets of `Lines`. */
interface LeafSnapshot {
  readonly account: number;
  readonly before: number;
  readonly after: number;
  /** Tells whether the peer already has the plain line of a subject, which must not be sent twice. Only a
   *  repeated snapshot has this test (see again()); its `before` is 0, as if the peer had nothing yet. */
  readonly wasSent: SubjectTest | null;
}

type SubjectTest = (subject: Uint8Array, from: number, to: number) => boolean;

export class LeafInterestSender extends InterestSender<LeafSnapshot> {
  /** Whether snapshots also withdraw denied subjects, which the peer may have got before the permissions
   *  changed. */
  #removesDenied = false;
  #lines: number = Lines.Normal;
  /** The queue group of a switchover; 0: none. */
  #group = 0;
  /** The weight that we advertise in the switchover's group. */
  #groupWeight = 1;

  constructor(
    core: SessionCore,
    private readonly host: LeafHost,
    private readonly session: LeafSession,
  ) {
    super(core, session.egress);
  }

  /** Sends the loop detection subject, and then all interest. */
  start(): void {
    const loop = this.host.loopSubject(this.session.account);
    this.write(loop, 0, loop.length, 0, 1);
    if (this.core.hasGateways) {
      for (const subject of MAPPED_REPLIES) this.advertise(subject, 0, subject.length, 0, 1);
    }
    this.#snapshot(0);
  }

  /** Sends all interest once more, and removes what permissions no longer allow. `wasSent` tells whether a
   *  subject was in the earlier snapshots. It is ignored if those snapshots are not finished, or during a
   *  switchover. */
  again(wasSent: SubjectTest): void {
    this.#removesDenied = true;
    this.#snapshot(0, this.isIdle && this.#group === 0 ? wasSent : null);
  }

  /** Removes what permissions no longer allow, after the snapshots that are in progress. */
  removeDenied(): void {
    this.#removesDenied = true;
    this.enqueue({ account: this.session.account, before: this.#lines, after: this.#lines, wasSent: null });
    this.pump();
  }

  /** Begins a switchover. If it is called before start(), `lines` may be 0: the peer then gets no interest in
   *  subscriptions until advertiseAs(). */
  share(group: number, weight: number, lines: number): void {
    this.#group = group;
    this.#groupWeight = weight;
    this.#lines = lines;
  }

  /** Sets the `Lines` of the switchover, and sends the difference. */
  advertiseAs(after: number): void {
    const before = this.#lines;
    this.#lines = after;
    for (const subject of MAPPED_REPLIES) this.#changeShared(subject, subject.length, before, after, true);
    for (const reply of this.session.expectedReplies)
      this.#changeShared(reply, reply.length, forReplies(before), forReplies(after), true);
    if (has(before ^ after, ~Lines.Replies)) this.#snapshot(before);
  }

  /** The reverse of start(). Returns false if the withdrawal does not fit into one slice, or if a snapshot or
   *  switchover is under way. The interest can then only be removed by closing the connection. */
  withdraw(): boolean {
    if (!this.isIdle || (this.#lines !== Lines.Normal && this.#lines !== 0)) return false;
    // At the end of a switchover, the peer may still have our interest in a reply subject under the
    // switchover's group, so withdraw that group too.
    if (this.#group !== 0) this.#lines |= Lines.Group;
    this.advertiseAs(0);
    const loop = this.host.loopSubject(this.session.account);
    this.write(loop, 0, loop.length, 0, 0);
    this.#lines = Lines.Normal;
    this.#group = 0;
    return this.isIdle;
  }

  /** Starts a snapshot, and normally drops all pending snapshots. In a switchover the pending snapshots are
   *  kept, because each snapshot is only the difference from the one before it. */
  #snapshot(before: number, wasSent: SubjectTest | null = null): void {
    if (this.#group === 0) this.close();
    this.enqueue({ account: this.session.account, before, after: this.#lines, wasSent });
    this.pump();
  }

  /** Skips subjects whose holders are all hidden from the peer. For an isolated leaf node, that is nearly
   *  every subject. */
  protected override writeNext(snapshot: LeafSnapshot, cursor: Cursor): boolean {
    const holders = interestForLeaf(this.session.isHub, this.session.isolated, true);
    const node = cursor.nextOf(holders, SKIPPED_MAX);
    if (node !== 0) this.writeSubject(snapshot, node);
    return true;
  }

  protected writeSubject({ before, after, wasSent }: LeafSnapshot, node: number): void {
    const length = this.copySubject(node);
    const { session, subject } = this;
    const isAllowed = session.maySendInterest(subject, 0, length);
    if (!isAllowed && !this.#removesDenied) return;
    const now = isAllowed ? after : 0;
    const was = isAllowed ? before : before | after;
    // Withdraw a loop detection subject whatever its weight: the peer may still have one whose weight is now
    // 0 because its region is disconnected.
    if (was !== 0 && now === 0 && isLoopSubject(subject, 0, length)) this.write(subject, 0, length, 0, 0);
    let isWanted = false;
    let isPlain = false;
    for (const queue of this.queuesAt(node, ALL_HOLDERS)) {
      const weight = this.core.interest.weightFor(session, node, queue);
      if (weight === 0) continue;
      isWanted = true;
      if (queue === 0) isPlain = true;
      else if (has(was ^ now, Lines.Normal))
        this.write(subject, 0, length, queue, has(now, Lines.Normal) ? weight : 0);
      else if (has(now & ~was, Lines.Queues) && this.core.store.groupOf(node, queue, session.holder) === 0)
        this.write(subject, 0, length, queue, weight);
    }
    if (!isWanted || (isAllowed && wasSent?.(subject, 0, length))) return;
    this.#changeShared(subject, length, was, now, isPlain);
  }

  /** Updates the two lines that stand for all interest in a subject: the plain line, and the line for the
   *  switchover's group. */
  #changeShared(subject: Uint8Array, length: number, before: number, after: number, isPlain: boolean): void {
    const plain = isPlain ? Lines.Normal | Lines.Cover : Lines.Cover;
    if (has(before, plain) !== has(after, plain))
      this.write(subject, 0, length, 0, Number(has(after, plain)));
    if (has(before ^ after, Lines.Group)) this.#writeGroup(subject, 0, length, has(after, Lines.Group));
  }

  /** Adds or removes a subject in the switchover's group. It is added with weight 1 first, and then with the
   *  real weight. The second line works around nats-server up to 2.15.1. For subjects in its cache, it
   *  ignores the weight of a new member, but it does apply a later change of that weight (sublist.go:
   *  addSubToResult, UpdateRemoteQSub). */
  #writeGroup(subject: Uint8Array, from: number, to: number, isThere: boolean): void {
    if (isLoopSubject(subject, from, to)) return;
    this.write(subject, from, to, this.#group, Number(isThere));
    if (isThere && this.#groupWeight > 1) this.write(subject, from, to, this.#group, this.#groupWeight);
  }

  protected override finished({ after }: LeafSnapshot): void {
    if (after === Lines.Normal && this.isIdle) this.#group = 0;
  }

  /** Sends a change of our interest. In a switchover, a removal also withdraws the lines that a pending
   *  snapshot has not removed yet. */
  advertise(
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    weight: number,
    lines = this.#lines,
  ) {
    if (this.#group === 0) return this.write(subject, from, to, queue, weight);
    if (weight > 0) {
      const normal = queue === 0 ? Lines.Normal | Lines.Cover : Lines.Normal;
      if (has(lines, normal)) this.write(subject, from, to, queue, weight);
      if (has(lines, Lines.Group)) this.#writeGroup(subject, from, to, true);
      return;
    }
    const node = this.core.store.node(this.session.account, subject, from, to);
    const isLast = !this.outlasts(node, queue, RECEIVERS.hub.interest);
    if (queue !== 0) this.write(subject, from, to, queue, 0);
    if (isLast) this.#writeGroup(subject, from, to, false);
    if (isLast || (queue === 0 && !has(lines, Lines.Cover))) this.write(subject, from, to, 0, 0);
  }

  /** Like advertise(), for the reply subject of a request that we have forwarded to the hub. `isSubscribed`:
   *  the hub already has the lines of a subscription to that subject, so they are left alone. */
  advertiseReply(reply: Uint8Array, weight: number, isSubscribed: boolean): void {
    const lines = forReplies(this.#lines) & (isSubscribed ? ~this.#lines : ~0);
    if (lines !== 0) this.advertise(reply, 0, reply.length, 0, weight, lines);
  }

  /** Writes one LS+, or LS- if the weight is 0. */
  write(subject: Uint8Array, from: number, to: number, queue: number, weight: number): void {
    if (queue === 0 && this.isRepeated("", subject, from, to, weight)) return;
    const name = this.queueName(queue);
    this.line({ verb: "LS", origin: null, account: null, queue: name, weight }, subject, from, to);
  }

  protected override written(at: number): void {
    this.session.refusedInterest?.written(this.egress.buf.subarray(at, this.egress.to));
  }
}

function forReplies(lines: number): number {
  return has(lines, Lines.Replies) ? lines | Lines.Group : lines;
}

function has(lines: number, anyOf: number): boolean {
  return (lines & anyOf) !== 0;
}
