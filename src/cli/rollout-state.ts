// What `isthmus rollout` reads from each server of a region, and what it finds wrong there.

import { regionOf } from "../lib/region-name.ts";
import type { Gatewayz } from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import type { Healthz } from "../monitoring-api/shapes/servers.ts";
import type { ServerClient } from "./server-client.ts";

export interface ServerState {
  readonly name: string;
  /** The server id, which changes with each start. */
  readonly id: string;
  readonly region: NonNullable<Gatewayz["region"]>;
  /** The gateways that are connected in both directions. */
  readonly gateways: readonly string[];
  /** The accounts whose connection to the cluster works, and those whose connection is down. */
  readonly accountsUp: readonly string[];
  readonly accountsDown: readonly string[];
}

const HUB_IS_UP = ["connected", "standby"];

/** Throws if the server cannot be reached, or has no name of the form region/server. */
export async function readState(server: ServerClient): Promise<ServerState> {
  const gatewayz = (await server.get("/gatewayz")) as Gatewayz;
  const { name = "", server_id: id, region, outbound_gateways, inbound_gateways } = gatewayz;
  if (gatewayz.tunnel !== undefined)
    throw new Error(`${server.address}: tunnels need no switchover; run isthmus reload on each of them`);
  if (region === undefined)
    throw new Error(`${server.address}: gateway.name is not of the form region/server; use isthmus reload`);
  const gateways = Object.entries(outbound_gateways ?? {})
    .filter(([gateway, { state }]) => state === "connected" && Object.hasOwn(inbound_gateways, gateway))
    .map(([gateway]) => gateway);
  const { remotes = [] } = (await server.get("/leafz")) as Leafz;
  const enabled = remotes.filter(({ state }) => state !== "disabled");
  const accountsOf = (isUp: boolean): string[] =>
    enabled.filter(({ state }) => HUB_IS_UP.includes(state) === isUp).map(({ account }) => account);
  return { name, id, region, gateways, accountsUp: accountsOf(true), accountsDown: accountsOf(false) };
}

/** Returns why a rollout over these servers must not begin; empty if it may. */
export function startProblems(states: readonly ServerState[]): string[] {
  const names = states.map(({ name }) => name);
  if (new Set(names).size < names.length || new Set(names.map(regionOf)).size > 1)
    return [`the sockets lead to ${names.join(", ")}; write one for each server of one region`];
  const servers = states.flatMap(({ region }) => region.servers);
  const omitted = servers.find(({ name, link }) => link === "up" && !names.includes(name));
  if (omitted !== undefined) return [`${omitted.name} is in this region too; add its socket`];
  if (states.length === 1)
    return [`${names[0]} is the only connected server of its region; use isthmus reload for a single one`];
  return [...roleProblems(states), ...reachProblems(states)];
}

/**
 * Finds each server that is not connected to a region to which another server is connected. A region that no
 * server reaches is ignored, because a switchover cannot make that worse. Accounts that are down are ignored
 * too, because the rollout may repair or remove them.
 */
function reachProblems(states: readonly ServerState[]): string[] {
  const missingOf = ({ servers }: ServerState["region"]) =>
    servers.find(({ link }) => link === "self")?.missing ?? [];
  const reached = states.flatMap(({ gateways, region }) =>
    gateways.map(regionOf).filter((name) => !missingOf(region).includes(name)),
  );
  return states.flatMap(({ name, region }) => {
    const missing = missingOf(region).filter((each) => reached.includes(each));
    return missing.length > 0 ? [`${name} is missing ${missing.join(", ")}`] : [];
  });
}

/** Names the accounts that are down, with one line for each server that has any. */
export function accountWarnings(states: readonly ServerState[]): string[] {
  return states.flatMap(({ name, accountsDown }) =>
    accountsDown.length === 0 ? [] : [`warning: ${accountsNotConnected(name, accountsDown)}`],
  );
}

/** Empty if one server is active, the other is its standby, and both are connected to each other. */
export function roleProblems(states: readonly ServerState[]): string[] {
  const roles = states.map(({ region }) => region.servers.find(({ link }) => link === "self")?.role);
  const problems = states.flatMap(({ name, gateways }) =>
    states
      .filter((other) => other.name !== name && !gateways.includes(other.name))
      .map((other) => `${name} is not connected to ${other.name} in both directions`),
  );
  // Without a connection to the cluster, no server can become active.
  const hasCluster = states.some(({ accountsUp }) => accountsUp.length > 0);
  if (hasCluster && roles.filter((role) => role !== "standby").join() !== "active")
    problems.push(states.map(({ name }, at) => `${name} is ${roles[at]}`).join(" and "));
  return problems;
}

/**
 * Returns why the server is not ready; empty if it is ready. The server must meet the conditions now, as a
 * newly started server must; having been ready earlier is not enough. `anyRules`: accept a standby whose
 * rules differ from those of the active server.
 */
export async function readinessProblems(
  server: ServerClient,
  name: string,
  anyRules = false,
): Promise<string[]> {
  const { error } = (await server.request(`/readyz?now=1${anyRules ? "&any_rules=1" : ""}`)).body as Healthz;
  return error === undefined ? [] : [`${name} is not ready: ${error}`];
}

function accountsNotConnected(server: string, accounts: readonly string[]): string {
  const noun = accounts.length === 1 ? "account" : "accounts";
  return `${server} is not connected to the cluster in ${noun} ${accounts.join(", ")}`;
}
