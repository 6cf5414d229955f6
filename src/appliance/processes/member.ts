// The configuration of one server of `processes: N`, made from the file that all of them read. They form a
// cluster and share the ports for clients, leaf nodes, WebSocket and gateways. Everything else is numbered.

import { extname } from "node:path";
import { compressionOf } from "../../config/blocks/compression.ts";
import type { Configuration } from "../../config/blocks/config.ts";
import { authTimeout, LOOPBACK } from "../../config/blocks/listener.ts";
import { ruleOf } from "../../config/blocks/permissions.ts";
import { type Ports, withPorts } from "../../config/running.ts";
import type { BoundAddress } from "../../config/schema/address.ts";
import { base62, SystemRandom } from "../../lib/random.ts";
import { probePorts } from "../../net/link/sockets.ts";

/** What the starter chooses for one server, because the file does not say it. */
export interface Member {
  /** From 1. */
  readonly number: number;
  /** The server name without the number. */
  readonly name: string;
  /** The shared ports, for listeners that ask for any free one. */
  readonly ports: Ports;
  /** The port for routes of each server, unless the file names the first one. */
  readonly routePorts: readonly number[];
  /** Password for routes, unless the file has a cluster. */
  readonly password: string;
}

type ClusterConfiguration = NonNullable<Configuration["cluster"]>;

const PASSWORD_CHARACTERS = 32;

/** On one machine, a route that stays silent for a few of these intervals leads to a frozen server. */
const PING_MILLIS = 2_000;

const PRIVATE: BoundAddress = { host: LOOPBACK, port: 0 };

/** Throws an Error if another program has one of the ports: the servers could share it without notice. */
export function membersOf(configuration: Configuration): Member[] {
  const { client, gateway, leaf, webSocket, cluster, processes, serverName } = configuration;
  const numbers = Array.from({ length: processes }, (_, at) => at + 1);
  const shared = [client, gateway, leaf?.listener, webSocket].map((block) => block?.listen ?? PRIVATE);
  const routes = numbers.map((number) => numberedPort(cluster?.listen ?? PRIVATE, number));
  const found = probePorts([...shared, ...routes]);
  const random = new SystemRandom();
  const common = {
    name: serverName ?? `isthmus-${base62(random, 6)}`,
    ports: { client: found[0]!, gateway: found[1]!, leaf: found[2]!, webSocket: found[3]!, route: 0 },
    routePorts: found.slice(shared.length),
    password: base62(random, PASSWORD_CHARACTERS),
  };
  return numbers.map((number) => ({ ...common, number }));
}

export const serverNameOf = ({ name, number }: Member): string => `${name}-${number}`;

/** Throws an Error if the file no longer asks for several processes. */
export function configurationOf(configuration: Configuration, member: Member): Configuration {
  const { log, monitor, admin, processes } = configuration;
  if (processes === 1) throw new Error("processes has changed to 1, which needs a restart of all servers");
  const { number } = member;
  const serverName = serverNameOf({ ...member, name: configuration.serverName ?? member.name });
  return {
    ...withPorts(configuration, member.ports),
    serverName,
    clusterName: configuration.clusterName ?? member.name,
    cluster: clusterOf(configuration, member),
    log: { ...log, process: serverName, file: log.file && numberedFile(log.file, number) },
    monitor: monitor && {
      ...monitor,
      listen: monitor.listen && numberedPort(monitor.listen, number),
      secureListen: monitor.secureListen && numberedPort(monitor.secureListen, number),
    },
    admin: admin && { ...admin, socket: numberedFile(admin.socket, number) },
    // It names the starter.
    pidFile: null,
  };
}

/** The first server has the configured port, and the others the next ones. "Any port" stays as it is. */
function numberedPort<T extends { readonly port: number | null }>(address: T, number: number): T {
  return { ...address, port: address.port && address.port + number - 1 };
}

/** `admin.sock` becomes `admin-2.sock`. All servers share a device such as /dev/stdout. */
function numberedFile(path: string, number: number): string {
  if (/^\/dev\/\w+$/.test(path)) return path;
  const extension = extname(path);
  return `${path.slice(0, path.length - extension.length)}-${number}${extension}`;
}

/** Each server dials all others, so that one that starts again has routes at once. */
function clusterOf(configuration: Configuration, member: Member): ClusterConfiguration {
  const { number, routePorts } = member;
  const cluster = configuration.cluster ?? privateCluster(configuration, member);
  const { listen, advertise, urls } = cluster;
  const host = hostOf(cluster);
  const ports = routePorts.map((chosen, at) => numberedPort(listen, at + 1).port || chosen);
  const others = ports.filter((_, at) => at + 1 !== number);
  return {
    ...cluster,
    listen: { ...listen, port: ports[number - 1]! },
    advertise: advertise && numberedPort(advertise, number),
    urls: [
      ...others.map((port) => ({ scheme: "nats", host, port, user: null, password: null }) as const),
      ...urls,
    ],
  };
}

/** Where the servers reach each other. */
function hostOf({ listen, advertise, tls }: ClusterConfiguration): string {
  // The certificate names the host that others use.
  if (tls !== null && advertise !== null) return advertise.host;
  return listen.host === "0.0.0.0" || listen.host === "::" ? LOOPBACK : listen.host;
}

function privateCluster({ client, accounts }: Configuration, { password }: Member): ClusterConfiguration {
  const { pingMillis, pingMax, pendingMax, writeDeadlineMillis } = client;
  return {
    listen: PRIVATE,
    advertise: null,
    tls: null,
    bridge: null,
    noAdvertise: true,
    user: "isthmus",
    password,
    authTimeoutMillis: authTimeout(null),
    urls: [],
    import: ruleOf(undefined),
    export: ruleOf(undefined),
    compression: compressionOf("off"),
    poolSize: 0,
    dedicated: new Set([accounts.systemAccount]),
    pendingMax,
    connectRetries: 0,
    connectBackoff: false,
    pingMillis: Math.min(pingMillis, PING_MILLIS),
    pingMax,
    writeDeadlineMillis,
  };
}
