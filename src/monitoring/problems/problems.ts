// The list of problems: what this server finds wrong and cannot cure. It is computed from the present state
// each time, so an entry disappears with its cause. /healthz, the log and our report show this one list.

import { dateOf } from "../../lib/clock.ts";
import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import type { Core } from "../../server/core.ts";
import type { MonitorSource } from "../common/source.ts";
import { CLUSTER_CHECKS } from "./cluster.ts";
import { HUB_CHECKS } from "./hubs.ts";
import { type Found, REMEDIES } from "./kinds.ts";
import { LIMIT_CHECKS } from "./limits.ts";
import { LINK_CHECKS } from "./links.ts";
import { MISMATCH_CHECKS } from "./mismatches.ts";
import { processProblems } from "./process.ts";
import { QUEUE_GROUP_CHECKS } from "./queue-groups.ts";
import { THROUGHPUT_CHECKS } from "./throughput.ts";
import { TUNNEL_CHECKS } from "./tunnel.ts";

export type ProblemSource = Pick<MonitorSource, "core" | "running">;

/** A check reads state that others keep. It must be quick with 1,000 accounts, and yield a bounded number of
 *  entries for each. Those that stop messages come first. */
const CHECKS: readonly ((core: Core) => Iterable<Found>)[] = [
  ...LINK_CHECKS,
  ...TUNNEL_CHECKS,
  ...HUB_CHECKS,
  ...MISMATCH_CHECKS,
  ...THROUGHPUT_CHECKS,
  ...LIMIT_CHECKS,
  ...CLUSTER_CHECKS,
  ...QUEUE_GROUP_CHECKS,
];

export function problemsOfServer(source: ProblemSource): Problem[] {
  const ofProcess = processProblems(source.running(), dateOf(source.core.world.clock));
  return [...problemsOf(source.core), ...Array.from(ofProcess, withRemedy)];
}

export function problemsOf(core: Core): Problem[] {
  return CHECKS.flatMap((check) => Array.from(check(core), withRemedy));
}

function withRemedy(found: Found): Problem {
  return { ...found, remedy: REMEDIES[found.kind] };
}

/** Without the remote that inspects, the imports of every account are unknown. */
const OF_ALL_ACCOUNTS: ReadonlySet<string> = new Set<Found["kind"]>(["imports not read", "imports unknown"]);

export function problemsOfAccount(core: Core, name: string): Problem[] {
  return problemsOf(core).filter(({ kind, account }) =>
    account === undefined ? OF_ALL_ACCOUNTS.has(kind) : account === name,
  );
}
