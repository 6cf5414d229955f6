// The interface by which a tap sees the traffic of one connection in both directions.

import type { Frame } from "../../protocol/frame.ts";
import type { Op } from "../../protocol/op.ts";

/** Arguments are valid until the call returns. */
export interface Observer {
  /** A frame was read. */
  read(op: Op, frame: Frame): void;
  /** Whole lines with their payloads were written, before compression. */
  written(lines: Uint8Array): void;
}
