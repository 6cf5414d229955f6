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
import { HANDSHAKE_RECORD, MemoryTls } from "./memory-tls.ts";
import { startTls, type TlsHandshake } from "./start-tls.ts";

/** The listener's callbacks for one accepted connection. */
export interface Accepting extends Pick<TlsHandshake, "failed"> {
  /** See TlsHandshake.explainsRefusal. */
  readonly explainsRefusal: boolean;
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
    if (handshakeFirst === true) return void startTls(this.driver, this.socket, this.#handshake());
    if (waitMillis !== null) return this.#acceptWithin(waitMillis);
    this.#link.startTls = () => startTls(this.driver, this.socket, this.#handshake());
    this.accepting.begin(CLEAR);
  }

  #handshake(): TlsHandshake {
    const { context, accepting } = this;
    return {
      context,
      names: null,
      done: (peer) => this.#secured(peer),
      explainsRefusal: accepting.explainsRefusal,
      failed: accepting.failed,
    };
  }

  /** Called when the TLS handshake has completed. Notifies the waiting session, or begins a session if there
   *  is none yet. */
  #secured(peer: SecureSocket): void {
    const link = this.#link;
    const certificate = this.context.namesOf(peer);
    const details = this.context.detailsOf(peer);
    if (link.session !== null) return link.secured(certificate, details);
    link.tls = { ...details, first: true };
    this.accepting.begin({ secure: true, webSocket: false, certificate });
  }

  /** Begins TLS before any byte arrives, so that none of the ClientHello is lost. If the peer sends nothing
   *  in time, it gets INFO unencrypted on the outer socket, and sends its ClientHello after that. */
  #acceptWithin(waitMillis: Millis): void {
    const link = this.#link;
    const handshake = this.#handshake();
    const sockets = startTls(this.driver, this.socket, {
      ...handshake,
      timeoutMillis: waitMillis + this.context.timeoutMillis,
      failed: (why, isEncrypted) => {
        clearTimeout(timer);
        handshake.failed(why, isEncrypted);
      },
      received: () => clearTimeout(timer),
    });
    const timer = setTimeout(() => {
      if (sockets === undefined || link.isClosed) return;
      const { raw, secure } = sockets;
      link.transport = raw;
      link.startTls = () => {
        link.transport = secure;
      };
      this.accepting.begin(CLEAR);
    }, waitMillis);
  }

  /** The first byte shows whether the peer uses TLS. Before INFO only TLS is accepted, as in nats-server. */
  #acceptEither(waitMillis: Millis | null): void {
    const link = this.#link;
    let timer: Timer | undefined;
    link.divert("FirstByte", (chunk) => {
      clearTimeout(timer);
      link.endDiversion();
      if (link.session !== null && chunk[0] !== HANDSHAKE_RECORD) return link.data(chunk);
      if (this.accepting.mayHandshake()) this.#acceptInMemory(chunk);
    });
    if (waitMillis === null) return this.accepting.begin(CLEAR);
    timer = setTimeout(() => {
      if (!link.isClosed) this.accepting.begin(CLEAR);
    }, waitMillis);
  }

  /** Runs TLS in memory, because the `first` bytes of the handshake were already read from the socket. */
  #acceptInMemory(first: Uint8Array): void {
    const { driver, accepting } = this;
    const link = this.#link;
    const memory = new MemoryTls(this.socket, this.context, {
      done: (peer) => this.#secured(peer),
      failed: (why) => accepting.failed(why),
      data: (plain) => {
        link.dataPart(plain);
        driver.received(link);
      },
      writable: () => {
        link.flush();
        driver.planTurn();
      },
    });
    link.divert("Ciphertext", (chunk) => memory.feed(chunk));
    link.transport = memory;
    memory.feed(first);
  }
}
