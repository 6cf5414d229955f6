// Finds out which processes are connected to a Unix socket that this process listens on. Linux only.

import { FFIType, ptr } from "bun:ffi";
import { readdirSync } from "node:fs";
import { textOf } from "../../lib/bytes.ts";
import { openLibc } from "./libc.ts";

const { i32, u64_fast } = FFIType;
const CALLS = {
  getsockname: { args: [i32, u64_fast, u64_fast], returns: i32 },
  getsockopt: { args: [i32, i32, i32, u64_fast, u64_fast], returns: i32 },
} as const;

const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
const SO_ACCEPTCONN = 30;

/** Bytes of the address family before the path. */
const FAMILY_BYTES = 2;
const AF_UNIX = 1;

export interface UnixPeer {
  readonly pid: number;
  readonly uid: number;
}

export class UnixPeers {
  /** Buffers for a system call's result and its length. They have ArrayBuffers of their own, because the
   *  garbage collector may move the contents of small arrays. */
  readonly #value = new Int32Array(new ArrayBuffer(128));
  readonly #length = new Int32Array(new ArrayBuffer(64));

  private constructor(private readonly libc: Record<keyof typeof CALLS, (...args: number[]) => number>) {}

  /** Returns null on systems other than Linux, or if the C library cannot be loaded. */
  static open(): UnixPeers | null {
    const libc = openLibc(CALLS);
    return libc && new UnixPeers(libc);
  }

  /** Returns the processes that are connected to the socket with this path. It scans all open files, because
   *  Bun does not expose the socket of an HTTP request. */
  at(path: string): UnixPeer[] {
    const peers: UnixPeer[] = [];
    for (const fd of readdirSync("/proc/self/fd").map(Number)) {
      if (this.#pathOf(fd) !== path || this.#option(fd, SO_ACCEPTCONN)[0] !== 0) continue;
      const [pid = 0, uid = 0] = this.#option(fd, SO_PEERCRED);
      peers.push({ pid, uid });
    }
    return peers;
  }

  /** Returns the path of the Unix socket with this descriptor; "" for any other kind of file. */
  #pathOf(fd: number): string {
    this.#length[0] = this.#value.byteLength;
    if (this.libc.getsockname(fd, ptr(this.#value), ptr(this.#length)) !== 0) return "";
    const bytes = new Uint8Array(this.#value.buffer, 0, this.#length[0]);
    if (bytes[0] !== AF_UNIX || bytes.length <= FAMILY_BYTES) return "";
    const end = bytes.indexOf(0, FAMILY_BYTES);
    return textOf(bytes, FAMILY_BYTES, end < 0 ? bytes.length : end);
  }

  #option(fd: number, option: number): Int32Array {
    this.#length[0] = this.#value.byteLength;
    this.libc.getsockopt(fd, SOL_SOCKET, option, ptr(this.#value), ptr(this.#length));
    return this.#value;
  }
}
