// What routes need from the server in addition to SessionCore, and the events they report to it.

import type { CloseReason } from "../../connection/session/close.ts";
import type { RoutedReplies } from "../../connection/session/routed-replies.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import type { RouteInfo } from "../../protocol/route-documents.ts";
import type { InterestSource } from "./remote-interest.ts";
import type { RouteSession } from "./session.ts";

/** The credentials that another server presented. */
export type RouteLogin = Pick<Connect, "user" | "pass">;

export interface RouteHost {
  /** The routing prefixes that we removed from the reply subjects of requests to other servers of the
   *  cluster. All routes share this table, because any of those servers may send the response. */
  readonly prefixed: RoutedReplies;
  /** The other server has interest in an account that does not exist here. */
  accountMissing(account: number): void;
  /** Creates an interest source. Its id owns the source's rows in the interest store, and is valid until
   *  sourceGone(). */
  newSource(session: RouteSession, origin: string): InterestSource;
  sourceGone(source: InterestSource): void;
  /** Whether another server may connect with these credentials. "waits" means that the password check is
   *  still running, and that `from` is resumed when it finishes. */
  admits(login: RouteLogin, from: RouteSession): boolean | "waits";
  /** Whether there is a route to this server that both ends use. */
  hasRoute(serverId: string): boolean;
  /** The other server has identified itself. Only one route to each server is kept, or one for each slot of a
   *  pool. Returns "duplicate" if another route to that server stays, and "waits" if the other end must
   *  decide which route stays. After "waits", the session is resumed if its route is the one that stays. */
  routeReady(session: RouteSession, info: RouteInfo, now: Millis): "ready" | "duplicate" | "waits";
  /** Handles an INFO after the handshake: about the sending server, about a third server, or about a
   *  gateway. */
  infoReceived(session: RouteSession, info: RouteInfo, now: Millis): void;
  /** Forwards the message in the frame. */
  routeMessage(session: RouteSession, now: Millis): void;
  /** Forwards messages from the front of the input by the fast path, and returns how many. */
  routeMessages(session: RouteSession, input: LineReader, now: Millis): number;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: RouteSession): void;
  routeEnded(session: RouteSession, reason: CloseReason, now: Millis): void;
}
