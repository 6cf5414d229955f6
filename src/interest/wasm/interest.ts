// Instantiates the interest store's WebAssembly module, and owns its memory. The module needs no optional
// processor features, so it runs everywhere and has no fallback in TypeScript.

import { assert } from "../../lib/assert.ts";
import { INTEREST_CODE } from "./interest-code.ts";
import { KEY_COUNT, KEYS } from "./interest-layout.ts";

/** The functions that interest.as exports. The address 0 means none. */
interface Code {
  begin(): void;
  add(
    account: number,
    length: number,
    key: number,
    owner: number,
    tag: number,
    weight: number,
    once: number,
  ): number;
  applyLines(
    account: number,
    head: number,
    from: number,
    end: number,
    key: number,
    owner: number,
    room: number,
  ): number;
  command(from: number, end: number): number;
  complete(from: number, end: number): number;
  writeLines(cursor: number, head: number, classes: number, room: number): number;
  writeAllLines(account: number, head: number, classes: number, room: number): number;
  remove(row: number): number;
  charge(node: number, payer: number, queueCost: number): number;
  refund(node: number, payer: number, queueCost: number): void;
  find(account: number, length: number, key: number, owner: number): number;
  node(account: number, length: number): number;
  count(account: number, length: number, queue: number, classes: number): number;
  match(account: number, length: number): number;
  findAccount(account: number): number;
  openCursor(account: number): number;
  nextOf(cursor: number, classes: number, countMax: number): number;
  closeCursor(cursor: number): void;
  findGroup(node: number, key: number): number;
  firstGroup(node: number): number;
  firstRow(group: number): number;
  rowCount(group: number): number;
  groupOf(row: number): number;
  nodeOf(group: number): number;
  take(words: number): number;
  free(address: number): void;
  slotWords(address: number): number;
  hashOf(account: number, length: number): number;
}

/** The memory's initial size, and its maximum with 32-bit addresses, in pages of 64 KiB. The operating system
 *  commits a page only once it is written. */
const INITIAL_PAGES = 44;
const PAGES_MAX = 65_536;

export class InterestMemory {
  /** The compiled module. Compiling waits for the first store, so that CLI commands without a store start
   *  sooner. */
  static #module: WebAssembly.Module | null = null;
  /** Two views of the whole memory. They are replaced when it grows, so do not keep them across an
   *  allocation. */
  words: Int32Array<ArrayBuffer>;
  bytes: Uint8Array<ArrayBuffer>;
  readonly code: Code;
  /** Called when a match has filled FOUND. It must read `count` groups from there before they are
   *  overwritten. */
  found: (count: number) => void = () => {};
  /** Called when subscriptions change the work of matching one message by `units`. `payer` is who is charged,
   *  such as a region; see src/access/budgets/match-budget.ts. Returns false to refuse an increase. */
  charge: (account: number, payer: number, units: number) => boolean = () => true;
  readonly #memory = new WebAssembly.Memory({ initial: INITIAL_PAGES, maximum: PAGES_MAX });

  /** `keys` are the hash function's KEY_COUNT keys, which must be random odd numbers. */
  constructor(keys: BigUint64Array) {
    assert(keys.length === KEY_COUNT, "the hash function has KEY_COUNT keys");
    InterestMemory.#module ??= new WebAssembly.Module(Uint8Array.fromBase64(INTEREST_CODE));
    this.words = new Int32Array(this.#memory.buffer as ArrayBuffer);
    this.bytes = new Uint8Array(this.#memory.buffer as ArrayBuffer);
    const host = {
      grew: (pages: number) => this.#grew(pages),
      found: (count: number) => this.found(count),
      charge: (account: number, payer: number, units: number) => this.charge(account, payer, units),
    };
    const { exports } = new WebAssembly.Instance(InterestMemory.#module, {
      env: { memory: this.#memory },
      host,
    });
    this.code = exports as unknown as Code;
    new BigUint64Array(this.#memory.buffer, KEYS, KEY_COUNT).set(keys);
    this.code.begin();
  }

  #grew(pages: number): void {
    assert(pages > 0, "interest fits in its memory");
    this.words = new Int32Array(this.#memory.buffer as ArrayBuffer);
    this.bytes = new Uint8Array(this.#memory.buffer as ArrayBuffer);
  }
}
