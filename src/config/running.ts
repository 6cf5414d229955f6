// The configuration of a running server, with what is known only at run time. Monitoring shows it.

import type { Millis } from "../lib/clock.ts";
import type { Configuration } from "./blocks/config.ts";
import type { BoundAddress } from "./schema/address.ts";

/** A snapshot: reloads and renewed certificates change it. */
export interface Running {
  /** The configuration with the ports in use; see withPorts(). */
  readonly configuration: Configuration;
  /** `sha256:` and hexadecimal digits. */
  readonly digest: string;
  /** When the configuration was loaded, in milliseconds since 1970 (like `notAfter`). */
  readonly loadedAt: Millis;
  /** The last reload failed, so an older configuration is in use. */
  readonly reloadFailed: boolean;
  /** When the certificate of each listener expires; nothing without TLS. */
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
