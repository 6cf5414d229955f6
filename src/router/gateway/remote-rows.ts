// Stores a remote cluster's interest as rows of the interest store, from single lines or from batches.
//
// The rules may deny a line, or replace its pattern with narrower patterns, which are called its *parts*.
// Because a remote sends each line only once, the original line is then retained as a *record*. When the
// rules change, the rows are rebuilt from the records.

import type { SubjectRules } from "../../access/border/rules.ts";
import { INTEREST_KEY } from "../../access/budgets/region-budget.ts";
import type { Interest, SessionCore } from "../../connection/session/core.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import { ACCOUNT_MAX } from "../../interest/wasm/interest-layout.ts";
import { bytesOf, latin1TextOf } from "../../lib/bytes.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { hasWhiteSpace, isValidSubject } from "../../protocol/subject/subject.ts";
import type { OutboundAccount } from "./outbound-account.ts";
import type { OutboundMemory } from "./outbound-memory.ts";

/** Each batch of a snapshot invalidates cached receivers. If the account has at most this many no-interest
 *  subjects, only those subjects are invalidated. Otherwise the whole account is. */
const INVALIDATED_SUBJECTS_MAX = 32;
const NOTHING = new Uint8Array(0);
/** A row's tag says why the row exists. Each line that is stored as narrower patterns adds PART to the tags
 *  of those patterns' rows. ONLY_PART is set unless the remote has also sent the row's own pattern. Rows from
 *  the batch reader have the tag 0. */
const ONLY_PART = 1;
const PART = 2;
/** An estimate of the memory for one record, without its text. */
const RECORD_BYTES = 128;

/** Why an interest line is not stored as the remote sent it.
 *  - withheld: the rules deny the line, so it has no rows.
 *  - tagged: the line is interest in an inbox, and is stored with the region's reply tag inserted. Only its
 *    row is charged to the budget.
 *  - wide: the rules allow only parts of the pattern, which become rows. The line itself is charged and
 *    counted like one more row. */
type RecordKind = "withheld" | "tagged" | "wide";

/** The patterns that are stored in place of a line. */
interface Parts {
  readonly kind: RecordKind;
  readonly patterns: readonly Uint8Array[];
}

const WITHHELD: Parts = { kind: "withheld", patterns: [] };

export class RemoteRows {
  /** Number of rows in all accounts. */
  count = 0;

  /** The interest of the last line. Reused, because a snapshot may have a million lines. */
  readonly #interest: Interest;
  /** The records by account, and then by `pattern` or `pattern queue` as a Latin-1 string. */
  readonly #records = new Map<number, Map<string, RecordKind>>();

  constructor(
    private readonly core: SessionCore,
    private readonly owner: number,
    private readonly memory: OutboundMemory,
  ) {
    const holder = InterestKind.Gateway;
    this.#interest = { account: 0, buf: NOTHING, from: 0, to: 0, queue: 0, holder, owner, tag: 0, weight: 1 };
  }

  hasRoom(account: number): boolean {
    return this.core.store.hasRoom(account, this.core.hasAccount(account));
  }

  /** Returns the id of the quota that limits this account's queue group names. Each local account has its own
   *  quota per region. All unknown accounts share one, because the region can invent any number of them. */
  quotaOf(account: number): number {
    return this.memory.budget.id * (ACCOUNT_MAX + 1) + (this.core.hasAccount(account) ? account : 0);
  }

  /** Adds the interest of the line in the frame, if the region's budget has room for it. */
  add(state: OutboundAccount, queue: number): void {
    const line = this.#interestOf(state, queue);
    // Allocates only under a region's rules.
    const parts = this.#partsOf(state.out, line);
    if (parts === null) return void this.#addRow(state, line, false);
    // Allocates only under a region's rules.
    if (parts === WITHHELD || !state.out.allowsInterest(line.buf, line.from, line.to)) state.deniedInterest++;
    // Allocates only under a region's rules.
    this.#addRecord(state, line, parts);
  }

