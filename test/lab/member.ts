// One server of a test topology: its configuration, its process, and ports that stay the same after a
// restart. A nats-server and Isthmus read the same document, because JSON is YAML and Isthmus
// uses nats-server's keys.

import { expect } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { FLAGS_OF_RUN, withFlags } from "./feature-flags.ts";
import { ServerProcess } from "./process.ts";
import { executableOf, LAST_RELEASE, whyNoLastRelease } from "./tools/last-release.ts";
import { findNatsServer, type NatsLine, REPO_ROOT, versionOf, whyMissing } from "./tools/nats-server.ts";
import { eventually } from "./wait.ts";

export type Json = string | number | boolean | null | readonly Json[] | { readonly [key: string]: Json };
export type JsonObject = { readonly [key: string]: Json };

/** What runs: a nats-server of a release line, Isthmus, or the last release of Isthmus. */
export type Kind = NatsLine | "isthmus" | "release";

/** True for both versions. */
export function isIsthmus(kind: Kind): boolean {
  return kind === "isthmus" || kind === "release";
}

/** A nats-server that runs in place of Isthmus, to check the tests themselves; undefined runs the
 *  appliance. */
const STAND_IN: string | undefined = process.env["ISTHMUS_STAND_IN"] || undefined;

/** True if a nats-server runs in place of Isthmus; it lacks Isthmus's additional features. */
export const HAS_STAND_IN = STAND_IN !== undefined;

/** Why tests of what only Isthmus does are skipped; undefined if they can run. */
export function whyNoIsthmus(): string | undefined {
  return HAS_STAND_IN ? "a nats-server runs in place of Isthmus" : undefined;
}

const EXECUTABLE = process.env["ISTHMUS_TEST_EXECUTABLE"];

/** The command that runs Isthmus: the executable that test/run.ts has compiled, or else the sources. */
export const ISTHMUS_COMMAND: readonly string[] =
  EXECUTABLE === undefined ? [process.execPath, join(REPO_ROOT, "src", "main.ts")] : [EXECUTABLE];

export interface MemberPorts {
  readonly client: number;
  readonly monitor: number;
  readonly gateway: number;
  /** The leaf node port; absent in topologies without leaf nodes. */
  readonly leaf?: number;
}

export class Member {
  readonly name: string;
  readonly kind: Kind;
  readonly ports: MemberPorts;
  /** Runs in place of the command of its kind, from the next start on. */
  command: readonly string[] | undefined;
  /** The server starts with this file, which includes its own configuration. */
  startFile: string | undefined;
  #config: string;
  readonly #dir: string;
  #process: ServerProcess | undefined;

  /** `config`: a document, or a text, which `reload` and `reconfigured` cannot change. */
  constructor(name: string, kind: Kind, ports: MemberPorts, config: JsonObject | string, dir: string) {
    this.name = name;
    this.kind = kind;
    this.ports = ports;
    this.#dir = dir;
    this.#config = typeof config === "string" ? config : `${JSON.stringify(config, undefined, 2)}\n`;
  }

