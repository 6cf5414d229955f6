// Describes what a session may know about its link, and what it may ask of it.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { SourceInput } from "../../wan/queueing/source.ts";

/** Prepares a session to read again, and returns the decoded input that it has held back. */
export type Continuation = (now: Millis) => Uint8Array;

export interface SessionLink extends SourceInput {
  /** When reading last resumed after input was deferred, or NEVER while input is deferred. */
  readonly deferredAt: Millis;
  /** The time since which the transport has accepted none of the pending bytes, or NEVER if it is not
   *  blocked. */
  readonly blockedSince: Millis;
  /** The size of the socket's send buffer if we deliberately leave it unused, and 0 otherwise. Reading it
   *  takes a system call. */
  readonly spareBufferBytes: number;
  readonly isTls: boolean;
  /** True while the peer's login has arrived in time but still waits to be handled. The handshake must not
   *  time out meanwhile. */
  readonly isLoginQueued: boolean;
  /** The memory that deferred input and the transport's own buffers occupy, in bytes. */
  readonly heldBytes: number;
  /** Defers all input. When the link next reads, it calls `continuation` and reads the returned bytes
   *  first. */
  readLater(continuation: Continuation): void;
}

/** Stands in for the link until the driver attaches one. */
export const NO_LINK: SessionLink = {
  deferredAt: Number.NEGATIVE_INFINITY,
  blockedSince: NEVER,
  spareBufferBytes: 0,
  isTls: false,
  isLoginQueued: false,
  heldBytes: 0,
  canPause: false,
  rest() {},
  readLater() {},
};
