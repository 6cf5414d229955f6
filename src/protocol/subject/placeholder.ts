// Parses and applies mapping functions, which are the `$1` and `{{name(arguments)}}` tokens in a mapping's
// destination. Source: nats-server 2.15, subject_transform.go.

import { bytesOf, latin1TextOf } from "../../lib/bytes.ts";

export type FunctionName =
  | "wildcard"
  | "partition"
  | "splitFromLeft"
  | "splitFromRight"
  | "sliceFromLeft"
  | "sliceFromRight"
  | "left"
  | "right"
  | "split"
  | "random";

/** A parsed function. `tokens` holds wildcard numbers that count from 1, which compilation replaces with
 *  token indexes that count from 0. */
export interface MappingFunction {
  readonly name: FunctionName;
  readonly tokens: readonly number[];
  readonly number: number;
  readonly delimiter: string;
}

export type MappingProblem = "function-unknown" | "arguments-few" | "arguments-many" | "argument-wrong";

/** Function names with the pattern of its start, in the order in which they are tried. */
const NAMES: readonly (readonly [FunctionName, RegExp])[] = (
  [
    ["wildcard", "[wW]ildcard"],
    ["partition", "[pP]artition"],
    ["splitFromLeft", "[sS]plit[fF]rom[lL]eft"],
    ["splitFromRight", "[sS]plit[fF]rom[rR]ight"],
    ["sliceFromLeft", "[sS]lice[fF]rom[lL]eft"],
    ["sliceFromRight", "[sS]lice[fF]rom[rR]ight"],
    ["right", "[rR]ight"],
    ["left", "[lL]eft"],
    ["split", "[sS]plit"],
    ["random", "[rR]andom"],
  ] as const
).map(([name, written]) => [name, new RegExp(`\\{\\{\\s*${written}\\s*\\(`)]);

/** The rest of a function, up to its last closing parenthesis and braces. */
const ARGUMENTS = /^(.*)\)\s*\}\}/s;

const NON_ASCII = /\P{ASCII}/u;

const INT32_MAX = 2 ** 31 - 1;
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

export function isBroken(
  read: MappingFunction | { readonly broken: MappingProblem },
): read is { readonly broken: MappingProblem } {
  return "broken" in read;
}

/** Parses a token of a destination. Returns null for a literal token. */
export function readToken(token: string): MappingFunction | { readonly broken: MappingProblem } | null {
  if (token.length > 1 && token.startsWith("$")) {
    const number = integer(token.slice(1), false);
    return number === null ? null : placeholder("wildcard", [number]);
  }
  if (token.length <= 4 || !token.startsWith("{{") || !token.endsWith("}}")) return null;
  for (const [name, start] of NAMES) {
    const written = argumentsAfter(start, token);
    if (written !== undefined) return withArguments(name, written.split(/,\s*/));
  }
  return { broken: "function-unknown" };
}

/** One regular expression for the whole function would search for its end again from each start, which takes
 *  seconds for a token that a tenant has filled with starts. */
function argumentsAfter(start: RegExp, token: string): string | undefined {
  const found = start.exec(token);
  return found === null ? undefined : ARGUMENTS.exec(token.slice(found.index + found[0].length))?.[1];
}

/** Reports whether the token contains a wildcard function with an argument, which need not be valid. */
export function hasWildcardFunction(token: string): boolean {
  return (argumentsAfter(NAMES[0]![1], token) ?? "") !== "";
}

