// The interface through which the driver uses the system's sockets and event loop. The simulation replaces
// this interface and the clock, and runs the rest of the network code unchanged.

import type { Socket, TCPSocketConnectOptions, TCPSocketListener, TCPSocketListenOptions } from "bun";
import type { Millis } from "../../lib/clock.ts";
import { SocketOptions } from "../linux/socket-options.ts";
import { bindAddress } from "../net/bind-address.ts";
import type { Link } from "./link.ts";
import { sharedLookup } from "./lookup.ts";
import type { TcpOptions } from "./tcp-connection.ts";

export interface Sockets {
  listen(options: TCPSocketListenOptions<Link>): TCPSocketListener<Link>;
  connect(options: TCPSocketConnectOptions<Link>): Promise<Socket<Link>>;
  /** Returns all addresses of a host name, as lookup.ts describes. Never pass a host name to Bun.connect: it
   *  blocks a thread for the lookup, and keeps the answer for 30 s. It is null if connect() resolves names
   *  itself. */
  readonly lookup: ((host: string) => Promise<readonly string[]>) | null;
  /** Returns access to the TCP socket options; null if this system does not offer them. */
  openOptions(): TcpOptions | null;
  /** Calls `act` after all ready sockets were read, which is the end of the turn. */
  afterReads(act: () => void): void;
  /** Runs no code for this time, which may be a fraction of a millisecond. Input waits in the sockets. */
  sleep(millis: Millis): void;
}

const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

export const SYSTEM_SOCKETS: Sockets = {
  listen: (options) => Bun.listen({ ...options, hostname: bindAddress(options.hostname) }),
  connect: (options) => Bun.connect(options),
  lookup: sharedLookup(),
  openOptions: SocketOptions.open,
  afterReads: (act) => void setImmediate(act),
  sleep: (millis) => void Atomics.wait(NEVER_NOTIFIED, 0, 0, millis),
};
