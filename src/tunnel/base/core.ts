// The services that a tunnel needs from the process in which it runs: sockets, buffers, name tables and
// password checks. TunnelCore implements them.

import type { PasswordCheck } from "../../connection/gateway/admission.ts";
import type { DialRequest, LoopbackListener } from "../../connection/gateway/dial-request.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionBase } from "../../connection/session/core.ts";
import type { Connection, Session } from "../../connection/session/session.ts";
import type { SessionTransport } from "../../connection/session/transport.ts";
import type { Clock, Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { LinkOptions } from "../../wan/queueing/options.ts";
import type { TunnelOptions } from "./options.ts";

/** What the co-located nats-server says about itself in its INFO. */
export interface LocalServerInfo {
  /** The server ID, which changes with every start. */
  readonly id: string;
  /** The gateway addresses that the server advertises for itself and for its whole cluster, as
   *  `host:port`. */
  readonly address: string;
  readonly clusterAddresses: readonly string[];
}

export interface TunnelingCore extends SessionBase {
  readonly environment: {
    readonly clock: Clock;
    readonly log: Log;
    /** Opens a socket, then calls either the tunnel's dialed() or its dialFailed(). */
    dial(request: DialRequest): void;
    /** Schedules one extra call of tick() after this delay. */
    wakeIn?(millis: Millis): void;
    /** Returns the total time for which the event loop has been busy; see Ticker.busyMillis. */
    busyMillis?(): Millis;
    /** Opens or closes the listener on a `tunnel_port` or on `gateway.listen`. Existing connections are not
     *  affected. */
    setAccepting?(port: number | "listen", isAccepting: boolean): void;
    /** Opens a region's listener on the loopback hop, or closes it if `listener` is null. Returns an error
     *  message, or null on success. */
    readonly setLoopbackListener?:
      | ((region: string, listener: LoopbackListener | null) => string | null)
      | undefined;
    /** Called for each INFO in which the co-located nats-server describes itself. */
    readonly onServerInfo?: ((info: LocalServerInfo) => void) | undefined;
  };
  readonly logins: {
    readonly passwords: {
      /** Returns a password check for the session. If the check returns "waits", the session is resumed once
       *  the result is known. */
      checkForGateway(session: Session): PasswordCheck;
      /** Checks a login again after a reload. It calls `decide` at once, and a second time if `decide` had to
       *  wait for a password check. `known` is the password that the session matched before, which is not
       *  verified again. */
      repeat(session: Session, known: string | null, decide: (check: PasswordCheck) => void): void;
    };
  };
  /** Creates the Connection for a new session. If `link` is given, the session's output gets a WAN queue with
   *  those options. */
  connection(
    socket: Pick<Connection, "remote" | "now"> & { readonly transport?: SessionTransport },
    pendingMax: number,
    link?: LinkOptions,
    namesAccounts?: boolean,
  ): Connection;
  /** All open sessions, by ID. */
  readonly sessions: Map<number, Session>;
  opened<S extends Session>(session: S): S;
  ended(session: Session, reason: CloseReason, now: Millis): void;
}

/** The view of the Tunnel that all of its parts share. A part that needs more extends this interface. */
export interface TunnelPartCore {
  readonly core: TunnelingCore;
  /** The current options. A reload replaces the whole object. */
  readonly options: TunnelOptions;
}
