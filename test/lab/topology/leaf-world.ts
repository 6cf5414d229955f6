// Clusters connected by leaf nodes and gateways, started from one description. The same description runs with
// nats-servers, with servers, and with one in place of the other.

import { join } from "node:path";
import { regionOf } from "../../../src/lib/region-name.ts";
import { LinkTap } from "../faults/link-tap.ts";
import { isIsthmus, type JsonObject, type Kind, Member, type MemberPorts } from "../member.ts";
import { gatewaysLinked } from "../monitoring/gatewayz.ts";
import { leafsLinked } from "../monitoring/leafz.ts";
import { freePort } from "../ports.ts";
import { accountsOf, ServerWorld } from "./world.ts";

export interface LeafClusterSpec {
  readonly name: string;
  readonly kind: Kind;
  /** Number of servers, connected by routes; a server is one server. A single server has the name of its
   *  cluster. */
  readonly servers?: 1 | 2 | 3;
  /** Clusters that it has gateways to; these must list it too. None if absent. `east` stands for all
   *  `east/…` too. */
  readonly gateways?: readonly string[];
  /** Added to the gateway block. */
  readonly gateway?: JsonObject;
  /** A server is a member of this cluster by routes, and connects it to its gateways. */
  readonly bridgeOf?: string;
  /** Names of its accounts. A client of account X logs in as "X-user". If absent, all clients are in $G. */
  readonly accounts?: readonly string[];
  /** Added to the leafnodes block, for example authorization, tls, compression. */
  readonly leafnodes?: JsonObject;
  /** Remotes that are not clusters of the description. */
  readonly remotes?: readonly JsonObject[];
  /** Added to the websocket block, which accepts leaf nodes too; no such block if absent. */
  readonly websocket?: JsonObject;
  /** A small JetStream with a store per server, for every account but the system account. "accounts": no
   *  store; the accounts may use JetStream of other servers. */
  readonly jetstream?: boolean | "accounts";
  /** The domain of that JetStream. */
  readonly domain?: string;
  /** Added to the top level, for example a jetstream block with a domain. */
  readonly top?: JsonObject;
  /** Puts a tap before each of its leaf node listeners and advertises the tap's address. The links are not
   *  compressed. */
  readonly tapped?: boolean;
  /** Puts taps into all its connections with other servers, see `Cables`. */
  readonly cabled?: boolean;
  /** Does not start with the others. */
  readonly stopped?: boolean;
}

/** The taps around one cluster. The first server's tap is first. */
export interface Cables {
  /** Before its gateway listeners, for all that dial it. */
  readonly gateways: readonly LinkTap[];
  /** Before its route listeners. */
  readonly routes: readonly LinkTap[];
  /** Between it and the servers that it dials as a leaf node; nobody else uses them. */
  readonly hubs: LinkTap[];
}

export interface LeafLink {
  /** The dialing cluster (each of its servers dials) and the accepting cluster (all its servers are
   *  configured). */
  readonly from: string;
  readonly to: string;
  /** An alternative to `to`; its URLs follow those of `to`. */
  readonly or?: string;
  /** Only the first server of `to` is configured; the others must be learned by gossip. */
  readonly firstOnly?: boolean;
  /** The account of the dialing server and, if the accepting server has accounts, the account whose user it
   *  logs in as. */
  readonly account?: string;
  /** "user:password" for the URLs instead; "" for no login. */
  readonly login?: string;
  readonly scheme?: "nats-leaf" | "nats" | "tls" | "ws" | "wss";
  /** The path of the URLs. */
  readonly path?: string;
  /** Added to the remote, for example tls, credentials, deny_imports. */
  readonly remote?: JsonObject;
}

export interface LeafDescription {
  readonly clusters: readonly LeafClusterSpec[];
  readonly links: readonly LeafLink[];
}

interface Plan extends MemberPorts {
  readonly leaf: number;
  readonly websocket: number;
  readonly route: number;
  /** The port at which other servers dial its leaf node listener: the tap's, or its own. */
  readonly dialPort: number;
  /** The same for its gateway and route listeners. */
  readonly dialedGateway: number;
  readonly dialedRoute: number;
}

export class LeafWorld extends ServerWorld {
  readonly #description: LeafDescription;
  readonly #plans = new Map<string, readonly Plan[]>();
  readonly #cables = new Map<string, Cables>();

