// Checks the effect of socket options on a real socket.

import { FFIType, ptr } from "bun:ffi";
import { expect } from "bun:test";
import { fdOf } from "../../../src/connection/link/transport.ts";
import { openLibc } from "../../../src/connection/linux/libc.ts";
import { SocketOptions } from "../../../src/connection/linux/socket-options.ts";
import { NEAR_BUFFER_BYTES } from "../../../src/wan/queueing/constants.ts";
import { testUnless, whyNoLinux } from "../../lab/skip.ts";

const [IPPROTO_TCP, TCP_WINDOW_CLAMP] = [6, 10];

function windowBytesMax(fd: number): number {
  const { i32, u64_fast } = FFIType;
  const libc = openLibc({ getsockopt: { args: [i32, i32, i32, u64_fast, u64_fast], returns: i32 } })!;
  const valueAndLength = new Uint32Array(new ArrayBuffer(64)).fill(4);
  libc.getsockopt(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, ptr(valueAndLength), ptr(valueAndLength, 4));
  return valueAndLength[0]!;
}

testUnless(
  whyNoLinux(),
  "the window of an open connection can use all of a fixed receive buffer",
  async () => {
    const socket = { data: () => {} };
    using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
    using connection = await Bun.connect({ hostname: "127.0.0.1", port: listener.port, socket });
    SocketOptions.open()!.limitReceived(fdOf(connection), NEAR_BUFFER_BYTES);
    expect(windowBytesMax(fdOf(connection))).toBe(NEAR_BUFFER_BYTES);
  },
);
