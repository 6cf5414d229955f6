// The timer that periodically sends the list of problems to other servers, the log and the history.

import type { Problem } from "../monitoring/api/shapes/servers.ts";
import type { MonitorSource } from "../monitoring/query/source.ts";
import { PROBLEM_CHECK_MILLIS, ProblemLog } from "../monitoring/status/problems/log.ts";
import { type ProblemSource, problemsOfServer } from "../monitoring/status/problems/problems.ts";
import { learnIncidents } from "../monitoring/status/problems/region-losses.ts";
import { REPORT_MILLIS, ReportSender } from "../monitoring/status/problems/report-sender.ts";

/**
 * Computing the problems is expensive with many leaf node remotes. With more remotes than this, reports are
 * sent only every PROBLEM_CHECK_MILLIS.
 */
const QUICK_REMOTES_MAX = 200;

/**
 * Starts the timer, which the caller must clear. `flush` must send the bytes that were written to
 * connections. `record` is called with the list of problems every PROBLEM_CHECK_MILLIS.
 */
export function watchProblems(
  source: ProblemSource & Pick<MonitorSource, "incidents">,
  flush: () => void,
  record: (problems: readonly Problem[]) => void,
): Timer {
  const log = new ProblemLog(source.core.world.log);
  const sender = new ReportSender(source.core, source.incidents);
  let ticks = 0;
  return setInterval(() => {
    const isChecked = ++ticks % (PROBLEM_CHECK_MILLIS / REPORT_MILLIS) === 0;
    if (!isChecked && source.core.isQuiet) return;
    learnIncidents(source.core, source.incidents);
    if (!isChecked && (source.core.leafs?.remotes.all.length ?? 0) > QUICK_REMOTES_MAX) return;
    const problems = isChecked ? problemsOfServer(source) : null;
    sender.send(() => problems ?? problemsOfServer(source), source.selfChecks?.certificateChanges);
    flush();
    if (problems === null) return;
    log.check(problems, source.core.pair?.status.role === "standby", source.core.now());
    record(problems);
  }, REPORT_MILLIS).unref();
}
