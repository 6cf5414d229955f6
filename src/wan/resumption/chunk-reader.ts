// Turns the frames that a resumable link receives into the byte stream of its session: decompresses chunks,
// and collects the fragments of large messages.

import { assert } from "../../lib/assert.ts";
import { freeBytes } from "../../lib/bytes.ts";
import { Decompression } from "../compression/decompression.ts";
import { PLAIN_BYTES_MAX } from "../compression/zstd.ts";
import {
  type ChunkFrame,
  FrameType,
  INITIAL_LIMITS,
  type Limits,
  readFragment,
  readLimits,
} from "../frame.ts";
import type { Ending } from "./resumable-link.ts";

const NOTHING = new Uint8Array(0);

/** A fragmented message. While it arrives, `at` counts the bytes received. Once it is complete, `at` counts
 *  the bytes passed to the session. */
interface Progress {
  readonly message: Uint8Array;
  at: number;
}

export class ChunkReader {
  /** The limits that the peer has announced. */
  peerLimits = INITIAL_LIMITS;
  readonly #decompression: Decompression;
  /** The partly received messages, by channel. */
  readonly #unfinished = new Map<number, Progress>();
  /** The total size of the unfinished messages and `#complete`. */
  #messageBytes = 0;
  /** The channel to which the next chunk belongs, or -1 if it belongs to the byte stream. */
  #channel = -1;
  /** A complete message that the session has not fully taken yet. */
  #complete: Progress | null = null;
  #isPassingOn = false;

  constructor(
    private readonly limits: Limits,
    /** Receives the byte stream. The bytes are valid only during the call. */
    private readonly data: (bytes: Uint8Array) => void,
    private readonly isPaused: () => boolean,
  ) {
    this.#decompression = new Decompression(limits.contextsMax);
  }

  get heldBytes(): number {
    return this.#messageBytes + this.#decompression.heldBytes;
  }

  /** Whether passOn() has more to do. Until it is done, read() must not be called. */
  get hasUnread(): boolean {
    return this.#complete !== null;
  }

  /** Processes one frame. Returns the protocol violation, or null if the frame is valid. */
  read(frame: ChunkFrame, body: Uint8Array): Ending | null {
    if (frame === FrameType.Limits) return this.#readLimits(body);
    if (frame === FrameType.Fragment) return this.#readFragment(body);
    const plain = this.#decompression.decode(frame, body);
    if (plain === null) return "chunk";
    if (this.#channel >= 0) return this.#collect(plain);
    this.data(plain);
    return null;
  }

  #readLimits(body: Uint8Array): Ending | null {
    const limits = readLimits(body);
    if (limits === null || this.peerLimits !== INITIAL_LIMITS) return "frame";
    this.peerLimits = limits;
    return null;
  }

  #readFragment(body: Uint8Array): Ending | null {
    const fragment = readFragment(body);
    if (fragment === null || this.#channel >= 0) return "frame";
    const { channel, size } = fragment;
    if (this.#unfinished.has(channel) === size > 0) return "channel";
    if (this.#messageBytes + size > this.limits.unfinishedBytesMax) return "unfinished";
    if (size > 0) this.#unfinished.set(channel, { message: new Uint8Array(size), at: 0 });
    this.#messageBytes += size;
    this.#channel = channel;
    return null;
  }

  #collect(plain: Uint8Array): Ending | null {
    const channel = this.#channel;
    const progress = this.#unfinished.get(channel);
    assert(progress !== undefined, "an announced fragment belongs to an unfinished message");
    const { message } = progress;
    this.#channel = -1;
    if (plain.length === 0 || progress.at + plain.length > message.length) return "fragment";
    message.set(plain, progress.at);
    progress.at += plain.length;
    // Call the session even without bytes, so that it can pause the link if its time in this turn is used up.
    if (progress.at < message.length) this.data(NOTHING);
    else {
      this.#unfinished.delete(channel);
      this.#complete = { message, at: 0 };
      this.passOn();
    }
    return null;
  }

  /** Passes the complete message to the session in pieces. It stops when the session pauses, because the
   *  session would have to copy the rest. */
  passOn(): void {
    const complete = this.#complete;
    if (complete === null || this.#isPassingOn) return;
    const { message } = complete;
    this.#isPassingOn = true;
    for (; complete.at < message.length && !this.isPaused(); complete.at += PLAIN_BYTES_MAX)
      this.data(message.subarray(complete.at, complete.at + PLAIN_BYTES_MAX));
    this.#isPassingOn = false;
    if (complete.at < message.length || this.#complete === null) return;
    this.#complete = null;
    assert(message.length <= this.#messageBytes, "a complete message was counted when it began");
    this.#messageBytes -= message.length;
    freeBytes(message);
  }

  close(): void {
    this.#decompression.close();
    for (const { message } of this.#unfinished.values()) freeBytes(message);
    this.#unfinished.clear();
    // The message is not freed, because the session may still be reading it.
    if (this.#complete !== null) this.#complete.at = Number.POSITIVE_INFINITY;
    this.#complete = null;
    this.#messageBytes = 0;
  }
}
