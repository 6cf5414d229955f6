// Maps the names in messages, such as account names, to small integer ids without creating strings. Names are
// reference-counted by hold() and release(). A name without references is removed, and its id may then be
// reused.

import { bytesOf, copyBytes, textOf } from "./bytes.ts";
import { grown } from "./grown.ts";
import { keyedHash } from "./keyed-hash.ts";
import { Shares } from "./shares.ts";

const NONE = new Uint8Array(0);
const NAMES_BYTES_MIN = 1024;
const SLOTS_MIN = 128;
/** A name shorter than this many bytes counts as one name towards the capacity. A longer name counts as
 *  several; see costOf(). */
const USUAL_BYTES = 256;

/** The fields stored for each name are its start, length, hash and reference count. For a free id, the first
 *  field is the next free id. */
const ENTRY_WORDS = 4;
const START = 0;
const LENGTH = 1;
const HASH = 2;
const REFERENCES = 3;
const NEXT_FREE = START;
const WORDS_MIN = 64 * ENTRY_WORDS;

/** Ids start at 1, so 0 means no name. */
export class NameTable {
  /** Number of names. */
  count = 0;
  /** Changes when an id becomes free. Cached ids of names that are not held must then be looked up again. */
  epoch = 0;
  /** The bytes of all names, with gaps where names were removed. */
  #names = new Uint8Array(NAMES_BYTES_MIN);
  #namesEnd = 0;
  /** Total length of the names without the gaps. */
  #namesBytes = 0;
  #words = new Int32Array(WORDS_MIN);
  /** For each name, the peer that added it. The name counts against that peer's share of the capacity. */
  #addedBy = new Float64Array(WORDS_MIN / ENTRY_WORDS);
  #slots = new Int32Array(SLOTS_MIN);
  /** The highest id in use so far, and the first free id below it. */
  #last = 0;
  #free = 0;
  /** The id of a name that has no references but has not been removed yet, or 0. There is at most one such
   *  name. */
  #unused = 0;
  /** Names as strings and bytes, created on first use: most of thousands of accounts never need them. */
  readonly #texts = new Map<number, string>();
  readonly #bytes = new Map<number, Uint8Array>();
  readonly #shares: Shares;

  /** `capacity` is the maximum number of names. `forgotten` is called with each id that becomes free. */
  constructor(
    readonly seed: number,
    capacity: number,
    private readonly forgotten: (id: number) => void = () => {},
  ) {
    this.#shares = new Shares(capacity);
  }

  /** Returns the id of a configured name, which is never removed; 0 when the table is full. */
  intern(name: string): number {
    const bytes = bytesOf(name);
    const id = this.internBytes(bytes, 0, bytes.length, 0);
    if (id !== 0) this.hold(id);
    return id;
  }

