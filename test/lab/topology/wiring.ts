// Turns a description into ports, taps and the configuration of each server.

import { join } from "node:path";
import { regionOf } from "../../../src/lib/region-name.ts";
import { LinkTap } from "../faults/link-tap.ts";
import { HAS_STAND_IN, isIsthmus, type JsonObject } from "../member.ts";
import { freePorts, loopback, type Ports } from "../ports.ts";
import {
  accountsOf,
  type ClusterSpec,
  type Description,
  kindsOf,
  type LeafLink,
  type PerServer,
} from "./description.ts";

/** The taps around one cluster. The first server's tap is first. */
export interface Taps {
  /** Before its listeners, for all that dial it. */
  readonly gateways: readonly LinkTap[];
  readonly routes: readonly LinkTap[];
  readonly leafs: readonly LinkTap[];
  /** Between it and the servers that it dials as a leaf node; nobody else uses them. */
  readonly hubs: LinkTap[];
}

interface Site {
  readonly spec: ClusterSpec;
  readonly ports: readonly Ports[];
  readonly taps: Taps;
}

/** A resumable link has frames, in which a tap cannot read lines. */
const PLAIN = { link: { compression: "off", resume: false } };
const LISTENERS = { gateway: "gateways", route: "routes", leaf: "leafs" } as const;
type Listener = keyof typeof LISTENERS;

export class Wiring {
  readonly #sites = new Map<string, Site>();

  /** `dir`: the folder for JetStream's stores. */
  constructor(
    private readonly description: Description,
    private readonly dir: string,
  ) {
    for (const spec of description.clusters) {
      const { cabled = false, tapped = false } = spec;
      const ports = kindsOf(spec).map(freePorts);
      const before = (listener: Listener, isCabled: boolean): LinkTap[] => {
        const shape = tappedListenerOf(spec) === listener && typeof tapped === "object" ? tapped : undefined;
        const isWanted = isCabled || tappedListenerOf(spec) === listener;
        return isWanted ? ports.map((own) => new LinkTap(own[listener], shape)) : [];
      };
      const [gateways, routes] = [before("gateway", cabled), before("route", cabled)];
      const taps = { gateways, routes, leafs: before("leaf", false), hubs: [] };
      this.#sites.set(spec.name, { spec, ports, taps });
    }
  }

  site(cluster: string): Site {
    const site = this.#sites.get(cluster);
    if (site === undefined) throw new Error(`there is no cluster ${cluster}`);
    return site;
  }

