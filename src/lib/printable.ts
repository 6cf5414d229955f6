// Escapes control characters, bidirectional text controls and line separators for logs, monitoring responses
// and terminal output. All such output is escaped, so that no caller needs to know which parts came from a
// peer.

import { KEPT_TEXT_MAX } from "./limits.ts";

const UNPRINTABLE = /[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\udc80-\udcff]/gu;

/** Returns the text as one line, with unprintable characters escaped as in JSON. Unescaped, these characters
 *  could control a terminal, reorder the displayed text, or forge a new log line. A JSON document keeps its
 *  meaning, because these characters only occur in its strings. A byte that is not UTF-8 (see textOf()) is
 *  written like `\xff`, as nats-server does. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (one) => {
    const hex = one.charCodeAt(0).toString(16).padStart(4, "0");
    return one.isWellFormed() ? `\\u${hex}` : `\\x${hex.slice(2)}`;
  });
}

/** Like printable(), but keeps line feeds, for texts such as indented JSON. */
export function printableLines(text: string): string {
  return text.replace(UNPRINTABLE, (one) => (one === "\n" ? one : printable(one)));
}

/** Like printable(), for a name that a peer has chosen: only its first KEPT_TEXT_MAX characters are kept. */
export function printableName(name: string): string {
  return printable(name.slice(0, KEPT_TEXT_MAX));
}
