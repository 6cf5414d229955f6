// Warm-up before the listeners open: two regions exchange messages in memory. The engine then compiles the
// frequently used code; otherwise everything would be several times slower just after a restart, when all
// remotes and clients reconnect at once. docs/develop/decisions/0014.

import type { Clock, Millis } from "../lib/clock.ts";
import { Count } from "../sessions/common/counters.ts";
import { WarmUpRegion } from "./warm-up-region.ts";

/** Duration of the warm-up, which delays the start. Twice as long gains little more. */
const WARM_UP_MILLIS: Millis = 150;

/** Small numbers allow many rounds; handshakes are the slowest part at first. */
const ACCOUNTS = ["A0", "A1", "A2", "A3"];
const SUBJECT_COUNT = 4;
const MESSAGE_COUNT = 4;

/** Time by which the regions' clock advances per round, so that lost remotes are dialed again. */
const ROUND_MILLIS: Millis = 1_200;

/** A clock that runs in real time and can be set ahead. */
class LeapingClock implements Clock {
  skipped: Millis = Date.now();

  now(): Millis {
    return this.skipped + performance.now();
  }
}

/** Runs until all data is delivered. */
function runUntilIdle(regions: readonly WarmUpRegion[]): void {
  for (let isQuiet = false; !isQuiet; ) {
    isQuiet = true;
    for (const { ends, driver } of regions) {
      for (const end of ends) if (end.read()) isQuiet = false;
      if (driver.turn()) isQuiet = false;
    }
  }
}

/** Runs the warm-up, which leaves only compiled code behind. Returns the number of messages that crossed the
 *  gateways. */
export function warmUp(millis = WARM_UP_MILLIS): number {
  const until = performance.now() + millis;
  const clock = new LeapingClock();
  const east = new WarmUpRegion("EAST", "WEST", ACCOUNTS, clock);
  const west = new WarmUpRegion("WEST", "EAST", ACCOUNTS, clock);
  const both = [east, west];
  const clients = both.flatMap((region) => ACCOUNTS.map((account) => region.client(account)));
  const wants = Array.from({ length: SUBJECT_COUNT }, (_, at) => `SUB orders.${at}.new ${at}\r\n`).join("");
  for (const client of clients) client.deliver(Buffer.from(wants));
  runUntilIdle(both);
  const message = "PUB orders.1.new 16\r\n0123456789abcdef\r\n";
  const ask = "SUB answers 99\r\nPUB orders.2.new answers 2\r\nhi\r\nUNSUB 99\r\n";
  const speech = Buffer.from(message.repeat(MESSAGE_COUNT) + ask);
  for (let round = 0; performance.now() < until; round++) {
    clock.skipped += ROUND_MILLIS;
    east.dial(west);
    west.dial(east);
    runUntilIdle(both);
    clients[round % clients.length]!.deliver(speech);
    runUntilIdle(both);
    for (const region of both) region.disconnect();
    runUntilIdle(both);
  }
  return both.reduce((sum, { core }) => sum + core.totals().gateways[Count.InMessages]!, 0);
}
