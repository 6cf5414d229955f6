// Finds configurations that are valid by themselves, but do not match the configurations of the other
// servers. With such a mismatch all connections are up, yet the messages of a whole account may stay in their
// region.

import { configuredRules } from "../../../access/border/rules.ts";
import { arePeers, regionOf } from "../../../lib/region-name.ts";
import { isAccountKey } from "../../../protocol/account-identity.ts";
import { regionStates } from "../../../router/peers/region-states.ts";
import type { ServerReport } from "../../../server/region-view.ts";
import type { Core } from "../../../server/router-core.ts";
import { isStandby, lacksAccount, receivedReports } from "./all-regions.ts";
import type { Found } from "./kinds.ts";

export const MISMATCH_CHECKS = [accountsDiffer, rulesDiffer, accountsUnmatched];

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

function* rulesDiffer(core: Core): Iterable<Found> {
  const options = core.options.gateway;
  if (options === null) return;
  const own = options.identity.gateway;
  for (const { gateway, report } of receivedReports(core)) {
    const { rulesDigest } = report;
    if (!arePeers(own, gateway) || !rulesDigest || rulesDigest === core.rulesDigest.of(options)) continue;
    const both = [own, gateway].sort().join(" and ");
    const reason = `${both} have different rules for regions, so a failover changes what crosses`;
    return yield { kind: "rules differ", about: regionOf(own), reason };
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
