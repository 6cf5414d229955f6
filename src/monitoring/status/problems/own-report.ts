// Builds this server's status report. The full report goes to this server's monitoring, to its own region,
// and to regions for which we have no rules. A region for which we have rules gets only what those rules
// allow it to know. Decision 42 has the reasons.

import { configuredRules, type RemoteRuleOptions } from "../../../access/border/rules.ts";
import type { GatewayOptions } from "../../../connection/gateway/options.ts";
import { isOwnRegion, regionOf } from "../../../lib/region-name.ts";
import { type ProblemGroup, type Report, readGroup } from "../../../protocol/report.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import type { Found } from "./kinds.ts";
import { isAccountUp } from "./links.ts";
import { isNoticeKind } from "./severity.ts";

/** Problems that are left out while all accounts are down, because they only follow from that outage. */
const EFFECTS_OF_LOST_CLUSTER: ReadonlySet<string> = new Set<Found["kind"]>([
  "no active server",
  "no standby",
  "imports unknown",
]);

/** Problems that describe a gap in our own protection. Even the kind would tell a region that our rules
 *  restrict where or when to attack. */
const PROTECTION_GAPS: ReadonlySet<string> = new Set<Found["kind"]>([
  "import bypasses rules",
  // Nothing would notice an import that bypasses the rules.
  "imports not read",
  "imports unknown",
  // Some server may still apply older, wider rules.
  "settings differ",
  "reload failed",
  "file unusable",
  "file not reloaded",
  "restart pending",
  // Messages have a path on which our rules do not apply.
  "bypass",
  "system account unknown",
  "gateways beside sidecars",
  "cluster has gateways",
]);

/** Problems that cover the edge servers of all accounts. An edge server chooses its own name, so we cannot
 *  use that name to decide which regions may see the problem. */
const OF_EDGES: ReadonlySet<string> = new Set<Found["kind"]>([
  "edge missing",
  "edge refused",
  "edge unstable",
  "unknown edge refused",
]);

/** The gateway name of this server, or its server name if it has no gateways. */
export function ownName(core: AnyCore): string {
  return core.regions.options?.identity.gateway ?? core.options.client.serverName;
}

/** Returns the report for the gateway named `reader`; without `reader`, the full report for our own use. */
export function ownReport(core: AnyCore, problems: readonly Problem[], reader?: string): Report {
  const { pair, leafs } = core;
  const rules = reader === undefined ? null : rulesOfReader(core.regions.options!, reader);
  const isShared = (account: string): boolean => rules?.accounts?.has(account) ?? true;
  const remotes = (leafs?.remotes.ofAccounts ?? []).filter(
    ({ state, options }) => state !== "disabled" && isShared(options.account),
  );
  const status = pair?.status;
  const isActive = core.nameConflict === null;
  const servers = [ownName(core), reader ?? "", ...(status?.servers.map(({ name }) => name) ?? [])];
  const known = new Set([...servers, ...servers.map(regionOf)]);
  const visible = rules === null ? problems : problems.flatMap((each) => redacted(each, isShared, known));
  const accounts = new Set(remotes.map(({ options }) => options.account)).size;
  const accountsUp = new Set(remotes.filter(isAccountUp).map(({ options }) => options.account)).size;
  const isClusterLost = accounts > 0 && accountsUp === 0;
  const causes = visible.filter(({ kind }) => !(isClusterLost && EFFECTS_OF_LOST_CLUSTER.has(kind)));
  return {
    active: status?.active ?? (isActive ? ownName(core) : ""),
    standbys: status?.standbys ?? 0,
    accounts,
    accountsUp,
    removed: [],
    ...(rules?.accounts ? { listsAccounts: true } : {}),
    problems: groupsOf(causes).sort(noticesLast),
  };
}

/** Sorts notices last, so that they are dropped first when a long report is truncated. */
function noticesLast(a: ProblemGroup, b: ProblemGroup): number {
  return Number(isNoticeKind(a.kind)) - Number(isNoticeKind(b.kind));
}

/** Returns our rules for the region of `reader`, which limit what it may know; null if it may know
 *  everything. */
export function rulesOfReader({ rules, identity }: GatewayOptions, reader: string): RemoteRuleOptions | null {
  return isOwnRegion(identity.gateway, reader) ? null : configuredRules(rules, reader);
}

/**
 * Reduces a problem to what we may tell a region that our rules restrict. All free text is removed, so that a
 * new check cannot leak anything, and PROTECTION_GAPS and OF_EDGES are left out. A problem of an account is
 * kept only if the account is shared. Any other problem is left out if it names something that is not in
 * `known`: our region, the reader's region and their servers.
 */
function redacted(
  { kind, code = "", since = "", account, about = "" }: Problem,
  isShared: (account: string) => boolean,
  known: ReadonlySet<string>,
): Problem[] {
  if (PROTECTION_GAPS.has(kind) || OF_EDGES.has(kind)) return [];
  const facts = { kind, code, since, reason: "", remedy: "" };
  if (account !== undefined) return isShared(account) ? [{ ...facts, account }] : [];
  return about === "" || known.has(about) ? [{ ...facts, about }] : [];
}

/** Returns the key by which problems are grouped into one entry of a report. */
export function keyOfGroup(kind: string, code: string, about: string, hasAccounts: boolean): string {
  return hasAccounts ? `${kind}\n${code}\n` : `${kind}\n${about}`;
}

function groupsOf(problems: readonly Problem[]): ProblemGroup[] {
  const groups = Map.groupBy(problems, ({ kind, code = "", about = "", account }) =>
    keyOfGroup(kind, code, about, account !== undefined),
  );
  return [...groups.values()].map((all) => {
    const accounts = [...new Set(all.flatMap(({ account }) => account ?? []))].sort();
    const first = all.find(({ account }) => account === accounts[0]);
    return readGroup({ ...first, accounts, count: accounts.length });
  });
}