function withArguments(
  name: FunctionName,
  given: readonly string[],
): MappingFunction | { readonly broken: MappingProblem } {
  const [first = "", second = ""] = given;
  if (name === "wildcard") {
    if (given.length > 1) return { broken: "arguments-many" };
    if (first === "") return { broken: "arguments-few" };
    const token = integer(first);
    return token === null ? { broken: "argument-wrong" } : placeholder(name, [token]);
  }
  if (name === "partition" || name === "random") {
    if (name === "random" && given.length !== 1) return { broken: "arguments-few" };
    const numbers = given.map((each) => integer(each));
    const [number, ...tokens] = numbers;
    if (number == null || number > INT32_MAX || tokens.includes(null)) return { broken: "argument-wrong" };
    return placeholder(name, tokens as number[], number);
  }
  if (given.length < 2) return { broken: "arguments-few" };
  if (given.length > 2) return { broken: "arguments-many" };
  const token = integer(first);
  if (token === null) return { broken: "argument-wrong" };
  if (name === "split") {
    return /[ .]/.test(second)
      ? { broken: "argument-wrong" }
      : placeholder(name, [token], 0, byteCharacters(second));
  }
  const number = integer(second);
  if (number === null || Math.abs(number) > INT32_MAX) return { broken: "argument-wrong" };
  return placeholder(name, [token], number);
}

/** Converts a text to one character per UTF-8 byte. Tokens are held in that form, so literals and
 *  delimiters must be too. */
export function byteCharacters(text: string): string {
  // The mappings of one JWT can have over 100,000 tokens, and encoding each of them would be slow.
  if (!NON_ASCII.test(text)) return text;
  const bytes = bytesOf(text);
  return latin1TextOf(bytes, 0, bytes.length);
}

function placeholder(
  name: FunctionName,
  tokens: readonly number[],
  number = 0,
  delimiter = "",
): MappingFunction {
  return { name, tokens, number, delimiter };
}

function integer(written: string, trims = true): number | null {
  const bare = trims ? written.replaceAll(/^ +| +$/g, "") : written;
  return /^[+-]?\d+$/.test(bare) ? Number(bare) : null;
}

/** Applies the function to the tokens of the subject `whole`. Positions and sizes count bytes, and texts have
 *  one character per byte. */
export function applyFunction(
  { name, tokens: places, number, delimiter }: MappingFunction,
  tokens: readonly string[],
  whole: string,
): string {
  if (name === "partition") {
    const key = places.length === 0 ? whole : places.map((at) => tokens[at] ?? "").join("");
    return partition(key, number);
  }
  const token = tokens[places[0] ?? 0] ?? "";
  if (name === "wildcard") return token;
  if (name === "split") return splitAt(token, delimiter);
  if (number <= 0 || number >= token.length) return token;
  const fromRight = token.length - number;
  switch (name) {
    case "splitFromLeft":
      return `${token.slice(0, number)}.${token.slice(number)}`;
    case "splitFromRight":
      return `${token.slice(0, fromRight)}.${token.slice(fromRight)}`;
    case "sliceFromLeft":
      return slices(token, number, 0);
    case "sliceFromRight":
      return slices(token, number, token.length % number);
    case "left":
      return token.slice(0, number);
    default:
      return token.slice(fromRight);
  }
}

/** 32-bit FNV-1a hash, modulo the number of buckets. */
function partition(key: string, buckets: number): string {
  if (buckets === 0) return "0";
  let hash = FNV_OFFSET;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), FNV_PRIME) >>> 0;
  return String(hash % (buckets >>> 0));
}

/** Splits the token into slices of `size` bytes. A `first` other than 0 is the length of the first slice. The
 *  last slice may be shorter. */
function slices(token: string, size: number, first: number): string {
  const parts: string[] = [];
  if (first > 0) parts.push(token.slice(0, first));
  for (let at = first; at < token.length; at += size) parts.push(token.slice(at, at + size));
  return parts.join(".");
}

/** Splits like nats-server: empty parts do not become tokens, and there is no dot before the first part. */
function splitAt(token: string, delimiter: string): string {
  const parts = token.split(delimiter);
  let out = "";
  for (const [at, part] of parts.entries()) {
    out += part;
    const next = parts[at + 1];
    if (next !== undefined && next !== "" && !(at === 0 && part === "")) out += ".";
  }
  return out;
}

/** Matches the account-hash template functions, which nats-server 2.15.4 expands. Isthmus refuses them,
 *  because as literal text in a deny list they would deny nothing. */
export const ACCOUNT_HASH = /\{\{\s*account-hash/i;
