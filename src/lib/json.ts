// Reads and writes the JSON that other programs see. Unlike a subject, JSON is Unicode text. As in Go, a byte
// that is not UTF-8 and a lone surrogate both become U+FFFD.

/** An escaped backslash or surrogate pair, or, in the group, an escaped lone surrogate. */
const ESCAPE = /\\\\|\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(\\ud[89a-f][\da-f]{2})/gi;

/** Replaces the lone surrogates in a JSON text. Apply it to a document that may contain a result of textOf(),
 *  because strict parsers reject them. */
export function wellFormedJson(json: string): string {
  const text = json.toWellFormed();
  return text.includes("\\u") ? text.replace(ESCAPE, (all, lone) => (lone ? "\\ufffd" : all)) : text;
}

/** Returns the JSON of a document that another program will read. JSON.stringify() keeps lone surrogates, so
 *  it is only for keys and comparisons, in which different names must stay different, and for quoting. */
export function jsonOf(document: unknown): string {
  return wellFormedJson(JSON.stringify(document));
}

/** Parses a peer's JSON, and throws as JSON.parse() does. No string in the result has a lone surrogate.
 *  bytesOf() would turn those into raw bytes, so a peer could spell a name in a way that no check expects. */
export function parseJson(json: string): unknown {
  return JSON.parse(wellFormedJson(json));
}
