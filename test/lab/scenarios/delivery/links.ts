// The kinds of link that `lab delivery` breaks, each in a deployment of the region east. Every link has TLS
// and a password, and every server has a host of its own.

import type { JsonObject } from "../../member.ts";
import { accountsOf } from "../../topology/description.ts";

export const PORTS = { client: 4222, cluster: 6222, gateway: 7222, leafnodes: 7422 } as const;
export const PASSWORD = "link-secret";
const LOGIN = { user: "link", password: PASSWORD };

/** A server's address ends in its position here, counted from 1. */
export const HOSTS = [
  "gw-1",
  "gw-2",
  "gw-3",
  "east-1",
  "east-2",
  "west-1",
  "west-2",
  "edge-1",
  "hub-1",
] as const;
export type Host = (typeof HOSTS)[number];

// biome-ignore lint/suspicious/noExplicitAny: A fault edits any part of a file, as an operator does.
export type File = Record<string, any>;

export interface Server {
  /** A "tunnel" is a nats-server with a tunnel beside it. */
  readonly role: "box" | "sidecar" | "tunnel" | "nats-server";
  readonly file: File;
  /** The tunnel's own file. */
  readonly additions?: File;
}

export type Servers = Partial<Record<Host, Server>>;

/** The hosts whose status is judged. */
export function isthmusOfEast(servers: Servers): Host[] {
  return HOSTS.filter(
    (host) => /^(gw|east)/.test(host) && (servers[host]?.role ?? "nats-server") !== "nats-server",
  );
}

/** What a deployment needs to write its files. */
export interface Place {
  addressOf(host: Host): string;
  /** A tls block that is valid for all hosts. */
  readonly tls: JsonObject;
}

export interface Link {
  readonly name: string;
  readonly block: "cluster" | "gateway" | "leafnodes";
  /** The two ends. Routes and gateways are dialed from both, and their `dialers` are those in east. */
  readonly dialers: readonly Host[];
  readonly acceptors: readonly Host[];
  /** What a problem may call the far end, besides the names and addresses of its servers. */
  readonly alias?: string;
  /** The same for an end that has never logged in, so that its name is unknown. */
  readonly strangers?: readonly string[];
  deploy(place: Place): Servers;
}

const BOXES = ["gw-1", "gw-2"] as const;
const WEST = ["west-1", "west-2"] as const;
const TO_WEST = { block: "gateway", acceptors: WEST, alias: "west" } as const;

export const LINKS: readonly Link[] = [
  { name: "route", block: "cluster", dialers: ["gw-1"], acceptors: ["gw-2"], deploy: boxes },
  { name: "discovered route", block: "cluster", dialers: ["gw-2"], acceptors: ["gw-3"], deploy: seeded },
  { name: "gateway", ...TO_WEST, dialers: BOXES, deploy: boxes },
  { name: "one box", ...TO_WEST, dialers: ["gw-1"], deploy: boxes },
  {
    name: "edge",
    block: "leafnodes",
    dialers: ["edge-1"],
    acceptors: BOXES,
    strangers: ["edge", "leaf", "leafnode", "leafnodes"],
    deploy: edge,
  },
  { name: "spoke", block: "leafnodes", dialers: ["gw-1"], acceptors: ["hub-1"], alias: "hub", deploy: spoke },
  {
    name: "sidecar leaf",
    block: "leafnodes",
    dialers: BOXES,
    acceptors: ["east-1"],
    alias: "cluster",
    deploy: sidecars,
  },
  { name: "sidecar gateway", ...TO_WEST, dialers: BOXES, acceptors: ["west-1"], deploy: sidecars },
  { name: "tunnel", ...TO_WEST, dialers: ["east-1"], acceptors: ["west-1"], deploy: tunnels },
];

/** The checklist for gateway boxes asks for this on all servers. The other deployments keep the default. */
const PINGS = { ping_interval: "2s" };

function boxes(place: Place): Servers {
  const regions = { east: BOXES, west: WEST };
  const inRegion = (name: "east" | "west", host: Host): File => ({
    ...PINGS,
    ...cluster(place, name, regions[name]),
    ...gateway(place, name, host, regions),
  });
  return {
    ...each(WEST, "nats-server", (host) => inRegion("west", host)),
    ...each(BOXES, "box", (host) => inRegion("east", host)),
  };
}

