// The interest store holds the subscription patterns of all accounts, and who subscribed to them. WebAssembly
// code updates and searches the store in its own memory, which TypeScript reads directly. Millions of entries
// therefore cost the garbage collector nothing, and neither a change nor a match allocates an object.

import { SP } from "../lib/ascii.ts";
import { assert } from "../lib/assert.ts";
import { copyBytes } from "../lib/bytes.ts";
import { grown } from "../lib/grown.ts";
import { INTEREST_BYTES_MAX } from "../lib/limits.ts";
import { SeededRandom } from "../lib/random.ts";
import { InterestBatchReader } from "./batch-reader.ts";
import { InterestRecords } from "./records.ts";
import { InterestMemory } from "./wasm/interest.ts";
import {
  ACCOUNT_MAX,
  ACCOUNT_NODES,
  ACCOUNT_QUEUE_GROUPS,
  ACCOUNT_ROWS,
  CLASS_BITS,
  CLASS_MASK,
  CURSOR_AT,
  CURSORS,
  FOUND,
  HEAD,
  IS_FIRST,
  KEY_COUNT,
  LINES,
  LINES_BYTES,
  MATCH_UNIT_BYTES,
  NODE_NEXT,
  NODES,
  PAGE_BYTES,
  QUEUE_MAX,
  ROWS,
  TEXT,
  TEXT_BYTES,
  USED_PAGES,
  USED_WORDS,
} from "./wasm/interest-layout.ts";

/** Identifies one owner's interest in one pattern. Code that runs for every protocol line reuses a single key
 *  object, to avoid allocating. */
export interface InterestKey {
  account: number;
  /** The pattern is buf[from, to). */
  buf: Uint8Array;
  from: number;
  to: number;
  /** The queue group's id, or 0 for a plain subscription. */
  queue: number;
  /** The owner's kind of connection (an InterestKind, from 0 to 15). The store calls this number the
   *  class. */
  holder: number;
  owner: number;
}

export interface InterestRow extends InterestKey {
  /** A number for the owner's own use. The store does not interpret it. */
  tag: number;
  /** How many members the owner has in the queue group. It is 1 for a plain subscription. */
  weight: number;
}

/** Adds, removes, finds and counts records. InterestRecords explains nodes, groups and rows. */
export class InterestStore extends InterestRecords {
  /** Whether the last remove() emptied the row's group, and so removed the group too. */
  last = false;
  /** Reads the interest snapshots of gateways in batches. */
  readonly batchReader: InterestBatchReader;

  #into = new MatchList();
  /** For each account, how many more rows it answers for than it holds; see reassign(). */
  readonly #reassigned = new Map<number, number>();

  /** The seed determines only which hash bucket a pattern falls into. It must be random and secret, so that a
   *  peer cannot cause collisions. Tests pass `keys` of zeros to give all patterns the same hash. */
  constructor(
    seed: number,
    keys = keysOf(seed),
    private readonly bytesMax = INTEREST_BYTES_MAX,
  ) {
    super(new InterestMemory(keys));
    this.batchReader = new InterestBatchReader(this.memory);
    this.memory.found = (count) => this.#into.append(this.memory.words, FOUND, count);
  }

  /** Whether the last add() created a new group for its row. */
  get first(): boolean {
    return this.memory.words[IS_FIRST] === 1;
  }

  /** Adds a row and returns its id. An owner may have more than one row in a group. */
  add(row: InterestRow): number {
    return this.#add(row, 0);
  }

  /** Like add(), but returns 0 if the owner already has a row in the group. */
  addOnce(row: InterestRow): number {
    return this.#add(row, 1);
  }

