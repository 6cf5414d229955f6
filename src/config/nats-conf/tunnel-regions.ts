// The regions of a super-cluster that is to get tunnels: what a nats-server's `gateways` says of each, and
// where the command line puts its tunnels.

import {
  type BoundAddress,
  formatAddress,
  parseGatewayUrl,
  type WrittenGatewayUrl,
} from "../schema/address.ts";
import type { ConfKey } from "./cluster-file.ts";
import type { RegionRequest } from "./region-plan.ts";

/**
 * The default gateway port of a tunnel. It is not 7222, because a nats-server on the same host keeps port
 * 7222 until it is restarted.
 */
const TUNNEL_PORT = 7300;

const NAME_THEM = "name the tunnels of each region: east=HOST,HOST west=HOST,HOST";

export interface Region {
  readonly name: string;
  /** The region's entry in `gateways`; undefined if the nats-servers discovered the region by gossip. */
  readonly entry: ConfKey | undefined;
  /** The URLs of that entry. */
  readonly urls: readonly WrittenGatewayUrl[];
  /**
   * The addresses of the region's tunnels. If empty, the region has none, and its nats-servers are dialed
   * directly.
   */
  readonly tunnels: readonly BoundAddress[];
}

export interface Regions {
  readonly own: Region;
  readonly others: readonly Region[];
}

/**
 * Returns our region and the others. If the request names no regions, each host in `gateways` gets a tunnel.
 * If an error was recorded, `own` may have no tunnels.
 */
export function regionsOf(gateway: ConfKey, request: RegionRequest): Regions {
  const ownName = gateway.get("name").text;
  const items = gateway.get("gateways").items;
  const entries = new Map(items.map((entry) => [entry.get("name").text, entry]));
  const regionOf = (name: string): Region => {
    const entry = entries.get(name);
    const urls = entry === undefined ? [] : urlsOf(entry);
    const onTheirHosts = [...new Set(urls.map(({ host }) => host))].map((host) => ({ host, port: null }));
    const given = request.regions.size === 0 ? onTheirHosts : (request.regions.get(name) ?? []);
    return {
      name,
      entry,
      urls,
      tunnels: given.map(({ host, port }) => ({ host, port: port ?? TUNNEL_PORT })),
    };
  };
  const names = new Set([ownName, ...entries.keys(), ...request.regions.keys()]);
  const [own, ...others] = [...names].map(regionOf) as [Region, ...Region[]];
  if (!gateway.exists)
    gateway.refuse(
      "is missing: a tunnel is for a cluster with gateways. Use --sidecar, see docs/guide/sidecar.md",
    );
  else if (ownName === "") gateway.get("name").refuse("is missing; nats-server does not start without it");
  else {
    checkOwn(gateway, own, others.length > 0);
    for (const region of others) checkOther(gateway, region);
  }
  return { own, others };
}

function urlsOf(entry: ConfKey): WrittenGatewayUrl[] {
  const keys = [...entry.get("url").items, ...entry.get("urls").items];
  if (keys.length === 0) entry.refuse('has no URL; write urls: ["nats://host:7222"]');
  return keys.flatMap((key) => {
    const parsed = parseGatewayUrl(key.text);
    if ("value" in parsed) return [parsed.value];
    if (key.text !== "") key.refuse(parsed.problem);
    return [];
  });
}

function checkOwn(gateway: ConfKey, { name, tunnels }: Region, hasOthers: boolean): void {
  const advertise = gateway.get("advertise");
  if (tunnels.length === 0) gateway.get("name").refuse(`${name} has no tunnels; ${NAME_THEM}`);
  else if (!hasOthers) gateway.get("gateways").refuse(`names no other region; ${NAME_THEM}`);
  if (new Set(tunnels.map(({ port }) => port)).size > 1)
    gateway.get("name").refuse(`the tunnels of ${name} share one file, so they need the same port`);
  if (!advertise.isFromEnvironment && tunnels.map(formatAddress).includes(advertise.text))
    advertise.refuse("is the address of a tunnel already; import the file as it was before the tunnels");
}

function checkOther(gateway: ConfKey, { name, entry, urls, tunnels }: Region): void {
  if (urls.some((url) => tunnels.map(formatAddress).includes(formatAddress(url))))
    entry!.refuse(`the nats-servers of ${name} use the address of its tunnels; give those another port`);
  if (entry === undefined && gateway.get("reject_unknown", "reject_unknown_cluster").isOn)
    gateway.get("gateways").warn(`has no entry ${name}, which is rejected today and will be connected`);
  if (tunnels.length > 0) return;
  entry?.warn(
    `${name} gets no tunnels, so its link is neither compressed nor resumed, and servers may keep ` +
      "their direct connections to it. Write the tunnels' URLs into the gateways of its nats-servers",
  );
}
