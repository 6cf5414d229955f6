// The interest store: all subscription patterns of all accounts, with their owners. WebAssembly code changes
// and searches the store in its own memory, and TypeScript reads that memory directly. Millions of entries
// cost the garbage collector nothing, and no change or match allocates an object.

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
  GROUP_KEY,
  GROUP_NEXT,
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

/** Identifies the interest of one owner in one pattern. Code that runs for each line of a peer reuses one
 *  object. */
export interface InterestKey {
  account: number;
  /** The pattern is buf[from, to). */
  buf: Uint8Array;
  from: number;
  to: number;
  /** Id of the queue group; 0 for none. */
  queue: number;
  /** The class of the owner, from 0 to 15: its kind of connection, as in InterestKind. */
  holder: number;
  owner: number;
}

export interface InterestRow extends InterestKey {
  /** A number that the owner chooses. */
  tag: number;
  /** Number of members of the queue group that the owner has; 1 without a queue. */
  weight: number;
}

/** Adds, removes, finds and counts records. InterestRecords explains nodes, groups and rows. */
export class InterestStore extends InterestRecords {
  /** After `remove`: true if the row was the last one of its group, which is removed too. */
  last = false;
  /** Reads the interest snapshots of gateways in batches. */
  readonly batchReader: InterestBatchReader;

  #into = new MatchList();

  /** The seed decides only in which bucket a pattern is. Choose it at random and keep it secret. Only tests
   *  pass their own `keys`: with zeros, all patterns have the same hash. */
  constructor(
    seed: number,
    keys = keysOf(seed),
    private readonly bytesMax = INTEREST_BYTES_MAX,
  ) {
    super(new InterestMemory(keys));
    this.batchReader = new InterestBatchReader(this.memory);
    this.memory.found = (count) => this.#into.append(this.memory.words, FOUND, count);
  }

  /** After `add`: true if the row is the first one of its group. */
  get first(): boolean {
    return this.memory.words[IS_FIRST] === 1;
  }

  /** Adds a row and returns it. An owner may have more than one row in a group. */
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

  /** Returns lines `RS+ account subject` for the next nodes of a cursor, for the account with this name. It
   *  includes only nodes with plain interest of a class whose bit is set in `classMask`. The result has about
   *  `room` bytes; it is shorter if the cursor is done or had to skip very many nodes. It is valid until the
   *  next call of the store. */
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

  /** Like writeSnapshot(), for all nodes of an account. Returns null if the lines exceed `room`, or if the
   *  account is too large to search in one call. */
  writeAccounts(account: number, name: Uint8Array, classMask: number, room: number): Uint8Array | null {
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
    assert(name.length < TEXT_BYTES, "the name of an account is too long");
    const { bytes } = this.memory;
    const end = copyBytes(name, 0, name.length, bytes, HEAD);
    bytes[end] = SP;
    return end + 1 - HEAD;
  }

  /** Removes a row, and also its group and node if they become empty. */
  remove(row: number): void {
    this.last = this.memory.code.remove(row) === 1;
  }

  /** Sets the callback for changes of a payer's match cost. It returns false to refuse an increase. */
  set onCharge(charge: InterestMemory["charge"]) {
    this.memory.charge = charge;
  }

  /** Charges a payer for the match cost of a node's pattern and of one queue group on it. `payer` is a 32-bit
   *  integer. `queueBytes` is the length of the group's name; 0 for plain interest. Returns false if the
   *  charge is refused. The batch reader charges the owners of its rows itself. */
  charge(node: number, payer: number, queueBytes: number): boolean {
    return this.memory.code.charge(node, payer, queueCostOf(queueBytes)) === 1;
  }

  /** Reverts one successful `charge`. Call it while the node exists. */
  refund(node: number, payer: number, queueBytes: number): void {
    this.memory.code.refund(node, payer, queueCostOf(queueBytes));
  }

  /** Returns a row of this owner in the group; 0 if there is none. Time is linear in the group's rows. */
  find(key: InterestKey): number {
    const length = this.#copyLookup(key.buf, key.from, key.to);
    return this.memory.code.find(key.account, length, keyOf(key), key.owner);
  }

  /** Returns the node with exactly this pattern; 0 if there is none. */
  node(account: number, buf: Uint8Array, from: number, to: number): number {
    return this.memory.code.node(account, this.#copyLookup(buf, from, to));
  }

  /** Counts the rows with exactly this pattern and queue, in classes c with bit 1 << c in `classMask`. */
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
    assert(to - from <= TEXT_BYTES, "a pattern is too long");
    return copyBytes(buf, from, to, this.memory.bytes, TEXT) - TEXT;
  }

