// The system's sockets and event loop, as the driver uses them. The simulation replaces them and the clock,
// and drives everything else of this folder unchanged.

import type { Socket, TCPSocketConnectOptions, TCPSocketListener, TCPSocketListenOptions } from "bun";
import { Epoll } from "../linux/epoll.ts";
import { SocketOptions } from "../linux/socket-options.ts";
import type { Link } from "./link.ts";
import type { TcpOptions } from "./tcp-connection.ts";

/** Finds readable sockets and reads them, without Bun's event loop. */
export type SocketPoll = Pick<Epoll, "add" | "remove" | "wait" | "ready" | "read" | "close">;

export interface Sockets {
  listen(options: TCPSocketListenOptions<Link>): TCPSocketListener<Link>;
  connect(options: TCPSocketConnectOptions<Link>): Promise<Socket<Link>>;
  /** Returns all addresses of a host name, without a cache: that of Bun.connect keeps them for 30 s. null:
   *  these sockets have only names. */
  readonly lookup: ((host: string) => Promise<readonly string[]>) | null;
  /** `fd`: any socket of the event loop. null: this system has no such call, or no descriptor is free. */
  openPoll(fd: number): SocketPoll | null;
  /** null: this system has none of these options. */
  openOptions(): TcpOptions | null;
  /** Calls `act` after all ready sockets were read, which is the end of the turn. */
  afterReads(act: () => void): void;
}

export const SYSTEM_SOCKETS: Sockets = {
  listen: (options) => Bun.listen(options),
  connect: (options) => Bun.connect(options),
  // Bun's own resolver omits loopback addresses.
  lookup: async (host) => (await Bun.dns.lookup(host, { backend: "system" })).map(({ address }) => address),
  openPoll: Epoll.withEventLoop,
  openOptions: SocketOptions.open,
  afterReads: (act) => void setImmediate(act),
};
