// Operations on the running server that signals, the admin socket and $SYS requests share. A reload is
// applied completely or not at all, and its result is logged.

import { type AppliedPlan, type Change, planLine, switchoverLine } from "../config/plan.ts";
import type { Loaded } from "../config/read/read.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { History } from "../monitoring/history/history.ts";
import { SecretWatch } from "./secret-watch.ts";

/** Reads the configuration file again, or parses `text` instead. Rejects with ConfigurationError for an
 *  invalid configuration, or an Error if it cannot be read. */
export type Load = (text?: string) => Promise<Loaded>;

/** The changes, the errors of the configuration, or why a valid one cannot be applied while the server
 *  runs. */
type ReloadResult = AppliedPlan | { readonly diagnostics: readonly Diagnostic[] } | { readonly why: string };

/** What these operations need of the server. */
interface Controlled {
  readonly log: Log;
  /** Throws an Error if the server is shutting down. */
  requireRunning(): void;
  /** Applies a configuration completely or not at all. Throws an Error with the reason. */
  reload(next: Loaded): Promise<AppliedPlan>;
  planOf(next: Loaded): readonly Change[];
  lameDuck(): void;
  /** False if there is no log file. Throws the system's error. */
  reopenLog(): boolean;
}

/** Pauses before a changed password is tried again after a failed reload. They are few because each failure
 *  is logged, and some need a change by the operator. */
const RETRY_MILLIS: readonly Millis[] = [2_000, 10_000, 60_000, 600_000];

export class Control {
  /** Whether the last reload failed, so that an older configuration is in use. */
  reloadFailed = false;
  /** Gets the result of each reload; null before the start. */
  history: History | null = null;
  #lastLoad: Promise<unknown> = Promise.resolve();
  #lastReload: Promise<unknown> = Promise.resolve();
  /** The reload that has not begun yet. */
  #nextReload: Promise<ReloadResult> | null = null;
  readonly #secrets = new SecretWatch((files) => {
    this.server.log.info(`A file with a password or token has changed: ${files.join(", ")}`);
    void this.#useSecrets();
  });

  constructor(
    private readonly server: Controlled,
    private readonly load: Load,
  ) {}

  /** Reloads whenever one of the configuration's files with a password or token changes. */
  watchSecrets({ secretFiles }: Loaded): void {
    this.#secrets.watch(secretFiles);
  }

  /** Reloads, and again if that fails: a certificate and its key may be between two writes. */
  async #useSecrets(): Promise<void> {
    await this.reload();
    for (const pause of RETRY_MILLIS) {
      if (this.reloadFailed) await Bun.sleep(pause);
      // Another reload may have succeeded meanwhile.
      if (this.reloadFailed) await this.reload();
    }
  }

  /** Applies the current configuration file. Requests that arrive during a reload share the next one. */
  reload(): Promise<ReloadResult> {
    this.#nextReload ??= this.#lastReload.then(() => this.#reload());
    this.#lastReload = this.#nextReload;
    return this.#nextReload;
  }

  async #reload(): Promise<ReloadResult> {
    this.#nextReload = null;
    const { log } = this.server;
    log.info("Reloading the configuration");
    const result = await attempt(async () => {
      this.server.requireRunning();
      const before = this.#secrets.states();
      const next = await this.#loadInTurn();
      this.#secrets.watch(next.secretFiles, before);
      return this.server.reload(next);
    });
    this.reloadFailed = !("changes" in result);
    if ("changes" in result) {
      const { changes } = result;
      const { length: count } = changes;
      for (const change of changes) log.info(`  ${planLine(change)}`);
      log.info(`Reloaded configuration: ${count === 0 ? "no" : count} ${count === 1 ? "change" : "changes"}`);
      if (result.switched_over_to !== undefined) log.warn(switchoverLine(result.switched_over_to));
    }
    for (const line of errorLines(result)) log.error(`Reload failed, configuration not changed: ${line}`);
    this.history?.reloaded("changes" in result ? result.changes.map(({ key }) => key) : publicError(result));
    return result;
  }

  /** The same for requests in the system account: returns the error, or null. */
  async reloadError(): Promise<string | null> {
    return errorLines(await this.reload()).join("\n") || null;
  }

  /** What a reload would change, with the current file or with this text instead. */
  plan(text?: string): Promise<ReloadResult> {
    return attempt(async () => ({ changes: this.server.planOf(await this.#loadInTurn(text)) }));
  }

  /** One load at a time, because each has a thread and its memory. */
  #loadInTurn(text?: string): Promise<Loaded> {
    const loading = this.#lastLoad.then(() => this.load(text));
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

async function attempt(act: () => Promise<AppliedPlan>): Promise<ReloadResult> {
  try {
    return await act();
  } catch (error) {
    // Warnings are not the reason.
    if (error instanceof ConfigurationError)
      return { diagnostics: error.diagnostics.filter(({ severity }) => severity === "error") };
    return { why: (error as Error).message };
  }
}

/** A diagnostic may quote the file. The monitoring port has no login, so it gets only the location. */
function publicError(result: Exclude<ReloadResult, AppliedPlan>): string {
  if ("why" in result) return result.why;
  const { file = "", line = 0 } = result.diagnostics[0] ?? {};
  return `an error in ${file}${line > 0 ? `, line ${line}` : ""}; see the log, or run isthmus check`;
}

/** Empty if the result is a list of changes. */
function errorLines(result: ReloadResult): readonly string[] {
  if ("changes" in result) return [];
  return "why" in result ? [result.why] : result.diagnostics.map(formatDiagnostic);
}
