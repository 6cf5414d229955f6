// Runs the sessions' timers and enforces their write deadlines. An exception in one session never aborts the
// server's tick.

import { serverWriteMillisMax } from "../connection/session/blocked-write.ts";
import { Kind } from "../connection/session/kind.ts";
import type { Session } from "../connection/session/session.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { blockedMillisMax } from "../tunnel/base/options.ts";
import type { CoreOptions } from "./options.ts";

/** Returns how long a write to this connection may block. A resumable link has no limit: it detects a stalled
 *  peer by itself, and resumes on a new connection. */
function writeDeadlineOf(options: CoreOptions, { kind, resumable, link, transport }: Session): Millis {
  if (resumable !== null) return NEVER;
  const { client, gateway, tunnel, leaf, route } = options;
  if (kind === Kind.Client) return client.writeDeadlineMillis;
  if (tunnel != null) return blockedMillisMax(tunnel);
  const block = kind === Kind.Leaf ? leaf : kind === Kind.Route ? route : gateway;
  // Fall back to the clients' deadline if a reload has removed the configuration block.
  return serverWriteMillisMax((block ?? client).writeDeadlineMillis, link.isTls || transport.secure);
}

/** Runs the sessions' due timers and checks their write deadlines. An exception closes only the session that
 *  threw it. */
export function tickSessions(sessions: Iterable<Session>, options: CoreOptions, now: Millis): void {
  for (const session of sessions) {
    try {
      if (session.deadline <= now && !session.link.isLoginQueued) session.tick(now);
      session.observeOutput(now);
      if (now - session.writeBlockedSince >= writeDeadlineOf(options, session)) session.closeBlocked();
    } catch (error) {
      session.onException(error);
    }
  }
}

/** Returns the earliest time at which a session's timer or write deadline is due. */
export function deadlineOfSessions(sessions: Iterable<Session>, options: CoreOptions): Millis {
  let earliest = NEVER;
  for (const session of sessions)
    earliest = Math.min(
      earliest,
      session.deadline,
      session.writeBlockedSince + writeDeadlineOf(options, session),
    );
  return earliest;
}

/** Runs the tick of a part of the server. An exception is logged, and does not stop the other parts. */
export function attempt(log: Log, tick: () => void): void {
  try {
    tick();
  } catch (error) {
    log.unexpected("tick", error);
  }
}
