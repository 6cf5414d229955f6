// What the queue of a link uses of its server.

import type { TrafficMeter } from "../../access/border/traffic-meter.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { BacklogBound } from "./backlog-bound.ts";

export interface FlowHost {
  readonly accounts: Pick<NameTable, "find" | "idOf" | "text">;
  readonly backlogBound: BacklogBound;
  readonly meter: TrafficMeter | null;
  isSystem(account: number): boolean;
  now(): Millis;
  /** Converts a time of now() to milliseconds since 1970. */
  dateOf(at: Millis): Millis;
}
