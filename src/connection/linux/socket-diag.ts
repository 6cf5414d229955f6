// Lists the TCP connections on given ports in this network namespace, including those of other processes.
// This needs no privileges. Linux only. Source: sock_diag(7), linux/inet_diag.h, and `struct tcp_info`.

import { FFIType, ptr } from "bun:ffi";
import type { Millis } from "../../lib/clock.ts";
import { openLibc } from "./libc.ts";

const { i32, u64_fast } = FFIType;
const CALLS = {
  socket: { args: [i32, i32, i32], returns: i32 },
  write: { args: [i32, u64_fast, u64_fast], returns: i32 },
  read: { args: [i32, u64_fast, u64_fast], returns: i32 },
  close: { args: [i32], returns: i32 },
} as const;

const [AF_INET, AF_NETLINK, NETLINK_SOCK_DIAG] = [2, 16, 4];
/** SOCK_DGRAM, SOCK_NONBLOCK and SOCK_CLOEXEC. A read never has to wait, because the kernel produces its
 *  response during that call. */
const SOCKET_TYPE = 2 | 0o4000 | 0o2000000;
/** Unlike the newer SOCK_DIAG_BY_FAMILY, this request lists IPv4 and IPv6 in one pass over the kernel's
 *  table. */
const TCPDIAG_GETSOCK = 18;
/** NLM_F_REQUEST and NLM_F_DUMP. */
const REQUEST_FLAGS = 0x301;
const [INET_DIAG_REQ_BYTECODE, INET_DIAG_INFO, TCP_ESTABLISHED] = [1, 2, 1];
const FILTER = { jump: 1, localPortIs: 11, remotePortIs: 12 } as const;

/** The sizes of `nlmsghdr`, `inet_diag_req`, `inet_diag_msg`, and of `tcp_info` up to `tcpi_busy_time`. */
const BYTES = { head: 16, request: 60, socket: 72, info: 176 } as const;

/** Listing stops after about this many connections. */
const CONNECTIONS_MAX = 4_096;

export interface ListedConnection {
  /** The socket's cookie, which the kernel never reuses. */
  readonly id: bigint;
  readonly remoteIp: string;
  /** The bytes that were written but are not acknowledged yet. They include `unsentBytes`. */
  readonly queuedBytes: number;
  readonly unsentBytes: number;
  readonly rttMillis: Millis;
  /** Totals since the connection opened. A connection is busy while it has queued bytes. */
  readonly acknowledgedBytes: number;
  readonly busyMillis: Millis;
}

export class SocketDiag {
  /** This buffer has its own ArrayBuffer, because the garbage collector may move the contents of small
   *  arrays. */
  readonly #buf = Buffer.from(new ArrayBuffer(32 * 1024));

  private constructor(private readonly libc: Record<keyof typeof CALLS, (...args: number[]) => number>) {}

  /** Returns null on systems other than Linux, or if the C library cannot be loaded. */
  static open(): SocketDiag | null {
    const libc = openLibc(CALLS);
    return libc && new SocketDiag(libc);
  }

  /** Returns the connections that have one of these ports at either end, or an empty list if the kernel
   *  refuses the request. The call takes longer the more connections the machine has in total. */
  list(ports: readonly number[]): ListedConnection[] {
    const { libc } = this;
    const fd = libc.socket(AF_NETLINK, SOCKET_TYPE, NETLINK_SOCK_DIAG);
    if (fd < 0) return [];
    const [buf, found] = [this.#buf, [] as ListedConnection[]];
    let isOpen = libc.write(fd, ptr(buf), writeRequest(buf, ports)) > 0;
    while (isOpen && found.length < CONNECTIONS_MAX) {
      const end = libc.read(fd, ptr(buf), buf.length);
      isOpen = end > 0;
      for (let at = 0; isOpen && at < end; at += aligned(buf.readUInt32LE(at))) {
        isOpen = buf.readUInt16LE(at + 4) === TCPDIAG_GETSOCK;
        if (isOpen) found.push(...connectionIn(buf.subarray(at + BYTES.head, at + buf.readUInt32LE(at))));
      }
    }
    libc.close(fd);
    return found;
  }
}

/** Writes the netlink request into `buf`, and returns its length. Each instruction of the port filter
 *  consists of an opcode and two jump distances, for a match and for a mismatch. A jump to the end accepts
 *  the socket, and a jump past the end rejects it. */
function writeRequest(buf: Buffer, ports: readonly number[]): number {
  const filterAt = BYTES.head + BYTES.request;
  const tests = ports.flatMap((port) => [FILTER.localPortIs, FILTER.remotePortIs].map((is) => [is, port]));
  const end = filterAt + 12 * tests.length;
  buf.fill(0, 0, end);
  buf.writeUInt32LE(end, 0);
  buf.writeUInt16LE(TCPDIAG_GETSOCK, 4);
  buf.writeUInt16LE(REQUEST_FLAGS, 6);
  buf[BYTES.head + 3] = 1 << (INET_DIAG_INFO - 1);
  buf.writeUInt32LE(1 << TCP_ESTABLISHED, BYTES.head + 52);
  buf.writeUInt16LE(end - filterAt, filterAt);
  let at = buf.writeUInt16LE(INET_DIAG_REQ_BYTECODE, filterAt + 2);
  const put = (code: number, yes: number, no: number): void => {
    at = buf.writeUInt32LE(code + yes * 2 ** 8 + no * 2 ** 16, at);
  };
  for (const [code, port] of tests) {
    put(code!, 8, 12);
    put(0, 0, port!);
    if (at < end) put(FILTER.jump, 4, end - at);
  }
  return end;
}

/** Parses one inet_diag_msg. Returns an empty list if the kernel is too old to report all the fields. */
function connectionIn(message: Buffer): ListedConnection[] {
  let at: number = BYTES.socket;
  while (at < message.length && message.readUInt16LE(at + 2) !== INET_DIAG_INFO)
    at += aligned(message.readUInt16LE(at));
  if (at >= message.length || message.readUInt16LE(at) < 4 + BYTES.info) return [];
  const info = message.subarray(at + 4);
  return [
    {
      id: message.readBigUInt64LE(44),
      remoteIp:
        message[0] === AF_INET ? message.subarray(24, 28).join(".") : ipv6Text(message.subarray(24, 40)),
      queuedBytes: message.readUInt32LE(60),
      unsentBytes: info.readUInt32LE(144),
      rttMillis: info.readUInt32LE(68) / 1_000,
      acknowledgedBytes: Number(info.readBigUInt64LE(120)),
      busyMillis: Number(info.readBigUInt64LE(168)) / 1_000,
    },
  ];
}

function ipv6Text(bytes: Buffer): string {
  const hex = bytes.toString("hex");
  // A dual-stack listener reports IPv4 peers as IPv4-mapped addresses (RFC 4291, section 2.5.5.2).
  if (/^0{20}ffff/.test(hex)) return bytes.subarray(12).join(".");
  // The URL parser writes the short form of RFC 5952.
  return new URL(`http://[${hex.match(/.{4}/g)!.join(":")}]`).hostname.slice(1, -1);
}

function aligned(bytes: number): number {
  return (bytes + 3) & ~3;
}
