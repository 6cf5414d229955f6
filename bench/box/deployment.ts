// A gateway box as docs/tutorials/gateway-box.md deploys it. Isthmus and nats-server read the same file.
//
//   edge-1 … edge-24 ── leaf nodes ──▶ box-1 (… box-3) ◀══ gateway ══▶ west-1 ── route ── west-2
//
// The leaf node and gateway connections cross the WAN. Nearly all traffic of the region passes through
// west-1. The second server is there because JetStream behind a gateway needs a cluster.

import { join } from "node:path";
import { Authority } from "../../test/lab/certificates.ts";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import { type Address, type Network, openNetwork } from "../../test/lab/network.ts";
import { freePorts, loopback, type Ports } from "../../test/lab/ports.ts";
import type { World } from "../../test/lab/topology/world.ts";
import { NATS_LINE, type System, tunedNatsServer } from "../lib/systems.ts";
import { PASSWORD } from "../sidecar/regions.ts";
import { EDGE_COUNT, type Entries, USER } from "./loads.ts";

export interface Deployment {
  readonly boxes: readonly Member[];
  readonly entries: Entries;
}

export const ROUND_TRIP_MILLIS = 40;

const PINGS = { ping_interval: "2s" };
const SHARED = {
  ...PINGS,
  accounts: { SHOP: { users: [{ user: USER, password: PASSWORD }], jetstream: true }, SYS: {} },
  system_account: "SYS",
};
const COMPRESSION = { compression: "s2_fast" };

/** A deployment pauses while the others have their turn. TCP must not begin each round with a slow start. */
export async function openWan(): Promise<Network> {
  const network = await openNetwork(ROUND_TRIP_MILLIS);
  const keepWindow = "echo 0 >/proc/sys/net/ipv4/tcp_slow_start_after_idle";
  if (network.kind === "delay line") Bun.spawnSync([...network.enter, "sh", "-c", keepWindow]);
  return network;
}

/** Starts the servers in `world`, with `system` as the boxes. Does not wait for their connections. */
export async function deploy(
  world: World,
  network: Network,
  system: System,
  boxCount: number,
): Promise<Deployment> {
  const boxPorts = Array.from({ length: boxCount }, freePorts);
  const westPorts = [freePorts(), freePorts()];
  const hubs = boxPorts.map(({ leaf }) => network.across(leaf));
  const east = boxPorts.map(({ gateway }) => network.across(gateway));
  const west = network.across(westPorts[0]!.gateway);
  const hosts = new Set(["127.0.0.1", ...[...hubs, ...east, west].map(({ host }) => host)]);
  const authority = new Authority(world.dir, "bench");
  const names = ["DNS:localhost", ...[...hosts].map((host) => `IP:${host}`)].join();
  const tls = authority.tls("servers", { names });

  const add = (name: string, { isNats, command }: System, keys: JsonObject, ports?: Ports): Member => {
    const member = world.add(name, isNats ? NATS_LINE : "isthmus", keys, ports);
    member.command = [...network.enter, ...command];
    return member;
  };
  const gateway = (name: string, ports: Ports, own: Address, other: string, remote: Address) => ({
    name,
    listen: `${network.listenHost}:${ports.gateway}`,
    advertise: textOf(own),
    authorization: { user: "gateway", password: PASSWORD },
    tls,
    gateways: [{ name: other, urls: [`nats://gateway:${PASSWORD}@${textOf(remote)}`] }],
  });
  const peer = tunedNatsServer();

  const boxes = boxPorts.map((ports, at) => {
    const leafListener = { listen: `${network.listenHost}:${ports.leaf}`, advertise: textOf(hubs[at]!) };
    const keys = {
      ...SHARED,
      tls,
      leafnodes: { ...leafListener, ...COMPRESSION, tls },
      jetstream: { enabled: false, domain: "hub" },
      gateway: gateway("east", ports, east[at]!, "west", west),
      ...(boxCount === 1 ? {} : { cluster: { ...clusterOf("east", ports, boxPorts), tls } }),
    };
    return add(`box-${at + 1}`, system, keys, ports);
  });
  const region = westPorts.map((ports, at) => {
    const name = `west-${at + 1}`;
    const keys = {
      ...SHARED,
      no_auth_user: USER,
      server_tags: [name],
      jetstream: { domain: "hub", store_dir: join(world.dir, name) },
      cluster: clusterOf("west", ports, westPorts),
      gateway: gateway("west", ports, west, "east", east[0]!),
    };
    return add(name, peer, keys, ports);
  });
  const edges = Array.from({ length: EDGE_COUNT }, (_, at) => {
    const urls = [`nats-leaf://${USER}:${PASSWORD}@${textOf(hubs[at % boxCount]!)}`];
    const remote = { urls, ...COMPRESSION, tls: { ca_file: authority.certificate, timeout: 5 } };
    return add(`edge-${at + 1}`, peer, { ...PINGS, leafnodes: { remotes: [remote] } });
  });

  await world.startAll([...boxes, ...region]);
  await world.startAll(edges);
  const clientPorts = (members: readonly Member[]) => members.map(({ ports }) => ports.client);
  const entries = { boxes: clientPorts(boxes), edges: clientPorts(edges), region: westPorts[0]!.client };
  return { boxes, entries: { ...entries, caFile: authority.certificate } };
}

function clusterOf(name: string, own: Ports, all: readonly Ports[]): JsonObject {
  const routes = all.filter((ports) => ports !== own).map(({ route }) => `nats-route://${loopback(route)}`);
  return { name, listen: loopback(own.route), routes };
}

function textOf({ host, port }: Address): string {
  return `${host}:${port}`;
}
