// Two common topologies: regions with gateways between all of them, and clusters with only routes.

import type { ClusterSpec } from "./description.ts";
import { World } from "./world.ts";

/** Starts regions without leaf nodes, each with gateways to all others unless its `gateways` names fewer.
 *  Doesn't wait for their connections. */
export function startRegions(...specs: readonly ClusterSpec[]): Promise<World> {
  const othersOf = (own: string): string[] => specs.map(({ name }) => name).filter((name) => name !== own);
  return World.start({
    clusters: specs.map((spec) => ({
      numbered: true,
      leafnodes: null,
      gateways: othersOf(spec.name),
      ...spec,
    })),
  });
}

/** Starts such regions, and waits until each has gateway connections to all others. */
export async function meshRegions(...specs: readonly ClusterSpec[]): Promise<World> {
  const world = await startRegions(...specs);
  return world.orClose(world.meshed());
}

/** The account of routed clusters. */
export const ACCOUNT = "ONE";

interface RoutedSpec extends ClusterSpec {
  /** Its servers are leaf nodes of this cluster: the first one of its first server, and so on. */
  readonly leafOf?: string;
}

/** Starts clusters without gateways. Doesn't wait for their connections. */
export function startRouted(...specs: readonly RoutedSpec[]): Promise<World> {
  return World.start({
    clusters: specs.map((spec) => ({ numbered: true, cluster: {}, accounts: [ACCOUNT], ...spec })),
    links: specs.flatMap(({ name: from, leafOf: to }) =>
      to === undefined ? [] : [{ from, to, account: ACCOUNT, only: (index: number) => index }],
    ),
  });
}
