// /accstatz: connections, subscriptions and traffic of each account. Source: monitoring.md.

import { Kind } from "../../connection/session/kind.ts";
import type { Session } from "../../connection/session/session.ts";
import { AccountVolumes } from "../../router/account-volumes.ts";
import { addVolume } from "../../router/routing/receivers/targets.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Core } from "../../server/router-core.ts";
import type { AccountStat, Accstatz, DataStatsByKind } from "../api/shapes/clients.ts";
import { linkAccounts, totalsOfAccount } from "../query/account-totals.ts";
import { declared, flag, type OptionValue, texts } from "../query/options.ts";
import { head } from "../query/response.ts";
import { forEachInSlices, rowsOf, type Sliced } from "../query/slices.ts";
import type { MonitorSource } from "../query/source.ts";
import { linkedLeafs } from "./connection.ts";
import { listingOptions, pageOf, WHOLE } from "./listing.ts";

type Named = readonly [name: string, id: number, connected: Connected];

const ORDERS = {
  name: ([name]: Named) => name,
  conns: ([, , { clients, leafs }]: Named) => clients + leafs,
  subs: ([, , { subscriptions }]: Named) => subscriptions,
} as const;

export const ACCSTATZ_OPTIONS = declared(
  {
    /** Includes accounts without connections. */
    unused: flag("unused", "include_unused"),
    /** An empty list selects all accounts. */
    accounts: texts("accounts"),
    listing: listingOptions(ORDERS),
  },
  "AccountStatz",
);

type AccstatzOptions = OptionValue<typeof ACCSTATZ_OPTIONS>;

export function* accstatz(
  source: MonitorSource,
  { unused = false, accounts = [], listing = WHOLE }: Partial<AccstatzOptions>,
): Sliced<Accstatz> {
  const { core } = source;
  const wanted = new Set(accounts);
  const { named, traffic } = yield* core.isTunnel ? tunneledAccounts(core) : ownAccounts(core, unused);
  const used = named.filter(([name]) => wanted.size === 0 || wanted.has(name));
  const { items, total, hasTotal } = yield* pageOf(used, listing, ORDERS, ([name]) => [name]);
  const account_statz = yield* rowsOf(items, ([name, id, { clients, leafs, subscriptions }]) => ({
    acc: name,
    name,
    conns: clients,
    leafnodes: leafs,
    total_conns: clients + leafs,
    num_subscriptions: subscriptions,
    ...trafficFields(traffic, id),
  }));
  return { ...head(source), account_statz, ...(hasTotal ? { total } : {}) };
}

interface Accounts {
  readonly named: readonly Named[];
  /** The traffic of each account, keyed by the ids in `named`. */
  readonly traffic: AccountVolumes;
}

function* ownAccounts(core: Core, unused: boolean): Sliced<Accounts> {
  const connected = yield* connectedByAccount(core);
  const traffic = yield* trafficByAccount(core);
  const named = [...connected]
    .filter(([, { clients, leafs }]) => unused || clients + leafs > 0)
    .map(([id, counts]): Named => [core.accounts.text(id), id, counts]);
  return { named, traffic };
}

/**
 * The accounts seen on a tunnel's connections. Their ids are released when those connections close, so this
 * function numbers the accounts itself.
 */
function* tunneledAccounts(core: AnyCore): Sliced<Accounts> {
  const byName = new Map<string, Named>();
  const traffic = new AccountVolumes();
  yield* forEachInSlices(yield* linkAccounts(core, core.regions.connections), (each) => {
    const { account, direction } = each;
    const named = byName.get(account) ?? [account, byName.size, { clients: 0, leafs: 0, subscriptions: 0 }];
    byName.set(account, named);
    const { messages, bytes } = totalsOfAccount(core, each).totals;
    addVolume(traffic.of(named[1]).gateways[direction === "outbound" ? "sent" : "received"], messages, bytes);
  });
  return { named: [...byName.values()], traffic };
}

interface Connected {
  clients: number;
  leafs: number;
  subscriptions: number;
}

/** Current connections and subscriptions of the accounts of this server. */
function* connectedByAccount(core: Core): Sliced<ReadonlyMap<number, Connected>> {
  const connected = new Map<number, Connected>();
  for (const id of core.users.own) connected.set(id, { clients: 0, leafs: 0, subscriptions: 0 });
  yield* forEachInSlices(core.clients.all, ({ account, subscriptions }) => {
    const own = connected.get(account);
    if (own === undefined) return;
    own.clients++;
    own.subscriptions += subscriptions.size;
  });
  yield* forEachInSlices(linkedLeafs(core), ({ account, rows }) => {
    const own = connected.get(account);
    if (own === undefined) return;
    own.leafs++;
    own.subscriptions += rows.count;
  });
  return connected;
}

/**
 * Returns each account's traffic on open and closed connections. Before the first yield, it copies the totals
 * of the closed connections and lists the open ones, so that a connection that closes later is counted
 * exactly once. Gateway connections are added at once, because they clear their per-account counts when they
 * close.
 */
function* trafficByAccount(core: Core): Sliced<AccountVolumes> {
  core.forwarder.flushCounters();
  const volumes = core.past.volumes.copy();
  const others: Session[] = [];
  for (const session of core.sessions.values()) {
    if (session.kind === Kind.Client || session.kind === Kind.Leaf) others.push(session);
    else volumes.add(session);
  }
  yield* forEachInSlices(others, (session) => volumes.add(session));
  return volumes;
}

function trafficFields(
  volumes: AccountVolumes,
  account: number,
): Pick<AccountStat, "sent" | "received" | "slow_consumers"> {
  const { gateways, routes, leafs, slowConsumers } = volumes.of(account);
  const stats = (way: "sent" | "received"): DataStatsByKind => ({
    ...volumes.sum(account, way),
    gateways: gateways[way],
    routes: routes[way],
    leafs: leafs[way],
  });
  return { sent: stats("sent"), received: stats("received"), slow_consumers: slowConsumers };
}
