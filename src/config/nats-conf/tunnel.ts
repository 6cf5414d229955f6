// Plans the tunnels of a cluster that has gateways: their configuration, the nats-servers' new gateway block,
// and the order of the steps. Source: docs/guide/tunnel.md.
//
// The nats-servers move to another gateway port, which they do not advertise. Otherwise other servers would
// keep gossiping the old address, and bypass the tunnels.

import { isRefusal } from "../../accounts/jwt/refusal.ts";
import { operatorOf } from "../../accounts/jwt/trust.ts";
import { SERVER_LINE_BYTES, SERVER_PAYLOAD_BYTES } from "../../lib/limits.ts";
import { WRITE_TIME } from "../blocks/gateway.ts";
import { JWT_PREFIX } from "../blocks/operator.ts";
import { type BoundAddress, formatAddress, parseListen } from "../schema/address.ts";
import { parseDurationMillis } from "../schema/units.ts";
import type { ClusterFile, ConfKey } from "./cluster-file.ts";
import { applianceYaml, type RegionPlan, type RegionRequest, serversOf } from "./region-plan.ts";
import { fileBeside } from "./scalars.ts";
import { hasOperator, operatorKeyOf, systemAccountOf, systemKeyOf } from "./sidecar-logins.ts";
import { TunnelLogins } from "./tunnel-logins.ts";
import { type Region, type Regions, regionsOf } from "./tunnel-regions.ts";
import { checksKnownUrls, TunnelTls } from "./tunnel-tls.ts";

/**
 * The usual folder of a nats-server's files. `import` reads a copy of that folder, so a path below it is
 * resolved relative to the imported file.
 */
const NATS_FOLDER = /^\/etc\/nats\//;

/** Throws ConfigurationError with all diagnostics if the nats-servers could not connect through tunnels. */
export function planTunnel(cluster: ClusterFile, request: RegionRequest): RegionPlan {
  const { root } = cluster;
  const gateway = root.get("gateway");
  const regions = regionsOf(gateway, request);
  const listener = listenerOf(gateway);
  cluster.requireNoError();
  const { own, others } = regions;
  const servers = gatewayHostsOf(root, own, listener.port, request);
  const freePort = portsBeside(root, own);
  const newPort = freePort(listener.port);
  const ports = new Map(others.map(({ name }) => [name, freePort(own.tunnels[0]!.port)]));
  const logins = new TunnelLogins(gateway, regions);
  const tls = new TunnelTls(root, regions);
  const entryOf = (region: Region): object => ({
    name: region.name,
    urls: urlsOf(region.tunnels.length > 0 ? region.tunnels : region.urls, logins.atTunnel(region)),
    tunnel_port: ports.get(region.name),
    tls: tls.ofEntry(region),
  });
  const yaml = applianceYaml(root, `all tunnels of the region ${own.name}`, {
    gateway: {
      name: own.name,
      listen: `0.0.0.0:${own.tunnels[0]!.port}`,
      authorization: logins.authorization,
      tls: tls.ofGateway(),
      write_deadline: writeDeadlineOf(root),
      tunnel: {
        urls: [newPort, listener.port].flatMap((port) => servers.map((host) => `nats://${host}:${port}`)),
        system_account: wireSystemAccount(cluster),
      },
      gateways: [own, ...others].map(entryOf),
    },
  });
  warnOfSizes(root);
  listener.moveTo(newPort);
  gateway.set("advertise", JSON.stringify(formatAddress(own.tunnels[0]!)));
  gateway.set("gateways", remotesOf(gateway, regions, ports, logins));
  const files = new Map([
    ["appliance.yaml", yaml],
    ["import.sh", importScript(cluster, regions, servers)],
  ]);
  if (tls.sources.size > 0)
    files.set("tls.sources", [...tls.sources].map((pair) => `${pair.join(" ")}\n`).join(""));
  const steps = stepsOf(regions, servers, [newPort, ...ports.values()], [...tls.sources.keys()]);
  return { files, changed: cluster.changed(), steps, warnings: cluster.diagnostics };
}

/**
 * Returns the nats-servers' write deadline for the tunnels; undefined for the default. The tunnels now write
 * to the nats-servers, and must wait just as long for one that does not read.
 */
