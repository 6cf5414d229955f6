// Measures a change of the remote server, whose region has much interest. A nats-server dials again and gets
// all of it anew. Behind a tunnel it keeps its connection, and gets the difference. Runs in the load process.

import { settledBytes } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import {
  accountsHeld,
  listsOf,
  type RemoteRegion,
  type TestedSystem,
  wantedSubject,
} from "./remote-region.ts";

export interface MovingSpec {
  readonly subjects: number;
}

export interface MovingSample {
  /** For each change: from the end of the remote socket until the nats-server has the new server's
   *  interest. */
  readonly millis: readonly number[];
  /** Growth of resident memory for each further entry, less the bytes of its subject. */
  readonly entryBytes: number;
}

const CHANGES = 3;
/** Each server lacks so many subjects of the one before it, and has half as many new ones. */
const GONE = 1_000;
/** Memory is measured with so many more accounts of the same size, after the code is compiled. */
const MORE_ACCOUNTS = 4;
const SETTLE_MILLIS = 400;
const WITHIN_MILLIS = 60_000;

/** `pid` is that of the program that is dialing: the tunnel, if there is one. */
export async function moveInterest(
  region: RemoteRegion,
  { pid, monitor }: TestedSystem,
  { subjects }: MovingSpec,
): Promise<MovingSample> {
  const holds = (count: number): Promise<unknown> => {
    const isHeld = async () =>
      (await accountsHeld(monitor)).reduce((sum, { num_subs: subs = 0 }) => sum + subs, 0) === count;
    return until(`the nats-server has ${count} subjects`, isHeld, WITHIN_MILLIS);
  };
  const millis: number[] = [];
  let count = 0;
  // The first server only fills the cache.
  for (let change = 0; change <= CHANGES; change++) {
    const added = Array.from({ length: GONE / 2 }, (_, at) => wantedSubject(0, (change + 1) * subjects + at));
    region.snapshot = listsOf(0, 1, subjects - change * GONE, added);
    count = subjects - change * GONE + added.length;
    const from = performance.now();
    region.accepted?.end();
    await holds(count);
    if (change > 0) millis.push(performance.now() - from);
  }
  const before = await settledBytes(pid, SETTLE_MILLIS);
  for (const chunk of listsOf(1, MORE_ACCOUNTS, subjects)) {
    region.accepted!.send(chunk);
    await region.accepted!.answered();
  }
  await holds(count + MORE_ACCOUNTS * subjects);
  const grown = (await settledBytes(pid, SETTLE_MILLIS)) - before;
  return { millis, entryBytes: grown / (MORE_ACCOUNTS * subjects) - wantedSubject(0, 0).length };
}
