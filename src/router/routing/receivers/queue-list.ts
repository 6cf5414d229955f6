// Searches the list of queue groups in a message line. The sending server decides which groups a message is
// for, and lists their names.

import { isBlank } from "../../../lib/ascii.ts";
import { latin1TextOf } from "../../../lib/bytes.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { QueueTarget } from "./targets.ts";

/** Lists of up to this many bytes are scanned for each name. Longer lists are put into a set first. */
const SHORT_LIST_BYTES = 256;

/** The part of a frame that names queue groups. */
export type QueueList = Pick<Frame, "buf" | "queuesFrom" | "queuesTo">;

/** @hot Returns the names in the frame's queue list as a set if the list is long, or null if it is short.
 *  Pass the result to isListed(). */
export function longListOf({ buf, queuesFrom, queuesTo }: QueueList): ReadonlySet<string> | null {
  if (queuesTo - queuesFrom <= SHORT_LIST_BYTES) return null;
  // Allocates only for a long list, which would take longer to search for each name.
  return new Set(latin1TextOf(buf, queuesFrom, queuesTo).split(/[ \t]+/));
}

/** @hot Reports whether names[nameFrom, nameTo) is in the frame's queue list. */
export function isListed(
  frame: QueueList,
  names: Uint8Array,
  nameFrom: number,
  nameTo: number,
  long: ReadonlySet<string> | null,
): boolean {
  if (long !== null) return long.has(latin1TextOf(names, nameFrom, nameTo));
  const { buf, queuesTo } = frame;
  for (let i = frame.queuesFrom; i < queuesTo; i++) {
    let at = nameFrom;
    while (at < nameTo && i < queuesTo && buf[i] === names[at]) {
      at++;
      i++;
    }
    if (at === nameTo && (i === queuesTo || isBlank(buf[i]))) return true;
    while (i < queuesTo && !isBlank(buf[i])) i++;
  }
  return false;
}

/** Reports whether the message is for one of these groups. */
export function isForAny(frame: Frame, queues: readonly QueueTarget[]): boolean {
  const long = longListOf(frame);
  return queues.some(({ name }) => isListed(frame, name, 0, name.length, long));
}
