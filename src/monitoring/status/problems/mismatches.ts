// Finds configurations that are valid by themselves, but do not match the configurations of the other
// servers. With such a mismatch all connections are up, yet the messages of a whole account may stay in their
// region.

import { configuredRules } from "../../../access/border/rules.ts";
import { arePeers, regionOf } from "../../../lib/region-name.ts";
import { isAccountKey } from "../../../protocol/account-identity.ts";
import { SETTINGS_PARTS } from "../../../protocol/report.ts";
import { regionStates } from "../../../router/peers/region-states.ts";
import type { ServerReport } from "../../../server/region-view.ts";
import type { Core } from "../../../server/router-core.ts";
import { namesText } from "../../api/format.ts";
import { isStandby, lacksAccount, receivedReports } from "./all-regions.ts";
import type { Found } from "./kinds.ts";
import { ownName } from "./own-report.ts";

export const MISMATCH_CHECKS = [accountsDiffer, accountNamesDiffer, settingsDiffer, accountsUnmatched];

/**
 * Finds accounts whose identity differs between regions. If the mismatch makes a login fail, it is listed as
 * `account down` instead, with the same reason.
 */
function* accountsDiffer({ gateways, leafs, inspector }: Core): Iterable<Found> {
  const mismatches = [...(gateways?.identities.mismatches() ?? [])];
  if (mismatches.length === 0) return;
  const hubs = new Map(leafs!.remotes.ofAccounts.map(({ options, session }) => [options.account, session]));
  for (const { account, about, reason } of mismatches) {
    const hub = hubs.get(account);
    const name = (hub && inspector.detailsOf(hub)?.jwtName) || account;
    const hint = name === account ? "" : `; the cluster calls the account of this file "${name}"`;
    yield { kind: "account differs", account, about, reason: reason + hint };
  }
}

/** Yields one entry for each part in which the boxes of our cluster, or a pair of sidecars, disagree. All of
 *  them word it alike, and name the smallest group first. A box in lame duck mode takes no part, because it
 *  keeps its old settings for minutes during a rolling restart. */
function* settingsDiffer(core: Core): Iterable<Found> {
  const peers = receivedReports(core).filter(({ gateway }) => arePeers(ownName(core), gateway));
  const others = [...core.regions.boxReports(), ...peers];
  if (others.length === 0 || core.lame !== null) return;
  const own = { server: core.regions.reporter, report: { settings: core.digests.of(core.options) } };
  for (const about of SETTINGS_PARTS) {
    const all = [own, ...others].filter(({ report }) => report.settings?.[about] !== undefined);
    const groups = [...Map.groupBy(all, ({ report }) => report.settings![about]).values()]
      .map((same) => same.map(({ server }) => server).sort())
      .sort((one, other) => one.length - other.length || (one[0]! < other[0]! ? -1 : 1));
    const [first, ...rest] = groups.map((names) => namesText(names));
    const reason = `the ${about} of ${first} differ from those of ${rest.join(", and of ")}`;
    if (rest.length > 0) yield { kind: "settings differ", about, reason };
  }
}

/** Finds accounts that a region lacks, while it has one that we lack and whose name differs only in case. A
 *  gateway in interest-only mode names each of its accounts, even if it is a nats-server. */
function* accountNamesDiffer(core: Core): Iterable<Found> {
  if (core.operator !== null) return;
  for (const { accounts, gateway, peer, rules, report, isRegionPeer } of core.outbounds) {
    if (!peer.interestOnly || isRegionPeer) continue;
    const isNamed = (id: number): boolean => accounts.has(id) && accounts.kept.get(id)?.mode !== "Unknown";
    const lacked = [...core.ownAccounts].filter(
      (id) => !isNamed(id) && !core.isSystem(id) && !rules.out(id).isClosed,
    );
    if (lacked.length === 0) continue;
    const textOf = (id: number): string => core.accounts.text(id);
    const extra = [...accounts.keys()].filter((id) => !core.hasAccount(id) && isNamed(id)).map(textOf);
    const current = extra.filter((name) => !report?.removed.includes(name));
    yield* namesInOtherCase(lacked.map(textOf), current, regionOf(gateway));
  }
}

