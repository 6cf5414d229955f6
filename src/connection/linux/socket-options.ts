// Sets and reads the TCP socket options that Bun does not expose. Linux only. Source: tcp(7), socket(7), and
// `struct tcp_info` in linux/tcp.h.

import { FFIType, ptr } from "bun:ffi";
import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { openLibc } from "./libc.ts";

const { i32, u64_fast } = FFIType;
const CALLS = {
  setsockopt: { args: [i32, i32, i32, u64_fast, i32], returns: i32 },
  getsockopt: { args: [i32, i32, i32, u64_fast, u64_fast], returns: i32 },
} as const;

/** The level and the number of an option. */
type Option = readonly [number, number];

const SO_SNDBUF: Option = [1, 7];
const SO_RCVBUF: Option = [1, 8];
const SO_MAX_PACING_RATE: Option = [1, 47];
const TCP_WINDOW_CLAMP: Option = [6, 10];
const TCP_INFO: Option = [6, 11];
const TCP_CONGESTION: Option = [6, 13];
const TCP_NOTSENT_LOWAT: Option = [6, 25];

const UNLIMITED_RATE = 0xffff_ffff;
/** The state of a connection that was reset, in the first byte of `struct tcp_info`. */
const TCP_CLOSE = 7;

/** The kernel's statistics for a connection. Counters are totals since it opened, and are 0 if the kernel is
 *  too old to report them. */
export interface TcpInfo {
  /** Segments that were sent and are not acknowledged yet. */
  readonly unacknowledgedSegments: number;
  readonly unsentBytes: number;
  /** The rate at which the congestion control would send, which is usually above the link's rate. */
  readonly pacingBytesPerSecond: number;
  readonly acknowledgedBytes: number;
  readonly sentBytes: number;
  readonly retransmittedBytes: number;
  /** The minimum round-trip time during the last few minutes. */
  readonly rttMillis: Millis;
  readonly smoothedRttMillis: Millis;
  /** Time in which the peer's window, or the send buffer, kept the connection from sending. */
  readonly windowLimitedMillis: Millis;
  readonly bufferLimitedMillis: Millis;
  /** The present size of the send buffer. */
  readonly bufferBytes: number;
}

export class SocketOptions {
  /** Buffers for an option's value and length. They have ArrayBuffers of their own, because the garbage
   *  collector may move the contents of small arrays. */
  readonly #value = new Uint32Array(new ArrayBuffer(256));
  readonly #valueAt = ptr(this.#value);
  readonly #length = new Uint32Array(new ArrayBuffer(64));
  readonly #lengthAt = ptr(this.#length);
  readonly #bytes = Buffer.from(this.#value.buffer);

  private constructor(private readonly libc: Record<keyof typeof CALLS, (...args: number[]) => number>) {}

  /** Returns null on systems other than Linux, or if the C library cannot be loaded. */
  static open(): SocketOptions | null {
    const libc = openLibc(CALLS);
    return libc && new SocketOptions(libc);
  }

  /** Limits the unsent bytes that the kernel accepts. Bytes in the kernel can no longer be overtaken by more
   *  urgent ones. */
  limitUnsent(fd: number, bytes: number): void {
    this.#setNumber(fd, TCP_NOTSENT_LOWAT, bytes);
  }

  /** Fixes the size of the receive buffer, which the kernel otherwise enlarges with the traffic. The kernel
   *  doubles `bytes` to make room for its bookkeeping. */
  limitReceived(fd: number, bytes: number): void {
    this.#setNumber(fd, SO_RCVBUF, bytes);
    // Older kernels raise the limit of the window only when they enlarge the buffer themselves, so an open
    // connection would keep its initial 64 KiB.
    this.#setNumber(fd, TCP_WINDOW_CLAMP, bytes);
  }

  /** Makes TCP pace its payload, with any congestion control and queueing discipline. A rate of 0 means no
   *  limit. Returns false if the system refuses. */
  limitRate(fd: number, bytesPerSecond: number): boolean {
    return this.#setNumber(fd, SO_MAX_PACING_RATE, bytesPerSecond || UNLIMITED_RATE);
  }

  /** Selects the congestion control algorithm. It has no effect if the kernel lacks the algorithm, or does
   *  not allow this process to use it. */
  setCongestionControl(fd: number, name: string): void {
    this.libc.setsockopt(fd, ...TCP_CONGESTION, this.#valueAt, this.#bytes.write(name));
  }

  /** Returns the name of the socket's congestion control algorithm; "" if the socket is closed. */
  congestionControl(fd: number): string {
    this.#get(fd, TCP_CONGESTION);
    return textOf(this.#bytes, 0, this.#bytes.indexOf(0));
  }

  /** Whether the connection was reset. Linux still lets a process read what had arrived before that. */
  isReset(fd: number): boolean {
    this.#get(fd, TCP_INFO);
    return this.#bytes[0] === TCP_CLOSE;
  }

  /** Returns the present size of the socket's send buffer; 0 if it is closed. */
  sendBufferBytes(fd: number): number {
    this.#get(fd, SO_SNDBUF);
    return this.#value[0]!;
  }

  /** Returns the kernel's statistics for the socket; all 0 if it is closed. */
  tcpInfo(fd: number): TcpInfo {
    const bufferBytes = this.sendBufferBytes(fd);
    this.#get(fd, TCP_INFO);
    const u32 = (offset: number): number => this.#value[offset / 4]!;
    const u64 = (offset: number): number => u32(offset) + u32(offset + 4) * 2 ** 32;
    return {
      unacknowledgedSegments: u32(24),
      unsentBytes: u32(144),
      pacingBytesPerSecond: u64(104),
      acknowledgedBytes: u64(120),
      sentBytes: u64(200),
      retransmittedBytes: u64(208),
      rttMillis: u32(148) / 1_000,
      smoothedRttMillis: u32(68) / 1_000,
      windowLimitedMillis: u64(176) / 1_000,
      bufferLimitedMillis: u64(184) / 1_000,
      bufferBytes,
    };
  }

  #setNumber(fd: number, option: Option, value: number): boolean {
    this.#value[0] = value;
    return this.libc.setsockopt(fd, ...option, this.#valueAt, Uint32Array.BYTES_PER_ELEMENT) === 0;
  }

  #get(fd: number, option: Option): void {
    this.#value.fill(0);
    this.#length[0] = this.#value.byteLength;
    this.libc.getsockopt(fd, ...option, this.#valueAt, this.#lengthAt);
  }
}
