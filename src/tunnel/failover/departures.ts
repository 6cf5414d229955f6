// Learns from the events of our nats-servers that they are about to stop, and tells the far ends that lead to
// them.

import { latin1TextOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { FarEnd } from "./far-end.ts";

/** Both events have a subject of this length, besides the server's id. */
const EVENT_BYTES = "$SYS.SERVER..LAMEDUCK".length;

/** More than a cluster has servers in lame duck mode at one time. */
const LEAVING_MAX = 32;

interface DepartingConnection {
  readonly farEnd: FarEnd | null;
  readonly dialed: { readonly serverId: string } | null;
}

export class Departures {
  /** The ids of the servers that have entered lame duck mode. */
  readonly leaving = new Set<string>();

  constructor(private readonly connections: Iterable<DepartingConnection>) {}

  /** @hot Call it for each message of the system account that the server with this id sends. */
  observe(frame: Frame, serverId: string, now: Millis): void {
    if (frame.subjectTo - frame.subjectFrom === EVENT_BYTES + serverId.length)
      this.#read(frame, serverId, now);
  }

  #read({ buf, subjectFrom, subjectTo }: Frame, serverId: string, now: Millis): void {
    const subject = latin1TextOf(buf, subjectFrom, subjectTo);
    const isLeaving = subject === `$SYS.SERVER.${serverId}.LAMEDUCK`;
    if (!isLeaving && subject !== `$SYS.SERVER.${serverId}.SHUTDOWN`) return;
    const { leaving } = this;
    if (leaving.add(serverId).size > LEAVING_MAX) leaving.delete(leaving.values().next().value!);
    for (const { farEnd, dialed } of this.connections) {
      if (dialed?.serverId !== serverId) continue;
      if (isLeaving) farEnd?.tell("leaving");
      else farEnd?.stop(now);
    }
  }
}
