// Two regions with tunnels across a WAN that is too slow for their load, and the faults of one trial.
// A tunnel runs beside each nats-server, or in some trials on dedicated hosts:
//
//   east1, east2 ═══ west1, west2
//   east1, east2 ──▶ gw1.east, gw2.east ═══ gw1.west, gw2.west ──▶ west1, west2

import type { ClusterFile } from "../../../src/config/nats-conf/cluster-file.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import type { Losses } from "../../../src/wan/queueing/losses.ts";
import { SimulatedTunnel, TUNNEL_PORT } from "../../tunnel/tunneled.ts";
import type { Path } from "../network.ts";
import { World } from "../world.ts";
import { Ledger } from "./ledger.ts";
import { natsConf, PlayedGateway, urlOf } from "./played-gateway.ts";
import { PlayedServer } from "./played-server.ts";
import { type Fault, REGIONS, type Region, TRAFFIC_MILLIS, type TunnelTrial } from "./trial.ts";
import { TunnelRun } from "./tunnel-run.ts";
import { BODY_BYTES_MAX } from "./workload.ts";

const TICK_MILLIS: Millis = 20;
/** More than the slowest link needs for the highest load. */
const DRAIN_MILLIS: Millis = 90_000;
/** Time for a late copy, or for a rest of an old connection, to show. */
const AFTER_MILLIS: Millis = 3_000;
const WINDOW_BYTES = 32_768;
/** What one connection has under way outside the backlog: three sockets, a message that the local tunnel
 *  is reading, and the parts that the remote one has of several others. */
const UNDER_WAY_BYTES = 3 * WINDOW_BYTES + 5 * BODY_BYTES_MAX;

export class TunnelDeployment extends World {
  /** The first violation of each kind. */
  readonly violations = new Map<string, string>();
  readonly ledger = new Ledger(this);
  readonly servers: PlayedServer[] = [];
  readonly #tunnels: SimulatedTunnel[] = [];
  /** The loss records of all connections, also of those that have ended. */
  readonly #losses = new Set<Losses>();
  readonly #wan: Path[] = [];
  /** Bytes that the remote tunnels may have taken for paused nats-servers. */
  #pausedBytes = 0;

