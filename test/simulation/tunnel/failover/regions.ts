// One nats-server whose connection can fail over, and the faults of the region that it leads to.
//
//   east ──▶ gw.east ═══ gw1.west, gw2.west, … ──▶ west1, west2, …
//                    ═══ north1

import type { Millis } from "../../../../src/lib/clock.ts";
import type { TunnelConnection } from "../../../../src/tunnel/connection.ts";
import type { DialedSession } from "../../../../src/tunnel/sockets/dialed-session.ts";
import { infoLine } from "../../../lab/raw/raw-gateway.ts";
import { CLUSTER_PORT, Peer, SimulatedTunnel, TUNNEL_PORT } from "../../../tunnel/tunneled.ts";
import type { Path } from "../../network.ts";
import { GATEWAY_PORT } from "../../server.ts";
import { World } from "../../world.ts";
import { FarRegion, FarServer, WINDOW_BYTES } from "./far-server.ts";
import { EAST, Redialer } from "./near-server.ts";

export interface Layout {
  readonly seed: number;
  /** The tunnels of west. paired: each leads to one server, and knows no other tunnel. shared: each leads to
   *  all servers. balanced: paired, behind one address. */
  readonly tunnels: "none" | "paired" | "shared" | "balanced";
  readonly servers: number;
  /** Of each connection across the WAN, in bytes per millisecond. */
  readonly rate: number;
  readonly delayMillis: Millis;
  /** Added to the gateway block of each tunnel. */
  readonly gateway: object;
  /** Added to the top level of the near tunnel. */
  readonly top?: Readonly<Record<string, unknown>>;
}

const SERVER_FAULTS = ["lame duck", "stop", "kill", "freeze", "busy"] as const;
const TUNNEL_FAULTS = ["stop tunnel", "kill tunnel", "freeze tunnel"] as const;
/** "reset" ends the WAN's sockets, "partition" also lets no new ones open, and "black hole" lets no byte
 *  pass. */
export const WAN_FAULTS = ["reset", "partition", "black hole"] as const;
export const FAULT_KINDS = [...SERVER_FAULTS, ...TUNNEL_FAULTS, ...WAN_FAULTS, "silent host"] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** How long a stopping tunnel waits for its sockets, and a server after its lame duck mode is down. */
export const STOP_MILLIS: Millis = 2_000;

export class Regions extends World {
  readonly west = new FarRegion("west");
  readonly north = new FarRegion("north");
  readonly toWest = new Redialer(this, TUNNEL_PORT);
  readonly toNorth = new Redialer(this, TUNNEL_PORT + 1);
  readonly near: SimulatedTunnel;
  readonly far: SimulatedTunnel[] = [];
  /** Each socket to west on which a dialer has logged in. */
  readonly connections = new Set<TunnelConnection>();
  readonly wan: Path[];

