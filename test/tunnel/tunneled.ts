// Tunnels in the simulated world, between nats-servers that the test plays line by line. The host `east` has
// the nats-servers of that region, and `gw.east` is its tunnel.
//
//   east ──▶ gw.east:7301 ═══▶ gw.west:7222 ──▶ west:7223

import { coreOptions } from "../../src/appliance/core-options.ts";
import type { Configuration } from "../../src/config/blocks/config.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import type { TunnelCore } from "../../src/server/tunnel-core.ts";
import type { Tunnel } from "../../src/tunnel/tunnel.ts";
import { ALL_CLEAR } from "../connection/net/fake-core.ts";
import { connectLine, infoLine, type RawIdentity } from "../lab/raw/raw-gateway.ts";
import { type Line, LineReader, Outlet } from "../simulation/frames.ts";
import type { End, Path } from "../simulation/network.ts";
import { GATEWAY_PORT, SimulatedServer } from "../simulation/server.ts";
import { World } from "../simulation/world.ts";

export const TUNNEL_PORT = 7301;
export const CLUSTER_PORT = 7223;
export const LOGIN = { user: "gateway", pass: "s3cr3t-word" } as const;

type Keys = Readonly<Record<string, unknown>>;

export interface TunnelKeys {
  /** Added to the gateway block, and to the entry of the other region. */
  readonly gateway?: Keys;
  readonly entry?: Keys;
  /** Added to the top level. */
  readonly top?: Keys;
}

/** One end of a connection, as a nats-server or an attacker has it. */
export class Peer {
  readonly lines: Line[] = [];
  isClosed = false;
  onLine: (line: Line) => void = () => {};
  readonly #outlet: Outlet;

  constructor(
    world: World,
    readonly end: End,
  ) {
    const reader = new LineReader();
    this.#outlet = new Outlet(world.clock, end);
    end.events = {
      data: (chunk) => {
        for (const line of reader.feed(chunk)) {
          this.lines.push(line);
          this.onLine(line);
        }
      },
      drain: () => this.#outlet.flush(),
      gone: () => {
        this.isClosed = true;
      },
    };
  }

  send(text: string): void {
    this.#outlet.put(text);
  }

  /** The rest of each line with this verb. */
  got(verb: string): string[] {
    return this.lines.filter((line) => line.verb === verb).map(({ rest }) => rest);
  }

  /** The messages, each as `account subject`. */
  get messages(): string[] {
    return this.lines.filter(({ size }) => size >= 0).map(({ args }) => `${args[0]} ${args[1]}`);
  }
}

/** A tunnel on a dedicated host, whose name ends with its region. */
export class SimulatedTunnel extends SimulatedServer<TunnelCore> {
  constructor(
    world: World,
    host: string,
    private keys: TunnelKeys,
  ) {
    super(world, host);
  }

  get tunnel(): Tunnel {
    return this.core.tunnel;
  }

  protected coreOptions(serverId: string): CoreOptions {
    return { ...coreOptions(this.configuration(), serverId), cacheSlots: 64, fastPath: false };
  }

  protected configuration(): Configuration {
    const name = this.host.split(".")[1]!;
    const other = name === "east" ? "west" : "east";
    const urls = [`nats://gw.${other}:${GATEWAY_PORT}`];
    const gateway = {
      name,
      listen: `0.0.0.0:${GATEWAY_PORT}`,
      advertise: `${this.host}:${GATEWAY_PORT}`,
      tunnel: { urls: [`nats://${name}:${CLUSTER_PORT}`], system_account: "SYS" },
      authorization: { user: LOGIN.user, password: LOGIN.pass },
      gateways: [{ name: other, urls, tunnel_port: TUNNEL_PORT, ...this.keys.entry }],
      ...this.keys.gateway,
    };
    const text = JSON.stringify({ server_name: this.host, gateway, ...this.keys.top });
    return readConfiguration(text, { file: this.host, environment: {} }).configuration;
  }

