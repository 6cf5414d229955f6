// The timer that brings the list of problems to other servers, to the log and to the history.

import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import { PROBLEM_CHECK_MILLIS, ProblemLog } from "./log.ts";
import { type ProblemSource, problemsOfServer } from "./problems.ts";
import { REPORT_MILLIS, ReportSender, reportField } from "./report-sender.ts";

/** The list looks at each remote many times. With more remotes, reports go out only when the log checks. */
const QUICK_REMOTES_MAX = 200;

/** `flush` must send what was written to connections. `record` gets the list whenever the log does. The
 *  caller clears the timer. */
export function watchProblems(
  source: ProblemSource,
  flush: () => void,
  record: (problems: readonly Problem[]) => void,
): Timer {
  const log = new ProblemLog(source.core.world.log);
  const sender = new ReportSender(source.core);
  const { tunnel } = source.core;
  if (tunnel !== null) tunnel.censusFields = () => reportField(source.core, problemsOfServer(source));
  let ticks = 0;
  return setInterval(() => {
    const isChecked = ++ticks % (PROBLEM_CHECK_MILLIS / REPORT_MILLIS) === 0;
    if (!isChecked && (source.core.leafs?.remotes.all.length ?? 0) > QUICK_REMOTES_MAX) return;
    const problems = isChecked ? problemsOfServer(source) : null;
    sender.send(() => problems ?? problemsOfServer(source));
    flush();
    if (problems === null) return;
    log.check(problems);
    record(problems);
  }, REPORT_MILLIS).unref();
}
