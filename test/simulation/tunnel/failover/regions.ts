// One nats-server whose connection can fail over, and the faults of the region that it leads to.
// A tunnel runs beside each nats-server, or in two of the layouts on dedicated hosts. north1 has no tunnel.
//
//   east ═══ west1, west2, …        east ──▶ gw.east ═══ gw1.west, gw2.west, … ──▶ west1, west2, …
//        ═══ north1                                  ═══ north1

import type { ClusterFile } from "../../../../src/config/nats-conf/cluster-file.ts";
import type { Millis } from "../../../../src/lib/clock.ts";
import type { TunnelConnection } from "../../../../src/tunnel/connection.ts";
import type { DialedSession } from "../../../../src/tunnel/sockets/dialed-session.ts";
import { infoLine } from "../../../lab/raw/raw-gateway.ts";
import { Peer, SimulatedTunnel, TUNNEL_PORT } from "../../../tunnel/tunneled.ts";
import type { Path } from "../../network.ts";
import { World } from "../../world.ts";
import { natsConf, PlayedGateway, urlOf } from "../played-gateway.ts";
import { TunnelRun } from "../tunnel-run.ts";
import { Redialer } from "./local-server.ts";
import { RemoteRegion, RemoteServer, WINDOW_BYTES } from "./remote-server.ts";

export interface Layout {
  readonly seed: number;
  /** The tunnels of west. With "paired", one runs beside each nats-server, as the guide recommends. With
   *  "none", only east has such a tunnel. The other layouts use dedicated hosts in both regions: "shared"
   *  tunnels each lead to all servers, and "balanced" ones each lead to one server, behind a common
   *  address. */
  readonly tunnels: "none" | "paired" | "shared" | "balanced";
  readonly servers: number;
  /** Of each connection across the WAN, in bytes per millisecond. */
  readonly rate: number;
  readonly delayMillis: Millis;
  /** Added to the gateway block of each tunnel. */
  readonly gateway: object;
  /** The URLs of west in east's nats.conf; by default those of all its servers. */
  readonly westUrls?: string[];
  /** Added to the top level of the local tunnel. */
  readonly top?: Readonly<Record<string, unknown>>;
}

const SERVER_FAULTS = ["lame duck", "stop", "kill", "freeze", "busy"] as const;
/** With "close at tunnel", the tunnel ends its links without a notice, as a reload can make it do. */
const TUNNEL_FAULTS = ["stop tunnel", "kill tunnel", "freeze tunnel", "close at tunnel"] as const;
/** "reset" ends the WAN's sockets, "partition" also lets no new ones open, and "black hole" lets no byte
 *  pass. */
export const WAN_FAULTS = ["reset", "partition", "black hole"] as const;
export const FAULT_KINDS = [...SERVER_FAULTS, ...TUNNEL_FAULTS, ...WAN_FAULTS, "silent host"] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** How long a stopping tunnel waits for its sockets, and a server after its lame duck mode is down. */
export const STOP_MILLIS: Millis = 2_000;

export class Regions extends World {
  readonly west = new RemoteRegion("west");
  readonly north = new RemoteRegion("north");
  readonly east: PlayedGateway;
  readonly toWest: Redialer;
  readonly toNorth: Redialer;
  readonly near: SimulatedTunnel;
  readonly far: SimulatedTunnel[] = [];
  /** Each socket to west on which a dialer has logged in. */
  readonly connections = new Set<TunnelConnection>();
  readonly wan: Path[];

