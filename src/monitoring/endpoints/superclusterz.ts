// /superclusterz and /superclusterz/traffic, for which a tunnel queries all servers of the super-cluster.

import type { Trafficz } from "../api/shapes/trafficz.ts";
import { declared, type OptionValue, parsed, text } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import type { SuperClusterMonitor } from "../super-cluster/super-cluster.ts";
import { TRAFFIC_FILTERS } from "./trafficz.ts";

const price = parsed(text("price"), (given) => {
  if (given === "") return undefined;
  if (/^\d{1,6}(?:\.\d{1,9})?$/.test(given)) return Number(given);
  throw new QueryError(`Invalid price ${JSON.stringify(given)}: use the price per GB, such as 0.02`);
});

export const SUPERCLUSTERZ_OPTIONS = declared({ price });
export const SUPER_CLUSTER_TRAFFIC_OPTIONS = declared({ ...TRAFFIC_FILTERS, price, server: text("server") });

export function superClusterTraffic(
  superCluster: SuperClusterMonitor,
  query: OptionValue<typeof SUPER_CLUSTER_TRAFFIC_OPTIONS>,
): Promise<Trafficz> {
  return superCluster.traffic(query).catch((error) => {
    throw error instanceof RangeError ? new QueryError(error.message) : error;
  });
}