function writeDeadlineOf(root: ConfKey): string | undefined {
  const own = root.get("gateway").get("write_deadline");
  const { text } = own.exists ? own : root.get("write_deadline");
  const millis = parseDurationMillis(/^\d+$/.test(text) ? Number(text) : text);
  return millis ? `${Math.min(millis, WRITE_TIME.max) / 1_000}s` : undefined;
}

/** The limits of a tunnel are fixed, while those of the nats-servers can be raised above them. */
function warnOfSizes(root: ConfKey): void {
  const limits = [
    ["max_control_line", "protocol line", SERVER_LINE_BYTES],
    ["max_payload", "payload", SERVER_PAYLOAD_BYTES],
  ] as const;
  for (const [name, part, bytesMax] of limits) {
    const key = root.get(name);
    if (Number(key.text) > bytesMax)
      key.warn(`a tunnel drops a message whose ${part} has more than ${bytesMax} bytes`);
  }
}

/** The nats-servers' gateway port, and a function that changes it in their file. */
function listenerOf(gateway: ConfKey): { readonly port: number; moveTo(port: number): void } {
  const [listen, port] = [gateway.get("listen"), gateway.get("port")];
  const written = (listen.exists ? listen : port).text;
  const parsed = parseListen(/^\d+$/.test(written) ? Number(written) : written);
  const old = "value" in parsed ? parsed.value : { host: null, port: 0 };
  if (old.port === 0 && gateway.exists)
    (listen.exists ? listen : port).refuse("the tunnels need a fixed gateway port; write port: 7222");
  const moveTo = (next: number): void => {
    if (port.exists) gateway.set("port", `${next}`);
    if (!listen.exists) return;
    if (listen.isFromEnvironment)
      listen.warn("is a variable, which may differ between the servers; they will listen on all addresses");
    const host = listen.isFromEnvironment ? null : old.host;
    gateway.set("listen", JSON.stringify(formatAddress({ host: host ?? "0.0.0.0", port: next })));
  };
  return { port: old.port, moveTo };
}

/**
 * Returns the hosts at which the tunnels dial the nats-servers. The cluster's own entry in `gateways` is
 * preferred to its routes, because the gateway certificates are valid for those hosts. But if that entry has
 * fewer URLs than there are routes, or another port than the gateway listener, it is assumed to point to a
 * load balancer and is not used.
 */
function gatewayHostsOf(root: ConfKey, own: Region, port: number, request: RegionRequest): readonly string[] {
  const routes = root.get("cluster").get("routes").items;
  const isComplete =
    own.urls.length >= Math.max(1, routes.length) && own.urls.every((url) => url.port === port);
  if (request.servers.length > 0 || !isComplete) return serversOf(root, request);
  return own.urls.map(({ host }) => formatAddress({ host, port: 0 }));
}

/**
 * Returns a function that allocates the next free port after its argument. It skips ports that it has already
 * returned, and the nats-server's ports, since a tunnel may run on the same host.
 */
function portsBeside(root: ConfKey, own: Region): (after: number) => number {
  const blocks = ["cluster", "gateway", "leafnodes", "leaf", "websocket", "mqtt"].map((name) =>
    root.get(name),
  );
  const keys = [root, ...blocks].flatMap((block) => [block.get("listen"), block.get("port")]);
  keys.push(...["http", "http_port", "monitor_port", "https", "https_port"].map((name) => root.get(name)));
  const taken = new Set(keys.map((key) => (key.isFromEnvironment ? 0 : Number(/\d+$/.exec(key.text)?.[0]))));
  const [{ port: listen }] = own.tunnels as [BoundAddress];
  if (taken.has(listen) && own.tunnels.some(({ host }) => own.urls.some((url) => url.host === host)))
    root
      .get("gateway")
      .refuse(`the nats-servers use port ${listen}; give the tunnels on their hosts another one`);
  taken.add(listen);
  return (after) => {
    let port = after + 1;
    while (taken.has(port)) port++;
    taken.add(port);
    return port;
  };
}

/**
 * The nats-servers' new `gateways`. When JetStream starts for the first time, it counts each gateway URL as a
 * server that it must wait for. So a region's entry gets no more URLs than it had before. The servers
 * discover a region's remaining tunnels from the first tunnel that they reach.
 */
