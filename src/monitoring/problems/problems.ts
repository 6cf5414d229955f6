// The list of problems: what this server finds wrong and cannot cure. It is computed from the present state
// each time, so an entry disappears with its cause. /healthz, the metrics and the log show this one list.

import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import type { Core } from "../../server/core.ts";
import { CLUSTER_CHECKS } from "./cluster.ts";
import { HUB_CHECKS } from "./hubs.ts";
import { type Found, REMEDIES } from "./kinds.ts";
import { LIMIT_CHECKS } from "./limits.ts";
import { LINK_CHECKS } from "./links.ts";
import { THROUGHPUT_CHECKS } from "./throughput.ts";

/** A check reads state that others keep. It must be quick with 1,000 accounts, and yield a bounded number of
 *  entries for each. Those that stop messages come first. */
const CHECKS: readonly ((core: Core) => Iterable<Found>)[] = [
  ...LINK_CHECKS,
  ...HUB_CHECKS,
  ...THROUGHPUT_CHECKS,
  ...LIMIT_CHECKS,
  ...CLUSTER_CHECKS,
];

export function problemsOf(core: Core): Problem[] {
  const found = CHECKS.flatMap((check) => [...check(core)]);
  return found.map((each) => ({ ...each, remedy: REMEDIES[each.kind] }));
}

/** Without the remote that inspects, the imports of every account are unknown. */
export function problemsOfAccount(core: Core, name: string): Problem[] {
  return problemsOf(core).filter(
    ({ kind, account }) => (account ?? (kind === "imports unknown" && name)) === name,
  );
}
