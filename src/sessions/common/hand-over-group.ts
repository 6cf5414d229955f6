// What forwarding and the gateways know of a hand-over between two servers beside one cluster. It is
// described in src/server/hand-over.ts.

/** Which messages between regions and a cluster this server carries while another one takes over from it,
 *  or it from the other one. */
export interface HandOverGroup {
  /** The name of a queue group, and its id. A message that names it was given to this server. */
  readonly group: Uint8Array;
  readonly id: number;
  /** Messages that do not name it were given to the other one. */
  isExclusive: boolean;
  /** Regions get no new interest: the cluster's may be their own, which it has from the other one. */
  isSilent: boolean;
}

/** What a hand-over does with the interest of an account at a region. add, remove: all of it as that of the
 *  group. announce: add, with the normal lines. withdraw: remove, with the lines of all other groups. */
export type GroupChange = "add" | "remove" | "announce" | "withdraw";

/** The lines that a hub has of our interest, as bits. */
export const Lines = {
  /** Each subject with its own queue groups. */
  Normal: 1,
  /** Each subject as plain interest. */
  Cover: 2,
  /** Each subject in the hand-over's group. */
  Group: 4,
  /** The same only for the replies of requests that we have given to the hub. */
  Replies: 8,
} as const;