  constructor(readonly layout: Layout) {
    super(layout.seed);
    const names = Array.from({ length: layout.servers }, (_, i) => `west${i + 1}`);
    const hosts = layout.tunnels === "none" ? [] : names.map((_, i) => `gw${i + 1}.west`);
    for (const one of hosts) for (const other of [...hosts, ...names]) this.#path(one, other);
    this.#path("east", "gw.east");
    this.#path("gw.east", "north1", layout.delayMillis);
    const entries = hosts.length > 0 ? hosts : names;
    this.wan = entries.map((host) => this.#path("gw.east", host, layout.delayMillis, layout.rate));
    for (const [i, name] of names.entries()) new FarServer(this, this.west, name, hosts[i] ?? null).start();
    new FarServer(this, this.north, "north1", null).start();
    this.#acceptAtEast();
    const urls = layout.tunnels === "balanced" ? [this.#balance(hosts)] : entries.map(urlOf);
    for (const [i, host] of hosts.entries()) {
      const isShared = layout.tunnels === "shared";
      const tunnel = { urls: (isShared ? names : [names[i]!]).map(urlOf), system_account: "SYS" };
      const east = { name: "east", urls: [urlOf("gw.east")], tunnel_port: TUNNEL_PORT };
      const gateways = isShared ? [east, { name: "west", urls }] : [east];
      this.far.push(new SimulatedTunnel(this, host, { gateway: { tunnel, gateways, ...layout.gateway } }));
    }
    const gateways = [
      { name: "west", urls, tunnel_port: TUNNEL_PORT },
      { name: "north", urls: [urlOf("north1")], tunnel_port: TUNNEL_PORT + 1 },
    ];
    this.near = new SimulatedTunnel(this, "gw.east", {
      gateway: { gateways, ...layout.gateway },
      top: { ...layout.top },
    });
    for (const tunnel of [...this.far, this.near]) tunnel.start();
    const { tunnel } = this.near;
    const identified = tunnel.identified.bind(tunnel);
    tunnel.identified = (connection) => {
      if (connection.destination.name === "west") this.connections.add(connection);
      identified(connection);
    };
  }

  fail(violation: string): void {
    throw new Error(violation);
  }

  connect(): this {
    this.pass(500);
    this.toWest.dial();
    this.toNorth.dial();
    this.pass(2_000);
    return this;
  }

  get connection(): TunnelConnection {
    return [...this.connections].at(-1)!;
  }

  get session(): DialedSession {
    return this.connection.dialed!;
  }

  get sessions(): DialedSession[] {
    return [...this.connections].map(({ dialed }) => dialed!);
  }

  /** The messages to west that the near tunnel counts as lost. */
  get countedLost(): number {
    return this.sessions.reduce((sum, { egress }) => sum + egress.queue!.drops.losses.messages, 0);
  }

  /** The positions of the server and of the host that the connection leads to. */
  get current(): { readonly server: number; readonly host: number } {
    const { serverName, peerName } = this.session;
    const positionOf = (name: string) => Number(/\d/.exec(name)![0]) - 1;
    return { server: positionOf(serverName), host: positionOf(peerName) };
  }

  /** What has stopped starts again after `millis`. */
  cause(kind: FaultKind, millis: Millis, { server, host } = this.current): void {
    const { network, wan } = this;
    this.trace.add(`FAULT ${kind} for ${millis} at server ${server + 1}, host ${host + 1}`);
    if (kind === "reset") for (const path of wan) network.cut(path);
    else if (kind === "partition") for (const path of wan) network.partition(path, millis);
    else if (kind === "black hole") for (const path of wan) network.stall(path, millis);
    else if (kind === "silent host") network.stall(wan[host]!, millis);
    else if (kind.endsWith("tunnel")) this.#atTunnel(kind, this.far[host], millis);
    else this.#atServer(kind, this.west.servers[server]!, millis);
  }

  #atServer(kind: FaultKind, server: FarServer, millis: Millis): void {
    const { clock } = this;
    if (kind === "freeze") server.freeze(millis);
    else if (kind === "busy") server.beBusy(millis);
    else if (kind === "lame duck") {
      server.announce("LAMEDUCK");
      clock.after(millis, () => this.#atServer("stop", server, STOP_MILLIS));
    } else if (kind === "stop") {
      server.announce("SHUTDOWN");
      clock.after(5, () => this.#atServer("kill", server, millis));
    } else {
      server.kill();
      clock.after(millis, () => server.start());
    }
  }

  #atTunnel(kind: FaultKind, tunnel: SimulatedTunnel | undefined, millis: Millis): void {
    if (!tunnel?.isUp) return;
    if (kind === "freeze tunnel") return tunnel.process.freeze(millis);
    const kill = (): void => {
      tunnel.stop(false);
      this.clock.after(millis, () => tunnel.start());
    };
    if (kind === "kill tunnel") return kill();
    tunnel.isUp = false;
    tunnel.process.after(0, () => {
      tunnel.driver.stopListening();
      tunnel.core.stop();
      tunnel.driver.turn();
      tunnel.process.after(STOP_MILLIS, kill);
    });
  }

  #acceptAtEast(): void {
    this.network.listen("east", CLUSTER_PORT, (end) => {
      const peer = new Peer(this, end);
      peer.send(infoLine(EAST));
      peer.onLine = ({ verb }) => {
        if (verb === "CONNECT" || verb === "PING") peer.send(verb === "PING" ? "PONG\r\n" : "PING\r\n");
      };
    });
  }

  /** Returns a URL that leads to each of the hosts in turn. */
  #balance(hosts: readonly string[]): string {
    const { network } = this;
    const dial = network.dial.bind(network);
    let turn = this.layout.seed;
    network.dial = (each) =>
      dial(each.to === "lb.west" ? { ...each, to: hosts[turn++ % hosts.length]! } : each);
    return urlOf("lb.west");
  }

  #path(one: string, other: string, delayMillis = 0.1, rate = 100_000): Path {
    const keys = { delayMillis, jitterMillis: delayMillis / 10, rate, window: WINDOW_BYTES };
    const chunkBytes = [8_192, 65_536];
    return Object.assign(this.network.path(one, other), keys, { chunkBytes, isForBulk: true });
  }
}

function urlOf(host: string): string {
  return `nats://${host}:${host.includes(".") ? GATEWAY_PORT : CLUSTER_PORT}`;
}