  get config(): JsonObject {
    return JSON.parse(this.#config) as JsonObject;
  }

  get clientUrl(): string {
    return `nats://127.0.0.1:${this.ports.client}`;
  }

  get monitorUrl(): string {
    return `http://127.0.0.1:${this.ports.monitor}`;
  }

  /** The running process; throws if there is none. */
  get process(): ServerProcess {
    if (this.#process === undefined) throw new Error(`${this.name} was never started`);
    return this.#process;
  }

  /** The output of this server's latest process. */
  get log(): string {
    return this.#process?.log ?? "";
  }

  /** Returns a function that returns what the server has logged since this call, also after a restart. */
  logFromNow(): () => string {
    const [process, { length }] = [this.#process, this.log];
    return () => (process?.log.slice(length) ?? "") + (this.#process === process ? "" : this.log);
  }

  get running(): boolean {
    return this.#process?.running ?? false;
  }

  /** Rewrites the configuration file. */
  async edit(change: (config: JsonObject) => JsonObject): Promise<void> {
    this.#config = `${JSON.stringify(change(this.config), undefined, 2)}\n`;
    await this.write();
  }

  /** Leaves a file with the same text untouched, because a tunnel that watches it would reload. */
  async write(): Promise<void> {
    const text = withFlags(this.#config, this.kind === "2.15" ? FLAGS_OF_RUN : []);
    if (!existsSync(this.file) || readFileSync(this.file, "utf8") !== text) await Bun.write(this.file, text);
  }

  /** Rewrites the configuration file and makes the running process reload it. Returns the resulting log
   *  lines. */
  async reload(change: (config: JsonObject) => JsonObject, withinMillis = 30_000): Promise<string> {
    await this.edit(change);
    const from = this.log.length;
    this.process.signal("SIGHUP");
    const result = /Reloaded (?:server )?configuration|Reload failed/;
    await eventually(() => expect(this.log.slice(from)).toMatch(result), withinMillis);
    return this.log.slice(from);
  }

  /** Rewrites the configuration file and restarts the process. */
  async reconfigured(change: (config: JsonObject) => JsonObject): Promise<void> {
    this.#config = `${JSON.stringify(change(this.config), undefined, 2)}\n`;
    await this.start();
  }

  get file(): string {
    return join(this.#dir, `${this.name.replace("/", "-")}.${isIsthmus(this.kind) ? "yaml" : "conf"}`);
  }

  async start(): Promise<void> {
    await this.write();
    const file = this.startFile ?? this.file;
    const cwd = this.kind === "isthmus" && !HAS_STAND_IN ? REPO_ROOT : this.#dir;
    this.#process = await startWithFile(this.command ?? commandFor(this.kind), file, this.name, cwd);
  }

  /** Stops the process with SIGTERM; its ports stay reserved. */
  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  /** Kills the process without a shutdown. */
  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }
}

/** Starts a server with a configuration file, and waits until it is ready. */
export function startWithFile(command: readonly string[], file: string, name = file, cwd = dirname(file)) {
  return ServerProcess.start({ name, command: [...command, "-c", file], cwd, ready: /Server is ready/ });
}

/** Why a server of this kind can't run here; undefined if it can. */
export function whyAbsent(kind: Kind): string | undefined {
  if (kind === "release") return whyNoLastRelease();
  if (kind !== "isthmus") return whyMissing(kind);
  if (STAND_IN !== undefined)
    return existsSync(STAND_IN) ? undefined : `ISTHMUS_STAND_IN=${STAND_IN} is not there`;
  return undefined;
}

/** The name of a kind in test results, such as "nats-server 2.15.2". */
export function describeKind(kind: Kind): string {
  if (kind === "release") return `isthmus ${LAST_RELEASE?.version ?? "in place of a release"}`;
  if (kind !== "isthmus") return `nats-server ${findNatsServer(kind)?.version ?? kind}`;
  return STAND_IN === undefined ? "isthmus" : `stand-in ${versionOf(STAND_IN)}`;
}

export function commandFor(kind: Kind): string[] {
  if (kind === "release") return LAST_RELEASE === null ? commandFor("isthmus") : [executableOf(LAST_RELEASE)];
  if (kind === "isthmus") {
    return STAND_IN === undefined ? [...ISTHMUS_COMMAND] : [STAND_IN];
  }
  const found = findNatsServer(kind);
  if (found === undefined) throw new Error(whyMissing(kind));
  // nats-server 2.10.29 starts the goroutine that sends Raft's messages before it stores the system account
  // (`setSystemAccount` in server.go). If that goroutine runs at once on another thread, it has no account,
  // and the server never answers the meta leader.
  return kind === "2.10" ? ["env", "GOMAXPROCS=1", found.path] : [found.path];
}