  constructor(readonly trial: TunnelTrial) {
    super(trial.seed);
    for (const east of this.#tunnelsOf("east"))
      for (const west of this.#tunnelsOf("west"))
        this.#wan.push(this.#path(east, west, trial.delayMillis, trial.rate));
    for (const region of REGIONS) this.#addRegion(region);
  }

  /** `violation` begins with its kind and a colon. */
  fail(violation: string): void {
    this.trace.add(`VIOLATION ${violation}`);
    this.violations.getOrInsert(violation.split(":")[0]!, violation);
  }

  run(): this {
    const { trial, servers, ledger, clock } = this;
    this.passUntil(() => servers.every(({ outbound }) => outbound !== null));
    for (const fault of trial.faults) clock.after(fault.at, () => this.#cause(fault));
    for (let millis = 0; millis < TRAFFIC_MILLIS; millis += TICK_MILLIS) {
      for (const server of servers)
        server.publish(trial.load[server.place.region] * trial.rate * TICK_MILLIS);
      this.#tick(TICK_MILLIS);
    }
    const isDone = () => ledger.owed === undefined && servers.every(({ outbound }) => outbound !== null);
    for (const end = clock.now() + DRAIN_MILLIS; !isDone() && clock.now() < end;)
      this.#tick(10 * TICK_MILLIS);
    this.pass(AFTER_MILLIS);
    const dropped = this.#losses.values().reduce((sum, losses) => sum + losses.byCause().max_pending, 0);
    ledger.checkLosses(trial.backlogBytes === null ? 0 : dropped);
    for (const { place, outbound, history } of servers) {
      if (outbound === null) this.fail(`disconnected: ${place.name} has no connection in the end`);
      if (trial.backlogBytes === null && history.some(({ isGivenUp }) => isGivenUp))
        this.fail(`paused: ${place.name} has reached its write deadline, though the backlog had room`);
    }
    return this;
  }

  #tick(millis: Millis): void {
    this.pass(millis);
    for (const server of this.servers) server.checkDeadline();
    for (const { dialed } of this.#tunnels.flatMap(({ tunnel }) => [...tunnel.connections]))
      if (dialed?.egress.queue) this.#losses.add(dialed.egress.queue.drops.losses);
    const outbounds = this.servers.flatMap(({ outbound }) => outbound ?? []);
    for (const [tunnel, all] of Map.groupBy(outbounds, (each) => each.tunnel)) {
      const bytes = all.reduce(
        (sum, each) => sum + each.underWayBytes - UNDER_WAY_BYTES - this.#pausedBytes,
        0,
      );
      if (bytes > (this.trial.backlogBytes ?? Number.POSITIVE_INFINITY))
        this.fail(`unbounded: ${tunnel} holds at least ${bytes} bytes`);
    }
  }

  #cause({ kind, millis }: Fault): void {
    if (kind !== "pause") {
      for (const path of this.#wan)
        if (kind === "cut") this.network.cut(path);
        else this.network[kind](path, millis);
      return;
    }
    this.trace.add(`pause west for ${millis}`);
    for (const server of this.servers) if (server.place.region === "west") server.pause(millis);
    this.#pausedBytes += millis * this.trial.rate;
  }

  #addRegion(region: Region): void {
    const { writeDeadlineMillis, backlogBytes, isCompressed, dedicated } = this.trial;
    const remote = region === "east" ? "west" : "east";
    const [names, tunnels] = [this.#serversOf(region), this.#tunnelsOf(region)];
    const urlsOf = (hosts: string[], port?: number) => hosts.map((host) => urlOf(host, port));
    const urls = urlsOf(this.#tunnelsOf(remote));
    const link = { compression: isCompressed ? 1 : "off" };
    const top = backlogBytes === null ? {} : { max_backlog: backlogBytes };
    const addServer = (name: string, file: ClusterFile): void => {
      const place = { name, region, writeDeadlineMillis };
      this.servers.push(new PlayedServer(this, this.ledger, new PlayedGateway(this, file), place));
    };
    for (const host of tunnels)
      for (const other of [...names, ...tunnels]) this.#path(host, other, 0.1, 100_000);
    if (dedicated === null) {
      for (const name of names) {
        const conf = natsConf(name, region, { [remote]: urls });
        const tunnel = new TunnelRun(this, conf, { ...top, gateway: { link } });
        this.#start(tunnel);
        addServer(name, tunnel.serverFile);
      }
      return;
    }
    const gateways = [
      { name: region, urls: urlsOf(tunnels) },
      { name: remote, urls, tunnel_port: TUNNEL_PORT },
    ];
    const gateway = { tunnel: { urls: urlsOf(names), system_account: "SYS" }, gateways, link };
    for (const host of tunnels) this.#start(new SimulatedTunnel(this, host, { gateway, top }));
    for (const name of names)
      addServer(name, natsConf(name, region, { [remote]: urlsOf(tunnels, TUNNEL_PORT) }));
  }

  #start(tunnel: SimulatedTunnel): void {
    this.#tunnels.push(tunnel);
    tunnel.start();
  }

  #serversOf(region: Region): string[] {
    return Array.from({ length: this.trial.servers[region] }, (_, i) => `${region}${i + 1}`);
  }

  /** The hosts on which the region's tunnels run. */
  #tunnelsOf(region: Region): string[] {
    const { dedicated } = this.trial;
    if (dedicated === null) return this.#serversOf(region);
    return Array.from({ length: dedicated[region] }, (_, i) => `gw${i + 1}.${region}`);
  }

  #path(one: string, other: string, delayMillis: Millis, rate: number): Path {
    const keys = { delayMillis, jitterMillis: delayMillis / 10, rate, window: WINDOW_BYTES };
    return Object.assign(this.network.path(one, other), keys, {
      chunkBytes: [8_192, 65_536],
      isForBulk: true,
    });
  }
}
