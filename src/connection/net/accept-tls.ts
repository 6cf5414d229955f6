// How TLS begins on an accepted connection. Source: gateway.md §6, leafnode.md §11.
//
// | setting                    | the peer begins with                                                    |
// | -------------------------- | ----------------------------------------------------------------------- |
// | handshake_first: true      | a ClientHello; INFO comes inside TLS                                    |
// | handshake_first: a time    | a ClientHello within this time; otherwise it gets INFO first            |
// | allow_non_tls              | anything after INFO: the first byte shows whether it is TLS             |
// | none of them               | a ClientHello after INFO                                                |

import type { Socket } from "bun";
import type { Millis } from "../../lib/clock.ts";
import type { Link } from "../link/link.ts";
import { CLEAR, type SessionTransport } from "../session/transport.ts";
import type { SecureSocket, TlsContext } from "../tls/context.ts";
import type { ListenerTls } from "../tls/settings.ts";
import type { Driver } from "./driver.ts";
import { startTls, type TlsHandshake } from "./start-tls.ts";

/** The first byte of a TLS handshake record. */
const HANDSHAKE_RECORD = 0x16;

/** The listener's callbacks for one accepted connection. */
export interface Accepting extends Pick<TlsHandshake, "failed"> {
  /** See TlsHandshake.explainsRefusal. */
  readonly explainsRefusal: boolean;
  /** The handshake is complete, so the outer socket receives only ciphertext that nobody needs. */
  secured(): void;
  /** Begins the session, whose first output is INFO. */
  begin(transport: SessionTransport): void;
  /** Returns false, and closes the connection, if the limit on handshakes per second is exceeded. */
  mayHandshake(): boolean;
}

export class TlsAcceptor {
  readonly #link: Link;

  constructor(
    private readonly driver: Driver,
    private readonly socket: Socket<Link>,
    private readonly context: TlsContext,
    private readonly accepting: Accepting,
  ) {
    this.#link = socket.data;
  }

  accept({ handshakeFirst, allowClear = false }: ListenerTls): void {
    const waitMillis = typeof handshakeFirst === "number" ? handshakeFirst : null;
    if (allowClear && handshakeFirst !== true) return this.#acceptEither(waitMillis);
    if (!this.accepting.mayHandshake()) return;
    if (handshakeFirst === true) this.#startTls();
    else if (waitMillis === null) this.#acceptAfterInfo();
    else this.#acceptWithin(waitMillis);
  }

  #acceptAfterInfo(): void {
    this.#link.startTls = () => this.#startTls();
    this.accepting.begin(CLEAR);
  }

  /** A peer that sends nothing in time gets INFO unencrypted, and sends its ClientHello after that. */
  #acceptWithin(waitMillis: Millis): void {
    const link = this.#link;
    const timer = setTimeout(() => {
      if (link.isClosed) return;
      link.endDiversion();
      this.#acceptAfterInfo();
    }, waitMillis);
    link.divert("FirstByte", (chunk) => {
      clearTimeout(timer);
      link.endDiversion();
      this.#startTls(chunk);
    });
  }

  /** The first byte shows whether the peer uses TLS. Before INFO only TLS is accepted, as in nats-server. */
  #acceptEither(waitMillis: Millis | null): void {
    const link = this.#link;
    let timer: Timer | undefined;
    link.divert("FirstByte", (chunk) => {
      clearTimeout(timer);
      link.endDiversion();
      if (link.session !== null && chunk[0] !== HANDSHAKE_RECORD) return link.data(chunk);
      if (this.accepting.mayHandshake()) this.#startTls(chunk);
    });
    if (waitMillis === null) return this.accepting.begin(CLEAR);
    timer = setTimeout(() => {
      if (!link.isClosed) this.accepting.begin(CLEAR);
    }, waitMillis);
  }

  #startTls(first?: Uint8Array): void {
    const { context, accepting } = this;
    startTls(this.driver, this.socket, {
      context,
      names: null,
      ...(first && { first }),
      explainsRefusal: accepting.explainsRefusal,
      done: (peer) => this.#secured(peer),
      failed: accepting.failed,
    });
  }

  /** Called when the TLS handshake has completed. Notifies the waiting session, or begins a session if there
   *  is none yet. */
  #secured(peer: SecureSocket): void {
    const link = this.#link;
    this.accepting.secured();
    const certificate = this.context.namesOf(peer);
    const details = this.context.detailsOf(peer);
    if (link.session !== null) return link.secured(certificate, details);
    link.tls = { ...details, first: true };
    this.accepting.begin({ secure: true, webSocket: false, certificate });
  }
}
