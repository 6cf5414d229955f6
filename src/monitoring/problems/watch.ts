// The timer that brings the list of problems to other servers and to the log.

import { PROBLEM_CHECK_MILLIS, ProblemLog } from "./log.ts";
import { type ProblemSource, problemsOfServer } from "./problems.ts";
import { REPORT_MILLIS, ReportSender } from "./report-sender.ts";

/** `flush` must send what was written to connections. The caller clears the timer. */
export function watchProblems(source: ProblemSource, flush: () => void): Timer {
  const log = new ProblemLog(source.core.world.log);
  const sender = new ReportSender(source.core);
  let ticks = 0;
  return setInterval(() => {
    if (++ticks % (PROBLEM_CHECK_MILLIS / REPORT_MILLIS) === 0) log.check(problemsOfServer(source));
    sender.send(() => problemsOfServer(source));
    flush();
  }, REPORT_MILLIS).unref();
}
