// The base class that sends our interest to a region, a leaf node or a route. It sends a *snapshot* of each
// account's whole interest, and then every change. A snapshot is written in bounded *slices*, as fast as the
// socket accepts them, so a million lines neither fill memory nor delay messages. A slice may end within a
// subject, which can have any number of queue groups. Each protocol's subclass chooses the lines.
//
// A leaf node or route must not get the same line of *plain* interest (without a queue group) twice. A
// nats-server would count the interest twice, and keep it in its cluster forever. Source: leafnode.md §3.

import type { SessionCore } from "../../connection/session/core.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import type { Cursor } from "../../interest/store.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { SERVER_LINE_BYTES, SNAPSHOT_SLICE_BYTES, SNAPSHOT_SLICE_SUBJECTS } from "../../lib/limits.ts";
import { AT_ONCE_MILLIS, TimeSlice } from "../../lib/time-slice.ts";
import { type InterestLine, interestLineBytes, writeInterest } from "../../protocol/interest-writer.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import { type Holders, hasHolder } from "./receivers.ts";

const KINDS = Object.values(InterestKind);

/** Listing this many queue groups takes about as long as writing one subject. */
const GROUPS_PER_SUBJECT = 8;
/** Checking this many bytes of a long subject against rules or permissions takes about as long, too. */
const BYTES_PER_SUBJECT = 256;

/** `Snapshot` describes one snapshot: its account, and what the protocol does with each subject. */
export abstract class InterestSender<Snapshot extends { readonly account: number }> {
  readonly #snapshots: Snapshot[] = [];
  /** Index of the current snapshot; all earlier snapshots are written. */
  #at = 0;
  #cursor: Cursor | null = null;
  /** The subject that the snapshot has reached is subject[0, subjectLength). */
  protected subject = new Uint8Array(256);
  protected subjectLength = 0;
  /** The queue groups of that subject that are still to be written, last first. 0 stands for plain
   *  interest. */
  readonly #dueQueues: number[] = [];
  /** The walks that were set aside because their accounts are deferred, by account. */
  readonly #paused = new Map<number, { cursor: Cursor; subject: Uint8Array; dueQueues: number[] }>();
  /** Plain lines that were sent as changes while snapshots were pending. A snapshot may reach the same
   *  subjects later, and must not repeat these lines. */
  readonly #ahead = new Set<string>();
  /** The current line is part of a snapshot. */
  #isInSnapshot = false;
  /** Its units are the subjects that it searches. Each queue group counts as a subject. */
  protected readonly slice: TimeSlice;

  constructor(
    protected readonly core: SessionCore,
    protected readonly egress: Egress,
    /** A bit set of the kinds of subscribers whose interest a snapshot visits. */
    private readonly holders: Holders,
  ) {
    this.slice = new TimeSlice(core, SNAPSHOT_SLICE_SUBJECTS, AT_ONCE_MILLIS);
  }

  /** The time is generous, because messages can overtake the interest that a slice leaves unsent. */
  protected get sliceMillis(): Millis {
    return AT_ONCE_MILLIS;
  }

  /** Writes the lines for one queue group of `subject`, whose node in the interest store is `node`. `queue`
   *  is 0 for plain interest. */
  protected abstract writeGroup(snapshot: Snapshot, node: number, queue: number): void;

  /** Called once for each subject, before its groups. Returns false to skip them. */
  protected wantsSubject(_snapshot: Snapshot): boolean {
    return true;
  }

  /** Writes the next part of a snapshot. Returns false to end the current slice. */
  protected writeNext(snapshot: Snapshot, cursor: Cursor): boolean {
    this.beginSubject(snapshot, cursor.next());
    return true;
  }

  /** Writes the first group of the subject at this node, and leaves the others to later steps. */
  protected beginSubject(snapshot: Snapshot, node: number): void {
    const { store } = this.core;
    this.subjectLength = store.subjectLength(node);
    if (this.subject.length < this.subjectLength) this.subject = new Uint8Array(this.subjectLength * 2);
    store.copySubject(node, this.subject, 0);
    this.countLength(this.subjectLength);
    if (!this.wantsSubject(snapshot)) return;
    this.#listQueues(node);
    const queue = this.#dueQueues.pop();
    if (queue !== undefined) this.writeGroup(snapshot, node, queue);
  }

