// The options of resumable links. A resumable link compresses its traffic, and resumes over a new connection
// when the current one breaks. It exists only between two Isthmus servers.

import type { Millis } from "../lib/clock.ts";

/** `auto` adapts the compression to the link. A number is a fixed zstd level from 1 to 19. */
export type LinkCompression = "auto" | "off" | number;

/** A reload also applies these options to links that are already open. */
export interface ResumableOptions {
  /** How long a link waits for a new connection. With 0, the link ends when its connection does. */
  readonly resumeMillisMax: Millis;
  /** The maximum number of sent bytes that may be unacknowledged. */
  readonly unacknowledgedBytesMax: number;
  readonly compression: LinkCompression;
  /** Traffic on this link is billed by volume. */
  readonly isMetered: boolean;
}

/** After this time without a connection, the peer counts as unreachable, and requests no longer wait for
 *  it. */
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