  #add(row: InterestRow, once: 0 | 1): number {
    const { account, owner, tag, weight } = row;
    const key = keyOf(row);
    const length = this.#copyPattern(row.buf, row.from, row.to);
    return this.memory.code.add(account, length, key, owner, tag, weight, once);
  }

  /** Returns `RS+ account subject` lines for the cursor's next nodes, with `name` as the account. Only nodes
   *  with a plain subscription of a class in `classMask` are included. The result has about `room` bytes, or
   *  fewer if the cursor reached its end or had to skip many nodes. It is valid until the next call to the
   *  store. */
  writeSnapshot(cursor: Cursor, name: Uint8Array, classMask: number, room: number): Uint8Array {
    const { code, bytes } = this.memory;
    const size = code.writeLines(
      cursor.address,
      this.#copyAccountName(name),
      classMask,
      Math.min(room, LINES_BYTES),
    );
    return bytes.subarray(LINES, LINES + size);
  }

  /** Like writeSnapshot(), but for all nodes of an account. Returns null if one call cannot finish, because
   *  the lines need more than `room` bytes or the account has too many nodes. */
  writeWholeSnapshot(account: number, name: Uint8Array, classMask: number, room: number): Uint8Array | null {
    const { code, bytes } = this.memory;
    const size = code.writeAllLines(
      account,
      this.#copyAccountName(name),
      classMask,
      Math.min(room, LINES_BYTES),
    );
    return size < 0 ? null : bytes.subarray(LINES, LINES + size);
  }

  /** Copies an account's name and a space to where the WebAssembly code reads them. Returns their length. */
  #copyAccountName(name: Uint8Array): number {
    assert(name.length < TEXT_BYTES, "an account's name fits in the store");
    const { bytes } = this.memory;
    const end = copyBytes(name, 0, name.length, bytes, HEAD);
    bytes[end] = SP;
    return end + 1 - HEAD;
  }

  /** Removes a row, and also its group and node if they become empty. */
  remove(row: number): void {
    this.last = this.memory.code.remove(row) === 1;
  }

  /** Sets the callback for when subscriptions change the work of matching one message. Its `payer` is who is
   *  charged for that work, such as a region; see wasm/interest-cost.as. It returns false to refuse an
   *  increase. */
  set onCharge(charge: InterestMemory["charge"]) {
    this.memory.charge = charge;
  }

  /** Charges for the matching work that one subscription to the node's pattern adds. `payer` is a 32-bit id
   *  of who is charged, such as a region. `queueBytes` is the length of the queue group's name, or 0 for a
   *  plain subscription. Returns false if the charge is refused. Rows that the batch reader adds are already
   *  charged. */
  charge(node: number, payer: number, queueBytes: number): boolean {
    return this.memory.code.charge(node, payer, queueCostOf(queueBytes)) === 1;
  }

  /** Reverts one successful charge(). Call it before the node is removed. */
  refund(node: number, payer: number, queueBytes: number): void {
    this.memory.code.refund(node, payer, queueCostOf(queueBytes));
  }

  /** Returns one of the owner's rows for this key, or 0 if there is none. The time is linear in the number of
   *  rows in the group. */
  find(key: InterestKey): number {
    const length = this.#copyLookup(key.buf, key.from, key.to);
    return this.memory.code.find(key.account, length, keyOf(key), key.owner);
  }

  /** Returns one of the owner's rows in a group. Returns 0 if there is none, if `group` is 0, or if the group
   *  belongs to another kind of holder. */
  rowIn(group: number, holder: number, owner: number): number {
    let row = group !== 0 && this.groupClass(group) === holder ? this.groupFirstRow(group) : 0;
    while (row !== 0 && this.rowOwner(row) !== owner) row = this.nextRow(row);
    return row;
  }

  /** Returns the node with exactly this pattern, or 0 if there is none. */
  node(account: number, buf: Uint8Array, from: number, to: number): number {
    return this.memory.code.node(account, this.#copyLookup(buf, from, to));
  }

  /** Counts the rows with exactly this pattern and queue group. `classMask` has one bit for each class (kind
   *  of connection) to include. */
  count(
    account: number,
    buf: Uint8Array,
    from: number,
    to: number,
    queue: number,
    classMask: number,
  ): number {
    return this.memory.code.count(account, this.#copyLookup(buf, from, to), queue, classMask);
  }

  /** @hot Fills `into` with all groups whose pattern matches the literal subject buf[from, to), without
   *  duplicates, in no particular order. A subject matches nothing if it has an empty token, or is longer
   *  than TEXT_BYTES. */
  match(account: number, buf: Uint8Array, from: number, to: number, into: MatchList): void {
    into.length = 0;
    this.#into = into;
    const found = this.memory.code.match(account, this.#copyLookup(buf, from, to));
    into.append(this.memory.words, FOUND, found);
  }

  /** @hot Copies a subject for a lookup. A subject that is too long is replaced by the empty subject, which
   *  no pattern matches. */
  #copyLookup(buf: Uint8Array, from: number, to: number): number {
    return to - from > TEXT_BYTES ? 0 : this.#copyPattern(buf, from, to);
  }

  /** @hot Copies a subject to where the WebAssembly code reads it. Returns its length. */
  #copyPattern(buf: Uint8Array, from: number, to: number): number {
    assert(to - from <= TEXT_BYTES, "a pattern fits in the store");
    return copyBytes(buf, from, to, this.memory.bytes, TEXT) - TEXT;
  }

  /** The number of nodes, or distinct patterns, in an account. */
  entries(account: number): number {
    return this.#ofAccount(account, ACCOUNT_NODES);
  }

  /** The number of groups in an account that hold queue subscriptions. */
  queueGroups(account: number): number {
    return this.#ofAccount(account, ACCOUNT_QUEUE_GROUPS);
  }

  /** The number of rows in one account, or in all accounts if none is given. */
  rows(account?: number): number {
    return account === undefined ? this.memory.words[ROWS]! : this.#ofAccount(account, ACCOUNT_ROWS);
  }

  /** Reads one of an account's counters. An unknown account has address 0, where all words are 0. */
  #ofAccount(account: number, count: number): number {
    return this.memory.words[this.memory.code.findAccount(account) + count]!;
  }

  /** Whether any cursor is open. */
  get hasOpenCursor(): boolean {
    return this.memory.words[CURSORS]! > 0;
  }

  /** The number of nodes in all accounts. */
  get nodes(): number {
    return this.memory.words[NODES]!;
  }

  /** The number of bytes that the stored records use. */
  get bytes(): number {
    return this.memory.words[USED_WORDS]! * 4;
  }

  /** The size in bytes of all pages in use, including their free slots. */
  get reservedBytes(): number {
    return this.memory.words[USED_PAGES]! * PAGE_BYTES;
  }

  /** Reports whether the account may add another row. While at least half of the memory is free, every
   *  account may. After that, only this server's own accounts (`isOwn`) may, and only while they use no more
   *  memory than remains free. An account's use is estimated from its share of all rows. */
  hasRoom(account: number, isOwn = true): boolean {
    const used = this.reservedBytes;
    const free = this.bytesMax - used;
    if (free >= used) return true;
    const rows = this.rows(account) + (this.#reassigned.get(account) ?? 0);
    return isOwn && free > 0 && (rows / this.rows()) * used <= free;
  }

  /** Makes hasRoom() count one row of the account `from` towards the account `to`. To undo it, swap them. */
  reassign(from: number, to: number): void {
    const reassigned = this.#reassigned;
    reassigned.set(from, (reassigned.get(from) ?? 0) - 1);
    reassigned.set(to, (reassigned.get(to) ?? 0) + 1);
  }

  /** Opens a cursor over an account's nodes, from the oldest to the newest. It also returns nodes that are
   *  added while it is open. The caller must close it. */
  cursor(account: number): Cursor {
    return new Cursor(this.memory, account);
  }
}

