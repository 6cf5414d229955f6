// Runs all checks and lists the problems that this server cannot fix by itself. The list is computed from the
// current state each time, so an entry disappears with its cause. It is shown in /healthz, in the log and in
// our status report.

import type { Running } from "../../../config/running.ts";
import { dateOf } from "../../../lib/clock.ts";
import type { Lasting } from "../../../lib/lasting.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Core } from "../../../server/router-core.ts";
import type { TunnelCore } from "../../../server/tunnel-core.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import { CLUSTER_CHECKS } from "./cluster.ts";
import { withUnstableLinks } from "./health.ts";
import { HUB_CHECKS } from "./hubs.ts";
import { JETSTREAM_CHECKS } from "./jetstream.ts";
import { type Found, remedyOf } from "./kinds.ts";
import { LIMIT_CHECKS } from "./limits.ts";
import { LINK_CHECKS } from "./links.ts";
import { MISMATCH_CHECKS } from "./mismatches.ts";
import { PAIR_CHECKS } from "./pairs.ts";
import { processProblems, type SelfCheckResults, selfCheckProblems } from "./process.ts";
import { QUEUE_GROUP_CHECKS } from "./queue-groups.ts";
import { slowRoundTrips } from "./round-trips.ts";
import { clusterServers, SERVER_CHECKS } from "./servers.ts";
import { isNoticeKind } from "./severity.ts";
import { CAPACITY_CHECKS, THROUGHPUT_CHECKS } from "./throughput.ts";
import { TUNNEL_CHECKS } from "./tunnel.ts";

export interface ProblemSource {
  readonly core: AnyCore;
  running(): Running;
  /** Tracks how long each entry of /statusz has existed across the periodic checks. Absent if there are no
   *  such checks; every entry then counts as new. */
  readonly lasting?: Lasting;
  readonly selfChecks?: SelfCheckResults;
}

/** A check only reads state that other parts of the server keep. It must be quick with 1,000 accounts, and
 *  yield a bounded number of entries per account. A cause is checked before its symptoms. */
type Check<Of> = (core: Of) => Iterable<Found>;

/** The checks that apply to both routers and tunnels. */
const SHARED: readonly Check<AnyCore>[] = [...CAPACITY_CHECKS, ...LIMIT_CHECKS];
const OF_TUNNEL: readonly Check<TunnelCore>[] = [...TUNNEL_CHECKS, ...SHARED];
const OF_ROUTER: readonly Check<Core>[] = [
  clusterServers,
  ...LINK_CHECKS,
  ...HUB_CHECKS,
  ...SERVER_CHECKS,
  ...MISMATCH_CHECKS,
  ...JETSTREAM_CHECKS,
  ...PAIR_CHECKS,
  ...THROUGHPUT_CHECKS,
  slowRoundTrips,
  ...SHARED,
  ...CLUSTER_CHECKS,
  ...QUEUE_GROUP_CHECKS,
];

export function problemsOfServer(source: ProblemSource): Problem[] {
  const ofProcess = processProblems(source.running(), dateOf(source.core.environment.clock));
  const ofChecks = source.selfChecks === undefined ? [] : selfCheckProblems(source.selfChecks, source);
  const all = [...problemsOf(source.core), ...[...ofProcess, ...ofChecks].map(withRemedy)];
  // An edge server does not say why it refuses our certificate, so a problem of the certificate comes first.
  const rank = ({ kind, code }: Problem) =>
    Number(kind === "edge refused" && code === "TLS Handshake Failure");
  return all.sort((a, b) => rank(a) - rank(b));
}

export function problemsOf(core: AnyCore): Problem[] {
  // A server that is stopping has closed its connections on purpose. Its peers report it if it stays away.
  if (core.isStopped) return [];
  const found = core.isTunnel ? OF_TUNNEL.map((check) => check(core)) : OF_ROUTER.map((check) => check(core));
  return withUnstableLinks(
    core,
    found.flatMap((each) => [...each]),
  ).map(withRemedy);
}

function withRemedy(found: Found): Problem {
  return {
    ...found,
    remedy: remedyOf(found.kind, found.code, found.reason),
    ...(isNoticeKind(found.kind) ? { notice: true } : {}),
  };
}

/**
 * The kinds of problems that affect all accounts: without an `inspect` remote, no account's imports are
 * known.
 */
const OF_ALL_ACCOUNTS: ReadonlySet<string> = new Set<Found["kind"]>(["imports not read", "imports unknown"]);

export function problemsOfAccount(core: AnyCore, name: string): Problem[] {
  return problemsOf(core).filter(({ kind, account }) =>
    account === undefined ? OF_ALL_ACCOUNTS.has(kind) : account === name,
  );
}
