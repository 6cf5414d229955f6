// The servers of other clusters, from the system account.

import { regionOf } from "../lib/region-name.ts";
import { many } from "../monitoring-api/format.ts";
import type { ListedServer } from "../monitoring-api/shapes/servers.ts";

/** Returns the server's region or cluster, or its own name if it has neither. */
export function clusterOf({ cluster, name }: ListedServer): string {
  return regionOf(cluster) || name;
}

/** Such as "nats-server 2.15.2". */
export function softwareOf({ product, product_version, version }: ListedServer): string {
  if (product === undefined) return `nats-server ${version}`;
  return `${product === "isthmus" ? "Isthmus" : product} ${product_version ?? ""}`.trimEnd();
}

/** Such as "3 × nats-server 2.15.2". */
export function softwareText(servers: readonly ListedServer[]): string {
  const groups = Map.groupBy(servers, softwareOf);
  return [...groups]
    .map(([software, { length }]) => (length === 1 ? software : `${length} × ${software}`))
    .join(", ");
}

/** Describes the servers that are silent or in lame duck mode; "" if all are running. */
export function troubleText(servers: readonly ListedServer[]): string {
  const silent = servers.filter(({ state }) => state === "silent").length;
  const lame = servers.filter(({ state }) => state === "lame duck").length;
  const texts = [
    silent > 0 ? `${many(silent, "server")} silent` : "",
    lame > 0 ? `${lame} in lame duck mode` : "",
  ];
  return texts.filter((text) => text !== "").join(", ");
}
