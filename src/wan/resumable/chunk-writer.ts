// Turns the output of a session into the frames of its resumable link: a chunk for each run of lines with one
// owner, compressed if that is worth it.

import type { MessagePart } from "../../sending/part.ts";
import { Compression, type EncoderPool } from "./compression.ts";
import { FrameType, partBody } from "./frame.ts";
import { type Carries, LineOwners } from "./line-owners.ts";
import type { ResumableLink } from "./resumable-link.ts";

export class ChunkWriter {
  readonly compression: Compression;
  readonly #owners: LineOwners;

  constructor(
    private readonly link: Pick<ResumableLink, "write">,
    carries: Carries,
    pool: EncoderPool,
  ) {
    this.compression = new Compression(pool);
    this.#owners = new LineOwners(carries);
  }

  /** Writes buf[from, to), at most PLAIN_BYTES_MAX. `buf` holds whole lines; if `to` cuts one, the next call
   *  begins with its rest. At `level` 0 nothing is compressed. */
  write(buf: Uint8Array, from: number, to: number, level: number): void {
    // Runs that stay plain share a chunk.
    let plainFrom = from;
    for (let at = from, end = from; at < to; at = end) {
      end = this.#owners.readRun(buf, at, to);
      const encoded =
        level === 0 ? null : this.compression.encode(buf.subarray(at, end), level, this.#owners);
      if (encoded === null) continue;
      if (plainFrom < at) this.link.write(FrameType.Plain, buf.subarray(plainFrom, at));
      this.link.write(this.compression.frame, encoded);
      plainFrom = end;
    }
    if (plainFrom < to) this.link.write(FrameType.Plain, buf.subarray(plainFrom, to));
  }

  writePart(part: MessagePart, level: number): void {
    const chunk = part.message.subarray(part.from, part.to);
    this.#owners.readLine(part.message, 0);
    const encoded = level === 0 ? null : this.compression.encode(chunk, level, this.#owners);
    this.link.write(FrameType.Part, partBody(part));
    this.link.write(encoded === null ? FrameType.Plain : this.compression.frame, encoded ?? chunk);
  }
}
