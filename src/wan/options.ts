// Options of resumable links, as plain values. Such a link compresses, and continues over a new connection
// when the current one breaks. It exists only between two Isthmus servers.

import type { Millis } from "../lib/clock.ts";

/** `auto` adapts the compression to the link; a number is the level of zstd, 1 to 19. */
export type LinkCompression = "auto" | "off" | number;

/** How resumable links are used. A reload changes this for open ones too. */
export interface ResumableOptions {
  /** Time for which a resumable link waits for its next connection; 0: it ends with its connection. */
  readonly resumeMillisMax: Millis;
  /** Maximum bytes that were sent and not acknowledged. */
  readonly unacknowledgedBytesMax: number;
  readonly compression: LinkCompression;
  /** Traffic on this link is billed by volume. */
  readonly isMetered: boolean;
}

/** After this time without a connection, the peer counts as unreachable: requests no longer wait for it. */
export const UNREACHABLE_MILLIS: Millis = 1_000;

/** Options that turn resumable links off. The result is an ordinary connection, as with a nats-server. */
export const PLAIN_LINK: ResumableOptions = {
  resumeMillisMax: 0,
  unacknowledgedBytesMax: 0,
  compression: "off",
  isMetered: false,
};

export function isPlain({ resumeMillisMax, compression }: ResumableOptions): boolean {
  return resumeMillisMax === 0 && compression === "off";
}
