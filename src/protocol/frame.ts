// The current protocol frame, as offsets into the buffer that contains it. The whole server shares one
// frame, because a frame is only used between two calls of next().

import { SERVER_LINE_BYTES } from "../lib/limits.ts";
import { SubjectHeaders } from "./subject-headers.ts";

const EMPTY = new Uint8Array(0);

/** All offsets point into `buf`. Where from = to, the part is absent. */
export class Frame {
  buf: Uint8Array = EMPTY;
  /** Incremented whenever rewrite() writes a message into this frame, so that callers can tell that the same
   *  frame object now holds another message. Parsers do not change it. */
  written = 0;

  /** The arguments of a control line, without the verb and the line end. */
  lineFrom = 0;
  lineTo = 0;
  tokenCount = 0;

  /** 0 when the account's name is unknown or was not looked up. */
  account = 0;
  accountFrom = 0;
  accountTo = 0;
  /** On routes, the cluster of the leaf node that the line comes from. */
  originFrom = 0;
  originTo = 0;
  subjectFrom = 0;
  subjectTo = 0;
  /** Hash of the subject's bytes, seeded with the account. */
  hash = 0;
  replyFrom = 0;
  replyTo = 0;
  /** The names of the queue groups, separated by spaces. */
  queuesFrom = 0;
  queuesTo = 0;
  /** Number of queue group members that an interest line stands for, at least 1. */
  weight = 1;
  /** Start of the one or two sizes that end the line. */
  sizesFrom = 0;
  /** Bytes of the header block, included in `size`; -1 without headers (PUB, RMSG). */
  headerBytes = -1;
  /** Bytes of the header block and the body together. */
  size = 0;
  payloadFrom = 0;
  /** End of the frame, after the CRLF of the payload. */
  end = 0;
  /** True if [subjectFrom, end) can be copied as it is into another NATS message. The line then has single
   *  spaces and a CRLF, and neither headers nor queue groups. */
  canonical = false;
  /** True if [sizesFrom, end) can be copied as it is. Unlike `canonical`, this can also be true for a message
   *  with headers or queue groups. */
  tailCanonical = false;
  readonly #subjectHeaders = new SubjectHeaders();

  /** `tokens`: offsets of the arguments, start at 2i and end at 2i + 1. The default array takes 256 KiB, so
   *  pass an empty one for a frame that no parser fills. */
  constructor(readonly tokens = new Int32Array(SERVER_LINE_BYTES + 16)) {}

  /** @hot Sets `headerBytes` for another message. */
  setHeaderBytes(bytes: number): void {
    this.headerBytes = bytes;
    this.#subjectHeaders.isRead = false;
  }

  /** @hot Returns the headers that name a subject. */
  subjectHeaders(): SubjectHeaders {
    return this.#subjectHeaders.read(this.buf, this.payloadFrom, this.payloadFrom + this.headerBytes);
  }
}
