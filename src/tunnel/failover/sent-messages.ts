// Accounts for the messages that an outbound connection has sent. A PONG confirms all messages before its
// PING. In a failover, messages that were certainly not delivered go back into the queue. The remaining
// unconfirmed messages are counted as possibly lost, and are never sent twice.

import type { Frame } from "../../protocol/frame.ts";
import { memoryOf } from "../../wan/queueing/backlog-bound.ts";
import type { FlowQueue } from "../../wan/queueing/flow-queue.ts";
import { pullTimeoutMillis } from "../../wan/queueing/pull-request.ts";
import { WrittenLine } from "../../wan/queueing/written-line.ts";
import { copyOfMessage, takeUnsentMessages } from "../lines/copy.ts";
import type { Pings } from "../relay/pings.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** The memory limit for undelivered messages that the remote tunnel returns. It is far more than a link can
 *  have in flight. Messages over the limit are dropped and counted as unconfirmed. */
const RETURNED_BYTES_MAX = 128 * 1024 * 1024;

export class SentMessages {
  /** Whether the remote tunnel has reported that its server read all our messages, apart from those that the
   *  tunnel sent back to us. */
  isDelivered = false;
  /** The number of sent messages that are accounted for, either by a PONG or by an earlier failover. */
  #confirmed = 0;
  /** The position in the output at which the unconfirmed messages begin. */
  #confirmedBytes = 0;
  #returnedMessages = 0;
  #returnedBytes = 0;
  /** Whether all returned messages so far have fit into RETURNED_BYTES_MAX. */
  #hasRoom = true;
  readonly #line = new WrittenLine();

  constructor(
    private readonly session: DialedSession,
    private readonly queue: FlowQueue,
    private readonly pings: Pings,
  ) {}

  /** The bytes that are queued or sent, and that no PONG has confirmed. */
  get unconfirmedBytes(): number {
    const { egress } = this.session;
    return egress.pendingBytes + egress.sentBytes - this.#confirmedBytes;
  }

  /** Call it just before a PING is written. Returns a function to call when the PONG arrives, which confirms
   *  the messages sent so far. */
  mark(): () => void {
    const { egress } = this.session;
    // Queue the pending output first. Otherwise it would be counted as sent, although the PING may overtake
    // it.
    if (egress.pendingBytes > 0) egress.sort(this.queue);
    const [count, bytes] = [this.session.sentMessages, this.#bytesBeforeInFlight];
    return () => {
      this.#confirmed = count;
      this.#confirmedBytes = bytes;
    };
  }

  /** The number of bytes sent, excluding the fragments of messages that are only partly sent. A PING cannot
   *  confirm such a message, so its fragments count as coming after the PING. */
  get #bytesBeforeInFlight(): number {
    const { sentBytes } = this.session.egress;
    return this.queue.inFlight.all.values().reduce((rest, inFlight) => rest - inFlight.sentBytes, sentBytes);
  }

  /** Keeps the returned message in `frame`, so that it can be sent to the next peer. Returns false if the
   *  peer has returned more than it can have received. */
  returned(frame: Frame): boolean {
    const { sentMessages, egress } = this.session;
    this.#returnedBytes += frame.end - frame.lineFrom;
    const isTooMany = this.#returnedMessages >= sentMessages - this.#confirmed;
    const isTooMuch = this.#returnedBytes > egress.sentBytes - this.#confirmedBytes;
    if (isTooMany || isTooMuch) return false;
    this.#hasRoom = memoryOf(this.#returnedBytes, this.#returnedMessages) <= RETURNED_BYTES_MAX;
    if (!this.#hasRoom) return true;
    const message = copyOfMessage(frame);
    if (this.#isExpiredPull(message)) this.queue.drops.obsoleteMessages++;
    else {
      this.#returnedMessages++;
      this.queue.keepReturned(message);
    }
    return true;
  }

  /** Whether a returned message is a pull request that probably expired while it waited for a frozen server.
   *  Its age is unknown, so we assume that it has waited since the server stopped answering. A gateway would
   *  have lost the request in any case. */
  #isExpiredPull(message: Uint8Array): boolean {
    this.#line.read(message, 0, true);
    return this.session.core.now() - this.pings.unansweredSince >= pullTimeoutMillis(message, this.#line);
  }

  /** Call it when the transport is abandoned. It puts the unsent and returned messages back into the queue,
   *  and counts the unconfirmed ones. */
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
