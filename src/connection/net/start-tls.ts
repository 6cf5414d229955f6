// Starts TLS on an open socket, as server or client. Bun creates a second socket for the decrypted bytes. It
// passes each read of ciphertext to the handlers of the first socket before it decrypts that read, which is
// our only chance to limit the bytes and the time of a handshake. So every handshake begins here.

import type { Socket, SocketHandler, TLSUpgradeOptions } from "bun";
import { after, type Millis } from "../../lib/clock.ts";
import { TLS_CLIENT_BYTES_MAX, TLS_SERVER_BYTES_MAX } from "../../lib/limits.ts";
import { Link } from "../link/link.ts";
import type { CloseReason } from "../session/close.ts";
import { CLOSED_IN_HANDSHAKE, type ServerNames, type TlsContext } from "../tls/context.ts";
import type { Driver } from "./driver.ts";
import { HandshakeStage, type PausableHandshake } from "./handshake-budget.ts";
import { addressOf, socketHandlers } from "./socket-handlers.ts";

/** Parameters of one handshake, and its result: either done or failed is called, once. */
export interface TlsHandshake {
  readonly context: TlsContext;
  /** The names against which the dialed server is verified, or null if we are the server. */
  readonly names: ServerNames | null;
  /** It defaults to the context's timeout. */
  readonly timeoutMillis?: Millis;
  /** The first bytes of the handshake, if they have already been read from the socket. */
  readonly first?: Uint8Array;
  /** Makes a server keep the connection open after it has refused a certificate, so that `failed` can tell
   *  the peer why. Without this option, Bun closes the socket, usually without a TLS alert. */
  readonly explainsRefusal?: boolean;
  /** The handshake is complete, and the peer is accepted. Only now does the link get decrypted input. */
  done(secure: Socket<Link>): void;
  /** `isEncrypted` is true if TLS works, and only the peer's certificate is refused. */
  failed(why: string, isEncrypted?: boolean): void;
  /** The socket has closed in or after the handshake. It may be called repeatedly, and before `failed`. */
  closed?(reason: CloseReason, why?: string): void;
}

/** Starts the handshake, now or in a later turn; see handshake-budget.ts. */
export function startTls(driver: Driver, socket: Socket<Link>, handshake: TlsHandshake): void {
  // A paused handshake keeps its first bytes, and one read can have 512 KiB.
  if ((handshake.first?.length ?? 0) > TLS_CLIENT_BYTES_MAX) handshake.failed(tooLarge(TLS_CLIENT_BYTES_MAX));
  else driver.handshakeBudget.add(new RunningHandshake(driver, socket, handshake));
  driver.planTurn();
}

function tooLarge(bytesMax: number): string {
  return `the peer's handshake exceeds ${bytesMax} bytes; shorten its certificate chain or its login`;
}

class RunningHandshake implements PausableHandshake {
  readonly ip: string;
  readonly #link: Link;
  /** The outer socket, which receives ciphertext; null until Bun has taken over the connection. */
  #outer: Socket<Link> | null = null;
  readonly #first: Uint8Array | undefined;
  #receivedBytes = 0;
  #isPaused = false;
  #isOver = false;
  readonly #cancelTimer: () => void;

  constructor(
    private readonly driver: Driver,
    private readonly socket: Socket<Link>,
    private readonly handshake: TlsHandshake,
  ) {
    const { context, timeoutMillis = context.timeoutMillis } = handshake;
    this.ip = addressOf(socket).ip;
    this.#link = socket.data;
    this.#first = handshake.first?.slice();
    // Before Bun has taken over, the socket is paused, and delivers input only after a reset.
    this.#link.divert("Securing", () => this.#end(CLOSED_IN_HANDSHAKE));
    this.#cancelTimer = after(driver.clock, timeoutMillis, () => this.#end("i/o timeout"));
  }

  get stage(): HandshakeStage {
    return this.#receivedBytes > 0 ? HandshakeStage.UnderWay : HandshakeStage.Begun;
  }

  pause(): void {
    this.#isPaused = true;
    this.#link.transport.pause?.();
  }

