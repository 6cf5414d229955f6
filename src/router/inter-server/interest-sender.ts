// The base class that sends our interest to a region, a leaf node or a route. It sends a *snapshot* of each
// account's whole interest, and then every change. A snapshot is written in bounded *slices*, as fast as the
// socket accepts them, so a million lines neither fill memory nor delay messages. Each protocol's subclass
// chooses the lines.
//
// A leaf node or route must not get the same line of *plain* interest (without a queue group) twice. A
// nats-server would count the interest twice, and keep it in its cluster forever. Source: leafnode.md §3.

import type { SessionCore } from "../../connection/session/core.ts";
import type { Cursor } from "../../interest/store.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { SERVER_LINE_BYTES, SNAPSHOT_SLICE_BYTES, SNAPSHOT_SLICE_SUBJECTS } from "../../lib/limits.ts";
import { type InterestLine, interestLineBytes, writeInterest } from "../../protocol/interest-writer.ts";
import type { Egress } from "../../wan/queueing/egress.ts";

/** `Snapshot` describes one snapshot: its account, and what the protocol does with each subject. */
export abstract class InterestSender<Snapshot extends { readonly account: number }> {
  readonly #snapshots: Snapshot[] = [];
  /** Index of the current snapshot; all earlier snapshots are written. */
  #at = 0;
  #cursor: Cursor | null = null;
  /** Holds the result of copySubject(). */
  protected subject = new Uint8Array(256);
  readonly #queues: number[] = [];
  /** Plain lines that were sent as changes while snapshots were pending. A snapshot may reach the same
   *  subjects later, and must not repeat these lines. */
  readonly #ahead = new Set<string>();
  /** The current line is part of a snapshot. */
  #isInSnapshot = false;
  /** How many more subjects the current slice may search. Each queue group counts as one more. */
  protected subjectsLeft = SNAPSHOT_SLICE_SUBJECTS;

  constructor(
    protected readonly core: SessionCore,
    protected readonly egress: Egress,
  ) {}

  /** Writes the lines for the subject at this node of the interest store. */
  protected abstract writeSubject(snapshot: Snapshot, node: number): void;

  /** Writes the next part of a snapshot. Returns false to end the current slice. */
  protected writeNext(snapshot: Snapshot, cursor: Cursor): boolean {
    this.writeSubject(snapshot, cursor.next());
    return true;
  }

  /** Called when the last line of a snapshot is written. */
  protected finished(_snapshot: Snapshot): void {}

  /** Whether all snapshots are written. */
  get isIdle(): boolean {
    return this.#at === this.#snapshots.length;
  }

  /** Writes until the slice is full or all snapshots are written. Call it again when the transport has taken
   *  bytes. */
  pump(): void {
    this.subjectsLeft = SNAPSHOT_SLICE_SUBJECTS;
    this.continueSlice();
  }

  /** Like pump(), but continues the current slice instead of starting a new one. This bounds the work of a
   *  caller that adds the snapshots of many accounts in a row. */
  continueSlice(): void {
    const { egress } = this;
    while (!this.isIdle && egress.bytesBeforeLines < SNAPSHOT_SLICE_BYTES) {
      // mark() schedules a flush, which calls pump() again even if this call has written nothing.
      if (this.subjectsLeft-- <= 0 || !this.#step(this.#snapshots[this.#at]!)) return egress.mark();
    }
    if (this.isIdle) this.close();
  }

  /** Advances the snapshot by one step. Returns false if the slice ends here. */
  #step(snapshot: Snapshot): boolean {
    this.#cursor ??= this.core.store.cursor(snapshot.account);
    const cursor = this.#cursor;
    this.#isInSnapshot = true;
    const goesOn = cursor.isDone || this.writeNext(snapshot, cursor);
    this.#isInSnapshot = false;
    if (!cursor.isDone) return goesOn;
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
    this.#snapshots.length = this.#at = 0;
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
    if (this.isIdle || (this.#isInSnapshot && this.#ahead.size === 0)) return false;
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

  /** Copies the subject of a node to `subject`, and returns its length. */
  protected copySubject(node: number): number {
    const { store } = this.core;
    const length = store.subjectLength(node);
    if (this.subject.length < length) this.subject = new Uint8Array(length * 2);
    store.copySubject(node, this.subject, 0);
    return length;
  }

  /** Returns the ids of the queue groups with interest in a node's subject, counting only the kinds of
   *  holders in the bit set `holders`. The id 0 stands for plain interest. The array is valid until the next
   *  call. A queue group may appear twice if several kinds of holders have it. That is harmless: unlike a
   *  plain line, the line of a queue group may be sent twice. The id 0 appears at most once. */
  protected queuesAt(node: number, holders: number): readonly number[] {
    const { store } = this.core;
    this.#queues.length = 0;
    let hasPlain = false;
    for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
      const queue = store.groupQueue(group);
      if (queue !== 0) this.subjectsLeft--;
      const isHeld = (holders & (1 << store.groupClass(group))) !== 0 && this.#hasMembers(group);
      if (!isHeld || (queue === 0 ? hasPlain : queue === this.#queues.at(-1))) continue;
      this.#queues.push(queue);
      hasPlain ||= queue === 0;
    }
    return this.#queues;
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
