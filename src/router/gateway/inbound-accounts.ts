// The accounts of an inbound connection, by id. Their ids stay reserved until the connection is closed.
// Otherwise a removed account's id could be reused for another account, which would get the wrong rules.

import type { NameTable } from "../../lib/intern.ts";
import type { InboundAccount } from "./inbound-account.ts";

export class InboundAccounts extends Map<number, InboundAccount> {
  /** The last account that was used: the next message is probably for the same one. */
  #recent = 0;
  #recentState: InboundAccount | null = null;

  /** `make` returns the initial state of an account. */
  constructor(
    private readonly names: Pick<NameTable, "hold" | "release">,
    private readonly make: (account: number) => InboundAccount,
  ) {
    super();
  }

  /** @hot Returns an account's state, and creates it on first use. */
  state(account: number): InboundAccount {
    if (account === this.#recent && this.#recentState !== null) return this.#recentState;
    let state = this.get(account);
    if (state === undefined) {
      state = this.make(account);
      this.set(account, state);
      this.names.hold(account);
    }
    this.#recent = account;
    this.#recentState = state;
    return state;
  }

  /** Removes all accounts. Call it after the connection has closed and its counts were added to the
   *  totals. */
  override clear(): void {
    for (const account of this.keys()) this.names.release(account);
    super.clear();
    this.#recentState = null;
  }
}
