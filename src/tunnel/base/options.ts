// The options of a tunnel: the ordinary gateway options, plus the settings that only a tunnel has.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import { serverWriteMillisMax } from "../../connection/session/blocked-write.ts";
import type { Millis } from "../../lib/clock.ts";
import type { LoopbackHop } from "./loopback.ts";

export interface TunnelOptions extends GatewayOptions {
  /** The settings of the loopback connection to the co-located nats-server. It is null on a dedicated host,
   *  which uses `hosts` and `ports` instead. */
  readonly hop: LoopbackHop | null;
  /** The gateway URLs of the local cluster's nats-servers. */
  readonly clusterUrls: readonly ServerUrl[];
  /** The URLs at which other regions reach this region's tunnels. On a dedicated host there is at least
   *  one. */
  readonly ownUrls: readonly ServerUrl[];
  /** The hosts at which the local nats-servers reach this region's tunnels. */
  readonly hosts: readonly string[];
  /** The port on which the local nats-servers dial each region, by region name. Every entry of `remotes` has
   *  one. */
  readonly ports: ReadonlyMap<string, number>;
  /** The name of the system account, as it appears in the gateway protocol. */
  readonly systemAccount: string;
  /** The account names in nats.conf. It is null in operator mode and on a dedicated host. */
  readonly accountNames: readonly string[] | null;
  /** Maximum time a write may block before the connection is closed. */
  readonly writeDeadlineMillis: Millis;
}

/** Returns how long a plain gateway connection survives while the peer reads nothing. */
export function blockedMillisMax({ writeDeadlineMillis, identity }: TunnelOptions): Millis {
  return serverWriteMillisMax(writeDeadlineMillis, identity.tlsRequired);
}
