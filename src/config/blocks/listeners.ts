// Lists all listeners that a configuration opens, with the keys that define them, and detects port
// collisions.

import { isWildcard, withoutBrackets } from "../../lib/host-name.ts";
import type { AdvertisedAddress, BoundAddress } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { type ClientSettings, clientPort } from "./clients.ts";
import type { ClusterSettings } from "./cluster.ts";
import type { GatewaySettings } from "./gateway.ts";
import type { LeafSettings } from "./leafnodes.ts";
import { type HostAndPort, LOOPBACK, listenAddress } from "./listener.ts";
import { type MonitoringSettings, monitorAddress, secureMonitorAddress } from "./monitoring.ts";
import type { Optional } from "./other-blocks.ts";
import type { WebSocketSettings } from "./websocket.ts";

export interface ConfiguredListener {
  readonly is: keyof typeof NAMES;
  readonly address: BoundAddress;
  /** The paths of the keys that set the host and the port. The file need not contain these keys. */
  readonly host: Path;
  readonly port: Path;
  /** The advertised address and the path of its key, or null if none is configured. */
  readonly advertise: { readonly path: Path; readonly address: AdvertisedAddress } | null;
}

type Settings = ClientSettings &
  MonitoringSettings &
  Optional<{
    gateway: GatewaySettings;
    leafnodes: LeafSettings;
    cluster: ClusterSettings;
    websocket: WebSocketSettings;
  }>;

/** The words that diagnostics use for each kind of listener. */
const NAMES = {
  clients: "clients",
  gateways: "gateways",
  tunnel: "the connections to another region",
  leafs: "leaf nodes",
  routes: "routes",
  webSocket: "WebSocket peers",
  monitoring: "monitoring",
  secureMonitoring: "monitoring with TLS",
};

export function listenersOf(settings: Settings): ConfiguredListener[] {
  const { cluster, gateway, leafnodes, websocket, http, https } = settings;
  const all: ConfiguredListener[] = [];
  const add = (
    is: ConfiguredListener["is"],
    path: Path,
    block: HostAndPort = {},
    advertise?: AdvertisedAddress,
  ) => {
    const address = listenAddress(block);
    if (address === null) return;
    const pathOf = (key: string): Path => [...path, block.listen === undefined ? key : "listen"];
    const advertisePath = [...path, is === "clients" ? "client_advertise" : "advertise"];
    all.push({
      is,
      address,
      host: pathOf("host"),
      port: pathOf("port"),
      advertise: advertise === undefined ? null : { path: advertisePath, address: advertise },
    });
  };
  add("clients", [], { ...settings, port: clientPort(settings) }, settings.client_advertise);
  add("gateways", ["gateway"], gateway, gateway?.advertise);
  for (const [at, { tunnel_port: port }] of (gateway?.gateways ?? []).entries()) {
    const { address, host } = all.find(({ is }) => is === "gateways")!;
    const path = ["gateway", "gateways", at, "tunnel_port"];
    if (port !== undefined)
      all.push({ is: "tunnel", address: { ...address, port }, host, port: path, advertise: null });
  }
  add("leafs", ["leafnodes"], leafnodes, leafnodes?.advertise);
  add("routes", ["cluster"], cluster, cluster?.advertise);
  add("webSocket", ["websocket"], websocket, websocket?.advertise);
  const addMonitoring = (is: ConfiguredListener["is"], key: string, address: BoundAddress | null): void => {
    if (address !== null) all.push({ is, address, host: [key], port: [key], advertise: null });
  };
  addMonitoring("monitoring", http ? "http" : "http_port", monitorAddress(settings));
  addMonitoring("secureMonitoring", https ? "https" : "https_port", secureMonitorAddress(settings));
  return all;
}

/** Reports whether other machines can connect. */
export function isPublic({ address }: ConfiguredListener): boolean {
  return !isLoopback(address.host);
}

/** Reports whether other machines can connect to a listener of the kind `is`. */
export function isReachable(
  { listeners }: { readonly listeners: readonly ConfiguredListener[] },
  is: ConfiguredListener["is"],
) {
  return listeners.some((one) => one.is === is && isPublic(one));
}

/** Reports whether a host is a loopback address or a localhost name. It does not resolve names. */
export function isLoopback(host: string): boolean {
  const bare = withoutBrackets(host.toLowerCase());
  if (bare === "localhost" || bare.endsWith(".localhost")) return true;
  return /^(::ffff:)?127(\.\d+){1,3}$/.test(bare) || /^(0*:){2,7}0*1$/.test(bare);
}

/** Records a diagnostic for each listener whose port is already taken by another listener. */
export function checkCollisions(settings: Settings, locations: Locations): void {
  const listeners = listenersOf(settings);
  for (const [at, { is, port: path, address }] of listeners.entries()) {
    for (const before of listeners.slice(0, at)) {
      if (!collide(before.address, address)) continue;
      const there = before.is === "monitoring" ? "monitoring is" : `${NAMES[before.is]} do`;
      locations.onValue(
        path,
        `${NAMES[is]} cannot listen on ${address.host}:${address.port}, where ${there}`,
      );
    }
  }
}

/** Port 0 selects a free port and never collides. */
export function collide(a: BoundAddress, b: BoundAddress): boolean {
  if (a.port === 0 || a.port !== b.port) return false;
  const [left, right] = [canonicalHost(a.host), canonicalHost(b.host)];
  return left === right || isWildcard(left) || isWildcard(right);
}

function canonicalHost(host: string): string {
  return host.toLowerCase() === "localhost" ? LOOPBACK : host.toLowerCase();
}
