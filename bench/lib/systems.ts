// The compared systems: Isthmus and an unmodified nats-server, started with the same configuration
// file. It is JSON, which both can read, because JSON is YAML.

import { existsSync, statSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { freePort } from "../../test/lab/ports.ts";
import { cachedNatsServer, findNatsServer, NATS_LINES, versionOf } from "../../test/lab/tools/nats-server.ts";
import type { Compression } from "./frames.ts";
import { type Child, scratchDir, start, until } from "./process.ts";
import type { Tls } from "./raw-end.ts";

/** A program that can act as a gateway. */
export interface System {
  readonly name: string;
  readonly version: string;
  /** The command line without arguments. */
  readonly command: readonly string[];
  readonly env: Record<string, string>;
  /** Number of warm-up turns until its JIT compiler has compiled the hot code; default 1. */
  readonly warmTurns?: number;
  /** The arguments after the command; default is the configuration file. */
  readonly args?: (config: SystemConfig) => readonly string[];
}

export interface SystemConfig {
  readonly serverName: string;
  /** The name of its cluster. */
  readonly gateway: string;
  /** Remote clusters by name, with the loopback port of their gateway listener. */
  readonly remotes: Readonly<Record<string, number>>;
  /** Account name to user and password; if absent, there is only the global account. */
  readonly accounts?: Readonly<Record<string, { user: string; password: string }>>;
  /** A separate name keeps nats-servers from exchanging system events; default $SYS. */
  readonly systemAccount?: string;
  /** Compression of its leaf node connections in both directions; if absent, there is no leaf node
   *  listener. */
  readonly leafCompression?: Compression;
  /** Leaf node port of its hub. With a hub it is a spoke and has no gateway. */
  readonly hub?: number;
  /** Further keys of its gateway block, which only this system knows. */
  readonly gatewayKeys?: Readonly<Record<string, unknown>>;
  /** TLS blocks for clients and gateways, which then use TLS from the first byte. */
  readonly tls?: { readonly client?: Tls; readonly gateway?: Tls };
  /** Top-level keys that replace those made from the other fields. */
  readonly keys?: Readonly<Record<string, unknown>>;
  readonly ports: Ports;
}

/** Loopback ports of the listeners. */
export interface Ports {
  readonly client: number;
  readonly gateway: number;
  readonly leaf: number;
  readonly monitor: number;
}

export interface Running extends Child {
  readonly ports: Ports;
}

const ROOT = join(import.meta.dir, "../..");
/** Several processes on a busy machine take long. */
const READY_MILLIS = 60_000;
const NATS_LINE = "2.15";

/** The Isthmus of a source tree, by default this one, or an executable. `variables` are NAME=VALUE. */
export function isthmus(path = ROOT, variables: readonly string[] = []): System {
  const where = resolve(path);
  if (!existsSync(where)) throw new Error(`--isthmus: there is no ${where}`);
  const program = statSync(where).isDirectory()
    ? [process.execPath, `--config=${join(where, "bunfig.toml")}`, join(where, "src/main.ts")]
    : [where];
  const version = versionIn(Bun.spawnSync([...program, "-v"]).stdout.toString());
  return {
    name: "Isthmus",
    version: path === ROOT ? version : `${version} (${basename(where)})`,
    // As in the image, the service and the npm package.
    command: ["env", "BUN_GC_TIMER_INTERVAL=10000", ...variables, ...program],
    env: {},
    warmTurns: 3,
  };
}

/** The unmodified nats-server for the comparison, found in the same way as for the tests, or downloaded.
 *  Fails if there is none. */
export function natsServer(): System {
  const found = findNatsServer(NATS_LINE) ?? fetched();
  if (found === undefined) throw new Error("there is no nats-server to compare with; set $NATS_SERVER");
  return { name: "nats-server", version: found.version, command: [found.path], env: {} };
}

/** Isthmus and an unmodified nats-server, with one scheduler thread, which is its best setting on one
 *  core. */
export interface Pair {
  readonly nats: System;
  readonly isthmus: System;
}

/** Both systems, or with `self` nats-server twice. Fails if there is no nats-server. */
export function pair(self: boolean): Pair {
  const nats = { ...natsServer(), env: { GOMAXPROCS: "1" } };
  return { nats, isthmus: self ? { ...nats, name: "nats-server again" } : isthmus() };
}

export function titleOf(system: System): string {
  return `${system.name} ${system.version}`;
}

export function freePorts(): Ports {
  return { client: freePort(), gateway: freePort(), leaf: freePort(), monitor: freePort() };
}

/** Starts a system and waits until it is ready. If it fails, the error contains its log. */
export async function startSystem(
  system: System,
  config: SystemConfig,
  cores: string | null = null,
): Promise<Running> {
  const file = join(scratchDir(), `${config.serverName}.json`);
  writeFileSync(file, configText(config));
  const command = [...system.command, ...(system.args?.(config) ?? ["-c", file])];
  const child = start(config.serverName, command, { cwd: ROOT, env: system.env, cores });
  try {
    await until(
      `${system.name} to be ready`,
      () => {
        if (child.ended()) throw new Error(`${system.name} ended at once`);
        return child.log().includes("Server is ready");
      },
      READY_MILLIS,
    );
  } catch (error) {
    await child.stop();
    throw new Error(`${(error as Error).message}; its log says:\n${child.log().trimEnd()}`);
  }
  return { ...child, ports: config.ports };
}

/** Downloads it in a separate process whose output is shown, because the first download can take minutes. */
function fetched(): { path: string; version: string } | undefined {
  console.error(`no nats-server ${NATS_LINE} here, fetching it (once)`);
  Bun.spawnSync([process.execPath, "test/lab/tools/fetch.ts", NATS_LINE], {
    cwd: ROOT,
    stdout: process.stderr.fd,
    stderr: "inherit",
  });
  for (const release of NATS_LINES[NATS_LINE]) {
    const path = cachedNatsServer(release);
    const version = existsSync(path) ? versionOf(path) : undefined;
    if (version !== undefined) return { path, version };
  }
  return undefined;
}

function configText(config: SystemConfig): string {
  const { ports, tls } = config;
  const accounts: Record<string, object> = {};
  for (const [name, login] of Object.entries(config.accounts ?? {})) accounts[name] = { users: [login] };
  if (config.systemAccount !== undefined) accounts[config.systemAccount] = {};
  return JSON.stringify(
    {
      server_name: config.serverName,
      listen: `127.0.0.1:${ports.client}`,
      http: `127.0.0.1:${ports.monitor}`,
      ...(Object.keys(accounts).length === 0 ? {} : { accounts }),
      ...(config.systemAccount === undefined ? {} : { system_account: config.systemAccount }),
      ...(config.leafCompression === undefined
        ? {}
        : {
            leafnodes: {
              listen: `127.0.0.1:${ports.leaf}`,
              compression: configuredCompression(config.leafCompression),
            },
          }),
      ...(tls?.client === undefined ? {} : { tls: { ...tls.client, handshake_first: true } }),
      ...(config.hub === undefined
        ? { gateway: gatewayBlock(config) }
        : { leafnodes: { remotes: [{ url: `nats://127.0.0.1:${config.hub}`, compression: "off" }] } }),
      ...config.keys,
    },
    null,
    2,
  );
}

function gatewayBlock({ gateway, ports, gatewayKeys, tls, remotes }: SystemConfig): object {
  return {
    name: gateway,
    listen: `127.0.0.1:${ports.gateway}`,
    ...gatewayKeys,
    ...(tls?.gateway === undefined ? {} : { tls: tls.gateway }),
    gateways: Object.entries(remotes).map(([name, port]) => ({ name, url: `nats://127.0.0.1:${port}` })),
  };
}

/** The lowest level has no mode of its own: s2_auto uses it for round-trip times below its first
 *  threshold. */
function configuredCompression(level: Compression): string | object {
  if (level !== "s2_uncompressed") return level;
  return { mode: "s2_auto", rtt_thresholds: ["10s", "20s", "30s"] };
}

function versionIn(text: string): string {
  return /v?(\d+\.\d+\.\d+\S*)/.exec(text)?.[1] ?? "unknown version";
}
