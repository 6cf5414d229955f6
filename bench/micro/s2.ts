// Measures S2 in memory: encoding and decoding of traffic, and checksums, per kilobyte.

import { S2_BLOCK_BYTES_MAX } from "../../src/lib/limits.ts";
import { maskedCrc32c } from "../../src/protocol/s2/crc32c.ts";
import { S2Decoder } from "../../src/protocol/s2/s2-decoder.ts";
import type { S2Level } from "../../src/protocol/s2/s2-encoder.ts";
import { encoderOf } from "../lib/s2-encode.ts";
import { trafficOf } from "../wire/s2-traffic.ts";
import type { Work } from "./measure.ts";

const PLAIN_BYTES = 1 << 20;
const LEVELS: readonly S2Level[] = ["s2_uncompressed", "s2_fast"];

/** One operation is a kilobyte of uncompressed data. */
export function s2(): Work[] {
  const plain = trafficOf("orders", PLAIN_BYTES);
  const per = PLAIN_BYTES / 1_000;
  return [
    { name: "CRC-32C of 1 kB", per, run: () => maskedCrc32c(plain, 0, plain.length) },
    ...LEVELS.map((level) => ({
      name: `encode 1 kB, ${level}`,
      per,
      run: () => encoderOf(level)(plain).length,
    })),
    ...LEVELS.slice(1).map((level) => decoding(level, plain, per)),
  ];
}

function decoding(level: S2Level, plain: Uint8Array, per: number): Work {
  const stream = encoderOf(level)(plain);
  const name = `decode 1 kB, ${level}`;
  return {
    name,
    per,
    run() {
      let bytes = 0;
      const decoder = new S2Decoder(S2_BLOCK_BYTES_MAX);
      const reason = decoder.feed(stream, (chunk) => {
        bytes += chunk.length;
      });
      if (reason !== null || bytes !== plain.length) throw new Error(`${name}: ${reason}, ${bytes} bytes`);
      return bytes;
    },
  };
}
