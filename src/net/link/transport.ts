// What carries the bytes of a link, and how it is closed.

import { after, type Clock } from "../../lib/clock.ts";

/** Maximum time for the peer to close its end after we closed ours. */
const LINGER_MILLIS = 2_000;

/** Carries the bytes of a link. A Bun socket implements it as it is, with or without TLS. */
export interface Transport {
  /** Takes as much as it can of buf[from, from + length) and returns that number; negative once it is closed.
   *  After a partial write, it calls the link's flush when there is room again. */
  write(buf: Uint8Array, from: number, length: number): number;
  /** For transports that copy what they take: whether a write would take anything. If not, the link's flush
   *  is called as soon as one would. */
  isReady?(): boolean;
  /** Closes after all accepted bytes are sent. */
  end(): void;
  /** The same, but input is still read. Without TLS, a socket's end() closes both directions. */
  shutdown?(): void;
  /** Resets the connection, and drops what is not sent. */
  terminate(): void;
  /** Stops reading until resume(); absent if that is not possible. */
  pause?(): void;
  resume?(): void;
  /** For transports that compress: the bytes that they compress in one step. A write should offer no more. */
  readonly chunkBytes?: number | undefined;
  /** Bytes on the wire so far, if they are not those that were written. */
  readonly wireBytes?: number;
  /** Bytes of its own buffers, apart from output that waits for an acknowledgement. */
  readonly heldBytes?: number;
  /** For transports whose peer acknowledges: this many messages were written so far, all of them whole. */
  tookMessages?(count: number): void;
  /** The socket below has room again; for transports that hold written bytes themselves. */
  drained?(): void;
}

/** The file descriptor of the socket below, which Bun's sockets have but its types do not show; -1: there is
 *  none, or the socket is closed. */
export function fdOf(transport: object): number {
  const { fd } = transport as { fd?: unknown };
  return typeof fd === "number" ? fd : -1;
}

/** Ends the output, and reads until the peer has closed its end too. The system answers input to a closed
 *  socket with a reset. The peer then loses the -ERR that it has not read yet, and a nats-server that is
 *  writing the CONNECT of a leaf node never dials again (2.15, leafNodeResumeConnectProcess). */
export function closeInOrder(transport: Transport, isTls: boolean, clock: Clock): void {
  const isHalfClosed = !isTls && transport.shutdown !== undefined;
  if (isHalfClosed) {
    transport.resume?.();
    transport.shutdown!();
  } else transport.end();
  after(clock, LINGER_MILLIS, () => {
    // After end(), the system still sends a slow reader the rest.
    if (isHalfClosed) transport.end();
    transport.terminate();
  });
}
