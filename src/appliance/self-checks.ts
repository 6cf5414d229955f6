// Runs the periodic checks with which a server finds its own problems. They cover its state, its files on
// disk, and its next logins.

import type { Change } from "../config/plan.ts";
import type { Loaded } from "../config/read/read.ts";
import type { Driver } from "../connection/net/driver.ts";
import type { Problem } from "../monitoring/api/shapes/servers.ts";
import type { History } from "../monitoring/history/history.ts";
import type { MonitorSource } from "../monitoring/query/source.ts";
import { TimeBudget } from "../monitoring/query/time-budget.ts";
import { ProblemLosses } from "../monitoring/status/incidents/problem-losses.ts";
import { LoginProbes, type RefusedLogin } from "../monitoring/status/login-probes.ts";
import { PROBLEM_CHECK_MILLIS, ProblemLog } from "../monitoring/status/problems/log.ts";
import { type ProblemSource, problemsOfServer } from "../monitoring/status/problems/problems.ts";
import type { SelfCheckResults } from "../monitoring/status/problems/process.ts";
import { learnIncidents } from "../monitoring/status/problems/region-losses.ts";
import { REPORT_MILLIS, ReportSender } from "../monitoring/status/problems/report-sender.ts";
import { type Load, publicError } from "./control.ts";
import { FileCheck } from "./file-check.ts";
import { probeTargets } from "./probe-targets.ts";
import type { CertificateWatch } from "./secrets/certificate-watch.ts";
import type { TlsContexts } from "./secrets/tls-contexts.ts";
import { CHECK_MILLIS } from "./secrets/watched-files.ts";

/**
 * With more leaf node remotes or edge servers than this, the server sends its list of problems only every
 * PROBLEM_CHECK_MILLIS, because the list is then expensive to compute.
 */
const QUICK_LINKS_MAX = 200;

/** The parts of the server that a reload replaces. */
interface InUse {
  readonly loaded: Loaded;
  readonly tls: TlsContexts;
  readonly certificates: CertificateWatch;
}

export class SelfChecks implements SelfCheckResults {
  certificateChanges = 0;
  readonly #files: FileCheck;
  #logins: LoginProbes | null = null;
  /** The texts of all certificates and CAs in use, at the last check. */
  #certificates: ReadonlySet<string | null>;
  #timers: Timer[] = [];

  /** `load` reads `file`, which is null if the server has none. */
  constructor(
    private readonly inUse: () => InUse,
    private readonly driver: Driver,
    load: Load,
    file: string | null,
  ) {
    this.#files = new FileCheck(load, file);
    this.#certificates = certificatesOf(inUse().tls);
  }

  start(source: MonitorSource, history: History): void {
    const { core } = source;
    const losses = new ProblemLosses(source.incidents, core.environment.clock);
    const slices = new TimeBudget();
    const targets = () => probeTargets(core, this.driver, this.inUse().loaded.configuration);
    this.#logins = new LoginProbes(targets, core.now());
    const problems = watchProblems(
      source,
      () => this.driver.planTurn(),
      (found) => {
        losses.check(core.pair?.isForwarding === false ? [] : found, core.now());
        slices.run(() => history.sample(found));
      },
    );
    this.#timers = [problems, setInterval(() => this.#check(), CHECK_MILLIS).unref()];
    this.#check();
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  get unusableFiles(): string[] {
    const { loaded, certificates } = this.inUse();
    const refusal = loaded.refusals && publicError({ diagnostics: loaded.refusals });
    return [this.#files.resultFor(loaded).error ?? [], refusal ?? [], certificates.refusals].flat();
  }

  get pendingChanges(): readonly Change[] {
    return this.#files.resultFor(this.inUse().loaded).changes;
  }

  get waitingKeys(): readonly string[] {
    return this.inUse().loaded.waitingKeys ?? [];
  }

  get refusedLogins(): RefusedLogin[] {
    return this.#logins?.refused ?? [];
  }

  #check(): void {
    const { loaded, tls } = this.inUse();
    const now = this.driver.clock.now();
    const certificates = certificatesOf(tls);
    if (certificates.symmetricDifference(this.#certificates).size > 0) this.certificateChanges++;
    this.#certificates = certificates;
    void this.#files.check(loaded, now);
    void this.#logins!.check(this.certificateChanges, now);
  }
}

function certificatesOf({ uses }: TlsContexts): Set<string | null> {
  return new Set(uses.flatMap(({ context: { files } }) => [files.cert, files.ca]));
}

/** Starts the timer that sends the list of problems to other servers and to the log. The caller must clear
 *  it. `flush` must send the output that was written to connections. `record` is called with the list every
 *  PROBLEM_CHECK_MILLIS. */
function watchProblems(
  source: ProblemSource & Pick<MonitorSource, "incidents">,
  flush: () => void,
  record: (problems: readonly Problem[]) => void,
): Timer {
  const log = new ProblemLog(source.core.environment.log, source.core.pair !== null);
  const sender = new ReportSender(source.core, source.incidents);
  let ticks = 0;
  return setInterval(() => {
    const isChecked = ++ticks % (PROBLEM_CHECK_MILLIS / REPORT_MILLIS) === 0;
    if (!isChecked && source.core.isQuiet) return;
    learnIncidents(source.core, source.incidents);
    const { leafs } = source.core;
    if (!isChecked && Math.max(leafs?.remotes.all.length ?? 0, leafs?.all.size ?? 0) > QUICK_LINKS_MAX)
      return;
    const problems = isChecked ? problemsOfServer(source) : null;
    sender.send(() => problems ?? problemsOfServer(source), source.selfChecks?.certificateChanges);
    flush();
    if (problems === null) return;
    log.check(problems, source.core.pair?.status.role === "standby", source.core.now());
    record(problems);
  }, REPORT_MILLIS).unref();
}
