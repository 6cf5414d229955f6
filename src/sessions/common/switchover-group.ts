// The state that forwarding and the gateways need during a switchover between the two sidecars of one
// cluster. The switchover is described in src/sidecar/failover/switchover.ts.

import { bytesOf, rangeEquals } from "../../lib/bytes.ts";
import { hash6 } from "../../lib/digest.ts";

/** The prefix of the names of all queue groups that switchovers use, in every region. */
export const SWITCHOVER_PREFIX = "_ISTHMUS_";
const PREFIX_BYTES = bytesOf(SWITCHOVER_PREFIX);

/** @hot Whether names[from, to) is the queue group of a switchover. We add such a group to a message for a
 *  region even if the message's sender did not name it. The sender may not have learned of the group yet, but
 *  the region already relies on it. */
export function isSwitchoverGroup(names: Uint8Array, from: number, to: number): boolean {
  return rangeEquals(names, from, Math.min(to, from + PREFIX_BYTES.length), PREFIX_BYTES);
}

/** Returns the name of an account's switchover group. `prefix` identifies one switchover, and is sent in the
 *  heartbeats. */
export function switchoverGroupName(prefix: string, account: string): string {
  return `${prefix}_${hash6(account)}`;
}

/** The queue group of one account during a switchover. Both the leaving server and the successor use it to
 *  decide which of them forwards a message between the regions and the cluster. */
export interface SwitchoverGroup {
  /** The name of the queue group, and its id. This server must forward each message that names the group. */
  readonly group: Uint8Array;
  readonly id: number;
  readonly phase: SwitchoverPhase;
}

/** The state that the switchover groups of all accounts share. */
export interface SwitchoverPhase {
  /** The prefix of the groups' names. */
  readonly prefix: Uint8Array;
  /** Forward only messages that name the group: all other messages were assigned to the other server. */
  isExclusive: boolean;
  /** Advertise no new interest to regions. The cluster has learned the regions' interest from the other
   *  server, and may now advertise it to us as its own. If we passed it on, the regions would get their own
   *  interest back. */
  isSilent: boolean;
}

/** How a switchover changes the interest that we advertise to a region for one account.
 *  add, remove: adds or removes every subject as interest of the switchover's queue group.
 *  announce: like add, and also sends the normal interest.
 *  withdraw: like remove, and also removes the interest of all other queue groups. */
export type GroupChange = "add" | "remove" | "announce" | "withdraw";

/** The forms in which our interest is advertised to a hub, as bits. */
export const Lines = {
  /** Each subject with its own queue groups. */
  Normal: 1,
  /** Each subject as plain interest, even if only queue groups subscribe to it. This is the *cover* of
   *  src/sidecar/failover/switchover.ts. */
  Cover: 2,
  /** Each subject in the switchover's group. */
  Group: 4,
  /** Like `Group`, but only for the reply subjects of requests that we have forwarded to the hub. */
  Replies: 8,
  /** Only the queue groups that have no members at the hub when the snapshot is written. A group that appears
   *  later is not sent until `Normal` is set. Otherwise the other server might learn of that group from the
   *  hub before it learns of it from the region. */
  Queues: 16,
} as const;
