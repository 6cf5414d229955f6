// Compresses the messages of the load with Isthmus's encoder, for both systems, in nats-server's
// format: a new stream for each flush. Source: leafnode.md §9.3.

import type { S2Level } from "../../src/protocol/s2/s2-encoder.ts";
import { S2Encoder } from "../../src/protocol/s2/s2-encoder.ts";
import type { Encode } from "./batch.ts";

export function encoderOf(level: S2Level): Encode {
  return (plain) => {
    const encoder = new S2Encoder(level);
    const target = new Uint8Array(encoder.maxBytes(plain.length));
    return target.subarray(0, encoder.encode(plain, 0, plain.length, target, 0));
  };
}
