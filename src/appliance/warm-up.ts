// Warm-up before the listeners open: two regions connect, exchange messages and disconnect, again and again.
// The JIT then compiles the frequently used code; otherwise everything would be several times slower just
// after a restart, when all remotes and clients reconnect at once. docs/develop/decisions/0014.

import type { Millis } from "../lib/clock.ts";
import { Count } from "../lib/counters.ts";
import { WarmUpRegion } from "./warm-up-region.ts";

/** Maximum duration of the rounds, which delay the start. */
const WARM_UP_MILLIS: Millis = 300;
/** After this many, further rounds gain little for the time that they take. */
const ROUNDS_MAX = 80;

/** Small numbers allow many rounds; handshakes are the slowest part at first. */
const ACCOUNTS = ["A0", "A1"];
const SUBSCRIPTIONS = [0, 1, 2, 3].map((at) => `SUB orders.${at}.new ${at}\r\n`).join("");
const MESSAGES = "PUB orders.1.new 16\r\n0123456789abcdef\r\n".repeat(4);
const REQUEST = "SUB answers 99\r\nPUB orders.2.new answers 2\r\nhi\r\nUNSUB 99\r\nPING\r\n";

/** Runs the warm-up, which leaves only JIT code behind. Resolves with the number of messages that
 *  crossed the gateways, and never fails. */
export async function warmUp(millis = WARM_UP_MILLIS): Promise<number> {
  const both: WarmUpRegion[] = [];
  try {
    both.push(new WarmUpRegion("east", "west", ACCOUNTS));
    both.push(new WarmUpRegion("west", "east", ACCOUNTS));
    const until = performance.now() + millis;
    for (const region of both) region.listen();
    for (const region of both) for (const account of ACCOUNTS) await region.client(account, SUBSCRIPTIONS);
    for (let round = 0; round < ROUNDS_MAX && performance.now() < until; round++)
      await runRound(both, round, until);
  } catch {
    // The system has no abstract Unix sockets, or too few descriptors. The server works without a warm-up.
  }
  await Promise.all(both.map((region) => region.stop()));
  return both.reduce((sum, { core }) => sum + core.totals().gateways[Count.InMessages]!, 0);
}

async function runRound(both: readonly WarmUpRegion[], round: number, until: Millis): Promise<void> {
  const reached = async (holds: (region: WarmUpRegion) => boolean): Promise<void> => {
    while (!both.every(holds) && performance.now() < until) await new Promise(setImmediate);
  };
  for (const region of both) region.dial();
  await reached(({ core }) => core.outbounds.some(({ interestCount }) => interestCount > 0));
  const account = ACCOUNTS[(round >> 1) % ACCOUNTS.length]!;
  const client = await both[round % both.length]!.client(account, SUBSCRIPTIONS + MESSAGES + REQUEST);
  await reached(({ core }) => [...core.clients.all].every(({ account }) => account !== 0));
  client.end();
  for (const region of both) region.disconnect();
  await reached(({ core }) => core.outbounds.length + core.inbounds.size === 0);
}
