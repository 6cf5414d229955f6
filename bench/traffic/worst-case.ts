// Fills every bucket and both trees with the longest subjects and stream names that are kept.

import { Crossing } from "../../src/access/border/traffic-meter.ts";
import { CountingServer, wordOf } from "../../test/monitoring/status/traffic-support.ts";
import { heapBytes } from "./accuracy.ts";

const ACCOUNTS = 1_000;
const MESSAGES_PER_BUCKET = 3_000;
const MESSAGES_IN_TREES = 60_000;
/** The lengths of the buckets of the day, the hour and the minute. Each period has seven. */
const BUCKET_MILLIS = [14_400_000, 600_000, 10_000];

/** Returns the growth of the whole heap. A fifth of the messages are denied. */
export function worstHeapBytes(): number {
  const server = new CountingServer();
  const heapBefore = heapBytes(server);
  let sent = 0;
  const send = (messages: number): void => {
    for (const end = sent + messages; sent < end; sent++) {
      server.count(`${wordOf(sent).padEnd(125, "x")}.1`, {
        reply: `$JS.ACK.${wordOf(sent).padEnd(160, "s")}.c.1.2.3.4.5`,
        crossing: sent % 5 === 0 ? Crossing.DeniedInbound : Crossing.Received,
        account: `A${sent % ACCOUNTS}`,
      });
    }
  };
  for (const millis of BUCKET_MILLIS) {
    for (let bucket = 0; bucket < 7; bucket++) {
      send(MESSAGES_PER_BUCKET);
      server.advance(millis, millis);
    }
  }
  send(MESSAGES_IN_TREES);
  return heapBytes(server) - heapBefore;
}
