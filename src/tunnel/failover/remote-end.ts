// The accepting tunnel's side of a failover. It notifies the dialing tunnel when the nats-server behind it is
// slow, in lame duck mode or stopped, and it returns the messages that it can no longer deliver. The dialing
// tunnel makes the decisions; see failover.ts.

import { latin1TextOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { TunnelConnection } from "../connection.ts";
import { takeUnsentMessages } from "../lines/copy.ts";
import { type Notice, noticeLine } from "../lines/extensions.ts";
import type { Pings } from "../relay/pings.ts";
import type { AcceptedSession } from "../sockets/accepted-session.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** After the notice `stopped`, the dialing tunnel has this long to answer with `release`. Otherwise the
 *  connection is aborted. */
const RELEASE_MILLIS: Millis = 10_000;

/** A server counts as slow when a PING has been unanswered for this long. */
const SLOW_MILLIS: Millis = 500;
/** The minimum interval between two notices about a delay. */
const EXPLAINED_MILLIS: Millis = 2_000;

export class RemoteEnd {
  #returningSince: Millis = NEVER;
  #isReleased = false;
  /** Whether the server has answered the last PING, and so has read every message that was not returned. */
  #isDelivered = false;
  #explainedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly connection: TunnelConnection,
    private readonly accepted: AcceptedSession,
    private readonly dialed: DialedSession,
    private readonly pings: Pings,
  ) {}

  /** Whether incoming messages are sent back to the dialing tunnel. Meanwhile, everything from the server
   *  except PONGs is dropped. */
  get isReturning(): boolean {
    return this.#returningSince !== NEVER;
  }

  notify(notice: Notice): void {
    if (this.accepted.closing === null) this.accepted.egress.text(noticeLine(notice));
  }

  /** Notifies the dialing tunnel if this tunnel or its server is delaying messages. The dialing tunnel would
   *  otherwise blame the WAN. */
  explainDelay(now: Millis): void {
    if (this.isReturning || now - this.#explainedAt < EXPLAINED_MILLIS) return;
    const isOverloaded = this.connection.tunnel.load.overloadedAt > now - EXPLAINED_MILLIS;
    if (!isOverloaded && this.pings.roundTrips.pendingMillis(now) < SLOW_MILLIS) return;
    this.#explainedAt = now;
    this.notify(isOverloaded ? "slow tunnel" : "slow server");
  }

  /** Called when the server or this tunnel is stopping. It starts returning messages, and sends a last PING
   *  to learn whether the server has read all the earlier ones. */
  stop(now: Millis): void {
    if (!this.#beginReturning(now)) return;
    this.pings.sendHeartbeat(() => {
      this.#isDelivered = true;
      this.#finish();
    }, now);
  }

  /** Called when the socket to the server has closed, or has been blocked for too long. */
  serverClosed(now: Millis): void {
    const isFirstReturn = this.#beginReturning(now);
    this.notify("closed");
    // Return the messages that were never written to the server, but only if none has been returned yet. They
    // are older than any returned message, and would otherwise be reordered.
    if (isFirstReturn)
      for (const message of takeUnsentMessages(this.dialed.egress)) this.accepted.egress.bytes(message);
    this.#finish();
  }

  /** Called for the notice `release`, which means that the dialing tunnel will send no more messages. */
  released(now: Millis): void {
    this.#isReleased = true;
    this.stop(now);
    this.#finish();
  }

  #beginReturning(now: Millis): boolean {
    if (this.isReturning) return false;
    this.#returningSince = now;
    this.notify("stopped");
    return true;
  }

  /** Ends the link, but only once the server has read all messages or can no longer read any. Otherwise,
   *  messages sent to the next server could overtake them. */
  #finish(): void {
    if (!this.#isReleased || !(this.#isDelivered || this.dialed.closing !== null)) return;
    if (this.#isDelivered) this.notify("delivered");
    this.accepted.close("Released");
  }

  /** Whether the link broke while messages were being returned. The dialing tunnel then fails over at once
   *  instead of resuming, so anything still waiting for our server would arrive behind newer messages. */
  get #isAbandoned(): boolean {
    return this.isReturning && this.accepted.disconnectedAt !== NEVER;
  }

  get deadline(): Millis {
    if (this.#isAbandoned && this.dialed.link.blockedSince !== NEVER && this.dialed.closing === null)
      return 0;
    return this.#isReleased ? NEVER : this.#returningSince + RELEASE_MILLIS;
  }

  tick(now: Millis): void {
    if (now >= this.deadline) this.connection.abort("Destination Down");
  }
}

/** The length of the subject without the server ID. It is the same for LAMEDUCK and SHUTDOWN. */
const EVENT_BYTES = "$SYS.SERVER..LAMEDUCK".length;

/** The number of departing servers that are remembered. No cluster has more in lame duck mode at once. */
const LEAVING_MAX = 32;

/** Watches the local servers' LAMEDUCK and SHUTDOWN events as they pass through the tunnel, and notifies the
 *  inbound connections that lead to those servers. */
export class Departures {
  /** The IDs of the servers that have entered lame duck mode or are shutting down. */
  readonly leaving = new Set<string>();

  constructor(private readonly connections: Iterable<TunnelConnection>) {}

  /** @hot Call it for each message that the given server sends in the system account. */
  observe(frame: Frame, serverId: string, now: Millis): void {
    // Allocates only for a subject that is as long as that of a shutdown event.
    if (frame.subjectTo - frame.subjectFrom === EVENT_BYTES + serverId.length)
      this.#read(frame, serverId, now);
  }

  #read({ buf, subjectFrom, subjectTo }: Frame, serverId: string, now: Millis): void {
    const subject = latin1TextOf(buf, subjectFrom, subjectTo);
    const isLeaving = subject === `$SYS.SERVER.${serverId}.LAMEDUCK`;
    if (!isLeaving && subject !== `$SYS.SERVER.${serverId}.SHUTDOWN`) return;
    const { leaving } = this;
    if (leaving.add(serverId).size > LEAVING_MAX) leaving.delete(leaving.values().next().value!);
    for (const { remoteEnd, dialed } of this.connections) {
      if (dialed?.serverId !== serverId) continue;
      if (isLeaving) remoteEnd?.notify("leaving");
      else remoteEnd?.stop(now);
    }
  }
}
