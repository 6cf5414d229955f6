// Escaping of control characters, and of those that change the direction of text or end a line, in logs,
// monitoring responses and terminal output. Everything written there passes through it, so that no caller
// needs to know which parts came from a peer.

const UNPRINTABLE = /[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/**
 * Returns the text as one line, with such characters escaped as in JSON. Terminals would execute them, people
 * would read another text, and log readers would see new lines. A JSON document keeps its meaning, because
 * these characters only occur in its strings.
 */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** The same for a text of several lines, such as indented JSON. */
export function printableLines(text: string): string {
  return text.replace(UNPRINTABLE, (one) => (one === "\n" ? one : printable(one)));
}
