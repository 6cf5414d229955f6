// The open files and sockets of servers, on Linux.

import { dlopen } from "bun:ffi";
import { closeSync, readdirSync, readlinkSync, readSync, writeSync } from "node:fs";
import type { Member } from "./member.ts";

/** What each descriptor of a server names, such as `socket:[4711]`. Empty if it does not run. */
export function descriptorsOf(server: Member): string[] {
  if (!server.running) return [];
  const folder = `/proc/${server.process.pid}/fd`;
  return orNone(() => readdirSync(folder)).flatMap((fd) => orNone(() => [readlinkSync(`${folder}/${fd}`)]));
}

/** The server that has connected from a port of 127.0.0.1 to a port of `host`. */
export function ownerOfPort(
  servers: readonly Member[],
  from: number,
  to: number,
  host = "127.0.0.1",
): Member | undefined {
  const socket = `socket:[${inodeOf(from, to, host)}]`;
  return servers.find((server) => descriptorsOf(server).includes(socket));
}

const libc = dlopen("libc.so.6", { socket: { args: ["i32", "i32", "i32"], returns: "i32" } });
const [AF_INET, AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG, IPPROTO_TCP] = [2, 16, 2, 4, 6];
const [SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST] = [20, 1];
const LOOPBACK = 0x7f000001;

/** Null if the socket is gone. Source: sock_diag(7). To read /proc/net/tcp instead takes 30 ms or more. */
function inodeOf(from: number, to: number, host: string): number | null {
  // nlmsghdr and inet_diag_req_v2, for any state and cookie.
  const message = Buffer.alloc(1_024).fill(0xff, 20, 24).fill(0xff, 64, 72);
  message.writeUInt32LE(72, 0);
  message.writeUInt16LE(SOCK_DIAG_BY_FAMILY, 4);
  message.writeUInt16LE(NLM_F_REQUEST, 6);
  message.set([AF_INET, IPPROTO_TCP], 16);
  message.writeUInt16BE(from, 24);
  message.writeUInt16BE(to, 26);
  message.writeUInt32BE(LOOPBACK, 28);
  message.set(host.split(".").map(Number), 44);
  const fd = libc.symbols.socket(AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG);
  writeSync(fd, message, 0, 72);
  readSync(fd, message);
  closeSync(fd);
  // nlmsghdr and inet_diag_msg.
  return message.readUInt16LE(4) === SOCK_DIAG_BY_FAMILY ? message.readUInt32LE(84) : null;
}

/** Descriptors and processes end while they are read. */
function orNone(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
