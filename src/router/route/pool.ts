// Decides which accounts each connection in a route pool carries. We must support pools because of responses
// from other regions: a nats-server with a pool passes such a response to the addressed server only over a
// pooled connection. Source: route.md §2.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { PoolSlot } from "../../protocol/route-documents.ts";

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const NOTHING = new Uint8Array(0);

/** The accounts that one connection carries. */
export class PoolShare {
  constructor(
    private readonly accounts: NameTable,
    /** Accounts with a connection of their own. */
    private readonly dedicated: ReadonlySet<string>,
    /** The size of the other server's pool, over which the accounts without a dedicated route are spread. If
     *  it is 0, there is no pool, and this connection carries all accounts. */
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
