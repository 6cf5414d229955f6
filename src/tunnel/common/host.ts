// What a tunnel uses of its server: buffers, tables, password checks and sockets.

import type { Clock, Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { LinkOptions } from "../../sending/options.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { SessionBase } from "../../sessions/common/core.ts";
import type { Connection, Session } from "../../sessions/common/session.ts";
import type { SessionTransport } from "../../sessions/common/transport.ts";
import type { PasswordCheck } from "../../sessions/gateway-common/admission.ts";
import type { DialRequest } from "../../sessions/gateway-common/dial-request.ts";
import type { TunnelOptions } from "./options.ts";

/** Where the nats-server of this host dials a region. */
export interface LoopbackListener {
  readonly host: string;
  readonly port: number;
  /** The region's host names. The listener's certificate needs them, because a nats-server verifies an
   *  address against the first name that it has learned. Source: gateway.md §6. */
  readonly names: readonly string[];
  /** The name of our cluster, under which the TLS of the hop is configured. */
  readonly cluster: string;
}

export interface LocalServerInfo {
  /** It is new after each start. */
  readonly id: string;
  /** The advertised gateway addresses of the server and of its whole cluster, as `host:port`. */
  readonly address: string;
  readonly clusterAddresses: readonly string[];
}

export interface TunnelHost extends SessionBase {
  readonly world: {
    readonly clock: Clock;
    readonly log: Log;
    /** Opens a socket, then calls either the tunnel's dialed() or its dialFailed(). */
    dial(request: DialRequest): void;
    /** Makes one more call of tick() after this time. */
    wakeIn?(millis: Millis): void;
    /** See Ticker.busyMillis. */
    busyMillis?(): Millis;
    /** Opens or closes the listener on a `tunnel_port`, or that of `gateway.listen`. Open connections
     *  stay. */
    setAccepting?(port: number | "listen", isAccepting: boolean): void;
    /** Opens a region's listener on the loopback hop, or closes it for null. Returns the error, or null. */
    readonly setLoopbackListener?: ((region: string, listener: LoopbackListener | null) => string | null) | undefined;
    /** Is called for each INFO in which the nats-server of this host describes itself. */
    readonly onServerInfo?: ((info: LocalServerInfo) => void) | undefined;
  };
  readonly logins: {
    readonly passwords: {
      /** After "waits", the session is resumed when the result is known. */
      checkForGateway(session: Session): PasswordCheck;
      /** Checks a login again after a reload: calls `decide`, and calls it again when a password check that
       *  it waits for has finished. `known` is the password that the session has already matched, so it is
       *  not checked again. */
      repeat(session: Session, known: string | null, decide: (check: PasswordCheck) => void): void;
    };
  };
  /** Creates the Connection for a new session. With `link`, its output has a queue. */
  connection(
    socket: Pick<Connection, "remote" | "now"> & { readonly transport?: SessionTransport },
    pendingMax: number,
    link?: LinkOptions,
    namesAccounts?: boolean,
  ): Connection;
  /** All open sockets by id. */
  readonly sessions: Map<number, Session>;
  opened<S extends Session>(session: S): S;
  ended(session: Session, reason: CloseReason, now: Millis): void;
}

export interface TunnelContext {
  readonly host: TunnelHost;
  /** The current options; a reload replaces them. */
  readonly options: TunnelOptions;
}
