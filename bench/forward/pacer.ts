// Sends messages at planned times and measures how late they arrive. One sender and one sink keep the order,
// so the n-th message to arrive is the n-th planned one and needs no timestamp.

import type { Histogram } from "hdr-histogram-js";
import { record } from "../lib/histogram.ts";
import { lateness, type Plan } from "./pacing.ts";
import type { RawEnd } from "./raw-end.ts";

/** Maximum time for the last messages. */
const TAKE_NANOS = 10e9;

/** Resolves when all messages have arrived; fails if one is missing. It polls in a loop, because timers are
 *  too coarse. */
export async function paced(sender: RawEnd, sink: RawEnd, plan: Plan, late: Histogram): Promise<void> {
  let arrived = 0;
  const recordArrived = (nanos: number, count: number): void => record(late, nanos, count);
  sink.onActivity = () => {
    const { messages } = sink.sink;
    if (messages === arrived) return;
    lateness(plan, arrived, Math.min(messages, plan.count), Bun.nanoseconds(), recordArrived);
    arrived = messages;
  };
  sender.onActivity = () => {};
  const deadline = plan.timeOf(plan.count) + TAKE_NANOS;
  while (arrived < plan.count) {
    const now = Bun.nanoseconds();
    if (now > deadline) throw new Error(`${plan.count} messages planned, ${arrived} arrived`);
    if (sink.closed !== null || sender.closed !== null) throw new Error("the system let go of the load");
    sender.pace(plan.dueAt(now));
    sender.step(Number.POSITIVE_INFINITY);
    await new Promise((done) => setImmediate(done));
  }
}
