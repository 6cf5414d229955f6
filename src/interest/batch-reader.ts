// Reads a gateway's interest into the store in batches, using WebAssembly. This is the fast path for
// snapshots. An account's snapshot consists of a start command, its interest lines and a complete command.
// The commands are the INFO lines that begin and end the switch to interest-only mode (gateway.md §3.5).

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

/** The first feed() copies only this many bytes, because the input may turn out not to be interest lines.
 *  Later calls fill the whole buffer. */
const FIRST_BYTES = 512;
/** The upper limit of receiveInterest()'s `room`. It exceeds the memory cost of any batch, and fits in a
 *  signed 32-bit integer. */
const ROOM_MAX = 1 << 30;

/** The text that surrounds the account name in a remote server's start and complete commands. TEMPLATES in
 *  wasm/interest-layout.ts gives the format. */
interface Templates {
  readonly bytes: Uint8Array;
  /** Changes whenever the text changes. */
  readonly version: number;
}

/** The interest store has one reader, which all gateway connections share. A connection must finish reading
 *  the input that it copied with feed() before another connection uses the reader. */
export class InterestBatchReader {
  /** The id of the current account, whose name is stored at NAME. It is 0 until the caller has looked it
   *  up. */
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

  /** Copies buf[from, to) into the WebAssembly memory, or as much of its beginning as fits. */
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

  /** Sets the templates by which the remote server's commands are recognized. Call it before the first
   *  feed(). */
  expect(templates: Templates): void {
    this.#room = FIRST_BYTES;
    if (templates === this.#templates && templates.version === this.#version) return;
    this.#memory.bytes.set(templates.bytes, TEMPLATES);
    this.#templates = templates;
    this.#version = templates.version;
  }

  /** Reads the next gateway command. Returns 2 if it starts a switch to interest-only mode, and 3 if it
   *  completes one. Returns 1, without consuming anything, if an interest line for another account comes
   *  next, and 0 for any other input. Resets `account` to 0 if the account changes. */
  command(): number {
    const { code, words } = this.#memory;
    const end = code.command(this.#at, this.#end);
    if (end === 0) return 0;
    this.#at = end;
    if (words[IS_OTHER] === 1) this.account = 0;
    return words[COMMAND]!;
  }

  /** Reads the command that completes the switch which the last "start" command began. Returns false if
   *  anything else comes next. */
  isComplete(): boolean {
    const end = this.#memory.code.complete(this.#at, this.#end);
    if (end !== 0) this.#at = end;
    return end !== 0;
  }

  /** Passes the current account's name to `idOf`, and returns the result. */
  lookUp(idOf: (buf: Uint8Array, from: number, to: number) => number): number {
    const { bytes, words } = this.#memory;
    return idOf(bytes, NAME, NAME + words[NAME_LENGTH]!);
  }

  /** Sets the current account. Returns false if its name is longer than NAME_BYTES. */
  setAccount(account: number, name: Uint8Array): boolean {
    if (name.length > NAME_BYTES) return false;
    const { bytes, words } = this.#memory;
    bytes[copyBytes(name, 0, name.length, bytes, NAME)] = SP;
    words[NAME_LENGTH] = name.length;
    this.account = account;
    return true;
  }

  /** @hot Applies the current account's `RS+ account subject` and `RS- account subject` lines, as the store's
   *  addOnce() and remove() would, and returns the number of bytes read. The rows get the class `cls`, the
   *  given owner, no queue group and the tag 0.
   *
   *  Reading stops before a line that is incomplete, has any other form, has a long subject, or could raise
   *  `cost` above `room`. A line is skipped if the owner's budget for matching work has no room for it. */
  receiveInterest(cls: number, owner: number, room: number): number {
    const { code, words } = this.#memory;
    const from = this.#at;
    const head = words[NAME_LENGTH]! + 1;
    // Calls into WebAssembly are slower with a floating-point argument, so the limit is made an integer.
    const limit = Math.min(room, ROOM_MAX) | 0;
    this.#at = code.applyLines(this.account, head, from, this.#end, cls, owner, limit);
    return this.#at - from;
  }

  /** How much the last receiveInterest() changed the memory cost of the owner's rows, in bytes (see
   *  COST_OF_ROW). It is negative if more was removed than added. */
  get cost(): number {
    return this.#memory.words[BATCH_COST]!;
  }
}
