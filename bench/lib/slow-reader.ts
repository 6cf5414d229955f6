// Limits the receive rate of a socket, like a link between regions. On the loopback interface an interest
// list of megabytes would arrive at once, and processing it would delay the live messages of the load.

import { dlopen, ptr } from "bun:ffi";
import type { Socket } from "bun";
import { fdOf } from "../../src/connection/link/transport.ts";

const SOL_SOCKET = 1;
const SO_RCVBUF = 8;
/** Receive buffer in bytes, less than a packet of the loopback interface. The resulting rate is about 60
 *  MB/s. */
const WINDOW_BYTES = new Int32Array([32 * 1024]);

/** If that is impossible, the socket stays unchanged. */
export function readSlowly(socket: Socket<unknown>): void {
  const fd = fdOf(socket);
  if (fd < 0 || process.platform !== "linux") return;
  try {
    const { symbols } = dlopen("libc.so.6", {
      setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
    });
    symbols.setsockopt(fd, SOL_SOCKET, SO_RCVBUF, ptr(WINDOW_BYTES), WINDOW_BYTES.byteLength);
  } catch {
    // Another libc.
  }
}
