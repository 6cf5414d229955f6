// Dials regions, hubs and the other servers of the cluster, and dials again after a failure. This file has
// the timer, the states and the log. Each protocol adds its policy: which URL comes next, and when.
//
//   waiting ── tick() ──▶ dialing ── opened() ──▶ connected
//      ▲                     │ dialFailed()           │ the session ends
//      └─────────────────────┴────────────────────────┘

import { type Millis, NEVER } from "../../lib/clock.ts";
import { REDIAL_MILLIS, REDIAL_MILLIS_MAX } from "../../lib/limits.ts";
import type { Log, LogFields } from "../../lib/log.ts";
import { below, type Random } from "../../lib/random.ts";
import type { CloseReason, DialFailure, DownReason } from "../session/close.ts";
import type { Session } from "../session/session.ts";
import { Outage, pauseFactor } from "./outage.ts";

/** waiting: the next dial is at `nextAt`. dialing: one URL is being dialed. connected: a session exists,
 *  ready or not. */
export type RemoteState = "waiting" | "dialing" | "connected";

/** The random part of a pause. It spreads the dials of servers that lost their connections together. */
const JITTER_MILLIS: Millis = 100;

/** A region, hub or server to dial. The type parameter `More` lists the states that its protocol adds. */
export abstract class Remote<S, More extends string = never> {
  abstract readonly name: string;
  state: RemoteState | More = "waiting";
  /** Time of the next dial; NEVER if none is planned. */
  nextAt: Millis = 0;
  session: S | null = null;
  readonly outage = new Outage();
  /** Why the remote is not connected, according to the last attempt or connection. */
  reason: DownReason = "Not Connected Yet";
  lastError = "";

  enter(state: RemoteState | More, nextAt: Millis = NEVER): void {
    this.state = state;
    this.nextAt = nextAt;
  }

  /** Records that the peer accepted a connection. `words` is the remote's description in the log. */
  connected(log: Log, words: string, now: Millis): void {
    this.lastError = "";
    const took = this.outage.end(now);
    if (took !== null) log.info(`Connected to ${words} ${took}`);
  }

  /** Records a failed attempt, whose cause must already be in `reason` and `lastError`. Returns true if it
   *  wrote a log line, which begins with `text`. */
  failed(log: Log, text: string, fields: LogFields, now: Millis): boolean {
    const { outage, reason, lastError } = this;
    const which = outage.failed(reason, now);
    if (which !== null) log.error(`${text} (${which}): ${lastError}`, { ...fields, reason });
    return which !== null;
  }
}

export interface RemotesEnvironment {
  readonly random: Random;
  readonly log: Log;
}

export abstract class Remotes<S extends Session, R extends Remote<S, string>> {
  abstract readonly all: { values(): Iterable<R> };
  protected readonly random: Random;
  protected readonly log: Log;
  protected isStarted = false;

  constructor({ random, log }: RemotesEnvironment) {
    this.random = random;
    this.log = log;
  }

  /** Called when the pause before a dial is over. Chooses a URL and calls attempt(). */
  protected abstract dialNext(remote: R, now: Millis): void;
  /** Asks the network for a connection to the chosen URL. The network then calls opened() or dialFailed(). */
  protected abstract dial(remote: R): void;
  /** Called after a failed dial. Tries another URL, waits, or gives up on the remote. */
  protected abstract tryNext(remote: R, now: Millis): void;

  /** Makes the next tick dial all remotes. Our listeners must be open by now, because peers dial back. */
  start(now: Millis): void {
    this.isStarted = true;
    for (const remote of this.all.values()) if (remote.nextAt !== NEVER) remote.nextAt = now;
  }

  /** Stops dialing. Open connections stay open. */
  stop(): void {
    this.isStarted = false;
  }

  /** When to call tick() next. */
  get deadline(): Millis {
    let earliest = NEVER;
    if (this.isStarted) for (const { nextAt } of this.all.values()) earliest = Math.min(earliest, nextAt);
    return earliest;
  }

  tick(now: Millis): void {
    if (!this.isStarted) return;
    for (const remote of this.all.values()) if (remote.nextAt <= now) this.dialNext(remote, now);
  }

  /** Records that the dial has succeeded and the handshake begins. */
  opened(remote: R, session: S): void {
    remote.session = session;
    remote.enter("connected");
  }

  /** Records a failed dial, and decides what to try next. */
  dialFailed(remote: R, { reason, why }: DialFailure, now: Millis): void {
    if (remote.state !== "dialing") return;
    remote.reason = reason;
    remote.lastError = why;
    this.tryNext(remote, now);
  }

  protected attempt(remote: R, now: Millis): void {
    remote.enter("dialing");
    remote.outage.begin(now);
    this.dial(remote);
  }

  /** Records the end of the remote's session. */
  protected closed(remote: R, { lastActivity, lastError }: S, reason: CloseReason, now: Millis): void {
    remote.session = null;
    remote.reason = reason;
    if (lastError !== "") remote.lastError = lastError;
    remote.outage.closed(reason, lastActivity, now);
  }

  /** Schedules the next dial for `earliest` plus a random delay below `jitterMillis`. */
  protected wait(remote: R, earliest: Millis, jitterMillis = JITTER_MILLIS): void {
    remote.enter("waiting", earliest + below(this.random, jitterMillis));
  }

  /** Returns the pause after a failed attempt to dial a gateway or route. It grows with each attempt under
   *  `connect_backoff`. It also grows if the server refuses us, because a refusal usually lasts until a
   *  configuration changes. */
  protected pauseAfter(
    { outage: { attempts }, reason }: Pick<R, "outage" | "reason">,
    hasBackoff: boolean,
  ): Millis {
    const slower = reason === "Dial Failed" ? 1 : pauseFactor(attempts);
    return Math.min(REDIAL_MILLIS * (hasBackoff ? 2 ** (attempts - 1) : slower), REDIAL_MILLIS_MAX);
  }
}
