// The far tunnel's part in a failover. It tells the near tunnel when its nats-server is leaving, stalled or
// stopped, and returns the messages that it can no longer pass on. The near tunnel decides: failover.ts.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { OwnLoad } from "../delays/own-load.ts";
import type { Destination } from "../dialing/destination.ts";
import { Dial } from "../dialing/dial.ts";
import { takeUnsentMessages } from "../lines/copy.ts";
import { type Notice, noticeLine } from "../lines/greeting.ts";
import type { Pings } from "../relay/pings.ts";
import type { AcceptedSession } from "../sockets/accepted-session.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** A server that has been silent for this long is probed with a new socket. A busy server greets it. */
const SILENT_MILLIS: Millis = 1_000;
const PROBE_MILLIS: Millis = 1_500;

/** The near tunnel has this long to release a connection whose server has stopped. */
const RELEASE_MILLIS: Millis = 10_000;

/** A server that owes a PONG for this long is slow. The near tunnel is told so at this interval. */
const SLOW_MILLIS: Millis = 500;
const EXPLAINED_MILLIS: Millis = 2_000;

interface FarConnection {
  readonly tunnel: { readonly load: OwnLoad };
  readonly destination: Destination;
  abort(reason: CloseReason): void;
}

export class FarEnd {
  #state: "passing" | "stalled" | "returning" = "passing";
  /** When the state or the probe began. */
  #since: Millis = 0;
  #probe: Dial | null = null;
  #isReleased = false;
  #isDelivered = false;
  #explainedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly connection: FarConnection,
    private readonly accepted: AcceptedSession,
    private readonly dialed: DialedSession,
    private readonly pings: Pings,
  ) {}

  /** Whether messages go back to the near tunnel, and the server's lines are dropped. */
  get isReturning(): boolean {
    return this.#state === "returning";
  }

  /** false: the near tunnel's release must be read, however much waits for the server. */
  get isPassing(): boolean {
    return this.#state === "passing";
  }

  tell(notice: Notice): void {
    if (this.accepted.closing === null) this.accepted.egress.text(noticeLine(notice));
  }

  /** Tells the near tunnel if this end delays its messages, which it would blame on the WAN. */
  explainDelay(now: Millis): void {
    if (!this.isPassing || now - this.#explainedAt < EXPLAINED_MILLIS) return;
    const isOverloaded = this.connection.tunnel.load.overloadedAt > now - EXPLAINED_MILLIS;
    if (!isOverloaded && this.pings.roundTrips.pendingMillis(now) < SLOW_MILLIS) return;
    this.#explainedAt = now;
    this.tell(isOverloaded ? "slow tunnel" : "slow server");
  }

  /** The server or this tunnel is stopping. */
  stop(now: Millis): void {
    if (!this.#beginReturning(now)) return;
    this.pings.ask(() => {
      this.#isDelivered = true;
      this.#finish();
    }, now);
  }

  /** The server's socket has closed, or is given up. */
  serverClosed(now: Millis): void {
    // Messages that were returned before are newer than the unsent ones, which must not follow them.
    if (this.#beginReturning(now))
      for (const message of takeUnsentMessages(this.dialed.egress)) this.accepted.egress.bytes(message);
    this.#finish();
  }

  /** The near tunnel sends no more messages. */
  released(now: Millis): void {
    this.#isReleased = true;
    if (this.#state === "stalled") return this.dialed.reset("Released");
    this.stop(now);
    this.#finish();
  }

  #beginReturning(now: Millis): boolean {
    if (this.isReturning) return false;
    this.#enter("returning", now);
    this.tell("stopped");
    return true;
  }

  #finish(): void {
    if (!this.#isReleased || !(this.#isDelivered || this.dialed.closing !== null)) return;
    if (this.#isDelivered) this.tell("delivered");
    this.accepted.close("Released");
  }

  #enter(state: "passing" | "stalled" | "returning", now: Millis): void {
    this.cancelProbe();
    this.#state = state;
    this.#since = now;
  }

  cancelProbe(): void {
    this.#probe?.cancel();
    this.#probe = null;
  }

  /** The near tunnel may have moved unheard. What waits for the server would then arrive behind newer
   *  messages. */
  get #isBacklogStale(): boolean {
    const { accepted, dialed } = this;
    // A link that was only reset is resumed, unless it is about to move.
    const isCut = accepted.disconnectedAt !== NEVER && (accepted.wasStale || !this.isPassing);
    // `isOverdue` lasts until the next tick, while the input that ends it may already wait for the server.
    const isSilent = accepted.isOverdue && accepted.core.now() - accepted.lastActivity >= SILENT_MILLIS;
    return (isSilent || isCut) && dialed.closing === null && dialed.blockedSince !== NEVER;
  }

  get deadline(): Millis {
    if (this.#isBacklogStale) return 0;
    if (this.isReturning) return this.#since + RELEASE_MILLIS;
    if (this.#state === "stalled") return this.dialed.silentSince > this.#since ? 0 : NEVER;
    return this.#probe === null ? this.dialed.silentSince + SILENT_MILLIS : this.#since + PROBE_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    if (this.#isBacklogStale) return this.dialed.reset("Released");
    if (this.isReturning) return this.connection.abort("Destination Down");
    if (this.#state === "passing" && this.#probe === null) return this.#beginProbe(now);
    const wasStalled = this.#state === "stalled";
    const isSilent = this.dialed.silentSince < this.#since;
    this.#enter(isSilent ? "stalled" : "passing", now);
    if (isSilent !== wasStalled) this.tell(isSilent ? "stalled" : "recovered");
  }

  #beginProbe(now: Millis): void {
    const { dialed } = this;
    const greeted = (probe: DialedSession, at: Millis): void => {
      if (probe.serverId === dialed.serverId) dialed.provenAlive(at);
      probe.reset("Client Closed");
    };
    this.#since = now;
    this.#probe = new Dial(this.connection.destination, dialed.dial.url, { greeted, failed() {} });
  }
}