  /** Starts every server; doesn't wait for the links (`linked` does). */
  static async start(description: LeafDescription): Promise<LeafWorld> {
    const world = new LeafWorld(description);
    for (const clusters of startOrder(description)) {
      const started = clusters.filter((name) => world.#spec(name).stopped !== true);
      await world.startAll(started.flatMap((name) => world.members(name)));
    }
    return world;
  }

  /** Starts every server and waits until all links are up. */
  static async up(description: LeafDescription): Promise<LeafWorld> {
    const world = await LeafWorld.start(description);
    try {
      await world.linked();
    } catch (error) {
      await world.close();
      throw error;
    }
    return world;
  }

  private constructor(description: LeafDescription) {
    super();
    this.#description = description;
    for (const spec of description.clusters) {
      const own = Array.from({ length: spec.servers ?? 1 }, () => plan());
      const taps = spec.tapped === true ? own.map(({ leaf }) => new LinkTap(leaf)) : [];
      const before = (which: "gateway" | "route"): LinkTap[] =>
        spec.cabled === true ? own.map((ports) => new LinkTap(ports[which])) : [];
      const cables = { gateways: before("gateway"), routes: before("route"), hubs: [] };
      this.#cables.set(spec.name, cables);
      this.#plans.set(
        spec.name,
        own.map((ports, i) => ({
          ...ports,
          dialPort: taps[i]?.port ?? ports.leaf,
          dialedGateway: cables.gateways[i]?.port ?? ports.gateway,
          dialedRoute: cables.routes[i]?.port ?? ports.route,
        })),
      );
      this.grown.set(spec.name, { members: [], taps });
    }
    for (const spec of description.clusters) {
      const plans = this.#plans.get(spec.name)!;
      for (const [i, ports] of plans.entries()) {
        const name = plans.length === 1 ? spec.name : `${spec.name}${i + 1}`;
        const config = this.#configOf(spec, name, ports);
        this.grown.get(spec.name)!.members.push(new Member(name, spec.kind, ports, config, this.dir));
      }
    }
  }

  /** The taps around a cabled cluster. */
  cables(cluster: string): Cables {
    return this.#cables.get(cluster)!;
  }

  override async close(): Promise<void> {
    await super.close();
    for (const { gateways, routes, hubs } of this.#cables.values()) {
      for (const tap of [...gateways, ...routes, ...hubs]) tap.close();
    }
  }

  /** Waits until both ends of all leaf links and gateways of the description list them as connected. */
  async linked(withinMillis = 15_000): Promise<void> {
    for (const link of this.#description.links) await this.leafLinked(link, withinMillis);
    for (const { name, gateways } of this.#description.clusters) {
      for (const other of gateways ?? [])
        await gatewaysLinked(name, this.members(name), other, this.members(other), withinMillis);
    }
  }

  /** Waits until one link of the description, and all links between the same clusters, are up. */
  async leafLinked(link: LeafLink, withinMillis = 15_000): Promise<void> {
    const like = this.#description.links.filter(
      ({ from, to, account }) => from === link.from && to === link.to && account === link.account,
    );
    const expected = {
      solicitors: this.members(link.from),
      acceptors: [...this.members(link.to), ...(link.or === undefined ? [] : this.members(link.or))],
      account: link.account ?? "$G",
      links: like.length,
    };
    await leafsLinked(expected, withinMillis);
  }

  /** The entry in `gateway.gateways` for a cluster, or for all servers of a region. */
  gatewayEntry(name: string): JsonObject {
    const plans = [...this.#plans].flatMap(([each, own]) =>
      [each, regionOf(each)].includes(name) ? own : [],
    );
    return { name, urls: plans.map(({ dialedGateway }) => `nats://127.0.0.1:${dialedGateway}`) };
  }

  /** The URLs with which a link dials its cluster. */
  urlsOf(link: LeafLink): string[] {
    const at = this.#loginOf(link) === "" ? "" : `${this.#loginOf(link)}@`;
    const scheme = link.scheme ?? "nats-leaf";
    const webSocket = scheme.startsWith("ws");
    const plans = [link.to, ...(link.or === undefined ? [] : [link.or])].flatMap(
      (name) => this.#plans.get(name)!,
    );
    return plans
      .slice(0, link.firstOnly === true ? 1 : plans.length)
      .map(({ dialPort, websocket }) => (webSocket ? websocket : dialPort))
      .map((port) => `${scheme}://${at}127.0.0.1:${this.#through(link.from, port)}${link.path ?? ""}`);
  }

  /** The port of the tap between this cluster and a hub's port, if the cluster is cabled. */
  #through(from: string, port: number): number {
    if (this.#spec(from).cabled !== true) return port;
    const { hubs } = this.cables(from);
    const known = hubs.find(({ target }) => target === port);
    if (known === undefined) hubs.push(new LinkTap(port));
    return (known ?? hubs.at(-1)!).port;
  }

