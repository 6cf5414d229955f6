// The interface of a transport, which carries a link's bytes, and the procedure for closing it in an orderly
// way. A transport is a socket, a WebSocket or a resumable link.

import { after, type Clock } from "../../lib/clock.ts";
import type { Fragment } from "../../wan/queueing/fragment.ts";

/** Maximum time for the peer to close its end after we closed ours. */
const LINGER_MILLIS = 2_000;

/** Carries the bytes of a link. A Bun socket satisfies this interface without a wrapper, with or without
 *  TLS. */
export interface Transport {
  /** Writes as much of buf[from, from + length) as possible. Returns the number of bytes accepted, or a
   *  negative number if the transport is closed. After a partial write, the transport flushes the link when
   *  it has room again. */
  write(buf: Uint8Array, from: number, length: number): number;
  /** For transports that copy the bytes written to them: whether write() would accept any bytes now. If not,
   *  the transport calls the link's flush as soon as it has room. */
  isReady?(): boolean;
  /** The maximum total size of the fragmented messages that the peer reassembles at one time, in bytes. If it
   *  is 0 or absent, messages are not fragmented. */
  readonly unfinishedBytesMax?: number;
  /** Sends a fragment of at most 32 KiB, and never only part of it. It is called only right after isReady()
   *  has returned true, and never while write() has left a line incomplete. */
  writeFragment?(fragment: Fragment): void;
  /** Closes after all accepted bytes are sent. */
  end(): void;
  /** Like end(), but input is still read. Without TLS, a socket's end() closes both directions. */
  shutdown?(): void;
  /** Resets the connection, and discards unsent bytes. */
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
  /** For transports that buffer output themselves: called when the underlying socket has room again. */
  drained?(): void;
}

/** Returns the file descriptor of the underlying socket; -1 if there is none or the socket is closed. Bun's
 *  sockets have an `fd` property, although their types do not declare it. */
export function fdOf(transport: object): number {
  const { fd } = transport as { fd?: unknown };
  return typeof fd === "number" ? fd : -1;
}

/** Ends the output, and keeps reading until the peer has closed its end too. If we closed the socket fully,
 *  the system would answer further input with a reset, and the peer would lose any -ERR that it has not read
 *  yet. Also, nats-server 2.15 never dials again if it gets a reset while writing a leaf node's CONNECT
 *  (leafNodeResumeConnectProcess). */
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
