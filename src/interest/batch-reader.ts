// Reads the interest snapshots of gateways in batches, with WebAssembly. Each account's snapshot consists of
// a start command, interest lines and a complete command.

import { SP } from "../lib/ascii.ts";
import { copyBytes } from "../lib/bytes.ts";
import type { InterestMemory } from "./wasm/interest.ts";
import {
  BATCH_COST,
  BATCH_TEXT,
  BATCH_TEXT_BYTES,
  COMMAND,
  IS_OTHER,
  NAME,
  NAME_BYTES,
  NAME_LENGTH,
  TEMPLATES,
} from "./wasm/interest-layout.ts";

/** The first feed() copies only this many bytes, because little of the input may be interest lines. Later
 *  calls fill the whole buffer. */
const FIRST_BYTES = 512;
/** The upper limit of `room`: more than any batch costs, and small enough for a signed 32-bit integer. */
const ROOM_MAX = 1 << 30;

/** The text around account names in commands; see src/interest/wasm/interest-layout.ts. */
interface Templates {
  readonly bytes: Uint8Array;
  /** Changes whenever the text changes. */
  readonly version: number;
}

/** The interest store has one reader, which all gateway connections share. A connection must finish reading
 *  the input that it copied with feed() before another connection uses the reader. */
export class InterestBatchReader {
  /** The id of the account whose name is in the WebAssembly memory; 0 if the id is not known yet. */
  account = 0;
  readonly #memory: InterestMemory;
  #at = BATCH_TEXT;
  #end = BATCH_TEXT;
  #room = BATCH_TEXT_BYTES;
  #templates: Templates | null = null;
  #version = 0;

  constructor(memory: InterestMemory) {
    this.#memory = memory;
  }

  /** Copies as much of the front of buf[from, to) as fits into the WebAssembly memory. */
  feed(buf: Uint8Array, from: number, to: number): void {
    const { bytes } = this.#memory;
    this.#at = BATCH_TEXT;
    this.#end = copyBytes(buf, from, Math.min(to, from + this.#room), bytes, BATCH_TEXT);
    this.#room = BATCH_TEXT_BYTES;
    // A zero byte terminates the last token, so that the scan stops there.
    bytes[this.#end] = 0;
  }

  /** The number of bytes read since the last feed(). */
  get consumed(): number {
    return this.#at - BATCH_TEXT;
  }

  /** Sets the remote's format of start and complete. Call it before the first feed(). */
  expect(templates: Templates): void {
    this.#room = FIRST_BYTES;
    if (templates === this.#templates && templates.version === this.#version) return;
    this.#memory.bytes.set(templates.bytes, TEMPLATES);
    this.#templates = templates;
    this.#version = templates.version;
  }

  /** Reads the next command: returns 2 for start and 3 for complete. Returns 1 if lines of another account
   *  follow, which are not read yet, and 0 otherwise. Sets `account` to 0 if the account changes. */
  command(): number {
    const { code, words } = this.#memory;
    const end = code.command(this.#at, this.#end);
    if (end === 0) return 0;
    this.#at = end;
    if (words[IS_OTHER] === 1) this.account = 0;
    return words[COMMAND]!;
  }

  /** Reads the complete command that belongs to the last start. Returns false if it does not follow
   *  immediately. */
  isComplete(): boolean {
    const end = this.#memory.code.complete(this.#at, this.#end);
    if (end !== 0) this.#at = end;
    return end !== 0;
  }

  /** Calls `idOf` with the account name of the last command, and returns the resulting id. */
  lookUp(idOf: (buf: Uint8Array, from: number, to: number) => number): number {
    const { bytes, words } = this.#memory;
    return idOf(bytes, NAME, NAME + words[NAME_LENGTH]!);
  }

  /** Sets the account of the next lines. Returns false if its name is too long. */
  isOf(account: number, name: Uint8Array): boolean {
    if (name.length > NAME_BYTES) return false;
    const { bytes, words } = this.#memory;
    bytes[copyBytes(name, 0, name.length, bytes, NAME)] = SP;
    words[NAME_LENGTH] = name.length;
    this.account = account;
    return true;
  }

  /** @hot Reads the current account's lines `RS+ account subject` and `RS- account subject`, and adds or
   *  removes their rows like the store's addOnce() and remove(). The rows have the class `cls`, this owner,
   *  no queue group, and the tag 0. Stops before a line that is incomplete, has another form or a long
   *  subject, or may raise `cost` above `room`. The owner is charged the match cost of each line; if that
   *  charge is refused, the line is skipped. Returns the number of bytes read. */
  receiveInterest(cls: number, owner: number, room: number): number {
    const { code, words } = this.#memory;
    const from = this.#at;
    const head = words[NAME_LENGTH]! + 1;
    // A call of WebAssembly is slower with a floating-point argument.
    const limit = Math.min(room, ROOM_MAX) | 0;
    this.#at = code.applyLines(this.account, head, from, this.#end, cls, owner, limit);
    return this.#at - from;
  }

  /** What the last call of receiveInterest has added to the cost of the owner's rows; it may be negative. */
  get cost(): number {
    return this.#memory.words[BATCH_COST]!;
  }
}
