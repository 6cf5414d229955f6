// Compresses the messages of the load with Isthmus's encoder, for both systems, in nats-server's
// format: a new stream for each flush. Source: leafnode.md §9.3.

import { S2Kernel } from "../../src/protocol/s2/compiled/s2.ts";
import type { S2Level } from "../../src/protocol/s2/s2-codec.ts";
import { S2Encoder } from "../../src/protocol/s2/s2-encoder.ts";
import { S2Fallback } from "../../src/protocol/s2/s2-fallback.ts";
import type { Encode } from "./batch.ts";

/** The codec that Isthmus uses. */
export const CODEC = S2Kernel.load() ?? new S2Fallback();

export function encoderOf(level: S2Level): Encode {
  return (plain) => {
    const encoder = new S2Encoder(level, CODEC);
    const target = new Uint8Array(encoder.maxBytes(plain.length));
    return target.subarray(0, encoder.encode(plain, 0, plain.length, target, 0));
  };
}
