// /accountz: the list of accounts, and details of one account. Source: monitoring.md.

import type { Core } from "../../server/router-core.ts";
import type { AccountDetail, Accountz } from "../api/shapes/clients.ts";
import { declared, type OptionValue, text } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import { head } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { RouterSource } from "../query/source.ts";
import { accountFields, nameTag } from "./account-jwt.ts";
import { listingOptions, pageOf } from "./listing.ts";
import { countSubscriptions, sublistStats } from "./subsz.ts";

const ORDERS = { name: (name: string) => name };

export const ACCOUNTZ_OPTIONS = declared(
  {
    /** "" lists all accounts. */
    account: text("acc", "account"),
    listing: listingOptions(ORDERS),
  },
  "Accountz",
);

type AccountzOptions = OptionValue<typeof ACCOUNTZ_OPTIONS>;

export function* accountz(source: RouterSource, { account, listing }: AccountzOptions): Sliced<Accountz> {
  const { core } = source;
  const system = core.accounts.text(core.users.system);
  const fields = { ...head(source), system_account: system };
  if (account === "") {
    const names = [...core.users.own].map((id) => core.accounts.text(id));
    const { items, total, hasTotal } = yield* pageOf(names, listing, ORDERS, (name) => [name]);
    return { ...fields, accounts: items, ...(hasTotal ? { total } : {}) };
  }
  return { ...fields, account_detail: accountDetail(core, account) };
}

/** Throws QueryError for an unknown account. */
export function accountDetail(core: Core, account: string): AccountDetail {
  const id = core.accounts.idOf(account);
  if (!core.hasAccount(id)) throw new QueryError(`Account ${account} does not exist`);
  let clients = 0;
  for (const client of core.clients.all) if (client.account === id) clients++;
  const subscriptions = countSubscriptions(core, account);
  return {
    account_name: account,
    ...(id === core.users.system ? { is_system: true } : {}),
    expired: false,
    complete: true,
    jetstream_enabled: false,
    leafnode_connections: core.leafsOf(id).size,
    client_connections: clients,
    subscriptions,
    name_tag: nameTag(core, account),
    ...accountFields(core, account),
    sublist_stats: sublistStats(subscriptions),
  };
}
