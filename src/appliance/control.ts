// Operations on the running server that signals, the admin socket and $SYS requests share. A reload is
// applied completely or not at all, and its result is logged.

import type { LoadRequest } from "../config/load-worker.ts";
import { type AppliedPlan, type Change, newWarnings, planLine, yieldLine } from "../config/plan.ts";
import type { Loaded } from "../config/read/read.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { History } from "../monitoring/history/history.ts";
import { TimeBudget } from "../monitoring/query/time-budget.ts";
import { trafficOf } from "../monitoring/status/traffic/report.ts";
import { changesRules, ruleTrialOf } from "../monitoring/status/traffic/rule-trial.ts";
import type { SuperClusterMonitor } from "../monitoring/super-cluster/super-cluster.ts";
import type { AnyCore } from "../server/any-core.ts";
import type { LocalServerInfo } from "../tunnel/base/core.ts";
import type { LastGood } from "./last-good.ts";
import type { Predecessors } from "./predecessors.ts";
import { SecretWatch } from "./secrets/secret-watch.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * Loads the configuration. It reads the file again, unless `instead` has a `text` to parse or the `texts` of
 * an earlier load. Rejects with ConfigurationError if the configuration is invalid, or with an Error if it
 * cannot be read.
 */
export type Load = (instead: Pick<LoadRequest, "text" | "texts">) => Promise<Loaded>;

/** What a reload reads. "secrets" reads only the files that contain secrets, which include a tunnel's
 *  nats.conf. */
type Reloaded = "file" | "secrets";

/**
 * The result of a reload: its changes, or the errors of an invalid configuration, or why a valid
 * configuration cannot be applied to the running server.
 */
type ReloadResult = AppliedPlan | { readonly diagnostics: readonly Diagnostic[] } | { readonly why: string };

/** What these operations need of the server. */
interface Controlled {
  readonly log: Log;
  /** null before the start. */
  readonly core: AnyCore | null;
  /** Throws an Error if the server is shutting down. */
  requireRunning(): void;
  /** Applies a configuration completely or not at all. Throws an Error with the reason. */
  reload(next: Loaded): Promise<AppliedPlan>;
  planOf(next: Loaded): readonly Change[];
  lameDuck(): void;
  /** False if there is no log file. Throws the system's error. */
  reopenLog(): boolean;
}

/**
 * Delays between retries of a reload that a changed password file triggered. There are only a few retries,
 * because each failure is logged, and some failures need the operator's action.
 */
const RETRY_MILLIS: readonly Millis[] = [2_000, 10_000, 60_000, 600_000];

