// Decides which accounts each connection in a route pool carries. Decision 19 explains why boxes have pools
// too. Source: route.md §2.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { PoolSlot, RouteInfo } from "../../protocol/route-documents.ts";

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const NOTHING = new Uint8Array(0);

/** Returns the number of connections over which both servers spread their accounts, or 0 if either has no
 *  pool. A nats-server always uses its own size, so we follow it. Two boxes use the larger of their sizes. */
export function agreedPoolSize(own: number, other: Pick<RouteInfo, "poolSize" | "isIsthmus">): number {
  if (own === 0 || other.poolSize === 0) return 0;
  return other.isIsthmus ? Math.max(own, other.poolSize) : other.poolSize;
}

/** The accounts that one connection carries. */
export class PoolShare {
  constructor(
    private readonly accounts: NameTable,
    /** Accounts with a connection of their own. */
    private readonly dedicated: ReadonlySet<string>,
    /** The size of the pool, over which the accounts without a dedicated route are spread. If it is 0, there
     *  is no pool, and this connection carries all accounts. */
    public size: number,
    public slot: PoolSlot,
  ) {}

  /** Whether messages and interest of the account cross on this connection to the other server. */
  has(account: number): boolean {
    const { accounts, size, slot } = this;
    if (size === 0) return true;
    const name = accounts.text(account);
    return slot === (this.dedicated.has(name) ? name : poolIndex(accounts.bytes(account), size));
  }

  /** Returns the account's name for control lines on this connection. It is empty on a dedicated route, whose
   *  lines omit the account. */
  nameOf(account: number): Uint8Array {
    return typeof this.slot === "string" ? NOTHING : this.accounts.bytes(account);
  }

  /** Like nameOf(), with a trailing space unless the name is empty. */
  fieldOf(account: number): Uint8Array {
    const name = this.nameOf(account);
    return name.length === 0 ? name : bytesOf(`${textOf(name)} `);
  }
}

/** Returns the index of the connection that carries the account, as nats-server computes it (FNV-1a). */
function poolIndex(account: Uint8Array, size: number): number {
  let hash = FNV_OFFSET;
  for (const byte of account) hash = Math.imul(hash ^ byte, FNV_PRIME);
  return (hash >>> 0) % size;
}
