// One attempt to reach one URL of a destination. It succeeds when the peer's first INFO arrives and names the
// expected gateway. Otherwise it reports why it failed.

import type { Outage } from "../../connection/dialing/outage.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { tlsNameOf } from "../../connection/dialing/tls-name.ts";
import { urlKey } from "../../connection/gateway/options.ts";
import {
  type CloseReason,
  closedEarly,
  type DialFailure,
  missingTlsHint,
} from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import { text } from "../../protocol/documents.ts";
import type { DialedSession, GreetedSession } from "../sockets/dialed-session.ts";
import type { TunnelSession } from "../sockets/session.ts";
import type { Destination } from "./destination.ts";

export interface DialEvents {
  /** Called on success. The callee now owns the session, and must close it eventually. */
  greeted(session: GreetedSession, now: Millis): void;
  failed(failure: DialFailure, now: Millis): void;
}

export class Dial {
  readonly remote: string;
  readonly outage: Outage;
  readonly tlsName: string;
  #session: DialedSession | null = null;
  #isOver = false;

  /** Starts dialing at once. `firstLine` is a CONNECT to send without waiting for the peer's INFO. A tunnel
   *  that receives it answers by itself, without dialing its cluster. */
  constructor(
    readonly destination: Destination,
    readonly url: ServerUrl,
    private readonly events: DialEvents,
    readonly firstLine: string | null = null,
  ) {
    // `remote` selects the TLS settings. The local region's name would select the settings for the loopback
    // connection to the nats-server, which are wrong for the region's public addresses.
    this.remote = destination.isLocalRegion ? "" : destination.name;
    this.outage = destination.outage;
    this.tlsName = tlsNameOf(url.host, destination.urls);
    destination.tunnel.core.environment.dial(this);
  }

  /** Aborts the attempt. Neither greeted() nor failed() is called afterwards. */
  cancel(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#session?.reset("Client Closed");
  }

  /** Called when the socket is open and its TLS handshake is complete. */
  opened(session: DialedSession): void {
    this.#session = session;
    if (this.#isOver) session.reset("Client Closed");
    else if (this.firstLine !== null) session.egress.text(this.firstLine);
  }

  /** Called when the socket could not be opened. */
  notOpened(failure: DialFailure, now: Millis): void {
    const { reason, why } = failure;
    const hint = reason === "TLS Handshake Failure" ? `${urlKey(this.url)}: ${why} (see gateway.tls)` : why;
    this.#fail({ ...failure, why: hint }, now);
  }

  greeted(session: GreetedSession, now: Millis): void {
    if (this.#isOver) return;
    const fault = this.#faultOf(session);
    if (fault !== null) {
      session.lastError = fault;
      return session.close("Wrong Gateway");
    }
    this.#isOver = true;
    this.events.greeted(session, now);
  }

  /** Returns why the peer is not the one that was meant to be dialed, or null if it is. */
  #faultOf({ greeting, peerTunnel }: GreetedSession): string | null {
    const gateway = text(greeting, "gateway");
    if (gateway === "") return "it is not a gateway port";
    const { name } = this.destination;
    if (gateway !== name) return `it leads to "${gateway}", not to "${name}"`;
    const isForCluster = this.destination.side === "cluster" && this.firstLine === null;
    return isForCluster && peerTunnel !== null ? `it is the tunnel "${peerTunnel.name}"` : null;
  }

  closed({ lastError }: TunnelSession, reason: CloseReason, now: Millis): void {
    const { side, tunnel, everConnected } = this.destination;
    // The connection to a co-located nats-server always uses TLS.
    const hasTls = tunnel.options.identity.tlsRequired || (side === "cluster" && tunnel.options.hop !== null);
    const silenceHint = hasTls || everConnected ? "" : missingTlsHint(reason, lastError);
    const hint = reason === "TLS Handshake Failure" ? " (see gateway.tls)" : silenceHint;
    this.#fail(closedEarly(reason, `${urlKey(this.url)}: ${lastError || reason}${hint}`), now);
  }

  #fail(failure: DialFailure, now: Millis): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.events.failed(failure, now);
  }
}
