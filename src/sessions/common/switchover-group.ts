// What forwarding and the gateways know of a switchover between two servers beside one cluster. It is
// described in src/sidecar/failover/switchover.ts.

import { bytesOf, rangeEquals } from "../../lib/bytes.ts";
import { hash6 } from "../../lib/digest.ts";

/** The names of all such groups begin with it, in every region. */
export const SWITCHOVER_PREFIX = "_ISTHMUS_";
const PREFIX_BYTES = bytesOf(SWITCHOVER_PREFIX);

/** @hot Whether names[from, to) is the group of a switchover. A message for a region names that group even if
 *  its sender has not: the sender may not know of the group yet, and the region cannot wait until it does. */
export function isSwitchoverGroup(names: Uint8Array, from: number, to: number): boolean {
  return rangeEquals(names, from, Math.min(to, from + PREFIX_BYTES.length), PREFIX_BYTES);
}

/** The name of an account's group. `prefix` is that of one switchover, from the heartbeats. */
export function switchoverGroupName(prefix: string, account: string): string {
  return `${prefix}_${hash6(account)}`;
}

/** Which messages between regions and a cluster this server forwards while another one takes over from it,
 *  or it from the other one. */
export interface SwitchoverGroup {
  /** The name of a queue group, and its id. A message that names it was given to this server. */
  readonly group: Uint8Array;
  readonly id: number;
  readonly phase: SwitchoverPhase;
}

/** What the groups of all accounts share. */
export interface SwitchoverPhase {
  /** Their names begin with it. */
  readonly prefix: Uint8Array;
  /** Messages that do not name the group were given to the other one. */
  isExclusive: boolean;
  /** Regions get no new interest: the cluster's may be their own, which it has from the other one. */
  isSilent: boolean;
}

/** What a switchover does with the interest of an account at a region. add, remove: all of it as that of the
 *  group. announce: add, with the normal lines. withdraw: remove, with the lines of all other groups. */
export type GroupChange = "add" | "remove" | "announce" | "withdraw";

/** The lines that a hub has of our interest, as bits. */
export const Lines = {
  /** Each subject with its own queue groups. */
  Normal: 1,
  /** Each subject as plain interest. */
  Cover: 2,
  /** Each subject in the switchover's group. */
  Group: 4,
  /** The same only for the replies of requests that we have given to the hub. */
  Replies: 8,
  /** The queue groups that the hub has no members of, as they are when the snapshot is written. Later groups
   *  wait for `Normal`: the other server may hear of one from the hub before it does from the region. */
  Queues: 16,
} as const;
