// The one bound on what waits for all links of the process: `max_backlog`.

import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";

/** A link may hold this multiple of the memory that is still free. So one link gets four fifths of the bound,
 *  several get equal parts, and none can leave nothing to the others. Source: Choudhury and Hahne, "Dynamic
 *  queue length thresholds for shared-memory packet switches", 1998. */
const FREE_MULTIPLE = 4;

/** A link may always hold this much, so that an ordinary burst passes while other links are full. */
const LINK_BYTES_MIN = 256 * 1024;

/** Memory for a waiting message beside its bytes: size, number and time, in rings that are half used. */
export const MESSAGE_OVERHEAD_BYTES = 40;

export class BacklogBound {
  /** Memory of all waiting messages. */
  usedBytes = 0;

  constructor(private readonly host: { readonly options: { readonly backlogBytesMax?: number } }) {}

  get bytesMax(): number {
    return this.host.options.backlogBytesMax ?? BACKLOG_BYTES_MAX;
  }

  /** How much memory the messages of one link may take, once `moreBytes` are used too. */
  linkBytesMax(moreBytes = 0): number {
    return Math.max(LINK_BYTES_MIN, FREE_MULTIPLE * (this.bytesMax - this.usedBytes - moreBytes));
  }
}
