// Writes and encodes a response's text in time slices, and limits its size.

import { wellFormedJson } from "../../lib/json.ts";
import { printableLines } from "../../lib/printable.ts";
import { QueryError } from "./query.ts";
import { itemsIn, Pace, type Sliced } from "./slices.ts";

const MIB = 1_048_576;

/** A request fails if its response is larger than this. A list of 100,000 connections fits. */
const RESPONSE_BYTES_MAX = 96 * MIB;

/** Number of characters that are encoded in one step. */
const ENCODED_AT_ONCE = 16_384;

/** An object or list that contains more values than this, counting nested ones, is written entry by entry. */
const VALUES_AT_ONCE = 100;

export class ResponseText {
  readonly #chunks: Uint8Array[] = [];
  #size = 0;
  #parts: string[] = [];
  #length = 0;

  constructor(private readonly bytesMax = RESPONSE_BYTES_MAX) {}

  /** Throws QueryError if the response becomes too large. */
  add(text: string): void {
    this.#parts.push(text);
    this.#length += text.length;
    if (this.#length >= ENCODED_AT_ONCE) this.#encode();
  }

  /** The whole text in UTF-8. */
  *bytes(): Sliced<Uint8Array<ArrayBuffer>> {
    this.#encode();
    const all = new Uint8Array(this.#size);
    let at = 0;
    for (const chunk of this.#chunks) {
      all.set(chunk, at);
      at += chunk.length;
      yield;
    }
    return all;
  }

  #encode(): void {
    const chunk = Buffer.from(printableLines(wellFormedJson(this.#parts.join(""))));
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    this.#parts = [];
    this.#length = 0;
    if (this.#size > this.bytesMax)
      throw new QueryError(`the response has more than ${this.bytesMax / MIB} MiB; use limit and offset`);
  }
}

/** The same text as `JSON.stringify(value, null, indent)` for plain objects, arrays and values. */
export function* jsonInSlices(value: unknown, indent: 0 | 2, max?: number): Sliced<Uint8Array<ArrayBuffer>> {
  const text = new ResponseText(max);
  yield* write(text, value, " ".repeat(indent), indent === 0 ? "" : "\n", new Pace());
  return yield* text.bytes();
}

/** `line` is the line break and indentation at this depth, or "" for compact JSON. */
function* write(to: ResponseText, value: unknown, indent: string, line: string, pace: Pace): Sliced<void> {
  if (pace.isOver()) yield;
  if (isSmall(value)) return to.add(smallText(value, indent, line));
  const isList = Array.isArray(value);
  const [open, close] = isList ? "[]" : "{}";
  const inner = line + indent;
  const colon = line === "" ? ":" : ": ";
  let before = open!;
  for (const [key, each] of isList ? value.entries() : Object.entries(value as object)) {
    if (each === undefined && !isList) continue;
    to.add(before + inner + (isList ? "" : JSON.stringify(key) + colon));
    const text = isSmall(each) ? smallText(each ?? null, indent, inner) : null;
    if (text === null) yield* write(to, each, indent, inner, pace);
    else to.add(text);
    if (pace.isOver(text?.length)) yield;
    before = ",";
  }
  to.add(before === "," ? line + close! : open! + close!);
}

function smallText(value: unknown, indent: string, line: string): string {
  const text = JSON.stringify(value, null, indent);
  return line === "" ? text : text.replaceAll("\n", line);
}

function isSmall(value: unknown): boolean {
  return typeof value !== "object" || roomAfter(value, VALUES_AT_ONCE) >= 0;
}

/** Returns `room` minus the number of values nested in `value`, where a long text counts as several.
 *  Stops counting once the result is negative. */
function roomAfter(value: unknown, room: number): number {
  if (typeof value === "string") return room - Math.floor(itemsIn(value.length));
  if (typeof value !== "object" || value === null) return room;
  const values = Array.isArray(value) ? value : Object.values(value);
  let left = room - values.length;
  for (let i = 0; i < values.length && left >= 0; i++) left = roomAfter(values[i], left);
  return left;
}
