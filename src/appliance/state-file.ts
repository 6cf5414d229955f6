// The file that keeps the incidents, the bytes sent to other regions and the known servers across a restart.
// It is written asynchronously, and an error in reading or writing it never stops the server.

import { closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";
import { open, rename, rm, utimes } from "node:fs/promises";
import { join } from "node:path";
import type { Configuration } from "../config/blocks/config.ts";
import type { Millis } from "../lib/clock.ts";
import { fileInPair } from "../lib/pair-name.ts";
import type { Duty, Incidents } from "../monitoring/status/incidents/incidents.ts";
import { readState, STATE_BYTES_MAX, stateText } from "../monitoring/status/incidents/saved-state.ts";
import type { SuperClusterMonitor } from "../monitoring/super-cluster/super-cluster.ts";
import type { EdgeServers } from "../router/known-servers/edge-servers.ts";
import type { AnyCore } from "../server/any-core.ts";

const FILE_NAME = "isthmus-state.json";

/** The file is written every SAVE_MILLIS, or every INCIDENT_SAVE_MILLIS while there are changes that a crash
 *  should not lose. */
const SAVE_MILLIS: Millis = 60_000;
const INCIDENT_SAVE_MILLIS: Millis = 5_000;

/** Maximum time that a stop waits for the last write, in case the disk hangs. */
const STOP_MILLIS: Millis = 2_000;

/** Returns null without a state folder. */
export function stateFileOf(
  { stateDir, serverName, letter }: Pick<Configuration, "stateDir" | "serverName" | "letter">,
  core: AnyCore,
  incidents: Incidents,
  superCluster: SuperClusterMonitor | null = null,
): StateFile | null {
  const owner = `${core.regions.options?.identity.gateway ?? ""} ${serverName ?? ""}`;
  const name = fileInPair(FILE_NAME, letter);
  return stateDir === null ? null : new StateFile(join(stateDir, name), owner, core, incidents, superCluster);
}

export class StateFile {
  /** When the last write began, and what it saved: the value of `#version`, and `duty`, which says how much
   *  the region depended on this server. */
  #saved = { at: Number.NEGATIVE_INFINITY, version: 0, duty: "none" as Duty };
  /** The write that is under way. */
  #writing: Promise<void> | null = null;
  #isFailing = false;

  constructor(
    private readonly path: string,
    private readonly owner: string,
    private readonly core: AnyCore,
    private readonly incidents: Incidents,
    private readonly superCluster: SuperClusterMonitor | null,
  ) {}

  /** Call it once, before the server forwards. */
  restore(): void {
    const { core, incidents, path } = this;
    try {
      const { text, modifiedAt } = readBounded(path);
      const state = readState(text, this.owner);
      incidents.log.learn(state.incidents);
      incidents.restarted({ ...state, aliveAt: modifiedAt });
      if (core.regions.options !== null) core.regions.usage.restore(state.usage);
      this.superCluster?.ledgers.restore(state.ledgers, this.superCluster.month);
      this.superCluster?.membership.restore(state.membership);
      this.#edges?.restore(state.edges, core.now());
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === "ENOENT" || code === "ENOTDIR") return;
      core.environment.log.warn(`The state file ${path} is ignored, and will be replaced: ${message}`);
    }
  }

  /**
   * Call it once a second. Between writes it updates the file's modification time, to record when the process
   * was last alive.
   */
  check(): Promise<void> {
    if (this.#writing !== null) return this.#writing;
    const { duty } = this.incidents;
    const saved = this.#saved;
    const pause = this.#version === saved.version ? SAVE_MILLIS : INCIDENT_SAVE_MILLIS;
    if (duty !== saved.duty || this.core.now() - saved.at >= pause) return this.#save(duty, false);
    const date = new Date();
    // Ignore errors: if the file is missing or read-only, the next write recreates it or reports the error.
    return this.#begin(utimes(this.path, date, date).catch(() => {}));
  }

  get #edges(): EdgeServers | null {
    return this.core.isTunnel ? null : this.core.knownServers.edges;
  }

  /** A number that changes whenever there is new state that a crash should not lose. Edge servers do not
   *  count, because a tenant could then cause a large write every few seconds. */
  get #version(): number {
    const { incidents, superCluster } = this;
    return (
      incidents.log.version +
      (superCluster === null ? 0 : superCluster.ledgers.version + superCluster.membership.version)
    );
  }

  /** Writes the file for the last time. `duty` says how much the region depended on this server before the
   *  server closed its connections. */
  async close(duty: Duty): Promise<void> {
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, STOP_MILLIS);
    await Promise.race([Promise.resolve(this.#writing).then(() => this.#save(duty, true)), late.promise]);
    clearTimeout(timer);
  }

  #save(duty: Duty, hasStopped: boolean): Promise<void> {
    const { core, owner, path } = this;
    const { log } = this.incidents;
    core.regions.updateCounts();
    this.superCluster?.count();
    this.#saved = { at: core.now(), version: this.#version, duty };
    const usage = core.regions.options === null ? [] : core.regions.usage.rows();
    const text = stateText({
      owner,
      duty,
      hasStopped,
      incidents: log.all,
      usage,
      ledgers: this.superCluster?.ledgers.saved,
      membership: this.superCluster?.membership.saved,
      edges: this.#edges?.saved,
    });
    const written = (): void => {
      if (this.#isFailing) core.environment.log.info(`The state file ${path} is writable again`);
      this.#isFailing = false;
    };
    const failed = ({ message }: Error): void => {
      const effect = "a restart will forget losses and sent bytes; check state_dir";
      if (!this.#isFailing)
        core.environment.log.warn(`The state file cannot be written, so ${effect}: ${message}`);
      this.#isFailing = true;
    };
    return this.#begin(replaceFile(path, text).then(written, failed));
  }

  #begin(work: Promise<void>): Promise<void> {
    this.#writing = work.finally(() => {
      this.#writing = null;
    });
    return this.#writing;
  }
}

/** Reads a file. Throws the system's error, or an Error if the file is too large or is not a regular file. */
function readBounded(path: string): { text: string; modifiedAt: Millis } {
  // Opening a pipe would otherwise wait for its writer.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(descriptor);
    if (!stats.isFile()) throw new Error("it is not a regular file");
    if (stats.size > STATE_BYTES_MAX) throw new Error(`it has more than ${STATE_BYTES_MAX} bytes`);
    return { text: readFileSync(descriptor, "utf8"), modifiedAt: stats.mtimeMs };
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Replaces the file atomically: after a crash or a power failure, it has either the old text or the new one.
 */
async function replaceFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.new`;
  await rm(temporary, { force: true });
  const file = await open(temporary, "wx", 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, path);
}
