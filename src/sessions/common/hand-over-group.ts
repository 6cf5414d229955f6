// What forwarding and the gateways know of a hand-over between two servers beside one cluster. It is
// described in src/server/hand-over.ts.

/** Which messages between regions and a cluster this server carries while another one takes over from it,
 *  or it from the other one. */
export interface HandOverGroup {
  /** The name of a queue group, and its id. A message that names it was given to this server. */
  readonly group: Uint8Array;
  readonly id: number;
  /** Messages of regions that do not name it were given to the other one. */
  isExclusive: boolean;
}

/** What a hand-over does with the interest of an account at a region. add, remove: all of it as that of one
 *  queue group. withdraw: remove that and all lines of our own interest. */
export type GroupChange = "add" | "remove" | "withdraw";
