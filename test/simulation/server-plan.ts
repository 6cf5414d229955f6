// The place of a server in a deployment, and the configuration file that follows from it.

import { regionOf } from "../../src/lib/region-name.ts";
import { GATEWAY_PORT, LEAF_PORT, ROUTE_PORT } from "./server.ts";

/** Each has a user, whose name and password are the name of the account. */
export const ACCOUNTS = ["ONE", "TWO"] as const;

export interface ServerPlan {
  readonly host: string;
  /** Servers of one region are near each other. */
  readonly region: string;
  readonly hasClients?: boolean;
  /** It has routes to the other servers of this cluster, and accepts leaf nodes. */
  readonly cluster?: string;
  /** It has connections to all other gateways. */
  readonly gateway?: string;
  /** It is a leaf node of this cluster, in each account. */
  readonly hub?: string;
  /** Its gateway connections are no resumable links, like those of a nats-server. */
  readonly isPlain?: boolean;
  /** It compresses its resumable links to other regions. */
  readonly compresses?: boolean;
  /** It hides its leaf nodes from each other. */
  readonly isolates?: boolean;
  /** Its password for the hub is wrong in this account. */
  readonly refusedIn?: string;
  /** It neither lists nor accepts this region. */
  readonly omits?: string;
  readonly hasFastPath?: boolean;
  /** No file lists it, and the test starts it. */
  readonly isUnlisted?: boolean;
}

export function settingsOf(plan: ServerPlan, all: readonly ServerPlan[]): object {
  const { host, cluster, gateway, hub } = plan;
  const accounts = ACCOUNTS.map((name) => [name, { users: [{ user: name, password: name }] }]);
  return {
    server_name: host,
    host,
    accounts: Object.fromEntries(accounts),
    ...(cluster !== undefined && clusterSettings(plan, all)),
    ...(gateway !== undefined && { gateway: gatewaySettings(plan, all) }),
    ...(hub !== undefined && { leafnodes: { remotes: hubSettings(plan, all) } }),
  };
}

function clusterSettings({ host, cluster, isolates }: ServerPlan, all: readonly ServerPlan[]) {
  const others = all.filter((other) => other.cluster === cluster && other.host !== host);
  const routes = others.map((other) => `nats://${other.host}:${ROUTE_PORT}`);
  const leafnodes = { ...listener(host, LEAF_PORT), isolate: isolates, compression: "off" };
  return { cluster: { name: cluster, ...listener(host, ROUTE_PORT), routes }, leafnodes };
}

function gatewaySettings(
  { host, gateway, isPlain, compresses, omits }: ServerPlan,
  all: readonly ServerPlan[],
) {
  const listed = all.filter(({ isUnlisted }) => !isUnlisted);
  const regions = Map.groupBy(listed, (other) => regionOf(other.gateway ?? ""));
  const gateways = [...regions]
    .filter(([name]) => name !== "" && name !== omits)
    .map(([name, servers]) => ({ name, urls: servers.map((each) => `nats://${each.host}:${GATEWAY_PORT}`) }));
  const link = { compression: compresses ? "auto" : "off", ...(isPlain && { resume: false }) };
  return { name: gateway, ...listener(host, GATEWAY_PORT), gateways, link, reject_unknown: true };
}

function hubSettings({ hub, refusedIn }: ServerPlan, all: readonly ServerPlan[]) {
  const hubs = all.filter(({ cluster }) => cluster === hub);
  return ACCOUNTS.map((account) => {
    const login = `${account}:${account === refusedIn ? "wrong" : account}`;
    return { account, urls: hubs.map(({ host }) => `nats-leaf://${login}@${host}:${LEAF_PORT}`) };
  });
}

function listener(host: string, port: number) {
  return { listen: `${host}:${port}`, advertise: `${host}:${port}` };
}
