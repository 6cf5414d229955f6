// What the lanes use of their server.

import type { TrafficMeter } from "../../border/traffic-meter.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { Inboxes } from "./inboxes.ts";

export interface FlowHost {
  readonly accounts: Pick<NameTable, "find" | "text" | "hold" | "release">;
  readonly inboxes: Inboxes;
  readonly meter: TrafficMeter | null;
  isSystem(account: number): boolean;
  now(): Millis;
}
