// Starts TLS on an open socket, as server or client. Bun creates a second socket for the decrypted bytes and
// keeps calling the handlers of the first socket with ciphertext, which must not reach a session.

import type { Socket, TLSUpgradeOptions } from "bun";
import { after, type Millis } from "../../lib/clock.ts";
import { Link } from "../link/link.ts";
import { CLOSED_IN_HANDSHAKE, type ServerNames, type TlsContext } from "../tls/context.ts";
import type { Driver } from "./driver.ts";
import { socketHandlers } from "./socket-handlers.ts";

/** Parameters of one handshake, and its result: either done or failed is called, once. */
export interface TlsHandshake {
  readonly context: TlsContext;
  /** The names against which the dialed server is verified, or null if we are the server. */
  readonly names: ServerNames | null;
  /** It defaults to the context's timeout. */
  readonly timeoutMillis?: Millis;
  /** Makes a server keep the connection open after it has refused a certificate, so that `failed` can tell
   *  the peer why. The caller must then ignore all input. Without this option, Bun closes the socket, usually
   *  without a TLS alert. */
  readonly explainsRefusal?: boolean;
  /** The handshake is complete, and the peer is accepted. */
  done(secure: Socket<Link>): void;
  /** `isEncrypted` is true if TLS works, and only the peer's certificate is refused. */
  failed(why: string, isEncrypted?: boolean): void;
  /** The peer sent something. */
  received?(): void;
}

/** Starts the handshake. Returns the outer socket (`raw`), which can still send unencrypted text, and the
 *  inner socket (`secure`). If TLS is not possible on this socket, calls `handshake.failed` and returns
 *  undefined. */
export function startTls(
  driver: Driver,
  socket: Socket<Link>,
  handshake: TlsHandshake,
): { raw: Socket<Link>; secure: Socket<Link> } | undefined {
  const { context, names, timeoutMillis = context.timeoutMillis } = handshake;
  const isServer = names === null;
  let isOver = false;
  const end = (why: string | null, secure?: Socket<Link>): void => {
    if (isOver) return;
    isOver = true;
    cancelTimer();
    if (secure !== undefined && why === null) handshake.done(secure);
    else handshake.failed(why ?? "handshake failed", secure !== undefined);
    driver.planTurn();
  };
  const cancelTimer = after(driver.clock, timeoutMillis, () => end("i/o timeout"));
  const handlers = socketHandlers(driver);
  // As long as the outer socket has a `data` handler, Bun copies all ciphertext for that handler. Only a
  // dialed socket can drop the handler, because an accepted socket shares its handlers with its listener.
  const { data: _, ...withoutData } = handlers;
  const server = handshake.explainsRefusal
    ? { ...context.server, rejectUnauthorized: false }
    : context.server;
  const options: TLSUpgradeOptions<Link> & { isServer: boolean } = {
    isServer,
    data: socket.data,
    tls: isServer ? server : context.client(names),
    socket: {
      ...handlers,
      handshake: (secure, success, error) => {
        const refusal = isServer
          ? context.refusalOfClient(secure, success, error)
          : context.refusalOfServer(secure, success, error, names);
        if (!isServer && sockets !== undefined) sockets[0].reload({ socket: withoutData });
        end(refusal, success || refusal === null ? secure : undefined);
      },
      close: (secure, error) => {
        end(CLOSED_IN_HANDSHAKE);
        handlers.close(secure, error);
      },
      error: (secure, error) => {
        end(error.message);
        handlers.error(secure, error);
      },
    },
  };
  const link = socket.data;
  // Bun returns undefined, although its types do not say so, if the socket is the inside of another TLS
  // session.
  const sockets: readonly [Socket<Link>, Socket<Link>] | undefined = socket.upgradeTLS<Link>(options);
  if (sockets === undefined) {
    end("TLS inside TLS is not possible");
    return undefined;
  }
  const [raw, secure] = sockets;
  raw.data = new Link(driver.clock, raw);
  raw.data.divert("Ciphertext", () => handshake.received?.());
  link.transport = secure;
  return { raw, secure };
}