  /** The number of nodes of an account. */
  entries(account: number): number {
    return this.#ofAccount(account, ACCOUNT_NODES);
  }

  /** The number of groups with a queue in an account. */
  queueGroups(account: number): number {
    return this.#ofAccount(account, ACCOUNT_QUEUE_GROUPS);
  }

  /** The number of rows of an account, or of all accounts. */
  rows(account?: number): number {
    return account === undefined ? this.memory.words[ROWS]! : this.#ofAccount(account, ACCOUNT_ROWS);
  }

  /** Reads one of an account's counters. An unknown account has address 0, where all words are 0. */
  #ofAccount(account: number, count: number): number {
    return this.memory.words[this.memory.code.findAccount(account) + count]!;
  }

  /** True if a cursor is open. Each open cursor adds a small cost to every add and remove of its account. */
  get isWalked(): boolean {
    return this.memory.words[CURSORS]! > 0;
  }

  /** The number of nodes in all accounts. */
  get nodes(): number {
    return this.memory.words[NODES]!;
  }

  /** Bytes used by the stored data. */
  get bytes(): number {
    return this.memory.words[USED_WORDS]! * 4;
  }

  /** Bytes of all pages in use. Empty pages are reused. */
  get reservedBytes(): number {
    return this.memory.words[USED_PAGES]! * PAGE_BYTES;
  }

  /** Reports whether the account may have another row. An account may grow until it uses as much memory as
   *  remains free; its use is estimated from its share of all rows. An account that this server does not have
   *  (`isOwn` is false) gets no more rows once over half of the memory is in use. */
  hasRoom(account: number, isOwn = true): boolean {
    const used = this.reservedBytes;
    const free = this.bytesMax - used;
    if (free >= used) return true;
    return isOwn && free > 0 && (this.rows(account) / this.rows()) * used <= free;
  }

  /** Iterates over the nodes of an account from the oldest to the newest, including those added meanwhile. */
  cursor(account: number): Cursor {
    return new Cursor(this.memory, account);
  }
}

/** A reusable list of matched groups: integers with a separate length; `ids[0 … length)` is valid until the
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

/** Iterates over the patterns of one account in slices. Patterns may be added and removed between slices.
 *  Until it is closed, it adds a small cost to each change of its account. */
export class Cursor {
  readonly #memory: InterestMemory;
  /** The cursor's address in the store. It is 0 after close(), and the memory at 0 reads as a finished
   *  cursor. */
  address: number;

  constructor(memory: InterestMemory, account: number) {
    this.#memory = memory;
    this.address = memory.code.openCursor(account);
  }

  /** Returns the next node; 0 if there is none. Nodes added later are returned by later calls. */
  next(): number {
    const { words } = this.#memory;
    const node = words[this.address + CURSOR_AT]!;
    if (node !== 0) words[this.address + CURSOR_AT] = words[node + NODE_NEXT]!;
    return node;
  }

  /** Returns the next node that has a group of a class in `classMask`. Looks at no more than `countMax`
   *  nodes, and returns 0 if none of them has such a group. */
  nextOf(classMask: number, countMax: number): number {
    const { words, code } = this.#memory;
    for (let i = 0; i < countMax && !this.isDone; i++) {
      const node = this.next();
      for (let group = code.firstGroup(node); group !== 0; group = words[group + GROUP_NEXT]!)
        if ((classMask & (1 << (words[group + GROUP_KEY]! & CLASS_MASK))) !== 0) return node;
    }
    return 0;
  }

  /** The node that `next` would return. */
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

/** Returns the queue and class as one number. */
function keyOf({ account, queue, holder, owner }: InterestKey): number {
  assert(account >= 0 && account <= ACCOUNT_MAX, "an account id is out of bounds");
  assert(
    queue >= 0 && queue <= QUEUE_MAX && holder === (holder & CLASS_MASK),
    "a queue or class is out of bounds",
  );
  assert(owner > 0, "a row needs an owner");
  return (queue << CLASS_BITS) | holder;
}

function queueCostOf(queueBytes: number): number {
  return queueBytes === 0 ? 0 : 1 + Math.floor(queueBytes / MATCH_UNIT_BYTES);
}

/** The keys are odd, so that multiplication loses no bits. */
function keysOf(seed: number): BigUint64Array {
  const random = new SeededRandom(seed);
  const half = (): bigint => BigInt(random.uint32());
  return BigUint64Array.from({ length: KEY_COUNT }, () => (half() << 32n) | half() | 1n);
}
