// Handlers that all Bun sockets share, and what their types do not show.

import type { Socket } from "bun";
import { BrokenInvariant } from "../lib/assert.ts";
import { freeBytes } from "../lib/bytes.ts";
import type { CloseReason } from "../sessions/common/close.ts";
import type { Address } from "../sessions/common/session.ts";
import type { Driver } from "./driver.ts";
import type { Link } from "./link/link.ts";

/** Bun gives each read a new buffer. From this size on it is freed after use: a fast peer would otherwise
 *  leave hundreds of megabytes between two garbage collections. Whoever gets a chunk copies what it keeps. */
const FREED_BYTES = 64 * 1024;

/** Handlers for Bun.listen, Bun.connect and upgradeTLS. Each socket has its Link as data. */
export function socketHandlers(driver: Driver, beforeSession: () => void = () => {}) {
  const gone = (link: Link, reason: CloseReason): void => {
    driver.linkClosed(link, reason);
    if (link.session === null) beforeSession();
  };
  return {
    binaryType: "uint8array" as const,
    data: (socket: Socket<Link>, chunk: Uint8Array) => {
      const link = socket.data;
      driver.wake();
      link.data(chunk);
      driver.flushLarge();
      driver.received(link, chunk.length);
      if (chunk.length >= FREED_BYTES) freeBytes(chunk);
    },
    drain: (socket: Socket<Link>) => {
      socket.data.drained();
      driver.planTurn();
    },
    // With an error, the connection was reset or timed out.
    close: (socket: Socket<Link>, error?: Error) => gone(socket.data, error ? "Read Error" : "Client Closed"),
    error: (socket: Socket<Link>, error: Error) => {
      // Bun also passes exceptions of our own handlers to this one.
      if (error instanceof BrokenInvariant) throw error;
      gone(socket.data, "Read Error");
    },
  };
}

/** Bun returns undefined for the address of a closed socket, although its types say string. */
export function addressOf(socket: Socket<Link>): Address {
  const { remoteAddress, remotePort }: Partial<Socket<Link>> = socket;
  return { ip: withoutMappedPrefix(remoteAddress ?? ""), port: remotePort ?? 0 };
}

/** Our end of the socket. */
export function localAddressOf(socket: Socket<Link>): Address {
  const { localAddress, localPort }: Partial<Socket<Link>> = socket;
  return { ip: withoutMappedPrefix(localAddress ?? ""), port: localPort ?? 0 };
}

/** Removes the IPv6 prefix that an IPv4 address has on a dual-stack socket. */
function withoutMappedPrefix(ip: string): string {
  return ip.startsWith("::ffff:") ? ip.slice(7) : ip;
}
