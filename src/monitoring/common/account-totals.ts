// The accounts on the links to other regions, each summed over the open and the closed connections.

import type { Core } from "../../server/core.ts";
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
import { stillCounted } from "../../status/region-links.ts";
import { forEachInSlices, type Sliced } from "./slices.ts";

/** An account of a gateway in one direction, and the connections that were open when it was found. */
export interface LinkAccount {
  readonly gateway: string;
  readonly direction: Direction;
  readonly account: string;
  readonly connections: readonly RegionConnection[];
}

/** Returns the accounts of these open connections, and of all closed ones. */
export function* linkAccounts(core: Core, open: readonly RegionConnection[]): Sliced<LinkAccount[]> {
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
  // Last, so that it has the accounts of a connection that has closed meanwhile.
  yield* forEachInSlices(core.past.accounts.keys(), (key) => add(partsOfAccountKey(key)));
  return [...found.values()];
}

/** Adds up in one step, so that no count decreases if a connection closes between two slices. `states`: the
 *  account on the connections that are still open. */
export function totalsOfAccount(
  core: Core,
  { gateway, direction, account, connections }: LinkAccount,
): { totals: AccountTotals; states: GatewayAccount[] } {
  const before = core.past.accounts.get(accountKey(gateway, direction, account));
  const totals = before === undefined ? emptyAccountTotals() : copyOf(before);
  const id = core.accounts.idOf(account);
  // A tunnel counts the accounts that have no name under the id 0.
  const open = id === 0 && account !== "" ? [] : stillCounted(core, connections);
  const states = open.flatMap(({ accounts }) => accounts.get(id) ?? []);
  for (const state of states) addAccount(totals, state);
  return { totals, states };
}
