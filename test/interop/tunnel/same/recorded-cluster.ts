// Regions of one nats-server and one tunnel each, with a recorder at both ends of every gateway connection:
//
//   east-1 ──▶ recorder ──▶ gw-1.east ═══ tap ═══▶ gw-1.west ──▶ recorder ──▶ west-1

import type { JsonObject } from "../../../lab/member.ts";
import { SuperCluster, type SuperClusterLayout } from "../../../lab/topology/super-cluster.ts";
import { until } from "../../../lab/wait.ts";
import { WAIT_MILLIS } from "./deployment.ts";
import { RECORDER_HOST, type RecordedConnection, Recorder } from "./recorder.ts";

/** One gateway connection, as each of its nats-servers has it. */
export interface BothEnds {
  readonly title: string;
  readonly dialer: RecordedConnection;
  readonly acceptor: RecordedConnection;
}

export class RecordedCluster {
  readonly cluster: SuperCluster;
  /** By the port of their target. */
  readonly #recorders = new Map<number, Recorder>();

  /** Starts nothing. */
  constructor(layout: SuperClusterLayout) {
    this.cluster = new SuperCluster({ ...layout, isSecure: true, isTapped: true });
  }

  async start(): Promise<void> {
    for (const region of this.cluster.regions) await this.#insertRecorders(region);
    await this.cluster.start();
    // On a busy machine the first logins may time out.
    const isConnected = (): boolean => {
      for (const recorder of this.#recorders.values()) recorder.forgetClosed();
      return this.connections().every(({ dialer }) => dialer.back.frames.length > 1);
    };
    await until("each connection is accepted", isConnected, WAIT_MILLIS);
    await this.cluster.linked(WAIT_MILLIS);
  }

  async close(): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    for (const recorder of this.#recorders.values()) recorder.close();
  }

  /** The connection from one region to another. Only a tunnel leads from the first recorder to the second,
   *  and there must have been no other connection since the start. */
  connection(from: string, to: string): BothEnds {
    const { cluster } = this;
    const login = RegExp(`^CONNECT .*"gateway":"${from}"`);
    const [dialer, acceptor] = [cluster.tunnelPort(from, to), cluster.servers(to)[0]!.ports.gateway].map(
      (port) =>
        this.#recorders.get(port)!.connections.filter(({ forth }) => login.test(forth.frames[0] ?? "")),
    );
    const title = `${from} to ${to}`;
    if (dialer!.length !== 1 || acceptor!.length !== 1)
      throw new Error(
        `${title}: ${dialer!.length} logins at the dialer, ${acceptor!.length} at the acceptor`,
      );
    return { title, dialer: dialer![0]!, acceptor: acceptor![0]! };
  }

  connections(): BothEnds[] {
    return this.cluster.regions.flatMap((from) =>
      this.#othersOf(from).map((to) => this.connection(from, to)),
    );
  }

  #othersOf(region: string): string[] {
    return this.cluster.regions.filter((other) => other !== region);
  }

  async #insertRecorders(region: string): Promise<void> {
    const [server, tunnel] = [this.cluster.servers(region)[0]!, this.cluster.tunnels(region)[0]!];
    const tunnelPorts = this.#othersOf(region).map((other) => this.cluster.tunnelPort(region, other));
    for (const port of [server.ports.gateway, ...tunnelPorts]) {
      const recorder = new Recorder(port, (server.config["gateway"] as JsonObject)["tls"] as JsonObject);
      this.#recorders.set(port, recorder);
      await recorder.listen();
    }
    await server.edit((config) => atRecorders(config, "gateways"));
    await tunnel.edit((config) => atRecorders(config, "tunnel", { hosts: [RECORDER_HOST] }));
  }
}

/** Replaces the host in all addresses below one key of the gateway block, and adds `more` to it. */
function atRecorders(config: JsonObject, key: string, more?: JsonObject): JsonObject {
  const gateway = config["gateway"] as JsonObject;
  const changed = JSON.parse(JSON.stringify(gateway[key]).replaceAll("127.0.0.1", RECORDER_HOST));
  return {
    ...config,
    gateway: { ...gateway, [key]: more === undefined ? changed : { ...changed, ...more } },
  };
}
