// Describes a running server's configuration for monitoring, including facts known only at run time.

import type { Millis } from "../lib/clock.ts";
import type { Configuration } from "./blocks/config.ts";
import type { BoundAddress } from "./schema/address.ts";

/** A snapshot, which a reload or a renewed certificate makes out of date. */
export interface Running {
  /** The configuration with the ports in use; see withPorts(). */
  readonly configuration: Configuration;
  /** The configuration's digest: `sha256:` followed by hexadecimal digits. */
  readonly digest: string;
  /** When the configuration was loaded, in milliseconds since 1970 (like `notAfter`). */
  readonly loadedAt: Millis;
  /** Whether the last reload failed, so that an older configuration is still in use. */
  readonly reloadFailed: boolean;
  /** When each listener's certificate expires. It is null or absent for a listener without TLS. */
  readonly notAfter: {
    readonly [listener in "client" | "websocket" | "gateway" | "leafnode"]?: Millis | null;
  };
}

/** The port of each listener; ignored for listeners that do not exist. */
export type Ports = Readonly<Record<"client" | "gateway" | "leaf" | "route" | "webSocket", number>>;

/** Returns the configuration with each port 0 (any free port) replaced by the port in use. */
export function withPorts(configuration: Configuration, ports: Ports): Configuration {
  const { client, cluster, gateway, leaf, webSocket } = configuration;
  const at = <T extends { readonly listen: BoundAddress }>(block: T, port: number): T => ({
    ...block,
    listen: { ...block.listen, port: block.listen.port || port },
  });
  return {
    ...configuration,
    client: at(client, ports.client),
    cluster: cluster && at(cluster, ports.route),
    gateway: gateway && at(gateway, ports.gateway),
    leaf: leaf && { ...leaf, listener: leaf.listener && at(leaf.listener, ports.leaf) },
    webSocket: webSocket && at(webSocket, ports.webSocket),
  };
}
