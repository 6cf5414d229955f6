// What the owners of clients, gateways, leaf nodes and routes share. Each adds what it needs of the others.

import type { Clock, Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { Random } from "../../lib/random.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { SessionCore } from "../../sessions/common/core.ts";
import type { Connection, Session } from "../../sessions/common/session.ts";
import type { SessionTransport } from "../../sessions/common/transport.ts";
import type { DialRequest } from "../../sessions/gateway/remotes.ts";
import type { LeafDialRequest } from "../../sessions/leaf/remotes.ts";
import type { RouteRemote } from "../../sessions/route/remotes.ts";
import type { LinkOptions } from "../../wan/lanes/options.ts";
import type { Logins } from "../auth/logins.ts";
import type { InterestCleanup } from "./interest-cleanup.ts";
import type { System } from "./system.ts";

export interface PeerContext extends SessionCore {
  readonly world: PeerWorld;
  /** All open connections by id. */
  readonly sessions: Map<number, Session>;
  readonly logins: Logins;
  readonly system: System;
  readonly cleanup: InterestCleanup;
  /** Returns what a new session gets. `link`: for a connection that sends messages to another server.
   *  `namesAccounts`: each of these messages names its account. */
  connection(socket: OpenSocket, pendingMax: number, link?: LinkOptions, namesAccounts?: boolean): Connection;
  /** Removes a closed connection and counts it. */
  ended(session: Session, reason: CloseReason, now: Millis): void;
}

export interface PeerWorld {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  dial(request: DialRequest): void;
  dialLeaf(request: LeafDialRequest): void;
  dialRoute(remote: RouteRemote): void;
  /** Makes one more call of `Core.tick` after this time. Absent: it is called at each deadline. */
  wakeIn?(millis: Millis): void;
}

/** What the network code knows of a new connection. */
export type OpenSocket = Pick<Connection, "remote" | "now"> & { readonly transport?: SessionTransport };
