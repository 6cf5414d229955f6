// The system's sockets and event loop, as the driver uses them. The simulation replaces them and the clock,
// and drives everything else of this folder unchanged.

import type { Socket, TCPSocketConnectOptions, TCPSocketListener, TCPSocketListenOptions } from "bun";
import { SocketOptions } from "../linux/socket-options.ts";
import type { Link } from "./link.ts";
import type { TcpOptions } from "./tcp-connection.ts";

export interface Sockets {
  listen(options: TCPSocketListenOptions<Link>): TCPSocketListener<Link>;
  connect(options: TCPSocketConnectOptions<Link>): Promise<Socket<Link>>;
  /** Returns all addresses of a host name, bypassing the cache of Bun.connect, which keeps them for 30 s.
   *  null: these sockets connect by name, without a lookup. */
  readonly lookup: ((host: string) => Promise<readonly string[]>) | null;
  /** Returns access to the TCP socket options; null if this system does not offer them. */
  openOptions(): TcpOptions | null;
  /** Calls `act` after all ready sockets were read, which is the end of the turn. */
  afterReads(act: () => void): void;
}

export const SYSTEM_SOCKETS: Sockets = {
  listen: (options) => Bun.listen(options),
  connect: (options) => Bun.connect(options),
  // Bun's own resolver omits loopback addresses.
  lookup: async (host) => (await Bun.dns.lookup(host, { backend: "system" })).map(({ address }) => address),
  openOptions: SocketOptions.open,
  afterReads: (act) => void setImmediate(act),
};
