// What carries the bytes of a link, and how it is closed.

import { after, type Clock } from "../../lib/clock.ts";
import type { Fragment } from "../../wan/queueing/fragment.ts";

/** Maximum time for the peer to close its end after we closed ours. */
const LINGER_MILLIS = 2_000;

/** Carries the bytes of a link. A Bun socket implements it as it is, with or without TLS. */
export interface Transport {
  /** Takes as much as it can of buf[from, from + length) and returns that number; negative once it is closed.
   *  After a partial write, it calls the link's flush when there is room again. */
  write(buf: Uint8Array, from: number, length: number): number;
  /** For transports that copy the bytes written to them: whether write() would accept any bytes now. If not,
   *  the transport calls the link's flush as soon as it has room. */
  isReady?(): boolean;
  /** Bytes of unfinished messages that the peer will hold at one time; 0 or absent: no fragments. */
  readonly unfinishedBytesMax?: number;
  /** Sends message[from, to), at most 32 KiB, whole. Called only when isReady() has just returned true, and
   *  only between whole lines of write(). */
  writeFragment?(fragment: Fragment): void;
  /** Closes after all accepted bytes are sent. */
  end(): void;
  /** Like end(), but input is still read. Without TLS, a socket's end() closes both directions. */
  shutdown?(): void;
  /** Resets the connection, and drops what is not sent. */
  terminate(): void;
  /** Stops reading until resume(); absent if that is not possible. */
  pause?(): void;
  resume?(): void;
  /** For transports that compress: the bytes that they compress in one step. A write should offer no more. */
  readonly chunkBytes?: number | undefined;
  /** On a fast link, a write may offer this many times `chunkBytes`; 1 if absent. */
  readonly chunksMax?: number;
  /** Bytes sent on the wire so far, for transports where that differs from the bytes written. */
  readonly wireBytes?: number;
  /** Bytes of the transport's own buffers, apart from output that waits for an acknowledgement. */
  readonly heldBytes?: number;
  /** For transports whose peer acknowledges: tells the transport that the bytes written so far hold exactly
   *  `count` complete messages. */
  tookMessages?(count: number): void;
  /** The socket below has room again; for transports that hold written bytes themselves. */
  drained?(): void;
}

/** Returns the file descriptor of the underlying socket; -1 if there is none or the socket is closed. Bun's
 *  sockets have an `fd` property, although their types do not declare it. */
export function fdOf(transport: object): number {
  const { fd } = transport as { fd?: unknown };
  return typeof fd === "number" ? fd : -1;
}

/** Ends the output, and keeps reading until the peer has closed its end too. If we closed the socket fully,
 *  the system would answer further input with a reset. The peer would then lose an -ERR that it has not read
 *  yet, and a nats-server that is writing the CONNECT of a leaf node would never dial again (2.15,
 *  leafNodeResumeConnectProcess). */
export function closeInOrder(transport: Transport, isTls: boolean, clock: Clock): void {
  const isHalfClosed = !isTls && transport.shutdown !== undefined;
  if (isHalfClosed) {
    transport.resume?.();
    transport.shutdown!();
  } else transport.end();
  after(clock, LINGER_MILLIS, () => {
    // Call end() first, so that the system still sends the remaining output to a slow reader.
    if (isHalfClosed) transport.end();
    transport.terminate();
  });
}
