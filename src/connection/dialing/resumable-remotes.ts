// Dials regions and hubs, whose sessions can outlive a connection. Decides whether a new connection continues
// the resumable link of the previous session.
//
// When the connection of a link breaks, `remote.session` stays, and the remote is dialed again. The new
// connection has a session of its own for the handshake, `remote.next`. If that session reaches the same
// server process, it passes its connection to the link and ends. If it reaches another process, it replaces
// `remote.session`. If all addresses refuse connections, the peer has stopped, and the link ends.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { HISTORY_MAX } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import { Ring } from "../../lib/ring.ts";
import { RECONNECT_MILLIS } from "../../wan/link-progress.ts";
import { BALANCED_DIALS, FailedDials } from "../../wan/resumption/failed-dials.ts";
import { type CloseReason, type DialFailure, reasonOfError } from "../session/close.ts";
import type { Session } from "../session/session.ts";
import { Remote, Remotes } from "./remotes.ts";

/** An entry in the history of a remote, for monitoring. */
export interface RemoteEvent {
  readonly at: Millis;
  readonly what: "connected" | "standby" | "closed" | "dial failed" | "paused" | "resumed" | "moved";
  readonly why: string;
}

/** The server that a session reached, as named in its INFO. A server has a new id after each start. */
export interface ReachedServer {
  readonly id: string;
  readonly name: string;
}

/** The names that log lines use for a connection and its peer. */
export interface LinkWords {
  readonly connection: string;
  readonly peer: string;
}

/** The addresses of a remote, as `host:port`. */
export interface RemoteAddresses {
  readonly all: readonly string[];
  /** The address of the latest dial. */
  readonly dialed: string;
  /** Whether the only address may lead to a load balancer in front of several servers. */
  readonly mayBeBalanced: boolean;
}

/** A remote whose links can be resumed. A tunnel's destinations use this class too. */
export abstract class ResumableRemote<S, More extends string = never> extends Remote<S, More> {
  /** The session that tries to continue the resumable link of `session`, until the peer has answered. The
   *  state is "dialing" meanwhile. */
  next: S | null = null;
  everConnected = false;
  /** The number of sessions after the first. */
  reconnects = 0;
  /** The id of the latest session. */
  sessionId = 0;
  /** Number of connections that continued a resumable link. */
  resumptions = 0;
  /** Why and when the last session ended; "" if none has. */
  lastClose = "";
  lastCloseAt: Millis = 0;
  /** The server and the times of the last session that ended while it was stalled. Monitoring can then report
   *  the stall as continuing in the next session. */
  stall: { readonly serverId: string; readonly since: Millis; readonly endedAt: Millis } | null = null;
  readonly history = new Ring<RemoteEvent>(HISTORY_MAX);

  /** Records that the peer accepted a connection. `detail` is shown in the history. `isNew` is false if a
   *  standby sidecar becomes active on an existing session, which does not count as a reconnect. */
  override connected(log: Log, words: string, now: Millis, detail = "", isNew = true): void {
    super.connected(log, words, now);
    if (this.everConnected && isNew) this.reconnects++;
    this.everConnected = true;
    this.history.pushOver({ at: now, what: "connected", why: detail });
  }

  /** Records that the session's resumable link has no connection. Only the moment of the loss is logged. */
  paused(session: Session, { connection, peer }: LinkWords, why: string, now: Millis): void {
    const { name, fields, log, disconnectedAt } = session;
    const text = `${connection} is lost: ${why} - buffering messages until it reconnects`;
    if (disconnectedAt === now) log.warn(`${name} - ${text}`, { ...fields, peer, reason: why });
    this.history.pushOver({ at: now, what: "paused", why });
  }

  /** Records that the link continues on a new connection. Call it before `disconnectedAt` is reset. */
  resumed(
    { name, fields, log, disconnectedAt }: Session,
    { connection, peer }: LinkWords,
    now: Millis,
    since = disconnectedAt,
  ): void {
    const seconds = ((now - since) / 1_000).toFixed(1);
    const what = disconnectedAt === NEVER ? "logged in again" : `resumed after ${seconds} s`;
    log.info(`${name} - ${connection} ${what}`, { ...fields, peer });
    this.resumptions++;
    this.history.pushOver({ at: now, what: "resumed", why: "" });
  }
}

export abstract class ResumableRemotes<
  S extends Session,
  R extends ResumableRemote<S, string>,
