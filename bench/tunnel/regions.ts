// The super-cluster of the tunnel suite: two regions with mutual TLS between them, and a WAN of its own.

import { narrow } from "../../test/lab/faults/packet-faults.ts";
import { proxy } from "../../test/lab/network.ts";
import { SuperCluster, type SuperClusterLayout } from "../../test/lab/topology/super-cluster.ts";
import type { Sites } from "../../test/lab/topology/wan-world.ts";
import { Wan, whyNoWan } from "../../test/lab/wan/wan.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { type Both, isthmus } from "../lib/systems.ts";

export const ROUND_TRIP_MILLIS = 80;
/** 20 Mbit/s in each direction. */
export const LINK_BYTES_PER_SECOND = 2_500_000;
const BUFFER_MILLIS = 50;
/** Of each region. */
export const SERVER_COUNT = 3;
export const TUNNEL_COUNT = 2;

type Layout = SuperClusterLayout & { readonly roundTripMillis?: number };

export interface Regions {
  readonly cluster: SuperCluster;
  /** Null if the WAN is a proxy. */
  readonly sites: Sites | null;
}

/** Starts the servers and waits for their gateways; `stack` stops them. Without the right to make network
 *  namespaces the WAN is a proxy, in which each connection has an equal part of the link's rate. */
export async function startRegions(
  stack: AsyncDisposableStack,
  system: keyof Both<unknown>,
  { isthmus: [path], env }: SuiteOptions,
  { roundTripMillis = ROUND_TRIP_MILLIS, ...more }: Layout = {},
): Promise<Regions> {
  const layout = {
    servers: SERVER_COUNT,
    tunnels: system === "isthmus" ? TUNNEL_COUNT : 0,
    tunnelCommand: isthmus(path, env).command,
    isSecure: true,
    ...more,
  };
  if (whyNoWan() !== undefined) {
    const network = proxy(roundTripMillis, LINK_BYTES_PER_SECOND / layout.servers);
    stack.defer(() => network.close());
    return { cluster: stack.use(await SuperCluster.up({ ...layout, network })), sites: null };
  }
  const { sites } = stack.use(await Wan.open(roundTripMillis, "east", "west"));
  narrow(sites.west, LINK_BYTES_PER_SECOND, BUFFER_MILLIS);
  return { cluster: stack.use(await SuperCluster.up({ ...layout, sites })), sites };
}

/** For the cases that a proxy cannot stand in for. */
export function requirePacketNetwork(): void {
  const why = whyNoWan();
  if (why !== undefined) throw new Error(`cannot run: ${why}`);
}
