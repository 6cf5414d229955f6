// The writer and the reader of one direction of a resumable link, and the frames between them.

import { expect } from "bun:test";
import { textOf } from "../../../src/lib/bytes.ts";
import { EncoderPool } from "../../../src/wan/compression/compression.ts";
import type { Carries } from "../../../src/wan/compression/line-owners.ts";
import { PLAIN_BYTES_MAX } from "../../../src/wan/compression/zstd.ts";
import { ChunkReader } from "../../../src/wan/resumption/chunk-reader.ts";
import { ChunkWriter } from "../../../src/wan/resumption/chunk-writer.ts";

export const GATEWAY: Carries = (buf, from, to) => textOf(buf, from, to) === "$SYS";

export class Chunks {
  level = 1;
  /** Bytes that one write offers. */
  offeredBytes = PLAIN_BYTES_MAX;
  readonly writer: ChunkWriter;
  #frames: { kind: number; bytes: number }[] = [];
  #read = "";

  constructor(contextsMax = 128, carries = GATEWAY, pool = new EncoderPool()) {
    const data = (bytes: Uint8Array): void => {
      this.#read += Buffer.from(bytes).toString("latin1");
    };
    const reader = new ChunkReader({ contextsMax, unfinishedBytesMax: 2 ** 20 }, data, () => false);
    const write = (kind: number, body: Uint8Array): void => {
      this.#frames.push({ kind, bytes: body.length });
      expect(reader.read(kind, body)).toBeNull();
    };
    this.writer = new ChunkWriter({ write }, carries, pool);
    this.writer.compression.contextsMax = contextsMax;
  }

  /** Sends the lines, checks that they arrive, and returns their frames. */
  send(lines: string, isFragment = false): { kind: number; bytes: number }[] {
    const buf = Buffer.from(lines, "latin1");
    this.#frames = [];
    this.#read = "";
    if (isFragment)
      this.writer.writeFragment({ channel: 0, message: buf, from: 0, to: buf.length }, this.level);
    for (let from = 0; from < buf.length && !isFragment; from += this.offeredBytes)
      this.writer.write(buf, from, Math.min(buf.length, from + this.offeredBytes), this.level);
    expect(this.#read).toBe(lines);
    return this.#frames;
  }
}

/** A gateway's message; a leaf node's if `account` is "". */
export function message(account: string, subject: string, body: string, caller = ""): string {
  const address = account === "" ? subject : `${account} ${subject}`;
  if (caller === "") return `${account === "" ? "L" : "R"}MSG ${address} ${body.length}\r\n${body}\r\n`;
  const headers = `NATS/1.0\r\nNats-Request-Info: {"acc":"${caller}"}\r\n\r\n`;
  return `HMSG ${address} ${headers.length} ${headers.length + body.length}\r\n${headers}${body}\r\n`;
}
