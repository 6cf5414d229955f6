// What the transport of a resumable link is told about its session, and what it reports to it.

import type { Millis } from "../../lib/clock.ts";
import type { EncoderPool } from "../../wan/compression/compression.ts";
import type { Carries } from "../../wan/compression/line-owners.ts";
import type { Limits } from "../../wan/frame.ts";
import type { CloseReason } from "../session/close.ts";

export interface ChunkSettings {
  /** What this end holds for the peer; LEAST_LIMITS if it receives no messages. */
  readonly limits: Limits;
  readonly carries: Carries;
  readonly pool: EncoderPool;
}

export interface ResumableEvents {
  data(bytes: Uint8Array): void;
  /** More bytes can be written again. */
  writable(): void;
  /** The connection is lost but another may continue the link, or an attempt to continue it has failed.
   *  `why`: a close reason, or the text of the peer's error. */
  paused(why: string): void;
  /** The peer refused a new connection, and the link continues on its current one. */
  refused(why: string): void;
  resumed(): void;
  /** An acknowledgement has become overdue, or no longer is. */
  overdue(isOverdue: boolean): void;
  /** The last round trip, for the choice of compression. */
  rttMillis(): Millis;
  /** The link is over. `why`: "" if either side closed it on purpose, else why it was given up. */
  over(reason: CloseReason, why: string): void;
}
