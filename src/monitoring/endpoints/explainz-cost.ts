// The bytes that an explained message would take on each kind of connection.

import { ROUTING_PREFIX_BYTES } from "../../protocol/subject/reserved.ts";

const CRLF_BYTES = 2;

/** The message to explain. */
export interface ExplainedMessage {
  readonly reply: Uint8Array;
  /** Payload size in bytes. */
  readonly size: number;
  /** The reply subject gets a routed reply prefix when the message crosses a gateway. */
  readonly isMapped: boolean;
}

/** Sums the receivers and the bytes of all lines. */
export class Cost {
  receivers = 0;
  bytes = 0;

  /** `MSG subject sid [reply] size`. */
  client(subject: string, sid: string, asked: ExplainedMessage): number {
    return this.#line(["MSG", subject, sid], asked.reply.length, asked);
  }

  /** `LMSG subject [reply] size`. */
  leaf(subject: string, asked: ExplainedMessage): number {
    return this.#line(["LMSG", subject], asked.reply.length, asked);
  }

  /** `RMSG account subject [reply] size`. */
  route(account: string, subject: string, asked: ExplainedMessage): number {
    return this.#line(["RMSG", account, subject], asked.reply.length, asked);
  }

  /** `RMSG account subject [reply | + reply queues | | queues] size`. */
  gateway(account: string, subject: string, queues: string, asked: ExplainedMessage): number {
    const { reply, isMapped } = asked;
    const replyBytes = reply.length > 0 && isMapped ? reply.length + ROUTING_PREFIX_BYTES : reply.length;
    return this.#line(["RMSG", account, subject, ...(queues === "" ? [] : ["+", queues])], replyBytes, asked);
  }

  /** Adds receivers that are not listed, each with this average size. */
  more(count: number, bytesEach: number): void {
    this.receivers += count;
    this.bytes += Math.round(count * bytesEach);
  }

  #line(words: readonly string[], replyBytes: number, { size }: ExplainedMessage): number {
    const named = words.reduce((sum, word) => sum + Buffer.byteLength(word) + 1, 0);
    const line = named + (replyBytes > 0 ? replyBytes + 1 : 0) + String(size).length + CRLF_BYTES;
    const bytes = line + size + CRLF_BYTES;
    this.receivers++;
    this.bytes += bytes;
    return bytes;
  }
}