> extends Remotes<S, R> {
  /** The word that log lines put before a remote's name, such as "gateway". */
  protected abstract readonly noun: string;

  /** The failed dials of each session whose link has been reset and is not resumed yet. */
  readonly #failedDials = new WeakMap<Session, FailedDials>();

  protected abstract addressesOf(remote: R): RemoteAddresses;
  protected abstract serverOf(session: S): ReachedServer;
  protected abstract wordsFor(session: S): LinkWords;
  /** Schedules the next dial. Called when the remote's session has ended and no dial is in progress. */
  protected abstract lost(remote: R, session: S, now: Millis): void;

  /** Returns undefined for a session that we did not dial, or no longer need. */
  remoteOf(session: Session): R | undefined {
    for (const remote of this.all.values()) {
      if (remote.session === session || remote.next === session) return remote;
    }
    return undefined;
  }

  override opened(remote: R, session: S): void {
    remote.next = remote.session === null ? null : session;
    if (remote.next === null) super.opened(remote, session);
    else remote.enter("dialing");
  }

  /** Decides what a new connection is for, once the dialed server has sent its INFO. `isResumable` is true if
   *  both ends want a resumable link. Returns:
   *  - the earlier session, if the connection continues that session's link;
   *  - "elsewhere", if it cannot continue the link and the link's old connection still works. `session` is
   *  then closed;
   *  - null, if `session` continues as a new session. */
  earlierSession(session: S, isResumable: boolean, now: Millis): S | "elsewhere" | null {
    const remote = this.remoteOf(session);
    if (remote?.next !== session) return null;
    const earlier = remote.session!;
    const [wanted, reached] = [this.serverOf(earlier), this.serverOf(session)];
    if (isResumable && reached.id === wanted.id) return earlier;
    const hasRestarted = reached.name === wanted.name;
    const what = hasRestarted ? "has restarted" : `does not answer, but "${reached.name}" does`;
    const why = `"${wanted.name}" ${what}`;
    remote.next = null;
    // This dial was only to renew the login. The resumable link still has its connection, and keeps it.
    if (earlier.disconnectedAt === NEVER) {
      session.retire("Not Resumed");
      this.dialFailed(remote, { reason: "Dial Failed", kind: "other", why }, now);
      return "elsewhere";
    }
    earlier.refuse("Not Resumed", why, null);
    earlier.lastError = why;
    super.opened(remote, session);
    return null;
  }

  /** Called when the session's resumable link has lost its connection, or an attempt to continue it
   *  failed. */
  paused(session: Session, why: string, now: Millis): void {
    const remote = this.remoteOf(session);
    // A session that is closing, for example because it was refused, has no link to continue. ended()
    // schedules the next dial for it.
    if (remote?.session !== session || session.closing !== null) return;
    if (session.disconnectedAt === now && reasonOfError(why) !== "Stale Connection")
      this.#failedDials.set(session, new FailedDials());
    const isRefused = remote.next?.isReplaced === true;
    if (!isRefused || session.disconnectedAt === now)
      remote.paused(session, this.wordsFor(remote.session), why, now);
    if (isRefused) return this.refused(session, why, now);
    remote.outage.closed(why, session.lastActivity, now);
    remote.reason = reasonOfError(why) ?? "Read Error";
    this.renew(remote, now);
  }

  /** Also ends a link that waits to be resumed, once all of the remote's addresses refuse connections. */
  override dialFailed(remote: R, failure: DialFailure, now: Millis): void {
    const { session, state } = remote;
    const failedDials = session === null ? undefined : this.#failedDials.get(session);
    if (session === null || failedDials === undefined || state !== "dialing")
      return super.dialFailed(remote, failure, now);
    const { all, dialed, mayBeBalanced } = this.addressesOf(remote);
    const count = failedDials.failed(dialed, failure.kind);
    // A load balancer may have other servers, so dial it several times in a row. That counts as one attempt.
    if (mayBeBalanced && failure.kind === "refused" && count < BALANCED_DIALS) return this.dial(remote);
    if (failedDials.outcome(all, mayBeBalanced) === "refused") {
      this.#failedDials.delete(session);
      session.lastError = `"${this.serverOf(session).name}" has stopped: ${failure.why}`;
      session.refuse("Not Resumed", session.lastError, null);
    }
    super.dialFailed(remote, failure, now);
  }

  /** Dials the resumable link's server at once: either after the connection was lost, or to log in again
   *  while the old connection still works. */
  renew(remote: R, now: Millis): void {
    if (remote.state === "dialing") return;
    remote.enter("waiting", now);
    this.tick(now);
  }

  /** Called when an attempt to resume a link has failed. The link itself is not affected. */
  refused(session: Session, why: string, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    remote.next = null;
    const ownReason = session.closing === "TLS Handshake Failure" ? session.closing : "Dial Failed";
    this.dialFailed(remote, { reason: reasonOfError(why) ?? ownReason, kind: "other", why }, now);
  }

  /** Records that the session's resumable link continues on a new connection. Call it before `disconnectedAt`
   *  is reset. */
  resumed(session: Session, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote?.session !== session) return;
    this.#failedDials.delete(session);
    remote.resumed(session, this.wordsFor(remote.session), now);
    remote.next = null;
    remote.enter("connected");
    remote.lastError = "";
    remote.outage.end(now);
  }

  /** Records that a session has ended. Do not call it for a session that passed its connection to a resumable
   *  link (`isReplaced`). */
  ended(session: S, reason: CloseReason, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    const { next, state } = remote;
    if (session === next) return this.refused(session, session.lastError || reason, now);
    remote.next = null;
    remote.lastClose = reason;
    remote.lastCloseAt = now;
    const { stalledSince: since } = session.progress;
    if (since !== NEVER) remote.stall = { serverId: this.serverOf(session).id, since, endedAt: now };
    this.closed(remote, session, reason, now);
    // A dial or handshake that is in progress will start a new session, so no further dial is needed. But if
    // its connection was already passed to the resumable link, that connection has ended with the link.
    if (state !== "dialing" || next?.isReplaced === true) this.lost(remote, session, now);
    else if (next !== null) this.opened(remote, next);
  }

  /** Records that the peer accepted the connection. `detail` is shown in the remote's history. */
  protected connected(remote: R, now: Millis, detail = ""): void {
    const { name, session, sessionId, stall } = remote;
    remote.connected(this.log, `${this.noun} "${name}"`, now, detail, session?.id !== sessionId);
    const isAtOnce = session !== null && stall !== null && now - stall.endedAt < RECONNECT_MILLIS;
    if (isAtOnce && stall.serverId === this.serverOf(session).id) session.progress.inherit(stall.since);
    remote.sessionId = session?.id ?? 0;
  }
}
