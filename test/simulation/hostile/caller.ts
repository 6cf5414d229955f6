// Reads the header that names a request's caller. A server behind Isthmus may search for that header's name
// anywhere in the block and in any case, so only a block that every such reader understands alike is sound.

const NAME = /nats-request-info/gi;
/** The header is a line of its own. */
const HEADER = /\r\nNats-Request-Info:[ \t]*(\{[^\r\n]*)\r\n/;
/** A string of JSON, and the colon behind it if it names a member. */
const STRING = /("(?:[^"\\]|\\.)*")(\s*:\s*)?/g;

/** Returns every account that a reader could take for the caller's, which is none if the block has no such
 *  header. Returns null if the header is malformed, or if its name occurs a second time. */
export function callersIn(block: string): string[] | null {
  const count = block.match(NAME)?.length ?? 0;
  if (count === 0) return [];
  const blankAt = block.indexOf("\r\n\r\n");
  const value = count === 1 ? HEADER.exec(block.slice(0, blankAt + 2))?.[1] : undefined;
  if (value === undefined || !isJson(value)) return null;
  // Go ignores the case of a member's name, and readers differ in which of two members they take.
  const strings = [...value.matchAll(STRING)];
  return strings.flatMap(({ 0: whole, 1: text, 2: colon, index }, i) => {
    const next = strings[i + 1];
    const isAccount = colon !== undefined && JSON.parse(text!).toLowerCase() === "acc";
    return isAccount && next?.index === index + whole.length ? [JSON.parse(next[1]!)] : [];
  });
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
