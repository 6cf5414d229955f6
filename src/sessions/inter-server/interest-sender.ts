// Sends our interest to a region, a leaf node or a route: first snapshots of whole accounts, then each
// change. A snapshot goes out in slices, as the socket takes them, so a million lines neither fill memory nor
// delay messages. Each protocol only says which lines its peer gets.
//
// A leaf node or route must not get a plain line that it has already: a nats-server would count the interest
// twice, and keep it in its cluster for ever. Source: leafnode.md §3.

import type { Cursor } from "../../interest/store.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { SERVER_LINE_BYTES, SNAPSHOT_SLICE_BYTES, SNAPSHOT_SLICE_SUBJECTS } from "../../lib/limits.ts";
import { type InterestLine, interestLineBytes, writeInterest } from "../../protocol/interest-writer.ts";
import type { SessionCore } from "../common/core.ts";
import type { Egress } from "../common/egress.ts";

/** `Snapshot` describes one snapshot: its account, and what the protocol does with each subject. */
export abstract class InterestSender<Snapshot extends { readonly account: number }> {
  readonly #snapshots: Snapshot[] = [];
  /** Index of the current snapshot; those before it are written. */
  #at = 0;
  #cursor: Cursor | null = null;
  /** Holds the result of copySubject(). */
  protected subject = new Uint8Array(256);
  readonly #queues: number[] = [];
  /** Plain lines that changes have added while snapshots wait, which may come to the same subjects. */
  readonly #ahead = new Set<string>();
  /** The current line is part of a snapshot. */
  #isInSnapshot = false;
  /** How many more subjects the current slice may search. Each queue group counts as one more. */
  protected subjectsLeft = SNAPSHOT_SLICE_SUBJECTS;

  constructor(
    protected readonly core: SessionCore,
    protected readonly egress: Egress,
  ) {}

  /** Writes the lines about one subject, a node of the interest store. */
  protected abstract writeSubject(snapshot: Snapshot, node: number): void;

  /** Writes the next part of a snapshot. Returns false if that was enough work for one slice. */
  protected writeNext(snapshot: Snapshot, cursor: Cursor): boolean {
    this.writeSubject(snapshot, cursor.next());
    return true;
  }

  /** The last line of the snapshot is written. */
  protected finished(_list: Snapshot): void {}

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

  /** Writes what the current slice has room for: a caller may add the snapshots of many accounts. */
  continueSlice(): void {
    const { egress } = this;
    while (!this.isIdle && egress.bytesBeforeLines < SNAPSHOT_SLICE_BYTES) {
      // mark() causes the next call even if this one has written nothing.
      if (this.subjectsLeft-- <= 0 || !this.#step(this.#snapshots[this.#at]!)) return egress.mark();
    }
    if (this.isIdle) this.close();
  }

  /** Returns false if the slice ends here. */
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

  /** Adds a snapshot behind the others. pump() writes it. */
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

  /** A line was written to the open block of the output, from `at` to its end. */
  protected written(_at: number): void {}

  /** Call it before each plain line about subject[from, to). Returns true if the line must be left out,
   *  because a change was ahead of a snapshot. `scope` tells apart lines with the same subject. */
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

  /** Returns null for 0, which stands for plain interest. */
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

  /** Returns the queue groups in which these kinds of holders (bits) want the subject of a node; 0 stands for
   *  plain interest. Valid until the next call. A group that several kinds hold may appear twice, and its
   *  repeated line is harmless; 0 appears once. */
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

  /** Whether these holders still want the subject of a node when `queue` ends. `node` is 0 if the store no
   *  longer has the subject. */
  protected outlasts(node: number, queue: number, holders: number): boolean {
    return node !== 0 && this.queuesAt(node, holders).some((each) => each !== queue);
  }

  /** Members behind a leaf node that is disconnected do not count: their rows have weight 0. */
  #hasMembers(group: number): boolean {
    const { store } = this.core;
    let row = store.groupFirstRow(group);
    while (row !== 0 && store.rowWeight(row) === 0) row = store.nextRow(row);
    return row !== 0;
  }
}
