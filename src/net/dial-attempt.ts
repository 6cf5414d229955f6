// One attempt to connect to another server. It ends once: with a connection, or with the reason why there is
// none.

import type { Socket } from "bun";
import { after, type Millis } from "../lib/clock.ts";
import { authority, dialFault } from "../lib/system-error.ts";
import type { Driver } from "./driver.ts";
import { Link } from "./link.ts";
import { socketHandlers } from "./socket-handlers.ts";
import type { ServerNames, TlsContext } from "./tls/context.ts";

/** TLS from the first byte. */
export interface DialTls {
  readonly context: TlsContext;
  readonly names: ServerNames;
}

export class DialAttempt {
  #isOver = false;
  #cancelTimer = (): void => {};
  /** Closed if the attempt fails. */
  socket: { terminate(): void } | null = null;

  /** `onFailure` tells the core. */
  constructor(
    private readonly driver: Driver,
    private readonly onFailure: (why: string) => void,
  ) {}

  /** Opens a TCP connection and calls `opened`, after the handshake if there is TLS. The handshake has its
   *  own time in addition to `timeoutMillis`. */
  connect(
    { host: hostname, port }: { readonly host: string; readonly port: number },
    tls: DialTls | null,
    timeoutMillis: Millis,
    opened: (socket: Socket<Link>) => void,
  ): void {
    const unreached = (cause: Error | string): void => this.fail(dialFault(authority(hostname, port), cause));
    const ready = (socket: Socket<Link>): void => {
      if (this.#isOver) return void socket.terminate();
      socket.setNoDelay(true);
      opened(socket);
    };
    this.expireAfter(timeoutMillis + (tls?.context.timeoutMillis ?? 0), unreached);
    const connecting = this.driver.sockets.connect({
      hostname,
      port,
      ...(tls === null ? {} : { tls: tls.context.client(tls.names) }),
      socket: {
        ...socketHandlers(this.driver, () => this.fail("connection closed during the handshake")),
        open: (socket) => {
          this.socket = socket;
          socket.data = new Link(this.driver.clock, socket);
          if (tls === null) ready(socket);
        },
        handshake: (socket, success, error) => {
          if (tls === null) return;
          const refusal = tls.context.refusalOfServer(socket, success, error, tls.names);
          if (refusal === null) ready(socket);
          else this.fail(`TLS handshake error: ${refusal}`);
        },
        connectError: (_socket, error) => unreached(error),
      },
    });
    connecting.catch(unreached);
  }

  /** Replaces the time limit: `late` is called after this time unless the attempt is over. */
  expireAfter(millis: Millis, late: (why: string) => void = (why) => this.fail(why)): void {
    this.#cancelTimer();
    this.#cancelTimer = after(this.driver.clock, millis, () => late("i/o timeout"));
  }

  /** Ends the attempt with a connection; false if it has failed already. */
  succeed(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    this.#cancelTimer();
    return true;
  }

  fail(why: string): void {
    if (!this.succeed()) return;
    this.socket?.terminate();
    this.onFailure(why);
    this.driver.turn();
  }
}
