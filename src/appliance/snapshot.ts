// Remembers the gateway settings with which this host's nats-server started, even across a restart of the
// tunnel. An edit of nats.conf must wait for the server's restart, as it does without a tunnel.

import { readFile } from "../config/load.ts";
import type { LoadedTunnel, ServerSettings } from "../config/nats-conf/server-settings.ts";
import type { Loaded } from "../config/read/read.ts";
import type { Log } from "../lib/log.ts";
import { replaceFile } from "./tunnel-host.ts";

/** The version of the file's format. Increase it whenever ServerSettings or the tree of a parsed nats.conf
 *  changes, because after an upgrade the file was written by the previous release. A file in another format
 *  is ignored. */
const FORMAT_VERSION = 2;

export class Snapshot {
  /** The settings with which the nats-server started. After the server restarts, this is null until the
   *  tunnel has applied nats.conf again. */
  settings: ServerSettings | null = null;
  /** The settings that the tunnel still uses while `settings` is null. */
  previous: ServerSettings | null = null;
  /** The nats-server's id, or "" until the server has sent its INFO to the tunnel. */
  #serverId = "";

  /** `path` is null if the settings are kept only in memory. */
  constructor(private readonly path: string | null) {}

  /** Reads the file, unless it is missing or damaged. Call it only while a nats-server uses the tunnel. */
  restore(): void {
    const file = this.path === null ? null : readFile(this.path);
    if (file === null || "problem" in file) return;
    try {
      const { format, serverId, settings } = JSON.parse(file.text, revive);
      if (format === FORMAT_VERSION) [this.#serverId, this.settings] = [serverId, settings];
    } catch {
      // Ignore a damaged file. The tunnel then takes its settings from nats.conf.
    }
  }

  /** Records the nats-server's id. Returns true if the server has restarted, so that nats.conf must be
   *  applied again. */
  onServerId(serverId: string, log: Log): boolean {
    if (serverId === this.#serverId) return false;
    const hasRestarted = this.#serverId !== "";
    this.#serverId = serverId;
    if (hasRestarted) this.settings = null;
    this.#save(log);
    return hasRestarted;
  }

  /** Call it with each configuration that is applied, so that a removed `pinned_certs` entry does not return
   *  when the tunnel restarts. */
  applied(loaded: Loaded, log: Log): void {
    const { serverSettings, isOfNewServer } = loaded as LoadedTunnel;
    this.previous = serverSettings;
    // Ignore a load that started before the server restarted. Another load follows.
    if (this.settings === null && !isOfNewServer) return;
    this.settings = serverSettings;
    this.#save(log);
  }

  #save(log: Log): void {
    const { path, settings } = this;
    if (path === null || settings === null) return;
    try {
      replaceFile(
        path,
        JSON.stringify({ format: FORMAT_VERSION, serverId: this.#serverId, settings }, replace),
      );
    } catch (error) {
      log.warn(`Settings not saved; a restart will apply all nats.conf edits: ${(error as Error).message}`);
      // An outdated file could bring back a removed `pinned_certs` entry.
      void Bun.file(path)
        .delete()
        .catch(() => {});
    }
  }
}

/** Leaves out the comments of nats.conf, which may hold other secrets. */
function replace(key: string, value: unknown): unknown {
  if (key === "comments") return [];
  if (key === "trailing") return null;
  return typeof value === "bigint" ? `${value}` : value;
}

function revive(_key: string, value: { is?: string; value?: string } | null): unknown {
  return value?.is === "integer" ? { ...value, value: BigInt(value.value!) } : value;
}
