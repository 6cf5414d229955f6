// What has become of the messages that a connection has sent to its far server. When it moves, those that
// certainly were not delivered go back into the queue, and the others are counted as unconfirmed.

import type { FlowQueue } from "../../sending/flow-queue.ts";
import type { Frame } from "../../protocol/frame.ts";
import { memoryOf } from "../../sending/backlog-bound.ts";
import { copyOfMessage, takeUnsentMessages } from "../lines/copy.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** Far more than a link has under way. Further returned messages count as unconfirmed. */
const RETURNED_BYTES_MAX = 128 * 1024 * 1024;

export class SentMessages {
  /** The far tunnel has said that its server has read each message that was not returned. */
  isDelivered = false;
  /** The number of messages that a far server is known to have read. */
  #confirmed = 0;
  /** The bytes that had been sent before the others. */
  #confirmedBytes = 0;
  #returnedMessages = 0;
  #returnedBytes = 0;
  /** False once a returned message was not kept. */
  #hasRoom = true;

  constructor(private readonly session: DialedSession, private readonly queue: FlowQueue) {}

  /** Call it before a PING is written. Returns the function to call at its PONG. */
  mark(): () => void {
    const { egress } = this.session;
    // The PING overtakes what moves to the queue later.
    if (egress.pendingBytes > 0) egress.sort(this.queue);
    const [count, bytes] = [this.session.sentMessages, this.#bytesBeforeBegun];
    return () => {
      this.#confirmed = count;
      this.#confirmedBytes = bytes;
    };
  }

  /** The first parts of a large message belong to the bytes after a PING, as the message does. */
  get #bytesBeforeBegun(): number {
    const { sentBytes } = this.session.egress;
    return this.queue.begun.all.values().reduce((rest, begun) => rest - begun.sentBytes, sentBytes);
  }

  /** Keeps the message in the frame. Returns false if we cannot have sent it. */
  returned(frame: Frame): boolean {
    const { sentMessages, egress } = this.session;
    this.#returnedBytes += frame.end - frame.lineFrom;
    const isTooMany = this.#returnedMessages >= sentMessages - this.#confirmed;
    const isTooMuch = this.#returnedBytes > egress.sentBytes - this.#confirmedBytes;
    if (isTooMany || isTooMuch) return false;
    this.#hasRoom = memoryOf(this.#returnedBytes, this.#returnedMessages) <= RETURNED_BYTES_MAX;
    if (!this.#hasRoom) return true;
    this.#returnedMessages++;
    this.queue.keepReturned(copyOfMessage(frame));
    return true;
  }

  /** Call it when the transport is given up. */
  settle(): void {
    const { session, queue } = this;
    const { egress } = session;
    egress.holdMessages(true);
    queue.putBack(takeUnsentMessages(egress));
    const inDoubt = this.isDelivered && this.#hasRoom ? 0 : session.sentMessages - this.#confirmed;
    queue.drops.unconfirmed(inDoubt);
    if (inDoubt > 0) {
      const text = `${inDoubt} messages to "${session.serverName}" are unconfirmed, and may not have arrived`;
      session.log.warn(`${session.name} - ${text}`, session.fields);
    }
    this.#confirmed = session.sentMessages;
    this.#confirmedBytes = egress.sentBytes;
    this.#returnedMessages = this.#returnedBytes = 0;
    this.#hasRoom = true;
    this.isDelivered = false;
  }
}
