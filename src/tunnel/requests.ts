// The sockets on which other tunnels ask this one about its state. src/estate makes the responses.
// Specification: docs/develop/protocol/estate.md.

import { isSameSecret } from "../lib/digest.ts";
import type { Fields } from "../protocol/documents.ts";
import type { TunnelContext } from "./common/host.ts";
import type { Destination } from "./dialing/destination.ts";
import type { LocalRegion } from "./dialing/local-region.ts";
import type { AcceptedSession, LoggedInSession } from "./sockets/accepted-session.ts";

export const REQUEST_FIELD = "isthmus_request";

/** Each tunnel of the estate needs one socket. Beyond this number, the oldest is closed. */
const SOCKETS_MAX = 512;
/** A socket is closed instead of a response while more bytes than this wait on all these sockets, and some on
 *  its own. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
/** So is one with more unanswered requests than this. */
const OPEN_REQUESTS_MAX = 32;

/** Responds to a request of a tunnel that has logged in for `region`. It must not reject. */
export type Responder = (request: unknown, region: string) => Promise<Uint8Array>;

interface RequestsContext extends TunnelContext {
  readonly localRegion: Pick<LocalRegion, "server">;
  readonly cluster: Pick<Destination, "provenLogin">;
}

export class EstateRequests {
  /** null: no request is answered. */
  responder: Responder | null = null;
  /** Must send what was written to the sockets. */
  flush = (): void => {};
  /** The open sockets, each with the number of its unanswered requests. */
  readonly #sockets = new Map<AcceptedSession, { readonly region: string; unanswered: number }>();

  constructor(private readonly tunnel: RequestsContext) {}

  /** Call it once the login of a socket with the purpose "ask" is accepted. */
  opened(session: LoggedInSession): void {
    if (!this.#isProven(session)) {
      const why = "a request needs the login that this cluster has last accepted, or gateway.authorization";
      return session.refuse("Authentication Failure", why, "Authorization Violation");
    }
    this.#sockets.set(session, { region: session.login.asked.gateway, unanswered: 0 });
    if (this.#sockets.size > SOCKETS_MAX) this.#sockets.keys().next().value!.close("Client Closed");
  }

  /** A tunnel on a host of its own may leave the check of logins to its nats-servers, which see no
   *  request. */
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

  /** The tunnels must log in again, because a reload may have withdrawn their logins. */
  closeAll(): void {
    for (const session of this.#sockets.keys()) session.close("Configuration Changed");
  }

  /** Handles an INFO on such a socket. */
  heard(session: AcceptedSession, info: Fields): void {
    const socket = this.#sockets.get(session);
    if (socket === undefined) return session.closeForFault("verb-unknown");
    if (socket.unanswered >= OPEN_REQUESTS_MAX) return session.close("Slow Consumer (Pending Bytes)", null, true);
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
