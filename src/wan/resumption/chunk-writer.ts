// Turns a session's output into the frames of its resumable link. Consecutive lines with the same owner,
// which is usually their account (see line-owners.ts), become one chunk. It is compressed if that is
// worthwhile.

import { Compression, type EncoderPool } from "../compression/compression.ts";
import { type Carries, LineOwners } from "../compression/line-owners.ts";
import { FrameType, fragmentBody } from "../frame.ts";
import type { Fragment } from "../queueing/fragment.ts";
import type { ResumableLink } from "./resumable-link.ts";

export class ChunkWriter {
  readonly compression: Compression;
  readonly #owners: LineOwners;
  /** The owner of each fragmented message, by channel. Finding the owner means searching the headers, so it
   *  is done only for the first fragment. */
  readonly #fragmentOwners = new Map<number, Pick<LineOwners, "owner" | "isSystem">>();
  /** Whether `#owners` knows where the next line begins. It loses track while compression is off. */
  #knowsLines = true;

  constructor(
    private readonly link: Pick<ResumableLink, "write">,
    carries: Carries,
    pool: EncoderPool,
  ) {
    this.compression = new Compression(pool);
    this.#owners = new LineOwners(carries);
  }

  /** Writes buf[from, to), which is at most PLAIN_BYTES_MAX long. `buf` holds whole lines, and if `to` falls
   *  inside a line, the next call must begin with the rest of it. At `level` 0 the lines are not parsed, so
   *  compression can start again only after endOfLine(). */
  write(buf: Uint8Array, from: number, to: number, level: number): void {
    if (level === 0) this.#knowsLines = false;
    if (!this.#knowsLines) return this.link.write(FrameType.Plain, buf.subarray(from, to));
    // Consecutive uncompressed lines are sent in a single chunk.
    let plainFrom = from;
    for (let at = from, end = from; at < to; at = end) {
      end = this.#owners.readRun(buf, at, to);
      const encoded = this.compression.encode(buf.subarray(at, end), level, this.#owners);
      if (encoded === null) continue;
      if (plainFrom < at) this.link.write(FrameType.Plain, buf.subarray(plainFrom, at));
      this.link.write(this.compression.frame, encoded);
      plainFrom = end;
    }
    if (plainFrom < to) this.link.write(FrameType.Plain, buf.subarray(plainFrom, to));
  }

  /** Must be called whenever the bytes written so far end with a whole line. */
  endOfLine(): void {
    this.#knowsLines = true;
    this.#owners.restart();
  }

  writeFragment(fragment: Fragment, level: number): void {
    const chunk = fragment.message.subarray(fragment.from, fragment.to);
    if (fragment.from === 0) {
      this.#owners.readLine(fragment.message, 0);
      this.#fragmentOwners.set(fragment.channel, {
        owner: this.#owners.owner,
        isSystem: this.#owners.isSystem,
      });
    }
    const owner = this.#fragmentOwners.get(fragment.channel)!;
    const encoded = level === 0 ? null : this.compression.encode(chunk, level, owner);
    this.link.write(FrameType.Fragment, fragmentBody(fragment));
    this.link.write(encoded === null ? FrameType.Plain : this.compression.frame, encoded ?? chunk);
  }
}
