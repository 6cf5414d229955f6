// Sets options of sockets that Bun does not offer. Linux only.

import { FFIType, ptr } from "bun:ffi";
import { openLibc } from "./libc.ts";

const { i32, u64_fast } = FFIType;
const CALLS = { setsockopt: { args: [i32, i32, i32, u64_fast, i32], returns: i32 } } as const;

const IPPROTO_TCP = 6;
const TCP_NOTSENT_LOWAT = 25;

export class SocketOptions {
  /** Has an ArrayBuffer of its own, because the garbage collector may move the contents of small arrays. */
  readonly #value = new Int32Array(new ArrayBuffer(64));
  readonly #valueAt = ptr(this.#value);

  private constructor(private readonly setsockopt: (...args: number[]) => number) {}

  /** null: this system has no such call. */
  static open(): SocketOptions | null {
    const libc = openLibc(CALLS);
    return libc && new SocketOptions(libc.setsockopt);
  }

  /** Limits the bytes that the kernel takes from the process before it can send them. They can no longer be
   *  overtaken. */
  limitUnsent(fd: number, bytes: number): void {
    this.#value[0] = bytes;
    this.setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, this.#valueAt, Int32Array.BYTES_PER_ELEMENT);
  }
}
