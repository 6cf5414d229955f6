// Byte streams for tests: built from text, and split at any position, as a network may do.

import * as fc from "fast-check";

/** UTF-8 bytes. */
export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** One character per byte, so that every byte is preserved. */
export function latin(buf: Uint8Array, from = 0, to = buf.length): string {
  return Buffer.from(buf.buffer, buf.byteOffset + from, to - from).toString("latin1");
}

export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}

/** Splits the stream at these positions. Each chunk is a copy, like data from a socket. */
export function cutAt(whole: Uint8Array, positions: readonly number[]): Uint8Array[] {
  const sorted = [...new Set(positions)].filter((at) => at > 0 && at < whole.length).sort((a, b) => a - b);
  return [0, ...sorted].map((from, i) => whole.slice(from, sorted[i] ?? whole.length));
}

/** All ways to split the stream into two chunks. */
export function* everyCut(whole: Uint8Array): Generator<Uint8Array[]> {
  for (let at = 1; at < whole.length; at++) yield cutAt(whole, [at]);
}

export function byteByByte(whole: Uint8Array): Uint8Array[] {
  return inChunksOf(whole, 1);
}

export function inChunksOf(whole: Uint8Array, size: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let from = 0; from < whole.length; from += size) chunks.push(whole.slice(from, from + size));
  return chunks;
}

/** Random positions for cutAt, for a stream of `length` bytes. */
export function anyCuts(length: number): fc.Arbitrary<number[]> {
  return fc.array(fc.nat(Math.max(1, length)), { maxLength: 12 });
}

/** Passes a copy of the bytes to `read`, and then overwrites it. Like a socket's buffer, it is valid only
 *  during the call, so code that keeps a view of it goes wrong visibly. */
export function lend(bytes: Uint8Array, read: (chunk: Uint8Array) => void): void {
  const chunk = new Uint8Array(bytes);
  read(chunk);
  // The socket handlers free a large chunk, which leaves it empty.
  if (chunk.length > 0) chunk.fill(0x21);
}
