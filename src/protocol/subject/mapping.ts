// Subject transforms, used by `mappings` and by `to` and `prefix` of imports. Each is compiled once and then
// maps bytes to bytes. Source: nats-server 2.15, subject_transform.go; client-and-auth.md §2.

import { latin1TextOf } from "../../lib/bytes.ts";
import { TRANSFORM_BYTES_MAX } from "../../lib/limits.ts";
import { below, type Random } from "../../lib/random.ts";
import {
  applyFunction,
  byteCharacters,
  hasWildcardFunction,
  isBroken,
  type MappingFunction,
  type MappingProblem,
  readToken,
} from "./placeholder.ts";

/** A part of the destination: a literal with one character per byte, or a function of the subject. */
type Part = string | MappingFunction;

/** Explains why a source and a destination cannot form a transform. */
export interface BadTransform {
  readonly problem: string;
  /** The same in nats-server's words, for the answers that must equal its own. */
  readonly natsText: string;
}

const PROBLEMS: Readonly<Record<MappingProblem, readonly [ours: string, theirs: string]>> = {
  "function-unknown": ["an unknown mapping function", "unknown function"],
  "arguments-few": [
    "a mapping function with too few arguments",
    "not enough arguments passed to the function",
  ],
  "arguments-many": [
    "a mapping function with too many arguments",
    "too many arguments passed to the function",
  ],
  "argument-wrong": [
    "a mapping function with a wrong argument",
    "function argument is invalid or in the wrong format",
  ],
};

function badSubject(problem: string): BadTransform {
  return { problem, natsText: "invalid subject" };
}

function badDestination(problem: string, natsReason: string): BadTransform {
  return { problem, natsText: `invalid mapping destination: ${natsReason}` };
}

export class SubjectTransform {
  readonly #parts: readonly Part[];
  /** Number of tokens in the source before `>`; -1 without `>`. */
  readonly #tail: number;

  private constructor(
    readonly source: string,
    readonly destination: string,
    parts: readonly Part[],
    tail: number,
  ) {
    this.#parts = parts;
    this.#tail = tail;
  }

  /**
   * Compiles a transform. `isStrict` is for imports, which must be reversible: the destination may only use
   * wildcards, and must use all of them. Either both subjects end in `>` or neither.
   */
  static compile(source: string, destination: string, isStrict = false): SubjectTransform | BadTransform {
    const from = infoOf(source);
    const to = infoOf(destination);
    if (from === null) return badSubject(`"${source}" is not a valid subject`);
    if (to === null) return badDestination(`"${destination}" is not a valid subject`, "invalid transform");
    if (to.stars.length > 0) return badSubject(`"${destination}" has a *; name the token as {{wildcard(1)}}`);
    if (from.hasTail !== to.hasTail) {
      return badSubject(`"${source}" and "${destination}" must both end in > or neither`);
    }
    const isLiteral = from.stars.length === 0 && !from.hasTail;
    const parts: Part[] = [];
    let used = 0;
    for (const token of to.hasTail ? to.tokens.slice(0, -1) : to.tokens) {
      const part = readToken(token);
      if (part === null) {
        parts.push(byteCharacters(token));
        continue;
      }
      if (isBroken(part)) {
        const [ours, theirs] = PROBLEMS[part.broken];
        return badDestination(`"${token}" has ${ours}`, `${theirs} in ${token}`);
      }
      if (isStrict && !isLiteral && part.name !== "wildcard") {
        const theirs = `the only mapping function allowed for import transforms is {{Wildcard()}} in ${token}`;
        return badDestination(`"${token}": imports take wildcards only, no other functions`, theirs);
      }
      // As in nats-server, a literal source always maps to the same partition, whatever tokens are named.
      const wanted = isLiteral && part.name === "partition" ? [] : part.tokens;
      const missing = wanted.find((at) => isLiteral || at > from.stars.length);
      if (missing !== undefined) {
        const theirs = `wildcard index out of range in ${token}${isLiteral ? "" : `: [${missing}]`}`;
        return badDestination(`"${token}" names a wildcard that "${source}" does not have`, theirs);
      }
      used += wanted.length;
      parts.push({ ...part, tokens: wanted.map((at) => from.stars[at - 1] ?? 0) });
    }
    if (isStrict && used < from.stars.length) {
      const theirs = `not using all of the token wildcard(s) in ${destination}`;
      return badDestination(`"${destination}" does not use all wildcards of "${source}"`, theirs);
    }
    return new SubjectTransform(source, destination, parts, from.hasTail ? from.tokens.length - 1 : -1);
  }