  constructor(readonly layout: Layout) {
    super(layout.seed);
    const names = Array.from({ length: layout.servers }, (_, i) => `west${i + 1}`);
    const isDedicated = layout.tunnels === "shared" || layout.tunnels === "balanced";
    const [localHost, hosts] = isDedicated
      ? ["gw.east", names.map((_, i) => `gw${i + 1}.west`)]
      : ["east", names];
    for (const one of hosts) for (const other of [...hosts, ...names]) this.#path(one, other);
    this.#path("east", localHost);
    this.#path(localHost, "north1", layout.delayMillis);
    this.wan = hosts.map((host) => this.#path(localHost, host, layout.delayMillis, layout.rate));
    this.#startServer(this.north, natsConf("north1", "north"));
    const [near, file] = isDedicated ? this.#deployDedicated(names, hosts) : this.#deployBesideServers(names);
    const east = new PlayedGateway(this, file);
    this.east = east;
    this.near = near;
    this.toWest = new Redialer(this, east, "west");
    this.toNorth = new Redialer(this, east, "north");
    this.#acceptAt(east);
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
    for (const redialer of [this.toWest, this.toNorth]) {
      redialer.dial();
      this.passUntil(() => redialer.history.length > 0);
    }
    if (this.far.length > 0) this.passUntil(() => this.west.servers.every(({ isConnected }) => isConnected));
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

  /** The messages to west that the local tunnel counts as lost. */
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

  #atServer(kind: FaultKind, server: RemoteServer, millis: Millis): void {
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
    if (kind === "close at tunnel")
      return void tunnel.process.after(0, () => {
        for (const each of tunnel.tunnel.connectionsOf("east", "inbound"))
          each.accepted.close("Client Closed");
        tunnel.driver.turn();
      });
    const kill = (): void => {
      tunnel.stop(false);
      this.clock.after(millis, () => tunnel.start());
    };
    if (kind === "kill tunnel") return kill();
    tunnel.isUp = false;
    tunnel.process.after(0, () => {
      tunnel.stopListening();
      tunnel.core.stop();
      tunnel.driver.turn();
      tunnel.process.after(STOP_MILLIS, kill);
    });
  }

  /** Sets up west. Returns the tunnel of east, and the file with which its nats-server starts. */
  #deployBesideServers(names: readonly string[]): [SimulatedTunnel, ClusterFile] {
    const { tunnels, gateway, top, westUrls = names.map((name) => urlOf(name)) } = this.layout;
    for (const name of names) {
      if (tunnels === "none") {
        this.#startServer(this.west, natsConf(name, "west"));
        continue;
      }
      const tunnel = new TunnelRun(this, natsConf(name, "west", { east: [urlOf("east")] }), { gateway });
      this.far.push(tunnel);
      this.#startServer(this.west, tunnel.serverFile);
    }
    const remotes = { west: westUrls, north: [urlOf("north1")] };
    const near = new TunnelRun(this, natsConf("east", "east", remotes), { ...top, gateway });
    return [near, near.serverFile];
  }

  /** The same with tunnels on dedicated hosts. */
  #deployDedicated(names: readonly string[], hosts: readonly string[]): [SimulatedTunnel, ClusterFile] {
    const { layout } = this;
    const isShared = layout.tunnels === "shared";
    const tunnelOn = (host: string, servers: readonly string[], gateways: object[], top = {}) => {
      const tunnel = { urls: servers.map((name) => urlOf(name)), system_account: "SYS" };
      return new SimulatedTunnel(this, host, { gateway: { tunnel, gateways, ...layout.gateway }, top });
    };
    const west = { name: "west", urls: isShared ? hosts.map((host) => urlOf(host)) : [this.#balance(hosts)] };
    const east = { name: "east", urls: [urlOf("gw.east")], tunnel_port: TUNNEL_PORT };
    for (const [i, host] of hosts.entries()) {
      this.far.push(isShared ? tunnelOn(host, names, [east, west]) : tunnelOn(host, [names[i]!], [east]));
      this.#startServer(this.west, natsConf(names[i]!, "west", { east: [urlOf(host, TUNNEL_PORT)] }));
    }
    const gateways = [
      { ...west, tunnel_port: TUNNEL_PORT },
      { name: "north", urls: [urlOf("north1")], tunnel_port: TUNNEL_PORT + 1 },
    ];
    const remotes = { west: [urlOf("gw.east", TUNNEL_PORT)], north: [urlOf("gw.east", TUNNEL_PORT + 1)] };
    return [tunnelOn("gw.east", ["east"], gateways, layout.top), natsConf("east", "east", remotes)];
  }

  #startServer(region: RemoteRegion, file: ClusterFile): void {
    new RemoteServer(this, region, new PlayedGateway(this, file)).start();
  }

  #acceptAt(east: PlayedGateway): void {
    east.start((end) => {
      const peer = new Peer(this, end);
      peer.send(infoLine(east.identity));
      peer.onLine = ({ verb, rest }) => {
        if (verb === "INFO") east.learn(rest);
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
