// The punctuation of nats-server's configuration syntax: what ends a key, a value and a file.

import { type ConfCursor, END, isNewLine, isSpace, type Remarks } from "./cursor.ts";

export const [BRACE, BRACE_END, BRACKET, BRACKET_END] = [0x7b, 0x7d, 0x5b, 0x5d];

export const [QUOTE, APOSTROPHE] = [0x22, 0x27];

export const [EQUALS, COLON, COMMA] = [0x3d, 0x3a, 0x2c];

const SEMICOLON = 0x3b;

export function bareKey(cursor: ConfCursor): string {
  const start = cursor.at;
  for (let next = cursor.peek(); next !== END && !isSpace(next); next = cursor.peek()) {
    if (next === EQUALS || next === COLON) break;
    cursor.at += 1;
  }
  if (cursor.at === start) throw cursor.fault(`expected a key before ${cursor.near()}`);
  return cursor.text.slice(start, cursor.at);
}

/** Reads the separator between a value and the next key. */
export function endEntry(cursor: ConfCursor, remarks: Remarks, where: "top" | "braced" | "map"): void {
  for (;;) {
    cursor.skipBlanks();
    const next = cursor.peek();
    if (next === END && where !== "top") return;
    const remark = cursor.comment();
    if (remark !== null) {
      remarks.add(remark);
      continue;
    }
    const isEnd = next === BRACE_END && where !== "top";
    if (next === END || isEnd) return;
    if (!isNewLine(next) && next !== COMMA && next !== SEMICOLON && next !== BRACE_END) {
      const hint = "write a text with spaces or brackets in quotes";
      throw cursor.fault(`expected a new line, a comma or a comment, not ${cursor.near()}; ${hint}`);
    }
    cursor.at += 1;
    return;
  }
}

/** Reads the separator after an item of a list. */
export function endItem(cursor: ConfCursor, remarks: Remarks): void {
  for (;;) {
    cursor.skipBlanks();
    const next = cursor.peek();
    const remark = cursor.comment();
    if (remark !== null) {
      remarks.add(remark);
      continue;
    }
    if (next === BRACKET_END || next === END) return;
    if (next !== COMMA && !isNewLine(next)) {
      const hint = "write a text with spaces or brackets in quotes";
      throw cursor.fault(`expected a comma or ] after the value, not ${cursor.near()}; ${hint}`);
    }
    cursor.at += 1;
    return;
  }
}

/** Accepts one surplus closing brace at the end of a file, like nats-server. */
export function isStrayEnd(cursor: ConfCursor): boolean {
  if (cursor.peek() !== BRACE_END) return false;
  if (cursor.text.slice(cursor.at + 1).trim() === "") return true;
  throw cursor.fault("unmatched brace; remove it");
}
