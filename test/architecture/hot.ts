// Finds what allocates in functions marked `@hot`, by their text. Whether the JIT removes an allocation
// depends on how far it has compiled the function, so measuring would give another answer in each run.

import type { Source } from "./sources.ts";

/** Methods of strings, arrays and typed arrays that return a new object. */
const CREATING_METHODS = [
  "slice|subarray|concat|split|splice|substring|join|repeat|replace|replaceAll|trim|padStart|padEnd",
  "map|flatMap|filter|toSorted|toReversed|toString|toFixed|toLowerCase|toUpperCase|keys|values|entries",
].join("|");

/** What precedes an expression. A bracket behind anything else is an index, a block or a pattern. */
const BEFORE_VALUE = String.raw`(?:[=(,?|&]|\s:|\breturn)\s*`;

const ALLOCATIONS: Readonly<Record<string, RegExp>> = {
  object: new RegExp(String.raw`\bnew\b|${BEFORE_VALUE}\{`, "g"),
  array: new RegExp(String.raw`${BEFORE_VALUE}\[`, "g"),
  closure: /=>|\bfunction\b/g,
  spread: /\.\.\./g,
  iterator: /\bfor \((?:const|let) [^;]*? (?:of|in) /g,
  string: /\$\{|" \+|\+=? "|\b(?:String|textOf)\(/g,
  copy: new RegExp(String.raw`\.(?:${CREATING_METHODS})\(|\b(?:bytesOf|grown|newViews?|viewAs)\(`, "g"),
  "built-in": /\b(?:\w*Array|Buffer|Object|JSON)\.\w+\(/g,
};

/** A comment with which a line may allocate. It says when. */
const EXCEPTION = /^\s*\/\/ Allocates (?:only|once) \S/;

export interface HotFunction {
  /** `path:line` of the mark. */
  readonly at: string;
  /** `path:line what` for each allocation; null if no function with a body follows the mark. */
  readonly allocations: readonly string[] | null;
}

/** Looks at the bodies of the marked functions. What they call needs a mark of its own. */
export function hotFunctions({ path, text, code }: Pick<Source, "path" | "text" | "code">): HotFunction[] {
  const lines = text.split("\n");
  const lineOf = (index: number): number => text.slice(0, index).split("\n").length;
  return [...text.matchAll(/@hot\b/g)].map(({ index }) => {
    const at = `${path}:${lineOf(index)}`;
    const body = bodyAfter(code, index);
    if (body === null) return { at, allocations: null };
    const allocations = Object.entries(ALLOCATIONS).flatMap(([what, pattern]) =>
      [...code.slice(body.from, body.to).matchAll(pattern)]
        .map((found) => lineOf(body.from + found.index))
        .filter((line) => !EXCEPTION.test(lines[line - 2]!))
        .map((line) => `${path}:${line} ${what}`),
    );
    return { at, allocations };
  });
}

/** In the formatter's layout, the head of a function ends with the first brace at the end of a line of its
 *  own indent, and the body with the next brace of that indent. */
function bodyAfter(code: string, mark: number): { from: number; to: number } | null {
  const head = /^\s*\n( *)(?=\S.*\()(?:.*[^;{\n]\n(?:\1 .*\n)*\1\))?.* \{\n/.exec(code.slice(mark));
  if (head === null) return null;
  const from = mark + head[0].length;
  return { from, to: code.indexOf(`\n${head[1]}}`, from) };
}
