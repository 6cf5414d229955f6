// Duration of the cases in the suites that compare with nats-server. CPU time is measured in nanoseconds and
// the ratio per round, so many short rounds are better than few long ones. The warm-up is long, because a
// gateway runs for weeks and the JIT compiler needs seconds for the code that runs once for each read.

import type { Times } from "../lib/suite.ts";

const FULL: Times = { rounds: 15, roundMillis: 100, warmUpMillis: 1_200, leadMillis: 40 };
const SHORT: Times = { rounds: 3, roundMillis: 150, warmUpMillis: 400, leadMillis: 30 };

/** `quick` has only small messages, whose code is compiled soon. */
const QUICK: Times = { ...SHORT, warmUpMillis: 250 };

export function times(quick: boolean): { main: Times; side: Times } {
  return { main: quick ? QUICK : FULL, side: SHORT };
}
