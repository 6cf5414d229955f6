// The compared programs: Isthmus and an unmodified nats-server. The laboratory starts them.

import { existsSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import { freePorts, loopback, type Ports } from "../../test/lab/ports.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "../../test/lab/tools/nats-server.ts";
import type { Keys, World } from "../../test/lab/topology/world.ts";
import { LOAD_GATEWAY } from "./load-gateway.ts";
import { onCores, pinning } from "./machine.ts";
import type { Both, SuiteOptions } from "./report.ts";

export interface System {
  /** With its version. */
  readonly title: string;
  readonly isNats: boolean;
  /** The command line without arguments. */
  readonly command: readonly string[];
}

export const TITLES = { nats: "nats-server", isthmus: "Isthmus", gateways: "plain gateways" } as const;
export const NATS_LINE = "2.15";

export function both<T>(of: (system: keyof Both<T>) => T): Both<T> {
  return { nats: of("nats"), isthmus: of("isthmus") };
}

/** The Isthmus of a source tree, by default this one, or an executable. `variables` are NAME=VALUE. */
export function isthmus(path = REPO_ROOT, variables: readonly string[] = []): System {
  const where = resolve(path);
  if (!existsSync(where)) throw new Error(`--isthmus: there is no ${where}`);
  const program = statSync(where).isDirectory()
    ? [process.execPath, `--config=${join(where, "bunfig.toml")}`, join(where, "src/main.ts")]
    : [where];
  const version = /\d+\.\d+\.\d+\S*/.exec(`${Bun.spawnSync([...program, "-v"]).stdout}`)?.[0];
  if (version === undefined) throw new Error(`${program.join(" ")} -v does not print a version`);
  return {
    title: `Isthmus ${version}${path === REPO_ROOT ? "" : ` (${basename(where)})`}`,
    isNats: false,
    // As in the image and the service.
    command: ["env", "BUN_GC_TIMER_INTERVAL=10000", ...variables, ...program],
  };
}

/** Found as for the tests. Fails if there is none. */
export function natsServer(): System {
  const found = findNatsServer(NATS_LINE);
  if (found === undefined) throw new Error(whyMissing(NATS_LINE));
  return { title: `nats-server ${found.version}`, isNats: true, command: [found.path] };
}

/** With one scheduler thread, nats-server needs the least CPU time, and has one core as Isthmus does. */
export function tunedNatsServer(): System {
  const system = natsServer();
  return { ...system, command: ["env", "GOMAXPROCS=1", ...system.command] };
}

export function whyNoNats(): string | undefined {
  return whyMissing(NATS_LINE);
}

export interface Pair {
  /** Null if this machine has no nats-server. */
  readonly nats: System | null;
  readonly isthmus: System;
}

/** Both systems, bound to the same core. */
export function oneCorePair({ isthmus: [path], env }: Pick<SuiteOptions, "isthmus" | "env">): Pair {
  const core = onCores(pinning()?.system);
  const [nats, ours] = [whyNoNats() === undefined ? tunedNatsServer() : null, withJitLog(isthmus(path, env))];
  return {
    nats: nats && { ...nats, command: [...core, ...nats.command] },
    isthmus: { ...ours, command: [...core, ...ours.command] },
  };
}

/** Starts a program as a server of the world. A text is the whole configuration. */
export async function start(world: World, name: string, system: System, keys: Keys | string, ports?: Ports) {
  const member = world.add(name, system.isNats ? NATS_LINE : "isthmus", keys, ports);
  member.command = system.command;
  await member.start();
  return member;
}

/** Starts a server whose one remote gateway is the load. `keys.gateway` is added to the gateway block. */
export async function startGateway(
  world: World,
  system: System,
  loadPort: number,
  keys: Keys & { readonly gateway?: JsonObject },
  ports = freePorts(),
): Promise<Member> {
  const gateways = [{ name: LOAD_GATEWAY, url: `nats://${loopback(loadPort)}` }];
  const gateway = { name: "A", listen: loopback(ports.gateway), gateways, ...keys.gateway };
  return await start(world, "bench", system, { ...keys, gateway }, ports);
}

const LOG_JIT = ["env", "BUN_JSC_reportDFGCompileTimes=1", "BUN_JSC_reportFTLCompileTimes=1"];

/** Makes Isthmus log its compilations, unless its version of Bun rejects the options for that. */
export function withJitLog(system: System): System {
  const command = [...LOG_JIT, ...system.command];
  return !system.isNats && Bun.spawnSync([...command, "-v"]).success ? { ...system, command } : system;
}