  /** Writes the next group of the current subject. The store may have changed since the groups were listed,
   *  so the group is looked up again. A group that was added since then has been sent as a change. */
  #continueSubject(snapshot: Snapshot): void {
    const queue = this.#dueQueues.pop()!;
    this.countLength(this.subjectLength);
    const node = this.core.store.node(snapshot.account, this.subject, 0, this.subjectLength);
    if (node !== 0 && this.isSubscribed(node, queue)) this.writeGroup(snapshot, node, queue);
  }

  /** Charges a subject's length in bytes to the current slice. The limit on a slice's output does not bound
   *  this work, because a subject may be checked and then left out. */
  protected countLength(bytes: number): void {
    this.slice.spend(Math.floor(bytes / BYTES_PER_SUBJECT));
  }

  /** Called when the last line of a snapshot is written. */
  protected finished(_snapshot: Snapshot): void {}

  /** Whether all snapshots are written. */
  get isIdle(): boolean {
    return !this.#hasSnapshots;
  }

  get #hasSnapshots(): boolean {
    return this.#at < this.#snapshots.length;
  }

  /** Whether the output is short enough for a slice to go on. */
  protected get hasRoom(): boolean {
    return this.egress.bytesBeforeLines < SNAPSHOT_SLICE_BYTES;
  }

  /** Whether a snapshot of the account has begun and is not finished. */
  protected isWalking(account: number): boolean {
    if (this.#paused.has(account)) return true;
    return this.#cursor !== null && this.#snapshots[this.#at]!.account === account;
  }

  /** Whether changes of the account's interest are waiting to be written. Its snapshots wait for them. */
  isDeferred(_account: number): boolean {
    return false;
  }

  /** Writes until the slice is full or all snapshots are written. Call it again when the transport has taken
   *  bytes. */
  pump(): void {
    this.slice.renew(this.sliceMillis);
    this.continueSlice();
  }

  /** Like pump(), but continues the current slice instead of starting a new one. This bounds the work of a
   *  caller that adds the snapshots of many accounts in a row. */
  continueSlice(): void {
    this.runSlice(() => {
      if (!this.#hasSnapshots || !this.hasRoom) return null;
      if (this.isDeferred(this.#snapshots[this.#at]!.account) && !this.#overtake()) return null;
      if (this.#step(this.#snapshots[this.#at]!)) return 1;
      this.egress.mark();
      return null;
    });
    if (this.isIdle) this.close();
  }

  /** If the slice ends first, this schedules a flush, which calls pump() even if nothing was written. */
  protected runSlice(step: () => number | null): void {
    if (!this.slice.run(step)) this.egress.mark();
  }

  /** Moves the first snapshot whose account is not deferred to the front, which keeps each account's
   *  snapshots in order. Returns false if there is none. */
  #overtake(): boolean {
    const snapshots = this.#snapshots;
    let at = this.#at;
    while (at < snapshots.length && this.isDeferred(snapshots[at]!.account)) at++;
    const next = snapshots[at];
    if (next === undefined) return false;
    this.slice.spend((at - this.#at) / GROUPS_PER_SUBJECT);
    if (this.#cursor !== null) {
      const subject = this.subject.slice(0, this.subjectLength);
      const walk = { cursor: this.#cursor, subject, dueQueues: this.#dueQueues.splice(0) };
      this.#paused.set(snapshots[this.#at]!.account, walk);
      this.#cursor = null;
    }
    snapshots.copyWithin(this.#at + 1, this.#at, at);
    snapshots[this.#at] = next;
    return true;
  }

  /** Resumes the account's paused walk, or begins a new one. */
  #walk(account: number): Cursor {
    const walk = this.#paused.get(account);
    if (walk === undefined) return this.core.store.cursor(account);
    this.#paused.delete(account);
    this.subject.set(walk.subject);
    this.subjectLength = walk.subject.length;
    for (const queue of walk.dueQueues) this.#dueQueues.push(queue);
    return walk.cursor;
  }

  /** Advances the snapshot by one step. Returns false if the slice ends here. */
  #step(snapshot: Snapshot): boolean {
    this.#cursor ??= this.#walk(snapshot.account);
    const cursor = this.#cursor;
    this.#isInSnapshot = true;
    let goesOn = true;
    if (this.#dueQueues.length > 0) this.#continueSubject(snapshot);
    else if (!cursor.isDone) goesOn = this.writeNext(snapshot, cursor);
    this.#isInSnapshot = false;
    if (!cursor.isDone || this.#dueQueues.length > 0) return goesOn;
    cursor.close();
    this.#cursor = null;
    this.#at++;
    this.finished(snapshot);
    return true;
  }

  /** Drops the rest of all snapshots. */
  close(): void {
    this.#cursor?.close();
    this.#cursor = null;
    for (const { cursor } of this.#paused.values()) cursor.close();
    this.#paused.clear();
    this.#snapshots.length = this.#dueQueues.length = this.#at = 0;
    this.#ahead.clear();
  }

  /** Appends a snapshot to the queue. pump() writes it. */
  protected enqueue(snapshot: Snapshot): void {
    this.#snapshots.push(snapshot);
  }

  /** Writes one line about subject[from, to), unless it is so long that the peer would close the
   *  connection. */
  protected line(line: InterestLine, subject: Uint8Array, from: number, to: number): void {
    const { egress } = this;
    const bytes = interestLineBytes(line, to - from);
    if (bytes > SERVER_LINE_BYTES) return;
    const at = egress.reserve(bytes);
    egress.commitLines(writeInterest(line, subject, from, to, egress.buf, at));
    this.written(at);
  }

  /** Called after each line is written. The line is in the open block of the output, from `at` to the end. */
  protected written(_at: number): void {}

  /** Call it before each plain line about subject[from, to). Returns true if the line must be left out,
   *  because the peer already got it as a change while a snapshot was pending. `scope` distinguishes lines
   *  with the same subject, such as those of different accounts. */
  protected isRepeated(
    scope: string,
    subject: Uint8Array,
    from: number,
    to: number,
    weight: number,
  ): boolean {
    if (!this.#hasSnapshots || (this.#isInSnapshot && this.#ahead.size === 0)) return false;
    const key = `${scope} ${latin1TextOf(subject, from, to)}`;
    if (weight === 0) this.#ahead.delete(key);
    else if (this.#ahead.has(key)) return true;
    else if (!this.#isInSnapshot) this.#ahead.add(key);
    return false;
  }

  /** Returns the name of a queue group; null for the id 0, which stands for plain interest. */
  protected queueName(queue: number): Uint8Array | null {
    return queue === 0 ? null : this.core.queues.bytes(queue);
  }

  /** Lists the node's groups in `#dueQueues`, so that plain interest is written last. A queue group may
   *  appear twice if several kinds of holders have it. That is harmless: unlike a plain line, the line of a
   *  queue group may be sent twice. */
  #listQueues(node: number): void {
    const { store } = this.core;
    const queues = this.#dueQueues;
    let hasPlain = false;
    for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
      const queue = store.groupQueue(group);
      if (queue !== 0) this.slice.spend(1 / GROUPS_PER_SUBJECT);
      if (!hasHolder(this.holders, store.groupClass(group)) || !this.#hasMembers(group)) continue;
      if (queue === 0) hasPlain = true;
      else if (queue !== queues.at(-1)) queues.push(queue);
    }
    if (hasPlain) queues.push(0);
    queues.reverse();
  }

  /** Whether the node's subject has a subscriber in this queue group whose interest the peer may get. */
  protected isSubscribed(node: number, queue: number): boolean {
    return KINDS.some((kind) => {
      const group = hasHolder(this.holders, kind) ? this.core.store.groupOf(node, queue, kind) : 0;
      return group !== 0 && this.#hasMembers(group);
    });
  }

  /** Whether any row of the group has members. Members behind a disconnected leaf node do not count: their
   *  rows have weight 0. */
  #hasMembers(group: number): boolean {
    const { store } = this.core;
    let row = store.groupFirstRow(group);
    while (row !== 0 && store.rowWeight(row) === 0) row = store.nextRow(row);
    return row !== 0;
  }
}
