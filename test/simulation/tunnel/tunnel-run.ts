// `isthmus tunnel run` in the simulated world: a tunnel at the gateway address of the nats-server on its
// host. It reads nats.conf and writes the server's file as the product does, but the loopback hop has no TLS.

import type { Configuration } from "../../../src/config/blocks/config.ts";
import { ClusterFile } from "../../../src/config/nats-conf/cluster-file.ts";
import { serverFileText } from "../../../src/config/nats-conf/server-file.ts";
import { readTunnel } from "../../../src/config/nats-conf/tunnel.ts";
import type { LoopbackListener } from "../../../src/connection/gateway/dial-request.ts";
import type { Driver } from "../../../src/connection/net/driver.ts";
import { TunnelPorts } from "../../../src/connection/net/tunnel-ports.ts";
import { LOOPBACK_PORT } from "../../../src/tunnel/base/loopback.ts";
import { ALL_CLEAR } from "../../connection/net/fake-core.ts";
import { SimulatedTunnel } from "../../tunnel/tunneled.ts";
import { GATEWAY_PORT } from "../server.ts";
import type { World } from "../world.ts";

export class TunnelRun extends SimulatedTunnel {
  /** The listeners on the loopback hop, by region. */
  readonly #entrances = new Map<string, TunnelPorts>();

  /** `additions` is the content of the YAML file of `-c`. */
  constructor(
    world: World,
    private readonly conf: ClusterFile,
    private readonly additions: object,
  ) {
    super(world, conf.root.get("server_name").text, {});
  }

  /** The file of `--write`, with which the nats-server starts. */
  get serverFile(): ClusterFile {
    const advertise = { host: this.host, port: GATEWAY_PORT };
    const file = {
      path: "tunneled.conf",
      certFile: "hop.crt",
      keyFile: "hop.key",
      caFile: "ca.crt",
      advertise,
    };
    const text = serverFileText(this.conf, this.configuration().gateway!, file);
    return new ClusterFile(text, { ...this.conf.source, file: file.path });
  }

  protected override configuration(): Configuration {
    const { conf, host } = this;
    const additions = JSON.stringify(this.additions);
    const files = { started: null, current: conf, additions, loopbackPort: LOOPBACK_PORT };
    return readTunnel(files, { file: host, environment: {} }).configuration;
  }

  /** The driver would open each entrance with TLS, so a plain `tunnel_port` listener takes its place. */
  protected override callsOf(driver: Driver) {
    const setLoopbackListener = (region: string, entrance: LoopbackListener | null): null => {
      const listener = this.#entrances.getOrInsertComputed(region, () => new TunnelPorts(driver));
      if (entrance === null) listener.stop();
      else listener.stage(entrance.host, new Map([[region, entrance.port]]), ALL_CLEAR.clients).use();
      return null;
    };
    return { ...super.callsOf(driver), setLoopbackListener };
  }

  override stopListening(): void {
    super.stopListening();
    for (const listener of this.#entrances.values()) listener.stop();
    this.#entrances.clear();
  }
}