  #loginOf({ to, account, login }: LeafLink): string {
    if (login !== undefined) return login;
    const accounts = this.#spec(to).accounts;
    if (accounts === undefined || account === undefined) return "";
    return `${account}-user:${account}-pass`;
  }

  #spec(name: string): LeafClusterSpec {
    const spec = this.#description.clusters.find((cluster) => cluster.name === name);
    if (spec === undefined) throw new Error(`there is no cluster ${name}`);
    return spec;
  }

  #configOf(spec: LeafClusterSpec, name: string, ports: Plan): JsonObject {
    const plans = this.#plans.get(spec.bridgeOf ?? spec.name)!;
    const cluster = {
      name: spec.bridgeOf ?? spec.name,
      ...(spec.bridgeOf === undefined ? {} : { bridge: true }),
      listen: `127.0.0.1:${ports.route}`,
      routes: plans.map(({ dialedRoute }) => `nats-route://127.0.0.1:${dialedRoute}`),
      ...(spec.cabled === true ? { advertise: `127.0.0.1:${ports.dialedRoute}` } : {}),
    };
    const gateway = {
      name: spec.name,
      listen: `127.0.0.1:${ports.gateway}`,
      ...(spec.cabled === true ? { advertise: `127.0.0.1:${ports.dialedGateway}` } : {}),
      gateways: (spec.gateways ?? []).map((other) => this.gatewayEntry(other)),
      ...spec.gateway,
    };
    const websocket = { listen: `127.0.0.1:${ports.websocket}`, ...spec.websocket };
    return {
      server_name: name,
      listen: `127.0.0.1:${ports.client}`,
      http: `127.0.0.1:${ports.monitor}`,
      ...(plans.length > 1 || spec.bridgeOf !== undefined ? { cluster } : {}),
      ...(spec.gateways === undefined ? {} : { gateway }),
      ...accountsFor(spec),
      ...(spec.jetstream === true ? this.#storeOf(name, spec.domain) : {}),
      ...(spec.websocket === undefined ? {} : { websocket }),
      leafnodes: this.#leafnodesOf(spec, ports),
      ...spec.top,
    };
  }

  #storeOf(server: string, domain: string | undefined): JsonObject {
    const store_dir = join(this.dir, `${server}.store`);
    const own = domain === undefined ? {} : { domain };
    return { jetstream: { max_mem: 16_000_000, max_file: 64_000_000, store_dir, ...own } };
  }

  #leafnodesOf(spec: LeafClusterSpec, ports: Plan): JsonObject {
    const remotes = this.#description.links
      .filter(({ from }) => from === spec.name)
      .map((link) => ({
        urls: this.urlsOf(link),
        ...(link.account === undefined ? {} : { account: link.account }),
        ...(spec.cabled === true ? { ignore_discovered_servers: true } : {}),
        ...link.remote,
      }));
    const listen = `127.0.0.1:${ports.leaf}`;
    const advertise = ports.dialPort === ports.leaf ? {} : { advertise: `127.0.0.1:${ports.dialPort}` };
    // A tap can't read compressed data. nats-servers before 2.10 don't know this key.
    const readable = spec.tapped === true && spec.kind !== "2.9" ? { compression: "off" } : {};
    // Tests read lines on the way. A resumable link between two servers has frames.
    const isPlain = spec.tapped === true && isIsthmus(spec.kind);
    return {
      listen,
      ...advertise,
      ...readable,
      ...(isPlain ? { link: { compression: "off", resume: false } } : {}),
      ...spec.leafnodes,
      remotes: [...remotes, ...(spec.remotes ?? [])],
    };
  }
}

/** Accepting servers start before those that dial them, because a failed dial costs a second; as far as the
 *  links have no cycle. */
function startOrder({ clusters, links }: LeafDescription): string[][] {
  const order: string[][] = [];
  let left = clusters.map(({ name }) => name);
  while (left.length > 0) {
    const ready = left.filter(
      (name) =>
        !links.some(
          ({ from, to, or }) => from === name && [to, or].some((other) => left.includes(other ?? "")),
        ),
    );
    const next = ready.length > 0 ? ready : left;
    order.push(next);
    left = left.filter((name) => !next.includes(name));
  }
  return order;
}

/** A nats-server with leaf nodes and gateways starts only with a system account. In operator mode the
 *  operator has one. */
function accountsFor(spec: LeafClusterSpec): JsonObject {
  if (spec.top?.["operator"] !== undefined) return {};
  if (spec.accounts === undefined && spec.gateways === undefined) return {};
  const stores = spec.jetstream ? { jetstream: "enabled" } : {};
  const system = spec.gateways === undefined ? spec.top?.["system_account"] : "SYS";
  const named = Object.fromEntries(
    Object.entries(accountsOf(spec.accounts ?? [])).map(([name, account]) => [
      name,
      name === system ? account : { ...(account as JsonObject), ...stores },
    ]),
  );
  return spec.gateways === undefined
    ? { accounts: named }
    : { accounts: { SYS: {}, ...named }, system_account: "SYS" };
}

function plan(): Omit<Plan, "dialPort" | "dialedGateway" | "dialedRoute"> {
  return {
    client: freePort(),
    monitor: freePort(),
    gateway: freePort(),
    leaf: freePort(),
    websocket: freePort(),
    route: freePort(),
  };
}