  override start(): void {
    super.start();
    this.#listen(this.tunnel.options);
  }

  reload(keys: TunnelKeys): void {
    this.keys = keys;
    const options = this.coreOptions(this.core.options.client.serverId);
    this.#listen(options.tunnel!);
    this.core.reconfigure(options);
    this.driver.planTurn();
  }

  #listen({ ports }: Tunnel["options"]): void {
    this.driver.tunnelPorts.stage(this.host, ports, ALL_CLEAR.clients).use();
  }
}

export class Tunneled extends World {
  readonly east: SimulatedTunnel;
  readonly west: SimulatedTunnel;
  /** What the nats-servers of each region have accepted, probes included. */
  readonly accepted = { east: [] as Peer[], west: [] as Peer[] };
  readonly wan: Path;

  constructor(east: TunnelKeys = {}, west: TunnelKeys = {}) {
    super(1);
    this.wan = this.path("gw.east", "gw.west", 10);
    this.east = this.#region("east", east);
    this.west = this.#region("west", west);
    this.pass(500);
  }

  fail(violation: string): void {
    throw new Error(violation);
  }

  /** The log lines of all tunnels. */
  get log(): string {
    return this.trace.tail(Number.POSITIVE_INFINITY);
  }

  /** Makes the path between two hosts fast and even. */
  path(one: string, other: string, delayMillis = 0.1): Path {
    const keys = { delayMillis, jitterMillis: 0, rate: 100_000, window: 65_536, chunkBytes: [2 ** 30] };
    return Object.assign(this.network.path(one, other), keys, { isForBulk: true });
  }

  /** Dials without letting time pass. `opened` is not called if the port refuses. */
  dial(from: string, to: string, port: number, opened: (peer: Peer) => void): void {
    if (!from.startsWith("gw.")) this.path(from, to);
    this.network.dial({ from, to, port, opened: (end) => opened(new Peer(this, end)), failed() {} });
  }

  /** Returns null if the port refuses. */
  open(from: string, to: string, port: number): Peer | null {
    const opened: Peer[] = [];
    this.dial(from, to, port, (peer) => opened.push(peer));
    this.pass(1);
    return opened[0] ?? null;
  }

  /** A nats-server logs in at the other region. By default it belongs to east, and dials its own tunnel. */
  connect(who: Partial<RawIdentity> = {}, to = "gw.east", port = TUNNEL_PORT) {
    const identity = { gateway: "east", ...LOGIN, urls: ["east:7223"], ...who };
    const dialer = this.open("east", to, port)!;
    dialer.onLine = ({ verb }) => {
      if (verb === "INFO" && dialer.lines.length === 1)
        dialer.send(connectLine(identity) + infoLine(identity));
    };
    this.pass(400);
    return { dialer, acceptor: this.accepted.west.findLast(({ lines }) => lines.length > 0)! };
  }

  #region(name: "east" | "west", keys: TunnelKeys): SimulatedTunnel {
    this.path(name, `gw.${name}`);
    this.network.listen(name, CLUSTER_PORT, (end) => {
      const peer = new Peer(this, end);
      this.accepted[name].push(peer);
      peer.send(infoLine({ gateway: name, urls: [`${name}:${CLUSTER_PORT}`] }));
      peer.onLine = ({ verb, rest }) => {
        if (verb === "PING") peer.send("PONG\r\n");
        if (verb !== "CONNECT") return;
        if (JSON.parse(rest).pass === LOGIN.pass) return peer.send("PING\r\n");
        peer.send("-ERR 'Authorization Violation'\r\n");
        this.clock.after(1, () => end.end());
      };
    });
    const tunnel = new SimulatedTunnel(this, `gw.${name}`, keys);
    tunnel.start();
    return tunnel;
  }
}

/** A message line with its payload. `words`: account and subject, and a reply if it has one. */
export function message(words: string, bytes = 1_000): string {
  return `RMSG ${words} ${bytes}\r\n${"x".repeat(bytes)}\r\n`;
}
