// The servers of the example, which tests vary.
//
//   EAST ── leaf nodes ── east/1, east/2 ── gateways ── WEST
//   EAST ── leaf nodes ── east/1, east/2 ── gateways ── west/1, west/2 ── leaf nodes ── WEST

import { tmpdir } from "node:os";
import { join } from "node:path";
import { regionOf } from "../../../src/lib/region-name.ts";
import type { Authority } from "../certificates.ts";
import type { JsonObject, Kind, Member } from "../member.ts";
import { type ClusterSpec, type Description, type LeafLink, loginOf } from "./description.ts";

export interface Layout {
  /** Release and number of the nats-servers of EAST. */
  readonly kind: Kind;
  readonly hubs: 1 | 2 | 3;
  /** Gateway names of the Isthmus servers beside each cluster. Without any, WEST has gateways itself. */
  readonly east: readonly string[];
  readonly west: readonly string[];
  /** Without any, no client and no leaf node has a password. */
  readonly accounts: readonly string[];
  /** All connections between servers pass taps, so that steps can cut them. */
  readonly cabled: boolean;
  /** Replaces parts of the description of a cluster or an Isthmus server, by its name. */
  readonly except: Readonly<Record<string, Partial<ClusterSpec>>>;
  /** Added to each remote of the Isthmus servers. */
  readonly remote?: JsonObject;
  /** Further clusters. */
  readonly others: readonly ClusterSpec[];
}

export const SMALLEST: Layout = {
  kind: "2.15",
  hubs: 1,
  east: ["east/1", "east/2"],
  west: [],
  accounts: ["APP"],
  cabled: false,
  except: {},
  others: [],
};

export const CABLED: Layout = { ...SMALLEST, hubs: 3, accounts: ["APP", "BILLING"], cabled: true };

/** Two pairs that face each other, with a JetStream domain in each cluster. */
export const FACING: Layout = {
  ...CABLED,
  hubs: 2,
  west: ["west/1", "west/2"],
  except: { EAST: { jetstream: true, domain: "east" }, WEST: { jetstream: true, domain: "west" } },
};

export function descriptionOf(layout: Layout): Description {
  const { kind, hubs, east, west, accounts, cabled, except, remote = {}, others } = layout;
  const common = { cabled, ...(accounts.length === 0 ? {} : { accounts }) };
  const regions = [...new Set([...east, ...(west.length === 0 ? ["WEST"] : west)].map(regionOf))];
  const isthmus = (name: string): ClusterSpec => {
    const gateways = regions.filter((region) => region !== name);
    return { name, kind: "isthmus", gateways, top: { admin: socketOf(name) } };
  };
  const clusters: ClusterSpec[] = [
    { name: "EAST", kind, servers: hubs },
    { name: "WEST", kind: "2.15", ...(west.length === 0 ? { gateways: east } : {}) },
    ...[...east, ...west].map(isthmus),
    ...others,
  ];
  const links = (from: string, to: string): LeafLink[] =>
    accounts.length === 0
      ? [{ from, to, remote }]
      : accounts.map((account) => ({ from, to, remote, account }));
  return {
    clusters: clusters.map((spec) => ({ ...common, ...spec, ...except[spec.name] })),
    links: [...east.flatMap((name) => links(name, "EAST")), ...west.flatMap((name) => links(name, "WEST"))],
  };
}

/** The same with mutual TLS and a remote that inspects, as the guide deploys sidecars. Each sidecar has its
 *  own files for gateways and for its cluster. `more`: further keys of every cluster and server. */
export function securedDescriptionOf(
  layout: Layout,
  authority: Authority,
  more: JsonObject = {},
): Description {
  const { clusters, links = [] } = descriptionOf(layout);
  const tlsOf = (name: string, use: string): JsonObject =>
    authority.ownFiles(`${name.replace("/", "-")}-${use}`);
  const secured = (spec: ClusterSpec): ClusterSpec => {
    const top = { ...spec.top, ...more };
    if (spec.kind === "isthmus") return { ...spec, top, gateway: { tls: tlsOf(spec.name, "gateway") } };
    const leafnodes = { tls: { ...tlsOf(spec.name, "leaf"), verify: true } };
    const accounts = [...layout.accounts, "SYS"];
    return { ...spec, leafnodes, accounts, top: { ...top, system_account: "SYS" } };
  };
  const linksOf = (own: LeafLink[]): LeafLink[] => {
    const { account: _, ...first } = own[0]!;
    const remote = { ...first.remote, tls: tlsOf(first.from, "leaf") };
    const inspecting = { ...first, login: "SYS-user:SYS-pass", remote: { ...remote, inspect: true } };
    return [inspecting, ...own.map((link) => ({ ...link, remote }))];
  };
  const bySidecar = Map.groupBy(links, ({ from }) => from);
  return { clusters: clusters.map(secured), links: [...bySidecar.values()].flatMap(linksOf) };
}

/** The path of a server's admin socket. */
export function socketOf(name: string): string {
  return join(tmpdir(), `isthmus-${process.pid}-${name.replace("/", "-")}.sock`);
}

type Change = (config: JsonObject) => JsonObject;

/** Changes the list `gateway.gateways` of a configuration. */
export function withGateways(change: (entries: JsonObject[]) => JsonObject[]): Change {
  return (config) => {
    const gateway = config["gateway"] as { gateways: JsonObject[] };
    return { ...config, gateway: { ...gateway, gateways: change(gateway.gateways) } };
  };
}

/** Changes the list `leafnodes.remotes`. */
export function withRemotes(change: (remotes: JsonObject[]) => JsonObject[]): Change {
  return (config) => {
    const leafnodes = config["leafnodes"] as { remotes: JsonObject[] };
    return { ...config, leafnodes: { ...leafnodes, remotes: change(leafnodes.remotes) } };
  };
}

/** The tls blocks of an Isthmus server: for gateways, and for its cluster if it is a sidecar. */
export function tlsBlocksOf({ config }: Member): { gateway: JsonObject; leaf: JsonObject | undefined } {
  const { gateway, leafnodes } = config as {
    gateway: { tls: JsonObject };
    leafnodes?: { remotes: { tls: JsonObject }[] };
  };
  return { gateway: gateway.tls, leaf: leafnodes?.remotes[0]?.tls };
}

/** Gives an account of a nats-server these users beside its usual one. */
export function withUsers(account: string, ...more: readonly JsonObject[]): Change {
  const { user, pass: password } = loginOf(account);
  return (config) => {
    const accounts = config["accounts"] as Record<string, JsonObject>;
    const users = [{ user, password }, ...more];
    return { ...config, accounts: { ...accounts, [account]: { ...accounts[account], users } } };
  };
}

/** Makes an Isthmus server log in to an account of its cluster with this login. */
export function withLogin(account: string, login: JsonObject): Change {
  const changed = ({ urls, password: _, ...remote }: JsonObject): JsonObject => {
    return { ...remote, urls: (urls as string[]).map((url) => url.replace(/\/\/.*@/, "//")), ...login };
  };
  return withRemotes((all) =>
    all.map((remote) => (remote["account"] === account ? changed(remote) : remote)),
  );
}

/** Gives an Isthmus server another name. */
export function withName(name: string): Change {
  return (config) => ({
    ...config,
    server_name: name,
    gateway: { ...(config["gateway"] as JsonObject), name },
  });
}