  /** Returns the id of the name buf[from, to) from a peer, adding the name if necessary. Returns 0 if `owner`
   *  has used up its share or the table is full. Unless the id is held, it is valid only until another name
   *  is added or loses its last reference. */
  internBytes(buf: Uint8Array, from: number, to: number, owner: number): number {
    const hash = this.#hash(buf, from, to);
    const known = this.#slots[this.#slotOf(hash, buf, from, to)]!;
    if (known !== 0) return known;
    this.#dropUnused();
    const length = to - from;
    if (!this.#shares.take(owner, costOf(length))) return 0;
    const id = this.#newId();
    const at = id * ENTRY_WORDS;
    this.#makeRoom(length);
    this.#words[at + START] = this.#namesEnd;
    this.#words[at + LENGTH] = length;
    this.#words[at + HASH] = hash;
    this.#words[at + REFERENCES] = 0;
    this.#addedBy[id] = owner;
    this.#namesEnd = copyBytes(buf, from, to, this.#names, this.#namesEnd);
    this.#namesBytes += length;
    if (++this.count * 2 > this.#slots.length) this.#resize(this.#slots.length * 2);
    this.#slots[this.#slotOf(hash, buf, from, to)] = id;
    this.#unused = id;
    return id;
  }

  /** Increments the name's reference count. */
  hold(id: number): void {
    this.#words[id * ENTRY_WORDS + REFERENCES]!++;
    if (id === this.#unused) this.#unused = 0;
  }

  /** Decrements the name's reference count. At 0, the id is valid only until another name is added or loses
   *  its last reference. */
  release(id: number): void {
    if (--this.#words[id * ENTRY_WORDS + REFERENCES]! > 0) return;
    this.#dropUnused();
    this.#unused = id;
  }

  /** Returns the id of a known name, else 0. */
  idOf(name: string): number {
    const bytes = bytesOf(name);
    return this.find(bytes, 0, bytes.length);
  }

  /** @hot Returns the id of the name buf[from, to), or 0 when it is unknown. Never adds a name. */
  find(buf: Uint8Array, from: number, to: number): number {
    return this.#slots[this.#slotOf(this.#hash(buf, from, to), buf, from, to)]!;
  }

  text(id: number): string {
    if (!this.#has(id)) return "";
    let text = this.#texts.get(id);
    if (text === undefined) {
      const start = this.#words[id * ENTRY_WORDS + START]!;
      // Allocates only at the first call for a name.
      text = textOf(this.#names, start, start + this.#words[id * ENTRY_WORDS + LENGTH]!);
      this.#texts.set(id, text);
    }
    return text;
  }

  bytes(id: number): Uint8Array {
    if (!this.#has(id)) return NONE;
    let bytes = this.#bytes.get(id);
    if (bytes === undefined) {
      const start = this.#words[id * ENTRY_WORDS + START]!;
      // Allocates only at the first call for a name.
      bytes = this.#names.slice(start, start + this.#words[id * ENTRY_WORDS + LENGTH]!);
      this.#bytes.set(id, bytes);
    }
    return bytes;
  }

  /** Returns the length of a name in bytes; 0 for the id 0. */
  length(id: number): number {
    return this.#words[id * ENTRY_WORDS + LENGTH]!;
  }

  #has(id: number): boolean {
    return (
      id > 0 && id <= this.#last && (this.#words[id * ENTRY_WORDS + REFERENCES]! > 0 || id === this.#unused)
    );
  }

  #newId(): number {
    const id = this.#free;
    if (id !== 0) {
      this.#free = this.#words[id * ENTRY_WORDS + NEXT_FREE]!;
      return id;
    }
    const fresh = ++this.#last;
    // Allocates only when the arrays must grow.
    if (fresh === this.#addedBy.length) {
      this.#words = grown(this.#words, (fresh + 1) * ENTRY_WORDS);
      this.#addedBy = grown(this.#addedBy, fresh + 1);
    }
    return fresh;
  }

  #dropUnused(): void {
    const id = this.#unused;
    if (id === 0) return;
    this.#unused = 0;
    const at = id * ENTRY_WORDS;
    const length = this.#words[at + LENGTH]!;
    this.#shares.give(this.#addedBy[id]!, costOf(length));
    this.#vacate(id);
    this.#namesBytes -= length;
    this.#texts.delete(id);
    this.#bytes.delete(id);
    this.#words[at + NEXT_FREE] = this.#free;
    this.#free = id;
    this.count--;
    this.epoch++;
    if (this.count === 0) this.#reset();
    else if (this.#slots.length > SLOTS_MIN && this.count * 8 < this.#slots.length) {
      this.#resize(this.#slots.length / 2);
      this.#compact(0);
    }
    this.forgotten(id);
  }

  /** @cold */
  #reset(): void {
    this.#names = new Uint8Array(NAMES_BYTES_MIN);
    this.#words = new Int32Array(WORDS_MIN);
    this.#addedBy = new Float64Array(WORDS_MIN / ENTRY_WORDS);
    this.#slots = new Int32Array(SLOTS_MIN);
    this.#namesEnd = this.#last = this.#free = 0;
  }

  /** Removes an id from the hash table. Entries that collisions had pushed past it move back to close the
   *  gap. */
  #vacate(id: number): void {
    const slots = this.#slots;
    const words = this.#words;
    const mask = slots.length - 1;
    let gap = words[id * ENTRY_WORDS + HASH]! & mask;
    while (slots[gap] !== id) gap = (gap + 1) & mask;
    for (let at = (gap + 1) & mask; slots[at] !== 0; at = (at + 1) & mask) {
      const own = words[slots[at]! * ENTRY_WORDS + HASH]! & mask;
      if (((at - own) & mask) < ((at - gap) & mask)) continue;
      slots[gap] = slots[at]!;
      gap = at;
    }
    slots[gap] = 0;
  }

  #hash(buf: Uint8Array, from: number, to: number): number {
    return keyedHash(this.seed, ~this.seed, buf, from, to);
  }

  /** Returns the slot that has the name, or the free slot where it would be added. */
  #slotOf(hash: number, buf: Uint8Array, from: number, to: number): number {
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (;;) {
      const id = this.#slots[slot]!;
      if (id === 0 || (this.#words[id * ENTRY_WORDS + HASH] === hash && this.#is(id, buf, from, to)))
        return slot;
      slot = (slot + 1) & mask;
    }
  }

  #is(id: number, buf: Uint8Array, from: number, to: number): boolean {
    const start = this.#words[id * ENTRY_WORDS + START]!;
    const length = to - from;
    if (this.#words[id * ENTRY_WORDS + LENGTH] !== length) return false;
    for (let i = 0; i < length; i++) if (buf[from + i] !== this.#names[start + i]) return false;
    return true;
  }

  /** @cold */
  #resize(slotCount: number): void {
    const old = this.#slots;
    const slots = new Int32Array(slotCount);
    const mask = slotCount - 1;
    // An iterator would take several times as long here, because this code runs too rarely to be optimized.
    for (let i = 0; i < old.length; i++) {
      const id = old[i]!;
      if (id === 0) continue;
      let slot = this.#words[id * ENTRY_WORDS + HASH]! & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = id;
    }
    this.#slots = slots;
  }

  #makeRoom(length: number): void {
    const end = this.#namesEnd + length;
    if (end <= this.#names.length) return;
    const hasGaps = this.#namesEnd > this.#namesBytes;
    // Allocates only when the buffer of names is full.
    if (hasGaps) this.#compact(length);
    else this.#names = grown(this.#names, end);
  }

  /** @cold Removes the gaps between names and makes room for `more` bytes, in a buffer of twice the size
   *  needed. */
  #compact(more: number): void {
    const names = new Uint8Array(Math.max(NAMES_BYTES_MIN, (this.#namesBytes + more) * 2));
    let end = 0;
    for (const id of this.#slots) {
      if (id === 0) continue;
      const start = this.#words[id * ENTRY_WORDS + START]!;
      this.#words[id * ENTRY_WORDS + START] = end;
      end = copyBytes(this.#names, start, start + this.#words[id * ENTRY_WORDS + LENGTH]!, names, end);
    }
    this.#names = names;
    this.#namesEnd = end;
  }
}

/** Returns how much of the capacity a name of this length uses. */
function costOf(length: number): number {
  return Math.ceil((length + 1) / USUAL_BYTES);
}