/** Each box lists only the first, so the other two learn of each other by gossip. */
function seeded(place: Place): Servers {
  return each([...BOXES, "gw-3"], "box", () => ({ ...PINGS, ...cluster(place, "east", ["gw-1"]) }));
}

function edge(place: Place): Servers {
  return {
    ...each(BOXES, "box", () => ({ ...PINGS, ...cluster(place, "east", BOXES), ...hub(place) })),
    ...each(["edge-1"], "nats-server", () => ({ ...PINGS, leafnodes: remotes(place, BOXES) })),
  };
}

/** A box that dials a hub cannot have routes. */
function spoke(place: Place): Servers {
  return {
    ...each(["hub-1"], "nats-server", () => ({ ...PINGS, ...hub(place) })),
    ...each(["gw-1"], "box", () => ({ ...PINGS, leafnodes: remotes(place, ["hub-1"]) })),
  };
}

function sidecars(place: Place): Servers {
  const sidecar = (host: Host): File => ({
    ...gateway(place, `east/${host.at(-1)}`, host, { east: BOXES, west: ["west-1"] }),
    leafnodes: { ...remotes(place, ["east-1"]), cluster_has_no_imports: true },
  });
  const pair = { "east/1": ["gw-1"], "east/2": ["gw-2"] } as const;
  return {
    ...each(["east-1"], "nats-server", () => hub(place)),
    ...each(["west-1"], "nats-server", (host) => gateway(place, "west", host, pair)),
    ...each(BOXES, "sidecar", sidecar),
  };
}

function tunnels(place: Place): Servers {
  const regions = { east: ["east-1", "east-2"], west: ["west-1"] } as const;
  return {
    ...each(regions.west, "tunnel", (host) => gateway(place, "west", host, regions)),
    ...each(regions.east, "tunnel", (host) => ({
      ...cluster(place, "east", regions.east),
      ...gateway(place, "east", host, regions),
    })),
  };
}

/** Each server gets its own copy of its file, for a fault to edit. */
function each(hosts: readonly Host[], role: Server["role"], keysOf: (host: Host) => File): Servers {
  const common = { listen: `0.0.0.0:${PORTS.client}`, accounts: accountsOf(["APP"]) };
  const serverOf = (host: Host): Server => ({
    role,
    file: JSON.parse(JSON.stringify({ ...common, ...keysOf(host) })),
    ...(role === "tunnel" ? { additions: {} } : {}),
  });
  return Object.fromEntries(hosts.map((host) => [host, serverOf(host)]));
}

function urlsOf(place: Place, block: Link["block"], hosts: readonly Host[]): string[] {
  return hosts.map((host) => `nats://${LOGIN.user}:${PASSWORD}@${place.addressOf(host)}:${PORTS[block]}`);
}

function listener({ tls }: Place, block: Link["block"]): File {
  return { listen: `0.0.0.0:${PORTS[block]}`, tls, authorization: LOGIN };
}

function cluster(place: Place, name: string, hosts: readonly Host[]): File {
  return { cluster: { name, ...listener(place, "cluster"), routes: urlsOf(place, "cluster", hosts) } };
}

function gateway(place: Place, name: string, host: Host, regions: Record<string, readonly Host[]>): File {
  const gateways = Object.entries(regions).map(([region, hosts]) => ({
    name: region,
    urls: urlsOf(place, "gateway", hosts),
  }));
  const advertise = `${place.addressOf(host)}:${PORTS.gateway}`;
  return { gateway: { name, ...listener(place, "gateway"), advertise, gateways, reject_unknown: true } };
}

function hub(place: Place): File {
  return { leafnodes: { ...listener(place, "leafnodes"), authorization: { ...LOGIN, account: "APP" } } };
}

function remotes(place: Place, hubs: readonly Host[]): File {
  const tls = { ca_file: place.tls["ca_file"] };
  return { remotes: [{ urls: urlsOf(place, "leafnodes", hubs), account: "APP", tls }] };
}
