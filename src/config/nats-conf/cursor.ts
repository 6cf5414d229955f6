// A cursor over text in nats-server's configuration syntax, with line numbers and comments. Source:
// nats-server 2.15 conf/lex.go.

import type { FileLocation } from "../schema/diagnostic.ts";
import { type Commented, ConfFault } from "./tree.ts";

/** Returned by `peek` at the end of the text. */
export const END = -1;

export class ConfCursor {
  at = 0;
  #line = 1;
  #lineFrom = 0;
  #lineEnd: number;

  constructor(
    readonly text: string,
    readonly file: string,
  ) {
    this.#lineEnd = text.indexOf("\n");
  }

  /** Returns the character at the cursor as a UTF-16 code unit, or END. */
  peek(ahead = 0): number {
    const at = this.at + ahead;
    return at < this.text.length ? this.text.charCodeAt(at) : END;
  }

  /** Describes the character at the cursor for a message: quoted, or in words. */
  near(): string {
    const point = this.text.codePointAt(this.at);
    if (point === undefined) return "the end of the file";
    if (isNewLine(point)) return "the end of the line";
    return JSON.stringify(String.fromCodePoint(point));
  }

  /**
   * Returns the location of an offset. Fast for increasing offsets; a smaller one scans again from the start.
   */
  location(offset = this.at): FileLocation {
    if (offset < this.#lineFrom) this.#goTo(1, 0);
    while (this.#lineEnd >= 0 && this.#lineEnd < offset) this.#goTo(this.#line + 1, this.#lineEnd + 1);
    return { file: this.file, line: this.#line, column: offset - this.#lineFrom + 1 };
  }

  #goTo(line: number, from: number): void {
    this.#line = line;
    this.#lineFrom = from;
    this.#lineEnd = this.text.indexOf("\n", from);
  }

  fault(message: string, offset = this.at): ConfFault {
    return new ConfFault(this.location(offset), message);
  }

  /** Skips everything that Go treats as a space, including new lines. */
  skipSpaces(): void {
    while (this.at < this.text.length && isSpace(this.text.charCodeAt(this.at))) this.at += 1;
  }

  /** Skips tabs and spaces. */
  skipBlanks(): void {
    while (isBlank(this.peek())) this.at += 1;
  }

  /** Reads a comment if one starts here. Throws if a slash does not start a comment. */
  comment(): LineComment | null {
    const start = this.at;
    const first = this.peek();
    if (first !== HASH && first !== SLASH) return null;
    if (first === SLASH && this.peek(1) !== SLASH) {
      throw this.fault("a comment begins with # or //; write a text that begins with / in quotes");
    }
    const from = start + (first === HASH ? 1 : 2);
    while (this.at < this.text.length && !isNewLine(this.peek())) this.at += 1;
    const { line, column } = this.location(start);
    const before = this.text.slice(start - column + 1, start);
    return { text: this.text.slice(from, this.at).trimEnd(), line, isAlone: before.trim() === "" };
  }
}

/** A comment in the file. `isAlone` is true if nothing precedes it on its line. */
interface LineComment {
  readonly text: string;
  readonly line: number;
  readonly isAlone: boolean;
}

/** Collects the comments of a block until the entry they belong to is known. */
export class PendingComments {
  #waiting: LineComment[] = [];
  #last: Commented | null = null;
  #lastLine = 0;

  /** Records that the value of `last` ended on `line`, so that a comment on that line belongs to it. */
  follow(last: Commented, line: number): void {
    this.#last = last;
    this.#lastLine = line;
  }

  add(comment: LineComment): void {
    const isTrailing = !comment.isAlone && this.#last !== null && this.#lastLine === comment.line;
    if (!isTrailing) this.#waiting.push(comment);
    else if (this.#last!.trailing === null) this.#last!.trailing = comment.text;
  }

  /** Removes and returns the collected comments, split into those directly above `line` and earlier ones. */
  above(line: number): { readonly adjacent: string[]; readonly earlier: string[] } {
    let from = this.#waiting.length;
    for (let wanted = line - 1; from > 0 && this.#waiting[from - 1]!.line === wanted; wanted--) from -= 1;
    const texts = this.#waiting.map(({ text }) => text);
    this.#waiting = [];
    return { adjacent: texts.slice(from), earlier: texts.slice(0, from) };
  }
}

const HASH = 0x23;

const SLASH = 0x2f;

const CR = 0x0d;

const LF = 0x0a;

export function isNewLine(code: number): boolean {
  return code === LF || code === CR;
}

export function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}

/** Equivalent to Go's unicode.IsSpace. */
export function isSpace(code: number): boolean {
  if (code < 0x80) return code === 0x20 || (code >= 0x09 && code <= CR);
  return code === 0x85 || /^\p{Z}$/u.test(String.fromCharCode(code));
}

/** Equivalent to Go's unicode.IsDigit. It includes the digits of every script, so that we reject the same
 *  input as nats-server. */
export function isDigit(code: number): boolean {
  if (code < 0x80) return code >= 0x30 && code <= 0x39;
  return /^\p{Nd}$/u.test(String.fromCodePoint(code));
}
