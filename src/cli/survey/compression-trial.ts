// Estimates the savings of compression. It compresses sampled messages as a tunnel would: as gateway protocol
// lines, in chunks, with one compression context. Only the counts are stored.

import { EncoderPool } from "../../wan/compression/compression.ts";
import { FAST_LEVEL } from "../../wan/compression/compression-level.ts";
import { PLAIN_BYTES_MAX } from "../../wan/compression/zstd.ts";
import { CHUNK_HEAD_BYTES } from "../../wan/frame.ts";
import { WINDOW_MILLIS_MAX } from "../../wan/queueing/constants.ts";
import { ChunkWriter } from "../../wan/resumption/chunk-writer.ts";

/** The first messages only warm up the compressor, because a real tunnel's compressor is already warm. They
 *  are included in the result only if the sample has no further messages. */
const WARM_UP_MESSAGES = 16;
/** A sample needs this many messages, or this many bytes. */
const MESSAGES_MIN = 8;
const BYTES_MIN = 32_768;
/** Messages that arrive closer together than this are assumed to share one socket write of their server. */
const SAME_WRITE_MILLIS = 0.25;

const CRLF = Buffer.from("\r\n");

export interface SampledMessage {
  /** The subject and the reply subject, as they appear in the control line. */
  readonly subjects: string;
  readonly header: Uint8Array;
  readonly payload: Uint8Array;
  /** When it was sent, in milliseconds. */
  readonly at: number;
}

/** The averages of a sample. */
export interface Sample {
  /** The size of the header and the payload. */
  readonly sizeBytes: number;
  /** What the protocol adds to a message. */
  readonly lineBytes: number;
  /** The number of messages in one socket write of a nats-server, and in one chunk of a tunnel. */
  readonly messagesPerWrite: number;
  readonly messagesPerChunk: number;
  /** The compressed size as a share of the original size, including control lines. */
  readonly compressedShare: number;
}

export class CompressionTrial {
  messageCount = 0;
  sizeBytes = 0;
  #lineBytes = 0;
  #writeCount = 0;
  #countInWrite = 0;
  #chunkCount = 0;
  #lastAt = Number.NEGATIVE_INFINITY;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #waitingCount = 0;
  #counted = { plain: 0, wire: 0 };
  #state: "cold" | "warm" | "counting" = "cold";
  readonly #writer = new ChunkWriter(
    {
      write: (_, chunk) => {
        this.#counted.wire += CHUNK_HEAD_BYTES + chunk.length;
      },
    },
    "one account",
    new EncoderPool(),
  );

  /** `messagesPerSecond` determines the batch sizes. A server's write holds at most one millisecond of
   *  messages, even if more bunch up on their way to us. A tunnel's chunk holds the messages of one batch
   *  window. */
  constructor(
    private readonly account: string,
    private readonly messagesPerSecond: number,
  ) {}

  add({ subjects, header, payload, at }: SampledMessage): void {
    const isApart =
      at - this.#lastAt >= SAME_WRITE_MILLIS || this.#countInWrite >= this.messagesPerSecond / 1_000;
    if (isApart) this.#writeCount++;
    this.#countInWrite = isApart ? 1 : this.#countInWrite + 1;
    const isFull = this.#waitingCount + 0.5 > (this.messagesPerSecond * WINDOW_MILLIS_MAX) / 1_000;
    if (isFull || this.#waitingBytes >= PLAIN_BYTES_MAX) this.#flush();
    this.#lastAt = at;
    const size = header.length + payload.length;
    const [verb, sizes] = header.length === 0 ? ["RMSG", size] : ["HMSG", `${header.length} ${size}`];
    const line = Buffer.from(`${verb} ${this.account} ${subjects} ${sizes}\r\n`);
    this.#waiting.push(line, header, payload, CRLF);
    this.#waitingBytes += line.length + size;
    this.#waitingCount++;
    this.messageCount++;
    this.sizeBytes += size;
    this.#lineBytes += line.length + CRLF.length;
  }

  /** Frees the compression context and returns the averages, or null if there were too few messages. */
  end(): Sample | null {
    this.#flush();
    this.#writer.compression.close();
    const count = this.messageCount;
    if (count < MESSAGES_MIN && this.sizeBytes < BYTES_MIN) return null;
    return {
      sizeBytes: this.sizeBytes / count,
      lineBytes: this.#lineBytes / count,
      messagesPerWrite: count / this.#writeCount,
      messagesPerChunk: count / this.#chunkCount,
      compressedShare: this.#counted.wire / this.#counted.plain,
    };
  }

  #flush(): void {
    if (this.#waiting.length === 0) return;
    if (this.#state === "warm") [this.#state, this.#counted] = ["counting", { plain: 0, wire: 0 }];
    const lines = Buffer.concat(this.#waiting);
    [this.#waiting, this.#waitingBytes, this.#waitingCount] = [[], 0, 0];
    for (let at = 0; at < lines.length; at += PLAIN_BYTES_MAX)
      this.#writer.write(lines, at, Math.min(lines.length, at + PLAIN_BYTES_MAX), FAST_LEVEL);
    this.#counted.plain += lines.length;
    this.#chunkCount++;
    if (this.#state === "cold" && this.messageCount >= WARM_UP_MESSAGES) this.#state = "warm";
  }
}
