// What a link's queue needs from its server.

import type { TrafficMeter } from "../../access/border/traffic-meter.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { BacklogBound } from "./backlog-bound.ts";

export interface FlowCore {
  readonly accounts: Pick<NameTable, "find" | "idOf" | "text">;
  readonly backlogBound: BacklogBound;
  readonly meter: TrafficMeter | null;
  isSystem(account: number): boolean;
  now(): Millis;
  /** The CPU time that this thread has used. Reading it takes a system call. */
  cpuMillis(): Millis;
  /** Converts a value of now() to milliseconds since 1970. */
  dateOf(at: Millis): Millis;
}
