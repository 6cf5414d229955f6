// Lists the accounts on the links to other regions, and adds up each account's counts over the open and
// closed connections.

import type { AnyCore } from "../../server/any-core.ts";
import type {
  Direction,
  GatewayAccount,
  RegionConnection,
} from "../../server/statistics/region-connection.ts";
import {
  type AccountTotals,
  accountKey,
  addAccount,
  copyOf,
  emptyAccountTotals,
  gatewayKey,
  partsOfAccountKey,
} from "../../server/statistics/totals.ts";
import { forEachInSlices, type Sliced } from "./slices.ts";

/**
 * An account on one direction of a gateway link, with the connections that were open when the account was
 * listed.
 */
export interface LinkAccount {
  readonly gateway: string;
  readonly direction: Direction;
  readonly account: string;
  readonly connections: readonly RegionConnection[];
}

/** Returns the accounts of these open connections, and of all closed ones. */
export function* linkAccounts(core: AnyCore, open: readonly RegionConnection[]): Sliced<LinkAccount[]> {
  const byLink = Map.groupBy(open, ({ gateway, direction }) => gatewayKey(gateway, direction));
  const found = new Map<string, LinkAccount>();
  const add = ({ gateway, direction, account }: Omit<LinkAccount, "connections">): void => {
    const connections = byLink.get(gatewayKey(gateway, direction)) ?? [];
    found.set(accountKey(gateway, direction, account), { gateway, direction, account, connections });
  };
  for (const { gateway, direction, accounts } of open)
    yield* forEachInSlices(accounts.keys(), (id) =>
      add({ gateway, direction, account: core.accounts.text(id) }),
    );
  // Read the closed connections last, to include the accounts of a connection that closed during the loop
  // above.
  yield* forEachInSlices(core.past.accounts.keys(), (key) => add(partsOfAccountKey(key)));
  return [...found.values()];
}

/**
 * Sums an account's counts without yielding, so that no total decreases if a connection closes between two
 * slices. `states` has the account's state on each connection that is still open.
 */
export function totalsOfAccount(
  core: AnyCore,
  { gateway, direction, account, connections }: LinkAccount,
): { totals: AccountTotals; states: GatewayAccount[] } {
  const before = core.past.accounts.get(accountKey(gateway, direction, account));
  const totals = before === undefined ? emptyAccountTotals() : copyOf(before);
  const id = core.accounts.idOf(account);
  // idOf() returns 0 for an unknown name. A tunnel also uses id 0 for the account "", whose counts must not
  // be attributed to an unknown account.
  const open = id === 0 && account !== "" ? [] : core.regions.stillCounted(connections);
  const states = open.flatMap(({ accounts }) => accounts.get(id) ?? []);
  for (const state of states) addAccount(totals, state);
  return { totals, states };
}
