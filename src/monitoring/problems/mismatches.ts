// Configurations that are valid alone, but do not fit those of the other servers. All connections are up,
// while the messages of a whole account stay in their region.

import { arePeers, regionOf } from "../../lib/region-name.ts";
import { isAccountKey } from "../../protocol/account-identity.ts";
import type { Core } from "../../server/core.ts";
import { regionStates } from "../../server/gateways/region-states.ts";
import { configuredRules } from "../../sessions/gateway/rules.ts";
import { isStandby, lacksAccount, receivedReports, type ServerReport } from "./all-regions.ts";
import type { Found } from "./kinds.ts";

export const MISMATCH_CHECKS = [accountsDiffer, rulesDiffer, accountsUnmatched];

/** A login that is refused for its account is listed as `account down`, with the same reason. */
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
  if (core.gateways === null) return;
  const { options, rulesDigest } = core.gateways;
  const own = options.identity.gateway;
  for (const { gateway, report } of receivedReports(core)) {
    if (!arePeers(own, gateway) || !report.rulesDigest || report.rulesDigest === rulesDigest) continue;
    const reason = `${own} and ${gateway} have different rules for regions, so a switchover changes what crosses`;
    return yield { kind: "rules differ", about: regionOf(own), reason };
  }
}

/** A server begins the snapshots of all its accounts before its first report, so a new connection misleads
 *  nobody. A region without the report of its active server may have any account. */
function* accountsUnmatched(core: Core): Iterable<Found> {
  if (core.gateways === null || core.leafs === null) return;
  const { rules } = core.gateways.options;
  const reports = Map.groupBy(receivedReports(core), ({ gateway }) => regionOf(gateway));
  const regions = [...regionStates(core)].map(([name, { state, gateways }]) => {
    const authors = reports.get(name) ?? [];
    const isKnown = state === "up" && !authors.every(isStandby);
    return { authors, isKnown, lists: gateways.map((each) => configuredRules(rules, each)?.accounts) };
  });
  const remotes = core.leafs.remotes.ofAccounts.filter(({ state }) => state !== "disabled");
  for (const account of new Set(remotes.map(({ options }) => options.account))) {
    const id = core.accounts.idOf(account);
    const shared = regions.filter(({ lists }) => lists.some((list) => list?.has(account) ?? true));
    const isMissing = ({ isKnown, authors, lists }: (typeof regions)[number]): boolean =>
      isKnown &&
      authors.every((author) => surelyLacks(core, author, id, account)) &&
      // A region may keep its own account of this name at home. That is a fault only if our rules name it.
      (lists.some(Boolean) || authors.every(({ report }) => !report.listsAccounts));
    if (shared.length > 0 && !core.isSystem(id) && shared.every(isMissing))
      yield { kind: "account unmatched", account, reason: "no other region has and shares this account" };
  }
}

/** In optimistic mode the snapshots come later. A box with an operator loads an account at its first use. */
function surelyLacks(core: Core, author: ServerReport, id: number, account: string): boolean {
  if (!lacksAccount(core, author, id) || !author.session!.peerInterestOnly) return false;
  return author.report.accounts > 0 || !isAccountKey(account);
}
