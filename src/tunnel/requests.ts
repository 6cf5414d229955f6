// Serves the sockets on which other tunnels query this tunnel's state, so that any tunnel can report on the
// whole super-cluster. This file authenticates and limits those sockets, and monitoring supplies the
// responses. Specification: docs/develop/protocol/super-cluster.md.

import { isSameSecret } from "../lib/digest.ts";
import type { Fields } from "../protocol/documents.ts";
import type { TunnelPartCore } from "./base/core.ts";
import type { Destination } from "./dialing/destination.ts";
import type { LocalRegion } from "./dialing/local-region.ts";
import type { AcceptedSession, LoggedInSession } from "./sockets/accepted-session.ts";

export const REQUEST_FIELD = "isthmus_request";

/** Each tunnel in the super-cluster needs one socket. Beyond this number, the oldest socket is closed. */
const SOCKETS_MAX = 512;
/** A limit on the unsent responses of all sockets together. Above it, a socket that has unsent output is
 *  closed instead of getting another response. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
/** A socket is closed if it sends a request while this many are unanswered. */
const OPEN_REQUESTS_MAX = 32;

/** Answers a request from a tunnel that has logged in as `region`. The promise must not reject. */
export type Responder = (request: unknown, region: string) => Promise<Uint8Array>;

interface RequestsCore extends TunnelPartCore {
  readonly localRegion: Pick<LocalRegion, "server">;
  readonly cluster: Pick<Destination, "provenLogin">;
}

export class SuperClusterRequests {
  /** While this is null, any request closes its socket. */
  responder: Responder | null = null;
  /** Called after a response has been written, to send it without waiting for the next turn of the driver. */
  flush = (): void => {};
  /** The open sockets, oldest first, each with its peer's region and the number of unanswered requests. */
  readonly #sockets = new Map<AcceptedSession, { readonly region: string; unanswered: number }>();

  constructor(private readonly tunnel: RequestsCore) {}

  /** Registers a socket that has logged in with the purpose "ask". It is refused if its credentials cannot be
   *  verified. */
  opened(session: LoggedInSession): void {
    if (!this.#isProven(session)) {
      const why = "requests must use gateway.authorization or the login that this cluster last accepted";
      return session.refuse("Authentication Failure", why, "Authorization Violation");
    }
    this.#sockets.set(session, { region: session.login.asked.gateway, unanswered: 0 });
    if (this.#sockets.size > SOCKETS_MAX) this.#sockets.keys().next().value!.close("Client Closed");
  }

  /** Whether the peer's credentials have really been verified. A tunnel on a dedicated host may leave that to
   *  its nats-servers, but they never see these sockets. The password must then match the last one that the
   *  cluster accepted. */
  #isProven({ login }: LoggedInSession): boolean {
    const { options, localRegion, cluster } = this.tunnel;
    const isChecked =
      options.hop !== null || options.user !== null || options.logins.has(login.asked.gateway);
    if (isChecked || localRegion.server?.asksForLogin === false) return true;
    return cluster.provenLogin !== null && isSameSecret(cluster.provenLogin.pass, login.asked.pass);
  }

  closed(session: AcceptedSession): void {
    this.#sockets.delete(session);
  }

  /** Closes all sockets, so that the other tunnels log in again. A reload may have revoked their
   *  credentials. */
  closeAll(): void {
    for (const session of this.#sockets.keys()) session.close("Configuration Changed");
  }

  /** Handles a request, which arrives as an INFO. The response is sent as an RMSG with the request's ID as
   *  its subject. */
  heard(session: AcceptedSession, info: Fields): void {
    const socket = this.#sockets.get(session);
    if (socket === undefined) return session.closeForFault("verb-unknown");
    if (socket.unanswered >= OPEN_REQUESTS_MAX)
      return session.close("Slow Consumer (Pending Bytes)", null, true);
    const request = info.get(REQUEST_FIELD);
    const { id } = Object(request);
    if (!Number.isSafeInteger(id) || this.responder === null) return session.closeForFault("verb-unknown");
    socket.unanswered++;
    void this.responder(request, socket.region).then((response) => {
      const unread = this.#sockets.keys().reduce((sum, { egress }) => sum + egress.pendingBytes, 0);
      if (unread > UNREAD_BYTES_MAX && session.egress.pendingBytes > 0)
        session.close("Slow Consumer (Pending Bytes)", null, true);
      if (session.closing !== null) return;
      socket.unanswered--;
      session.egress.text(`RMSG $SYS ${id} ${response.length}\r\n`);
      session.egress.bytes(response);
      session.egress.text("\r\n");
      this.flush();
    });
  }
}