/** `ours` are the accounts that only we have, and `theirs` those that only the region `about` has. */
export function* namesInOtherCase(ours: string[], theirs: string[], about: string): Iterable<Found> {
  const spellings = Map.groupBy(theirs, (name) => name.toLowerCase());
  for (const account of ours) {
    const other = spellings.get(account.toLowerCase())?.[0];
    if (other === undefined) continue;
    const reason = `it is "${account}" here, but "${other}" in ${about}, so its messages do not cross`;
    yield { kind: "account name differs", account, about, reason };
  }
}

/**
 * Finds accounts that no other region has. A region shows that it has an account by starting an interest
 * snapshot for it. All snapshots start before its first report, so a new connection causes no false alarm. A
 * region whose active server has not reported is assumed to have every account.
 */
function* accountsUnmatched(core: Core): Iterable<Found> {
  if (core.gateways === null || core.leafs === null) return;
  const { rules } = core.gateways.options;
  const reports = Map.groupBy(receivedReports(core), ({ gateway }) => regionOf(gateway));
  const regions = [...regionStates(core)].map(([name, { state, gateways }]) => {
    const authors = reports.get(name) ?? [];
    const isKnown = state === "up" && !authors.every(isStandby);
    return { authors, isKnown, lists: gateways.map((each) => configuredRules(rules, each)?.accounts) };
  });
  type Region = (typeof regions)[number];
  // A region that shares only listed accounts may have an account of this name, and choose not to share it.
  // That is a fault only if our own rules for that region list the account.
  const shouldHave = ({ authors, lists }: Region): boolean =>
    lists.some(Boolean) || authors.every(({ report }) => !report.listsAccounts);
  /** The accounts that reach no region. The value is true if the regions are expected to have the account. */
  const isolated = new Map<string, boolean>();
  const remotes = core.leafs.remotes.ofAccounts.filter(({ state }) => state !== "disabled");
  for (const account of new Set(remotes.map(({ options }) => options.account))) {
    const id = core.accounts.idOf(account);
    const shared = regions.filter(({ lists }) => lists.some((list) => list?.has(account) ?? true));
    const lacks = ({ isKnown, authors }: Region): boolean =>
      isKnown && authors.every((author) => surelyLacks(core, author, id, account));
    if (!core.isSystem(id) && shared.every(lacks))
      isolated.set(account, shared.length > 0 && shared.every(shouldHave));
  }
  if (isolated.size === 0) return;
  const services = importedServices(core, isolated);
  for (const [account, isFault] of isolated) {
    const service = services.get(account);
    if (service !== undefined) {
      const reason = `it reaches no other region, so clients of account ${service.importer} there cannot call its service "${service.subject}" in this region`;
      yield { kind: "service not shared", account, about: service.subject, reason };
    } else if (isFault)
      yield { kind: "account unmatched", account, reason: "no other region has and shares this account" };
  }
}

/**
 * Maps each exporting account's local name to one of its services that another account imports. Importers in
 * `isolated`, which reach no region, are ignored. Requests to such a service can cross regions only in the
 * exporting account.
 */
function importedServices({ inspector }: Core, isolated: ReadonlyMap<string, boolean>) {
  const names = new Map(Array.from(inspector.accounts, ({ clusterName, name }) => [clusterName, name]));
  const services = new Map<string, { readonly importer: string; readonly subject: string }>();
  for (const { name: importer, details } of inspector.accounts) {
    if (details === null || isolated.has(importer)) continue;
    for (const { type, exporter, subject } of details.imports) {
      const name = names.get(exporter);
      if (type !== "service" || name === undefined) continue;
      // Choose the importer whose name sorts first, because the order of the accounts changes with each poll.
      const known = services.get(name);
      if (known === undefined || importer < known.importer) services.set(name, { importer, subject });
    }
  }
  return services;
}

/**
 * Whether the region certainly lacks the account. A missing interest snapshot proves nothing in two cases. In
 * optimistic mode, the snapshot may come later. And a server in operator mode loads an account only on first
 * use.
 */
function surelyLacks(core: Core, author: ServerReport, id: number, account: string): boolean {
  if (!lacksAccount(core, author, id) || !author.session!.peer.interestOnly) return false;
  return author.report.accounts > 0 || !isAccountKey(account);
}
