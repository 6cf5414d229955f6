// Computes patterns for the subjects that the destination of a mapping or an import can produce.

import { type FunctionName, isBroken, type MappingFunction, readToken } from "./placeholder.ts";

/** The patterns allow for at most this many extra tokens from functions that split a token. This bounds the
 *  work that a tenant's mappings can cause. */
const ADDED_TOKENS_MAX = 7;
/** A token longer than this is treated as a literal, not as a function, because the time to parse a token is
 *  quadratic in its length. */
const FUNCTION_CHARACTERS_MAX = 256;

/** Maximum number of extra tokens that each function can produce by splitting its input token. */
const ADDED_TOKENS: Partial<Record<FunctionName, number>> = {
  splitFromLeft: 1,
  splitFromRight: 1,
  sliceFromLeft: ADDED_TOKENS_MAX,
  sliceFromRight: ADDED_TOKENS_MAX,
  split: ADDED_TOKENS_MAX,
};

/** Replaces functions, such as `$1` and `{{wildcard(1)}}`, by `*`. */
export function patternOf(destination: string): string {
  const tokens = destination.split(".");
  return tokens.map((token) => (functionOf(token) === null ? token : "*")).join(".");
}

/** Returns patterns for the subjects that a mapping's destination can produce. Subjects that the mapping
 *  leaves unchanged are normally omitted. A weighted mapping includes them, because mapping them a second
 *  time could choose another destination. Literal tokens between two splitting functions become `*`. */
export function mappedPatterns(source: string, destination: string, isWeighted: boolean): string[] {
  return expanded(destination).slice(!isWeighted && keepsTokens(source, destination) ? 1 : 0);
}

/** Returns one pattern for each possible number of tokens. In the first pattern, no function has split its
 *  token. */
function expanded(destination: string): string[] {
  const functions = destination.split(".").map(functionOf);
  const added = functions.map((each) => (each && ADDED_TOKENS[each.name]) ?? 0);
  const [first, last] = [added.findIndex(Boolean), added.findLastIndex(Boolean)];
  const tokens = patternOf(destination).split(".");
  const sum = added.reduce((total, count) => total + count);
  const longer = Array.from({ length: Math.min(sum, ADDED_TOKENS_MAX) }, (_, at) => {
    const stars = new Array<string>(last - first + 2 + at).fill("*");
    return [...tokens.slice(0, first), ...stars, ...tokens.slice(last + 1)];
  });
  return [tokens, ...longer].map((each) => each.join("."));
}

/** Reports whether the destination keeps every token of the source unchanged and in place, as long as no
 *  function splits one. */
function keepsTokens(source: string, destination: string): boolean {
  if (patternOf(destination) !== source) return false;
  const functions = destination.split(".").flatMap((token) => functionOf(token) ?? []);
  return functions.every(
    ({ name, tokens }, at) => (name === "wildcard" || name in ADDED_TOKENS) && tokens[0] === at + 1,
  );
}

function functionOf(token: string): MappingFunction | null {
  const read = token.length > FUNCTION_CHARACTERS_MAX ? null : readToken(token);
  return read === null || isBroken(read) ? null : read;
}
