// The accepting tunnel's part in a failover. It tells the dialing tunnel when its nats-server is slow,
// leaving or stopped, and returns the messages that it can no longer pass on. The dialing tunnel decides what
// to do; see failover.ts.

import { latin1TextOf } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { LoadMonitor } from "../common/load-monitor.ts";
import { takeUnsentMessages } from "../lines/copy.ts";
import { type Notice, noticeLine } from "../lines/extensions.ts";
import type { Pings } from "../relay/pings.ts";
import type { AcceptedSession } from "../sockets/accepted-session.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** The dialing tunnel has this long to release a connection whose server has stopped. */
const RELEASE_MILLIS: Millis = 10_000;

/** A server that owes a PONG for this long is slow. The dialing tunnel gets a notice at this interval. */
const SLOW_MILLIS: Millis = 500;
const EXPLAINED_MILLIS: Millis = 2_000;

interface InboundOwner {
  readonly tunnel: { readonly load: LoadMonitor };
  abort(reason: CloseReason): void;
}

export class RemoteEnd {
  #returningSince: Millis = NEVER;
  #isReleased = false;
  #isDelivered = false;
  #explainedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly connection: InboundOwner,
    private readonly accepted: AcceptedSession,
    private readonly dialed: DialedSession,
    private readonly pings: Pings,
  ) {}

  /** Whether messages go back to the dialing tunnel, and the server's lines are dropped. */
  get isReturning(): boolean {
    return this.#returningSince !== NEVER;
  }

  notify(notice: Notice): void {
    if (this.accepted.closing === null) this.accepted.egress.text(noticeLine(notice));
  }

  /** Tells the dialing tunnel if this end delays its messages, which it would blame on the WAN. */
  explainDelay(now: Millis): void {
    if (this.isReturning || now - this.#explainedAt < EXPLAINED_MILLIS) return;
    const isOverloaded = this.connection.tunnel.load.overloadedAt > now - EXPLAINED_MILLIS;
    if (!isOverloaded && this.pings.roundTrips.pendingMillis(now) < SLOW_MILLIS) return;
    this.#explainedAt = now;
    this.notify(isOverloaded ? "slow tunnel" : "slow server");
  }

  /** The server or this tunnel is stopping. */
  stop(now: Millis): void {
    if (!this.#beginReturning(now)) return;
    this.pings.sendHeartbeat(() => {
      this.#isDelivered = true;
      this.#finish();
    }, now);
  }

  /** The server's socket has closed, or is given up. */
  serverClosed(now: Millis): void {
    const isFirstReturn = this.#beginReturning(now);
    this.notify("closed");
    // Messages that were returned before are newer than the unsent ones, which must not follow them.
    if (isFirstReturn)
      for (const message of takeUnsentMessages(this.dialed.egress)) this.accepted.egress.bytes(message);
    this.#finish();
  }

  /** The dialing tunnel sends no more messages. */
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

  /** Ends the link, but only when the server has read all messages or can no longer read any. Otherwise the
   *  messages that go to the next server could overtake them. */
  #finish(): void {
    if (!this.#isReleased || !(this.#isDelivered || this.dialed.closing !== null)) return;
    if (this.#isDelivered) this.notify("delivered");
    this.accepted.close("Released");
  }

  /** A dialing tunnel does not resume a link that it is draining, but fails over at once. Whatever still
   *  waits for our server would then arrive behind newer messages. */
  get #isAbandoned(): boolean {
    return this.isReturning && this.accepted.disconnectedAt !== NEVER;
  }

  get deadline(): Millis {
    if (this.#isAbandoned && this.dialed.blockedSince !== NEVER && this.dialed.closing === null) return 0;
    return this.#isReleased ? NEVER : this.#returningSince + RELEASE_MILLIS;
  }

  tick(now: Millis): void {
    if (now >= this.deadline) this.connection.abort("Destination Down");
  }
}

/** Both events have a subject of this length, besides the server's id. */
const EVENT_BYTES = "$SYS.SERVER..LAMEDUCK".length;

/** More than a cluster has servers in lame duck mode at one time. */
const LEAVING_MAX = 32;

interface DepartingConnection {
  readonly remoteEnd: RemoteEnd | null;
  readonly dialed: { readonly serverId: string } | null;
}

export class Departures {
  /** The ids of the servers that have entered lame duck mode. */
  readonly leaving = new Set<string>();

  constructor(private readonly connections: Iterable<DepartingConnection>) {}

  /** @hot Call it for each message of the system account that the server with this id sends. */
  observe(frame: Frame, serverId: string, now: Millis): void {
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