  resume(): void {
    this.#unpause();
    if (this.#outer !== null) return;
    try {
      this.#upgrade();
    } catch (error) {
      this.driver.core.environment.log.unexpected("TLS handshake", error);
      this.#end("internal error");
    }
  }

  #unpause(): void {
    if (this.#isPaused) this.#link.transport.resume?.();
    this.#isPaused = false;
  }

  #upgrade(): void {
    const { context, names, explainsRefusal } = this.handshake;
    const link = this.#link;
    if (link.isClosed) return this.#end(CLOSED_IN_HANDSHAKE);
    if (this.#first !== undefined && !this.#beginStep(this.#first.length)) return;
    const server = explainsRefusal ? { ...context.server, rejectUnauthorized: false } : context.server;
    // Bun's types lack `isServer` and `initialData`.
    const options: TLSUpgradeOptions<Link> & { isServer: boolean; initialData: Uint8Array | undefined } = {
      isServer: names === null,
      initialData: this.#first,
      data: link,
      tls: names === null ? server : context.client(names),
      socket: this.#handlers(),
    };
    // Bun returns undefined, although its types do not say so, if the socket is the inside of another TLS
    // session.
    const sockets: readonly [Socket<Link>, Socket<Link>] | undefined = this.socket.upgradeTLS<Link>(options);
    if (sockets === undefined) return this.#end("TLS inside TLS is not possible");
    const [outer, secure] = sockets;
    this.#outer = outer;
    outer.data = new Link(this.driver.clock, outer);
    outer.data.divert("Ciphertext", ({ length }) => this.#isOver || this.#beginStep(length));
    link.transport = secure;
    // Bun has already processed the first bytes, which may have ended or paused the handshake.
    if (this.#isOver) secure.end();
    else if (this.#isPaused) secure.pause();
  }

  #handlers(): SocketHandler<Link> {
    const { context, names, closed } = this.handshake;
    const handlers = socketHandlers(this.driver, closed);
    return {
      ...handlers,
      handshake: (secure, success, error) => {
        if (this.#isOver) return;
        const refusal =
          names === null
            ? context.refusalOfClient(secure, success, error)
            : context.refusalOfServer(secure, success, error, names);
        // As long as the outer socket has a `data` handler, Bun copies all ciphertext for that handler. An
        // accepted socket shares its handlers with its listener, which therefore removes that handler.
        const { data: _, ...withoutData } = handlers;
        if (names !== null) this.#outer?.reload({ socket: withoutData });
        this.#end(refusal, success || refusal === null ? secure : undefined);
      },
      close: (secure, error) => {
        closed?.("Client Closed");
        this.#end(CLOSED_IN_HANDSHAKE);
        handlers.close(secure, error);
      },
      error: (secure, error) => {
        this.#end(error.message);
        handlers.error(secure, error);
      },
    };
  }

  /** Called before Bun processes this many bytes. Returns false if it has ended the handshake instead. */
  #beginStep(bytes: number): boolean {
    const { context, names } = this.handshake;
    const bytesMax = names === null ? TLS_CLIENT_BYTES_MAX : TLS_SERVER_BYTES_MAX;
    const mayRun = this.driver.handshakeBudget.beginStep(this);
    const before = this.#receivedBytes;
    this.#receivedBytes += bytes;
    // A client may send messages right behind its handshake, and in TLS 1.3 the two look alike. So the read
    // that crosses the limit is still processed, but only if it cannot hold certificates for us to verify.
    // One read of those can take more than a second.
    const counted = names === null && !context.asksForCertificate ? before : this.#receivedBytes;
    if (mayRun && counted <= bytesMax) return true;
    this.#end(mayRun ? tooLarge(bytesMax) : CLOSED_IN_HANDSHAKE);
    return false;
  }

  #end(why: string | null, secure?: Socket<Link>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelTimer();
    const isDone = secure !== undefined && why === null;
    this.driver.handshakeBudget.remove(this, !isDone);
    this.#unpause();
    if (isDone) {
      this.#link.endDiversion();
      this.handshake.done(secure);
    } else this.handshake.failed(why ?? "handshake failed", secure !== undefined);
    // Whatever the caller does, Bun must not go on with an unfinished handshake, outside the budget.
    if (secure === undefined && this.#outer !== null) this.#link.transport.end();
    this.driver.planTurn();
  }
}