  /** Reports whether the result is random, so that it must not be cached. */
  get isRandom(): boolean {
    return this.#parts.some((part) => typeof part !== "string" && part.name === "random");
  }

  /** Maps buf[from, to), a literal or pattern that the source covers, to the destination. Returns null if the
   *  result is empty, as when split() finds only delimiters, or if it takes more than TRANSFORM_BYTES_MAX. */
  map(buf: Uint8Array, from: number, to: number, random: Random | null = null): Uint8Array | null {
    const whole = latin1TextOf(buf, from, to);
    const tokens = whole.split(".");
    const out: string[] = [];
    let usedBytes = 0;
    for (const part of this.#parts) {
      usedBytes += typeof part === "string" ? part.length : inputBytesOf(part, tokens, whole);
      if (usedBytes > TRANSFORM_BYTES_MAX) return null;
      if (typeof part === "string") out.push(part);
      else if (part.name === "random") out.push(String(draw(random, part.number)));
      else out.push(applyFunction(part, tokens, whole));
    }
    if (this.#tail >= 0) out.push(tokens.slice(this.#tail).join("."));
    const subject = out.join(".");
    return subject === "" ? null : new Uint8Array(Buffer.from(subject, "latin1"));
  }

  /** Returns the inverse of a strict transform, or null when there is none. Its results always match
   *  `source`, on which imports rely to stay within what is exported. */
  reverse(): SubjectTransform | null {
    const { pattern, placeholders } = withWildcards(this.destination);
    const tokens = this.source.split(".");
    const back = tokens.map((token) => (token === "*" ? (placeholders.shift() ?? "*") : token));
    // A literal of the source may look like a function, as `$1` does, so the parser must not see it.
    const hidden = back.map((token, at) => (tokens[at] === "*" || token === ">" ? token : "_"));
    const made = SubjectTransform.compile(pattern, hidden.join("."), true);
    if (!(made instanceof SubjectTransform)) return null;
    const parts = made.#parts.map((part, at) => (tokens[at] === "*" ? part : byteCharacters(tokens[at]!)));
    return new SubjectTransform(pattern, back.join("."), parts, made.#tail);
  }
}

/** Returns how many bytes of the subject the function reads. */
function inputBytesOf(
  { name, tokens: places }: MappingFunction,
  tokens: readonly string[],
  whole: string,
): number {
  if (name === "partition" && places.length === 0) return whole.length;
  return places.reduce((sum, at) => sum + (tokens[at]?.length ?? 0), 0);
}

function draw(random: Random | null, max: number): number {
  return random === null || max <= 0 ? 0 : below(random, max);
}

interface Info {
  readonly tokens: readonly string[];
  /** Indexes of the `*` tokens. */
  readonly stars: readonly number[];
  readonly hasTail: boolean;
}

function infoOf(subject: string): Info | null {
  const tokens = subject.split(".");
  const stars: number[] = [];
  if (tokens.includes("") || tokens.slice(0, -1).includes(">")) return null;
  for (let at = tokens.indexOf("*"); at >= 0; at = tokens.indexOf("*", at + 1)) stars.push(at);
  return { tokens, stars, hasTail: tokens.at(-1) === ">" };
}

/** Turns a pattern into a destination: `foo.*.*` becomes `foo.$1.$2`. */
export function withPlaceholders(pattern: string): string {
  let at = 0;
  return pattern
    .split(".")
    .map((token) => (token === "*" ? `$${++at}` : token))
    .join(".");
}

/** Turns a destination into a pattern: `foo.$2.{{wildcard(1)}}` becomes `foo.*.*`. It also returns the
 *  placeholders that it has replaced. */
export function withWildcards(destination: string): { pattern: string; placeholders: string[] } {
  const placeholders: string[] = [];
  const tokens = destination.split(".").map((token) => {
    const isOld = /^\$[1-9]/.test(token);
    if (!isOld && !hasWildcardFunction(token)) return token;
    placeholders.push(token);
    return "*";
  });
  return { pattern: tokens.join("."), placeholders };
}