  /** Returns the patterns to store in place of a line, or null if the line is stored unchanged. An allow list
   *  causes two kinds of replacement:
   *  - A pattern that is wider than the list is stored as its allowed parts. Otherwise the cluster would see
   *    subscribers of other subjects, and give them a share of its queue groups.
   *  - Interest in an inbox is stored with the region's reply tag inserted. It then matches only the
   *    responses to the region's own requests. */
  #partsOf(rules: SubjectRules, { buf, from, to, queue }: Interest): Parts | null {
    if (rules.isOpen) return null;
    const name = queue === 0 ? NOTHING : this.core.queues.bytes(queue);
    // Withhold a subject or queue name that contains white space. The cluster could split it there, and read
    // one half as a subject outside the allow list.
    if (rules.hasAllowList && (hasWhiteSpace(buf, from, to) || hasWhiteSpace(name, 0, name.length)))
      return WITHHELD;
    const allowed = rules.allowsInterest(buf, from, to) ? rules.allowedParts(buf, from, to) : [];
    const patterns = allowed?.map(bytesOf).filter((part) => isValidSubject(part, 0, part.length));
    const tagged = rules.tag?.addToPattern(buf, from, to) ?? null;
    if (tagged !== null)
      return { kind: "tagged", patterns: [...(patterns ?? [buf.slice(from, to)]), tagged] };
    if (patterns === undefined) return null;
    return patterns.length === 0 ? WITHHELD : { kind: "wide", patterns };
  }

  /** Adds a record and the rows of its parts. If one part has no room, no part is kept. The record must hold
   *  all its parts or none, because removing the line later releases every part. */
  #addRecord(state: OutboundAccount, line: Interest, { kind, patterns }: Parts): void {
    const { account, buf, from, to, queue } = line;
    const name = queue === 0 ? NOTHING : this.core.queues.bytes(queue);
    const key = keyOf(latin1TextOf(buf, from, to), latin1TextOf(name, 0, name.length));
    if (this.#records.get(account)?.has(key) === true) return;
    if (kind === "withheld" && !this.memory.withheld.take(RECORD_BYTES + key.length))
      return void this.memory.forgotten.add(account);
    if (kind === "wide" && !this.#take(line)) return this.#refuse(line);
    if (kind === "wide") this.count++;
    const refused = patterns.findIndex((pattern) => !this.#addRow(state, partOf(line, pattern), true));
    if (refused < 0) return void this.#recordsOf(account).set(key, kind);
    for (const pattern of patterns.slice(0, refused)) this.#dropRow(state, partOf(line, pattern), true);
    this.#refund(key, kind);
  }

  #recordsOf(account: number): Map<string, RecordKind> {
    if (!this.#records.has(account)) this.#records.set(account, new Map());
    return this.#records.get(account)!;
  }

  /** Refunds the record's own cost to the budget. Its rows are refunded separately. */
  #refund(key: string, kind: RecordKind): void {
    if (kind === "withheld") this.memory.withheld.add(-RECORD_BYTES - key.length);
    if (kind !== "wide") return;
    const [pattern, name] = bytesOfKey(key);
    this.memory.interest.give(pattern, 0, pattern.length, name.length);
    this.count--;
  }

  /** Adds a row, or updates its tag if it exists. Returns false if a budget has no room for a new row. */
  #addRow(state: OutboundAccount, interest: Interest, isPart: boolean): boolean {
    const { store } = this.core;
    const hasRoom = this.#take(interest);
    const added = hasRoom ? this.core.interest.addOnce(interest) : 0;
    if (added !== 0) {
      this.#counted(state, interest.queue, 1);
      if (isPart) store.setRowTag(added, PART | ONLY_PART);
      return true;
    }
    if (hasRoom) this.#release(interest);
    // Nothing was added. Either the row exists already, or the budget has no room for it, or it would make
    // the account's interest too costly to match.
    const row = store.find(interest);
    if (row !== 0) store.setRowTag(row, isPart ? store.rowTag(row) + PART : store.rowTag(row) & ~ONLY_PART);
    else if (!hasRoom) this.#refuse(interest);
    return row !== 0;
  }

  /** Removes the interest of the line in the frame. */
  drop(state: OutboundAccount, queue: number): void {
    // Allocates only if a region's rules have replaced some of the account's interest.
    if (!this.dropRecord(state, queue)) this.#dropRow(state, this.#interestOf(state, queue), false);
  }

  /** Removes the record of the line in the frame, and its rows. Returns false if the line has no record. */
  dropRecord(state: OutboundAccount, queue: number): boolean {
    const records = this.#records.get(state.account);
    if (records === undefined) return false;
    const { buf, subjectFrom, subjectTo, queuesFrom, queuesTo } = this.core.frame;
    const key = keyOf(latin1TextOf(buf, subjectFrom, subjectTo), latin1TextOf(buf, queuesFrom, queuesTo));
    const kind = records.get(key);
    if (kind === undefined) return false;
    records.delete(key);
    this.#refund(key, kind);
    if (kind !== "withheld") this.#dropParts(state, state.out, this.#interestOf(state, queue));
    return true;
  }

  #dropParts(state: OutboundAccount, rules: SubjectRules, line: Interest): void {
    for (const pattern of this.#partsOf(rules, line)!.patterns)
      this.#dropRow(state, partOf(line, pattern), true);
  }

  #dropRow(state: OutboundAccount, interest: Interest, isPart: boolean): void {
    const { store } = this.core;
    const row = store.find(interest);
    if (row === 0) return;
    const tag = isPart ? store.rowTag(row) - PART : store.rowTag(row) | ONLY_PART;
    if (tag !== ONLY_PART) return store.setRowTag(row, tag);
    this.#release(interest);
    this.core.interest.remove(row);
    this.#counted(state, interest.queue, -1);
  }

  /** Converts the rows of an account from the rules `before` to the rules `after`. It yields after each
   *  line. A line's new rows are added before its old rows are removed, so that the cluster sees no gap in
   *  the interest. */
  *review(state: OutboundAccount, before: SubjectRules, after: SubjectRules): Generator<void, void> {
    const records = this.#records.get(state.account) ?? [];
    this.#records.delete(state.account);
    // Remove denied rows first, to make room: a region's first allow list also lowers its budget.
    if (!after.isOpen) yield* this.#reviewRows(state, after, true);
    if (after.tag !== null) yield* this.#reviewRows(state, after, false);
    const { queues } = this.core;
    for (const [key, kind] of records) {
      yield;
      const [pattern, name] = bytesOfKey(key);
      const queue =
        name.length === 0 ? 0 : queues.internBytes(name, 0, name.length, this.quotaOf(state.account));
      if (kind === "withheld" && ((queue === 0 && name.length > 0) || !this.hasRoom(state.account))) {
        this.#recordsOf(state.account).set(key, kind);
        continue;
      }
      const line = this.#lineOf(state, pattern, queue);
      const parts = this.#partsOf(after, line);
      this.#refund(key, kind);
      if (parts === null) this.#addRow(state, line, false);
      else this.#addRecord(state, line, parts);
      if (kind !== "withheld") this.#dropParts(state, before, line);
    }
  }

  /** Finds the rows that are stored as the remote sent them, and turns them into records where `rules`
   *  require it. It handles only the denied rows if `isWithheld` is true, and only the allowed rows
   *  otherwise. */
  *#reviewRows(state: OutboundAccount, rules: SubjectRules, isWithheld: boolean): Generator<void, void> {
    const { store } = this.core;
    using cursor = store.cursor(state.account);
    for (; state.plainRows + state.queueRows > 0 && !cursor.isDone; yield) {
      for (const [at, line] of this.#linesAt(state, cursor.next()).entries()) {
        if (at > 0) yield;
        const parts = this.#partsOf(rules, line);
        if (parts === null || (parts === WITHHELD) !== isWithheld) continue;
        if (isWithheld) state.deniedInterest++;
        this.#addRecord(state, line, parts);
        this.#dropRow(state, line, false);
      }
    }
  }

  /** Returns this gateway's interest at a node, except rows that exist only as parts of a record. */
  #linesAt(state: OutboundAccount, node: number): Interest[] {
    const { store } = this.core;
    const lines: Interest[] = [];
    const pattern = this.#patternOf(node);
    for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
      const row = this.rowIn(group);
      if (row !== 0 && (store.rowTag(row) & ONLY_PART) === 0)
        lines.push(this.#lineOf(state, pattern, store.groupQueue(group)));
    }
    return lines;
  }

  #lineOf({ account }: Pick<OutboundAccount, "account">, pattern: Uint8Array, queue: number): Interest {
    return partOf({ ...this.#interest, account, queue }, pattern);
  }

  #patternOf(node: number): Uint8Array {
    const pattern = new Uint8Array(this.core.store.subjectLength(node));
    this.core.store.copySubject(node, pattern, 0);
    return pattern;
  }

  /** Frees the records when the connection has ended, because cached receivers may keep the session in memory
   *  for a long time. */
  clearRecords(): void {
    this.#records.clear();
  }

  /** Returns the interest of the line in the frame. */
  #interestOf({ account }: OutboundAccount, queue: number): Interest {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    const interest = this.#interest;
    interest.account = account;
    interest.buf = buf;
    interest.from = subjectFrom;
    interest.to = subjectTo;
    interest.queue = queue;
    return interest;
  }

  /** Whether dropPlain() may have anything to do. */
  hasPlain({ account, plainRows }: OutboundAccount): boolean {
    return plainRows > 0 || this.#records.has(account);
  }

  /** @cold Removes all rows without a queue group. This is rare: it follows a second start command, or an A-
   *  or A+ after a snapshot (gateway.md §3.7). It walks through all subjects of the account, and yields
   *  after each. */
  *dropPlain(state: OutboundAccount): Generator<void, void> {
    const { store, interest } = this.core;
    using cursor = store.cursor(state.account);
    for (; state.plainRows > 0 && !cursor.isDone; yield) {
      const node = cursor.next();
      const row = this.rowIn(store.groupOf(node, 0, InterestKind.Gateway));
      if (row === 0) continue;
      this.#release(this.#lineOf(state, this.#patternOf(node), 0));
      interest.remove(row);
      this.#counted(state, 0, -1);
    }
    const records = this.#records.get(state.account);
    for (const [key, kind] of records ?? []) {
      yield;
      if (key.includes(" ")) continue;
      records!.delete(key);
      this.#refund(key, kind);
    }
  }

  /** Returns this gateway's row in a group, or 0 if there is no such row or group. */
  rowIn(group: number): number {
    return this.core.store.rowIn(group, InterestKind.Gateway, this.owner);
  }

  /** Stops advertising a row to leaf nodes, and returns a function that advertises it again. The row stays in
   *  the store with a weight of 0, so that new rules and the remote's RS- still apply to it. */
  withdraw(row: number): () => void {
    const { store, interest } = this.core;
    const group = store.rowGroup(row);
    const node = store.groupNode(group);
    const line = this.#lineOf(
      { account: store.nodeAccount(node) },
      this.#patternOf(node),
      store.groupQueue(group),
    );
    interest.changeWeight(row, 0);
    return () => {
      const current = store.find(line);
      if (current !== 0) interest.changeWeight(current, 1);
    };
  }

  /** @hot Lets the batch reader apply the account's next lines without a queue group. It does nothing if the
   *  account has rules, has no room, or is in a mode that stores no such rows. The caller reads the remaining
   *  input line by line. */
  readBatch(state: OutboundAccount): void {
    if (!state.out.isOpen || !this.hasRoom(state.account)) return;
    if (state.mode !== "Transitioning" && state.mode !== "InterestOnly") return;
    const { store, accounts } = this.core;
    const { account } = state;
    if (
      account !== store.batchReader.account &&
      !store.batchReader.setAccount(account, accounts.bytes(account))
    )
      return;
    const before = store.rows();
    const read = this.#receive();
    this.#counted(state, 0, store.rows() - before);
    if (read > 0) this.#invalidate(state);
  }

  /** @hot Like readBatch, for the batch reader's current account, which has no rows yet. Returns the number
   *  of new rows. */
  readNewAccount(): number {
    const { store } = this.core;
    const before = store.rows();
    this.#receive();
    const rows = store.rows() - before;
    this.count += rows;
    return rows;
  }

  /** @hot Runs the batch reader, and charges the budget for the new rows. Returns the number of bytes
   *  read. */
  #receive(): number {
    const { usual } = this.memory.interest;
    const read = this.core.interest.receiveInterest(this.owner, usual.allowance.room);
    if (read > 0) usual.add(this.core.store.batchReader.cost);
    return read;
  }

  /** Invalidates cached results after new interest. Until the snapshot is complete, an optimistic remote gets
   *  every subject for which it has sent no RS-, so only results for the no-interest subjects change. */
  #invalidate({ account, mode, optimistic, noInterest }: OutboundAccount): void {
    const { generations, seed } = this.core;
    if (mode !== "Transitioning" || !optimistic || noInterest.size > INVALIDATED_SUBJECTS_MAX)
      return generations.bump(account);
    // Allocates only while an optimistic gateway switches its mode.
    for (const subject of noInterest) {
      const bytes = bytesOf(subject);
      const hash = hashBytes(hashStart(seed, account), bytes, 0, bytes.length);
      generations.bumpSubject(generations.counterOf(account, hash, bytes, 0, bytes.length));
    }
  }

  #take({ buf, from, to, queue }: Interest): boolean {
    return this.memory.interest.take(buf, from, to, this.core.queues.length(queue));
  }

  #release({ buf, from, to, queue }: Interest): void {
    this.memory.interest.give(buf, from, to, this.core.queues.length(queue));
  }

  #refuse({ buf, from, to, queue }: Interest): void {
    const isLong = this.memory.interest.isLong(buf, from, to, this.core.queues.length(queue));
    this.memory.refuse(isLong ? "subscriptions to long subjects" : "subscriptions", INTEREST_KEY);
  }

  #counted(state: OutboundAccount, queue: number, change: number): void {
    this.count += change;
    if (queue === 0) state.plainRows += change;
    else state.queueRows += change;
  }
}

/** Returns a copy of `line` with its subject pattern replaced by `pattern`. */
function partOf(line: Interest, pattern: Uint8Array): Interest {
  return { ...line, buf: pattern, from: 0, to: pattern.length };
}

/** Returns a record's key. `queue` is the queue group's name, or "" for plain interest. */
function keyOf(pattern: string, queue: string): string {
  return queue === "" ? pattern : `${pattern} ${queue}`;
}

function bytesOfKey(key: string): [pattern: Uint8Array, queue: Uint8Array] {
  const [pattern = "", queue = ""] = key.split(" ");
  return [Buffer.from(pattern, "latin1"), Buffer.from(queue, "latin1")];
}
