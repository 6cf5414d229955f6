// Implements permessage-deflate, which compresses each WebSocket message independently. Source: RFC 7692.

import { constants, createInflateRaw, deflateRawSync, inflateRawSync } from "node:zlib";
import { grown } from "../../lib/grown.ts";
import type { ZlibCodec } from "../../lib/zlib-codec.ts";

/** Appended before inflating: the four bytes that the sender leaves out, then an empty block that ends the
 *  stream. */
const TAIL = Uint8Array.of(0, 0, 0xff, 0xff, 1, 0, 0, 0xff, 0xff);

/** The part of the tail that a sender leaves out. */
const FLUSH_BYTES = 4;

/** Maximum compression ratio of deflate. */
const RATIO_MAX = 1_032;

/** The fastest compression level, as in nats-server. */
const LEVEL = 1;

/** Maximum compressed bytes for one call of Inflater.add(). They can inflate to 4 MiB. */
export const INFLATE_STEP_BYTES = 4 * 1024;

const NOTHING = new Uint8Array(0);

/** Inflates one message. A short message is collected and inflated at once, which is faster. A long message
 *  is inflated as it arrives, since 64 KB can become 64 MB. */
export class Inflater {
  /** The number of compressed bytes received so far. */
  inBytes = 0;
  #outBytes = 0;
  /** The compressed bytes, in one buffer: a list of chunks would grow with each frame, even an empty one. */
  #collected = NOTHING;
  #codec: ZlibCodec | null = null;
  #out = NOTHING;
  #isBroken = false;

  /** Takes the next compressed chunk. Returns the plain bytes that are ready, valid until the next call; null
   *  if the message is invalid or inflates to more than `bytesMax`. */
  add(chunk: Uint8Array, isLast: boolean, bytesMax: number): Uint8Array | null {
    const start = this.inBytes;
    this.inBytes += chunk.length;
    const parts = [this.#collected.subarray(0, start), chunk];
    if (Math.min(this.inBytes, bytesMax / RATIO_MAX) > INFLATE_STEP_BYTES) {
      this.#collected = NOTHING;
      const plain = this.#step(Buffer.concat(isLast ? [...parts, TAIL] : parts), isLast, bytesMax);
      if (isLast || plain === null) this.#codec!.close();
      return plain;
    }
    if (isLast) return inflated(parts, bytesMax);
    if (this.inBytes > this.#collected.length) this.#collected = grown(this.#collected, this.inBytes);
    this.#collected.set(chunk, start);
    return NOTHING;
  }

  #step(input: Uint8Array, isLast: boolean, bytesMax: number): Uint8Array | null {
    const { _handle: handle, _writeState: state } = this.#codec ?? this.#open();
    const flush = isLast ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
    let [unread, length] = [input.length, 0];
    do {
      if (length === this.#out.length) this.#out = grown(this.#out, length + 8 * INFLATE_STEP_BYTES);
      const out = this.#out;
      handle.writeSync(flush, input, input.length - unread, unread, out, length, out.length - length);
      if (this.#isBroken) return null;
      length = out.length - state[0]!;
      unread = state[1]!;
    } while (length === this.#out.length);
    this.#outBytes += length;
    return this.#outBytes > bytesMax ? null : this.#out.subarray(0, length);
  }

  #open(): ZlibCodec {
    this.#codec = createInflateRaw() as unknown as ZlibCodec;
    this.#codec._handle.onerror = () => {
      this.#isBroken = true;
    };
    return this.#codec;
  }
}

/** Inflates a whole message. Returns null if the data is invalid or inflates to more than `bytesMax`. */
function inflated(parts: readonly Uint8Array[], bytesMax: number): Uint8Array | null {
  const message = Buffer.concat([...parts, TAIL]);
  try {
    // inflateRawSync() can limit its output but is much slower, so use it only if the message could inflate
    // to more than `bytesMax`.
    if (message.length * RATIO_MAX <= bytesMax) return Bun.inflateSync(message, { windowBits: -15 });
    return inflateRawSync(message, { maxOutputLength: bytesMax });
  } catch {
    return null;
  }
}

export function deflated(message: Uint8Array): Uint8Array {
  const whole = deflateRawSync(message, { level: LEVEL, finishFlush: constants.Z_SYNC_FLUSH });
  return whole.subarray(0, -FLUSH_BYTES);
}
