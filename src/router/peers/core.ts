// Declares what Clients, Gateways, Leafs and Routes all need from the server. Each of them extends
// PeerCore with its own needs.

import type { DialRequest } from "../../connection/gateway/dial-request.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import type { Connection, Session } from "../../connection/session/session.ts";
import type { SessionTransport } from "../../connection/session/transport.ts";
import type { Clock, Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { Random } from "../../lib/random.ts";
import type { LinkOptions } from "../../wan/queueing/options.ts";
import type { Logins } from "../auth/logins.ts";
import type { KnownServers } from "../known-servers/known-servers.ts";
import type { LeafDialRequest } from "../leaf/hub-session.ts";
import type { RouteRemote } from "../route/remotes.ts";
import type { System } from "../system.ts";
import type { InterestCleanup } from "./interest-cleanup.ts";

export interface PeerCore extends SessionCore {
  readonly environment: PeerEnvironment;
  /** All open connections by id. */
  readonly sessions: Map<number, Session>;
  readonly logins: Logins;
  readonly system: System;
  readonly cleanup: InterestCleanup;
  readonly knownServers: KnownServers;
  /** Creates a new session's id and output buffer. Pass `link` for a connection that sends messages to
   *  another server, and `namesAccounts` if each of those messages names its account. */
  connection(socket: OpenSocket, pendingMax: number, link?: LinkOptions, namesAccounts?: boolean): Connection;
  /** Removes a closed connection and counts it. */
  ended(session: Session, reason: CloseReason, now: Millis): void;
}

export interface PeerEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  dial(request: DialRequest): void;
  dialLeaf(request: LeafDialRequest): void;
  dialRoute(remote: RouteRemote): void;
  /** Requests one extra call of `Core.tick` after this time. A driver that ticks at every deadline omits
   *  it. */
  wakeIn?(millis: Millis): void;
  /** Returns the time up to which all input has been read. A driver that reads input immediately omits it. */
  readUntil?(): Millis;
}

/** The properties of a new connection that the network driver supplies. */
export type OpenSocket = Pick<Connection, "remote" | "now"> & { readonly transport?: SessionTransport };
