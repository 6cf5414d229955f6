// Sends datagrams to a Unix socket, which Bun's own sockets cannot do. Linux only.

import { FFIType, ptr } from "bun:ffi";
import { openLibc } from "./libc.ts";

const { i32, i64_fast, u64_fast } = FFIType;
const CALLS = {
  socket: { args: [i32, i32, i32], returns: i32 },
  sendto: { args: [i32, u64_fast, u64_fast, i32, u64_fast, i32], returns: i64_fast },
} as const;

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x8_0000;

/** Sends without blocking. Returns false if there is no receiver or its queue is full. */
export type SendDatagram = (text: string) => boolean;

/** A `path` that begins with @ is in the abstract namespace. The socket stays open, so sending also works
 *  while no file descriptor is free. Returns null if no socket can be created. */
export function openUnixDatagram(path: string): SendDatagram | null {
  const libc = openLibc(CALLS);
  const fd = libc?.socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) ?? -1;
  if (libc === null || fd < 0) return null;
  // struct sockaddr_un: the family in two bytes, little-endian, then the path.
  const address = pinned(`${String.fromCharCode(AF_UNIX, 0)}${path.replace(/^@/, "\0")}`);
  return (text) => {
    const bytes = pinned(text);
    return libc.sendto(fd, ptr(bytes), bytes.length, 0, ptr(address), address.length) === bytes.length;
  };
}

/** Returns the text's bytes in their own ArrayBuffer, because the garbage collector may move small arrays. */
function pinned(text: string): Buffer {
  const bytes = Buffer.from(new ArrayBuffer(Buffer.byteLength(text)));
  bytes.write(text);
  return bytes;
}