/** A reusable list of the groups that a match found. The first `length` elements of `ids` are valid until the
 *  next match. */
export class MatchList {
  ids = new Int32Array(64);
  length = 0;

  /** @hot Appends source[from, from + count). */
  append(source: Int32Array, from: number, count: number): void {
    // Allocates only if the list has never been this long.
    if (this.length + count > this.ids.length) this.ids = grown(this.ids, this.length + count);
    const { ids, length } = this;
    for (let i = 0; i < count; i++) ids[length + i] = source[from + i]!;
    this.length = length + count;
  }
}

/** Iterates over one account's nodes. The iteration may be spread over several turns, and patterns may be
 *  added and removed in between. An open cursor slightly slows every change to its account. */
export class Cursor {
  readonly #memory: InterestMemory;
  /** The cursor's address in the store. It is 0 after close(), and the memory at 0 reads as a finished
   *  cursor. */
  address: number;

  constructor(memory: InterestMemory, account: number) {
    this.#memory = memory;
    this.address = memory.code.openCursor(account);
  }

  /** Returns the next node, or 0 if there is none yet. A later call returns any node that was added since. */
  next(): number {
    const { words } = this.#memory;
    const node = words[this.address + CURSOR_AT]!;
    if (node !== 0) words[this.address + CURSOR_AT] = words[node + NODE_NEXT]!;
    return node;
  }

  /** Returns the next node with a subscriber whose class (kind of connection) is in `classMask`. Returns 0 if
   *  there is none among the next `countMax` nodes. */
  nextOf(classMask: number, countMax: number): number {
    return this.#memory.code.nextOf(this.address, classMask, countMax);
  }

  /** The node that next() would return. */
  get upcoming(): number {
    return this.#memory.words[this.address + CURSOR_AT]!;
  }

  /** True if there is no next node. */
  get isDone(): boolean {
    return this.upcoming === 0;
  }

  close(): void {
    if (this.address !== 0) this.#memory.code.closeCursor(this.address);
    this.address = 0;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Validates the key, and packs its queue and class into one number; see GROUP_KEY. */
function keyOf({ account, queue, holder, owner }: InterestKey): number {
  assert(account >= 0 && account <= ACCOUNT_MAX, "an account id is within bounds");
  assert(
    queue >= 0 && queue <= QUEUE_MAX && holder === (holder & CLASS_MASK),
    "a queue id and a class are within bounds",
  );
  assert(owner > 0, "a row has an owner");
  return (queue << CLASS_BITS) | holder;
}

function queueCostOf(queueBytes: number): number {
  return queueBytes === 0 ? 0 : 1 + Math.floor(queueBytes / MATCH_UNIT_BYTES);
}

/** Derives the hash function's keys from a seed. They are odd, so that multiplying by them loses no bits. */
function keysOf(seed: number): BigUint64Array {
  const random = new SeededRandom(seed);
  const half = (): bigint => BigInt(random.uint32());
  return BigUint64Array.from({ length: KEY_COUNT }, () => (half() << 32n) | half() | 1n);
}
