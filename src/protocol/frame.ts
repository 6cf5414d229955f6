// The parser's result: the current protocol frame, as offsets into the buffer that contains it. A frame is a
// control line and, for a message, its payload. The whole server shares one Frame, because its contents are
// needed only until the next call to Scanner.next().

import { SERVER_LINE_BYTES } from "../lib/limits.ts";
import { SubjectHeaders } from "./subject-headers.ts";

const EMPTY = new Uint8Array(0);

/** All offsets point into `buf`. A field is absent if its `…From` equals its `…To`. */
export class Frame {
  buf: Uint8Array = EMPTY;
  /** Incremented whenever rewrite() writes a message into this frame, so that callers can tell that the same
   *  frame object now holds another message. Parsers do not change it. */
  written = 0;

  /** The arguments of a control line, without the verb and the line end. */
  lineFrom = 0;
  lineTo = 0;
  tokenCount = 0;

  /** The account's id, or 0 if its name is unknown or was not looked up. */
  account = 0;
  accountFrom = 0;
  accountTo = 0;
  /** On routes, the cluster of the leaf node that the line comes from. */
  originFrom = 0;
  originTo = 0;
  subjectFrom = 0;
  subjectTo = 0;
  /** The hash of the subject, seeded with the account so that it differs between accounts. */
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
  /** The size of the header block, which is included in `size`. It is -1 for a verb without headers, such as
   *  PUB. */
  headerBytes = -1;
  /** The total size of the header block and the body. */
  size = 0;
  payloadFrom = 0;
  /** End of the frame, after the CRLF of the payload. */
  end = 0;
  /** True if [subjectFrom, end) can be copied unchanged into another NATS message. This requires a line with
   *  single spaces and a CRLF, and a message without headers or queue groups. */
  canonical = false;
  /** True if [sizesFrom, end) can be copied as it is. Unlike `canonical`, this can also be true for a message
   *  with headers or queue groups. */
  tailCanonical = false;
  readonly #subjectHeaders = new SubjectHeaders();

  /** Argument i of the line is at [tokens[2i], tokens[2i + 1]). The default array takes 256 KiB, so pass an
   *  empty array for a frame that no parser fills. */
  constructor(readonly tokens = new Int32Array(SERVER_LINE_BYTES + 16)) {}

  /** @hot Sets `headerBytes` for a new message, and invalidates the cached subjectHeaders(). */
  setHeaderBytes(bytes: number): void {
    this.headerBytes = bytes;
    this.#subjectHeaders.isRead = false;
  }

  /** @hot Returns the headers that name a subject. */
  subjectHeaders(): SubjectHeaders {
    return this.#subjectHeaders.read(this.buf, this.payloadFrom, this.payloadFrom + this.headerBytes);
  }
}
