// Options of a tunnel, as plain values: those of gateways, and the keys that only a tunnel has.

import type { Millis } from "../../lib/clock.ts";
import type { ServerUrl } from "../../sessions/dialing/server-url.ts";
import type { GatewayOptions } from "../../sessions/gateway-common/options.ts";
import type { LoopbackHop } from "./loopback.ts";

export interface TunnelOptions extends GatewayOptions {
  /** The addresses between the tunnel and the nats-server of its host; null for a tunnel on a host of its
   *  own. Only such a tunnel needs `hosts` and `ports`. */
  readonly hop: LoopbackHop | null;
  /** The gateway listeners of the nats-servers of our cluster. */
  readonly clusterUrls: readonly ServerUrl[];
  /** Where other regions reach the tunnels of this region. On a host of its own there is at least one. */
  readonly ownUrls: readonly ServerUrl[];
  /** The hosts at which our nats-servers reach those tunnels. */
  readonly hosts: readonly string[];
  /** By region: the port on which our nats-servers dial it. Each entry of `remotes` has one. */
  readonly ports: ReadonlyMap<string, number>;
  /** The name of the system account, as it appears in the gateway protocol. */
  readonly systemAccount: string;
  /** The accounts of nats.conf; null with an operator, and on a host of its own. */
  readonly accountNames: readonly string[] | null;
  /** Maximum time a write may block before the connection is closed. */
  readonly writeDeadlineMillis: Millis;
}

/** Returns how long a plain gateway connection survives while the peer reads nothing. With TLS, the first
 *  write that times out ends it. Without TLS, nats-server tries again if that write has sent anything, and
 *  closes at the second deadline. Source: handleWriteTimeout in client.go of nats-server. */
export function blockedMillisMax({ writeDeadlineMillis, identity }: TunnelOptions): Millis {
  return writeDeadlineMillis * (identity.tlsRequired ? 1 : 2);
}