function remotesOf(
  gateway: ConfKey,
  { own, others }: Regions,
  ports: ReadonlyMap<string, number>,
  logins: TunnelLogins,
): string {
  const lineOf = (name: string, urls: readonly string[]): string =>
    `  { name: ${JSON.stringify(name)}, urls: [${urls.map((url) => JSON.stringify(url)).join(", ")}] }`;
  const lines = others.map((region) => {
    const tunnels = own.tunnels.slice(0, Math.max(1, region.urls.length));
    const addresses = tunnels.map(({ host }) => ({ host, port: ports.get(region.name)! }));
    return lineOf(region.name, urlsOf(addresses, logins.atServer(region)));
  });
  // The entry for our own region is never dialed, but it allows the tunnels' hosts to connect.
  if (checksKnownUrls(gateway)) lines.unshift(lineOf(own.name, urlsOf(own.tunnels, "")));
  return `[\n${lines.join(",\n")}\n]`;
}

/** `login`: "" or `user:password@`. */
function urlsOf(addresses: readonly BoundAddress[], login: string): string[] {
  return addresses.map((address) => `nats://${login}${formatAddress(address)}`);
}

/** Returns the system account as the gateway protocol names it: in operator mode, by its public key. */
function wireSystemAccount({ root, source }: ClusterFile): string {
  if (!hasOperator(root) || systemKeyOf(root).exists) return systemAccountOf(root);
  const written = operatorKeyOf(root).items[0]?.text ?? "";
  const file = fileBeside(source.file, written.replace(NATS_FOLDER, ""));
  const read = written.startsWith(JWT_PREFIX) ? { text: written } : source.readFile(file);
  const operator = "text" in read ? operatorOf(read.text) : null;
  if (operator !== null && !isRefusal(operator)) return operator.systemAccount || systemAccountOf(root);
  systemKeyOf(root).refuse(
    "the tunnels need the system account, and the operator's JWT is not beside this file; write " +
      "system_account: PUBLIC_KEY, as `nsc describe operator` shows it",
  );
  return "";
}

/**
 * Returns a script that repeats the import for another nats-server. Each server's file is imported
 * separately, because the files often differ in the lines that change.
 */
function importScript({ source }: ClusterFile, { own, others }: Regions, servers: readonly string[]): string {
  const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
  const regions = [own, ...others]
    .filter(({ tunnels }) => tunnels.length > 0)
    .map(({ name, tunnels }) => quoted(`${name}=${tunnels.map(formatAddress).join(",")}`));
  return `#!/bin/sh
# Repeats this import for another nats-server of the region: import.sh COPY_OF_ITS_FOLDER NEW_FOLDER
exec isthmus import --tunnel "$1"/${quoted(source.file.split("/").at(-1)!)} -o "$2" \\
  --servers ${quoted(servers.join(","))} \\
  -- ${regions.join(" \\\n  ")}
`;
}

function stepsOf(
  { own, others }: Regions,
  servers: readonly string[],
  [newPort, ...tunnelPorts]: readonly number[],
  tlsFiles: readonly string[],
): string[] {
  const hosts = own.tunnels.map(({ host }) => host).join(", ");
  const steps = [
    `Open port ${own.tunnels[0]!.port} of the tunnels to all regions and to each other, and port ` +
      `${tunnelPorts.join(", ")} to the nats-servers. Open the nats-servers' new port ${newPort} to ` +
      "the tunnels.",
    tlsFiles.length > 0 &&
      "A tunnel on the host of a nats-server gets that server's certificate. For another host, have the " +
        `gateways' CA issue one, and put ${tlsFiles.join(", ")} into the folder certificates/HOST.`,
    `Install and start Isthmus on ${hosts}, as \`install.sh apply\` does. Do the same in ` +
      `${others.map(({ name }) => name).join(", ")}. The tunnels refuse all other regions.`,
    "When the tunnels of all regions run, make the changes of the .new files on each of " +
      `${servers.join(", ")} and restart it, one after the other, as \`install.sh switch\` does.`,
  ];
  return steps.filter((step) => step !== false);
}
