// The servers of other clusters, from the system account.

import { regionOf } from "../lib/region-name.ts";
import { many } from "../monitoring-api/format.ts";
import type { ListedServer } from "../monitoring-api/shapes/servers.ts";

/** Its region or cluster; the name of the server if it has none. */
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

/** What people should know of the state of these servers; "" if all are running. */
export function troubleText(servers: readonly ListedServer[]): string {
  const silent = servers.filter(({ state }) => state === "silent").length;
  const lame = servers.filter(({ state }) => state === "lame duck").length;
  const texts = [
    silent > 0 ? `${many(silent, "server")} silent` : "",
    lame > 0 ? `${lame} in lame duck mode` : "",
  ];
  return texts.filter((text) => text !== "").join(", ");
}