  close(): void {
    for (const { taps } of this.#sites.values()) for (const tap of Object.values(taps).flat()) tap.close();
  }

  /** The entry in `gateway.gateways` for a cluster, or for all servers of a region. */
  gatewayEntry(name: string, login = ""): JsonObject {
    const sites = [...this.#sites.values()].filter(({ spec }) =>
      [spec.name, regionOf(spec.name)].includes(name),
    );
    const urls = sites.flatMap((site) =>
      dialedPorts(site, "gateway").map((port) => urlOf("nats", login, port, site.spec.site?.hostName)),
    );
    return { name, urls };
  }

  /** The URLs with which a server of the link's dialing cluster dials. */
  urlsOf(link: LeafLink, index = 0): string[] {
    const { scheme = "nats-leaf", path = "", account, only } = link;
    const hasUser = account !== undefined && this.site(link.to).spec.accounts !== undefined;
    const login = link.login ?? (hasUser ? `${account}-user:${account}-pass` : "");
    const host = this.site(link.to).spec.site?.hostName;
    return acceptorsOf(link)
      .map((name) => this.site(name))
      .flatMap((site) =>
        scheme.startsWith("ws") ? site.ports.map(({ websocket }) => websocket) : dialedPorts(site, "leaf"),
      )
      .filter((_, at) => only === undefined || only(index) === at)
      .map((port) => urlOf(scheme, login, this.#through(link.from, port), host) + path);
  }

  /** All keys of a server but its name, and its listeners for clients and monitoring. */
  configOf(cluster: string, index: number, name: string): JsonObject {
    const site = this.site(cluster);
    const { spec } = site;
    const top = keysAt(spec.top, index);
    const hasRoutes = site.ports.length > 1 || spec.cluster !== undefined;
    const websocket = {
      listen: `${spec.site?.listenHost ?? "127.0.0.1"}:${site.ports[index]!.websocket}`,
      ...spec.websocket,
    };
    const domain = spec.domain === undefined ? {} : { domain: spec.domain };
    const store = { max_mem: 16_000_000, max_file: 64_000_000, store_dir: join(this.dir, `${name}.store`) };
    return {
      ...(hasRoutes ? { cluster: this.#clusterBlock(site, index) } : {}),
      ...(spec.gateways === undefined ? {} : { gateway: this.#gatewayBlock(site, index) }),
      ...accountKeys(spec, top),
      ...(spec.jetstream === true ? { jetstream: { ...store, ...domain } } : {}),
      ...(spec.websocket === undefined ? {} : { websocket }),
      ...(spec.leafnodes === null ? {} : { leafnodes: this.#leafnodesBlock(site, index) }),
      ...top,
    };
  }

  #clusterBlock(site: Site, index: number): JsonObject {
    const { name, seeds, cluster } = site.spec;
    const ports = dialedPorts(site, "route");
    return {
      name,
      ...listenerKeys(site, "route", index),
      routes: (seeds?.(index).map((at) => ports[at]!) ?? ports).map((port) => urlOf("nats-route", "", port)),
      ...keysAt(cluster, index),
    };
  }

  #gatewayBlock(site: Site, index: number): JsonObject {
    const { name, gateways = [], credentials, gateway } = site.spec;
    return {
      name,
      ...listenerKeys(site, "gateway", index),
      gateways: gateways.map((other) => this.gatewayEntry(other, credentials?.[other])),
      ...gateway,
    };
  }

  #leafnodesBlock(site: Site, index: number): JsonObject {
    const { spec } = site;
    const links = this.description.links?.filter(({ from }) => from === spec.name) ?? [];
    const remotes = links.map((link) => ({
      urls: this.urlsOf(link, index),
      ...(link.account === undefined ? {} : { account: link.account }),
      ...(spec.cabled ? { ignore_discovered_servers: true } : {}),
      ...link.remote,
    }));
    const isSidecar = spec.gateways !== undefined && isIsthmus(kindsOf(spec)[index]!) && !HAS_STAND_IN;
    const inspects = links.some(({ remote }) => remote?.["inspect"] === true);
    return {
      ...listenerKeys(site, "leaf", index),
      // A description whose clusters have imports gives its sidecars a link that inspects.
      ...(isSidecar && !inspects ? { cluster_has_no_imports: true } : {}),
      // A tap can't read compressed data. nats-servers before 2.10 don't know this key.
      ...(spec.tapped && spec.kind !== "2.9" ? { compression: "off" } : {}),
      ...spec.leafnodes,
      remotes: [...remotes, ...(spec.remotes ?? [])],
    };
  }

  /** The port of the tap between this cluster and a hub's port, if the cluster is cabled. */
  #through(from: string, port: number): number {
    const { spec, taps } = this.site(from);
    if (!spec.cabled) return port;
    if (!taps.hubs.some(({ target }) => target === port)) taps.hubs.push(new LinkTap(port));
    return taps.hubs.find(({ target }) => target === port)!.port;
  }
}

/** The clusters that a link may connect to. */
export function acceptorsOf({ to, or }: LeafLink): string[] {
  return or === undefined ? [to] : [to, or];
}

function tappedListenerOf({ tapped, leafnodes }: ClusterSpec): Listener | null {
  if (!tapped) return null;
  return leafnodes === null ? "gateway" : "leaf";
}

/** For each server, the port at which others dial a listener: that of its tap, or its own. */
function dialedPorts({ ports, taps }: Site, listener: Listener): number[] {
  return ports.map((own, index) => taps[LISTENERS[listener]][index]?.port ?? own[listener]);
}

function listenerKeys({ spec, ports, taps }: Site, listener: Listener, index: number): JsonObject {
  const tap = taps[LISTENERS[listener]][index];
  if (spec.site !== undefined && listener !== "route") {
    const port = ports[index]![listener];
    return { listen: `${spec.site.listenHost}:${port}`, advertise: `${spec.site.hostName}:${port}` };
  }
  return {
    listen: loopback(ports[index]![listener]),
    ...(tap === undefined ? {} : { advertise: loopback(tap.port) }),
    ...(tappedListenerOf(spec) === listener && isIsthmus(kindsOf(spec)[index]!) ? PLAIN : {}),
  };
}

/** A nats-server with leaf nodes and gateways starts only with a system account. An operator has its own. */
function accountKeys(spec: ClusterSpec, top: JsonObject): JsonObject {
  const needsSystem = spec.gateways !== undefined && spec.leafnodes !== null;
  if (top["operator"] !== undefined || (spec.accounts === undefined && !needsSystem)) return {};
  const system = needsSystem ? "SYS" : top["system_account"];
  const accounts = Object.fromEntries(
    Object.entries(accountsOf(spec.accounts ?? [])).map(([name, account]) => [
      name,
      spec.jetstream && name !== system ? { ...(account as JsonObject), jetstream: "enabled" } : account,
    ]),
  );
  return needsSystem ? { accounts: { SYS: {}, ...accounts }, system_account: "SYS" } : { accounts };
}

function keysAt(keys: PerServer | undefined, index: number): JsonObject {
  return typeof keys === "function" ? keys(index) : (keys ?? {});
}

function urlOf(scheme: string, login: string, port: number, host = "127.0.0.1"): string {
  return `${scheme}://${login === "" ? "" : `${login}@`}${host}:${port}`;
}