export class Control {
  /** Records the result of each reload; null before the start. */
  history: History | null = null;
  /** It is null in a router. */
  superCluster: SuperClusterMonitor | null = null;
  /** These three are null unless this is a tunnel on its nats-server's host. */
  snapshot: Snapshot | null = null;
  lastGood: LastGood | null = null;
  predecessors: Predecessors | null = null;
  /**
   * Which kinds of reload have failed. `file` is true if the last reload of the configuration file failed.
   * `secrets` is true if secrets were reloaded since then, and the last such reload failed.
   */
  readonly #failed = { file: false, secrets: false };
  /** The texts of the files from which the configuration in use was loaded. */
  #texts: Loaded["texts"] = new Map();
  #warnings: Loaded["warnings"] = [];
  #lastLoad: Promise<unknown> = Promise.resolve();
  #lastReload: Promise<unknown> = Promise.resolve();
  /** The queued reload that has not started yet, if any. */
  #nextReload: Promise<ReloadResult> | null = null;
  readonly #trials = new TimeBudget();
  readonly #secrets = new SecretWatch((files) => {
    this.server.log.info(`A file with a password or token has changed: ${files.join(", ")}`);
    void this.reloadSecrets();
  });

  constructor(
    private readonly server: Controlled,
    private readonly load: Load,
  ) {}

  /** Whether a reload has failed, so that the configuration or a secret in use is older than its file. */
  get reloadFailed(): boolean {
    return this.#failed.file || this.#failed.secrets;
  }

  /**
   * Watches the password and token files of the configuration in use. `before`: the result of
   * `SecretWatch.states()` from before the load.
   */
  watchSecrets(loaded: Loaded, before?: ReadonlyMap<string, string>): void {
    const { secretFiles, texts, warnings } = loaded;
    this.snapshot?.applied(loaded, this.server.log);
    this.lastGood?.applied(loaded, this.server.log);
    this.#texts = texts;
    this.#warnings = warnings;
    this.#secrets.watch(secretFiles, before);
  }

  /**
   * Reloads only the secrets. The configuration file is not read again, because it may contain an unfinished
   * edit. Retries after a failure, because a certificate may have been replaced before its key.
   */
  async reloadSecrets(): Promise<void> {
    await this.#queueReload("secrets");
    for (const pause of RETRY_MILLIS) {
      if (this.#failed.secrets) await Bun.sleep(pause);
      // Another reload may have succeeded meanwhile.
      if (this.#failed.secrets) await this.#queueReload("secrets");
    }
  }

  /** Applies the current configuration file. All requests that arrive during a reload are served by one
   *  further reload. */
  reload(): Promise<ReloadResult> {
    this.#nextReload ??= this.#queueReload("file");
    return this.#nextReload;
  }

  /** Handles an INFO from the tunnel's nats-server. If that server has restarted, applies the edits of
   *  nats.conf that were waiting for its restart. */
  onServerInfo(info: LocalServerInfo): void {
    this.predecessors?.update(info, performance.now());
    if (this.snapshot?.onServerId(info.id, this.server.log)) void this.reloadSecrets();
  }

  #queueReload(what: Reloaded): Promise<ReloadResult> {
    const reloading = this.#lastReload.then(() => this.#reload(what));
    this.#lastReload = reloading;
    return reloading;
  }

  async #reload(what: Reloaded): Promise<ReloadResult> {
    if (what === "file") this.#nextReload = null;
    const { log } = this.server;
    log.info(
      what === "file" ? "Reloading the configuration" : "Reloading the secrets of the configuration in use",
    );
    const result = await attempt(async () => {
      this.server.requireRunning();
      const before = this.#secrets.states();
      const next = await this.#queueLoad(what === "file" ? {} : { texts: this.#texts });
      const applied = { ...(await this.server.reload(next)), ...newWarnings(this.#warnings, next) };
      this.watchSecrets(next, before);
      this.#failed.secrets = false;
      return applied;
    });
    this.#failed[what] = !("changes" in result);
    if ("changes" in result) {
      const { changes } = result;
      const { length: count } = changes;
      for (const change of changes) log.info(`  ${planLine(change)}`);
      log.info(`Reloaded configuration: ${count === 0 ? "no" : count} ${count === 1 ? "change" : "changes"}`);
      if (result.yielded_to !== undefined) log.warn(yieldLine(result.yielded_to));
    }
    for (const line of errorLines(result)) log.error(`Reload failed, configuration not changed: ${line}`);
    this.history?.reloaded("changes" in result ? result.changes.map(({ key }) => key) : publicError(result));
    return result;
  }

  /** Reloads for a request in the system account. Returns the error text, or null on success. */
  async reloadError(): Promise<string | null> {
    return errorLines(await this.reload()).join("\n") || null;
  }

  /** Returns what a reload would change, using `text` in place of the file if it is given. If the rules
   *  change, `traffic` says how the new rules would have affected the last hour's traffic. */
  plan(text?: string): Promise<ReloadResult> {
    return attempt(async () => {
      const next = await this.#queueLoad({ text });
      const plan = { changes: this.server.planOf(next), ...newWarnings(this.#warnings, next) };
      const [core, { gateway }] = [this.server.core!, next.configuration];
      if (!changesRules(core, gateway)) return plan;
      const hour = await (this.superCluster?.trafficOfRegion() ??
        this.#trials.run(() => trafficOf(core, this.history!.subjects, { period: "hour" })));
      const traffic = hour && (await this.#trials.run(() => ruleTrialOf(core, hour, gateway)));
      if (traffic === null) throw new Error("too many requests");
      return { ...plan, traffic };
    });
  }

  /** Runs one load at a time, because each load starts a worker thread with its own memory. */
  #queueLoad(instead: Parameters<Load>[0]): Promise<Loaded> {
    const loading = this.#lastLoad.then(() => this.load(instead));
    this.#lastLoad = loading.then(ignore, ignore);
    return loading;
  }

  /** Enters lame duck mode: closes clients and leaf nodes gradually, then stops. */
  lameDuck(): void {
    this.server.lameDuck();
  }

  /** Reopens the log file after log rotation; false if there is no log file. */
  reopenLog(): { readonly reopened: boolean } | { readonly why: string } {
    const { log } = this.server;
    try {
      const reopened = this.server.reopenLog();
      log.info(reopened ? "File log re-opened" : "File log re-open ignored, not a file logger");
      return { reopened };
    } catch (error) {
      const why = `File log re-open failed: ${(error as Error).message}`;
      log.error(why);
      return { why };
    }
  }
}

function ignore(): void {}

/** Runs `act`, and converts an exception into a failed result. */
export async function attempt(act: () => Promise<AppliedPlan>): Promise<ReloadResult> {
  try {
    return await act();
  } catch (error) {
    // Report errors only: warnings never fail a reload.
    if (error instanceof ConfigurationError)
      return { diagnostics: error.diagnostics.filter(({ severity }) => severity === "error") };
    return { why: (error as Error).message };
  }
}

/**
 * Returns the error text for the monitoring port. That port requires no login, and a diagnostic may quote the
 * configuration file. So the text has only the diagnostic's location.
 */
export function publicError(result: Exclude<ReloadResult, AppliedPlan>): string {
  if ("why" in result) return result.why;
  const { file = "", line = 0 } = result.diagnostics[0] ?? {};
  return `an error in ${file}${line > 0 ? `, line ${line}` : ""}; see the log, or run isthmus check`;
}

/** Returns the result's error messages; none if the reload succeeded. */
function errorLines(result: ReloadResult): readonly string[] {
  if ("changes" in result) return [];
  return "why" in result ? [result.why] : result.diagnostics.map(formatDiagnostic);
}
