// Estimates the age of a connection's oldest pending byte. It samples the stream position from time to time,
// so that the bytes themselves need no timestamps.

import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "./flow-queue.ts";

/** The maximum number of samples. With this many, an age is accurate to about a sixteenth of the oldest
 *  age. */
const MARKS_MAX = 32;

/** How many bytes an output buffer has sent, and how many were written to it. */
interface Stream {
  readonly sentBytes: number;
  readonly position: number;
  /** The connection's fair queue, if it has one. It knows the age of its messages, so they need no
   *  samples. */
  readonly queue?: Pick<FlowQueue, "bytes" | "ageMillis"> | null;
}

interface Mark {
  readonly position: number;
  readonly at: Millis;
}

export class PendingAge {
  /** Each mark says that all bytes before its `position` had been written by the time `at`. The marks are
   *  sorted by both fields. */
  #marks: Mark[] = [];

  /** Records the current position. More frequent calls give more exact ages. */
  record({ sentBytes, position }: Stream, now: Millis): void {
    if (position === sentBytes) {
      if (this.#marks.length > 0) this.#marks = [];
      return;
    }
    // A mark can lie beyond `position`, because the position goes back when the queue drops messages.
    const marks = this.#marks.filter((mark) => mark.position > sentBytes && mark.position <= position);
    if (position > (marks.at(-1)?.position ?? sentBytes)) marks.push({ position, at: now });
    if (marks.length > MARKS_MAX) marks.splice(leastUseful(marks), 1);
    this.#marks = marks;
  }

  /** Returns the age in milliseconds. It is 0 if nothing is pending, or if nothing was pending at the last
   *  call to record(). */
  millis({ sentBytes, queue = null }: Omit<Stream, "position">, now: Millis): Millis {
    if (queue !== null && queue.bytes > 0) return queue.ageMillis();
    const oldest = this.#marks.find(({ position }) => position > sentBytes);
    return oldest === undefined ? 0 : now - oldest.at;
  }
}

/** Returns the index of the inner mark whose two neighbors are closest together in time. */
function leastUseful(marks: readonly Mark[]): number {
  let least = 1;
  let shortest = Number.POSITIVE_INFINITY;
  for (let i = 1; i < marks.length - 1; i++) {
    const gap = marks[i + 1]!.at - marks[i - 1]!.at;
    if (gap >= shortest) continue;
    shortest = gap;
    least = i;
  }
  return least;
}
