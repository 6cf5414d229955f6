// The real servers, taps and clients of one test or scenario, which start and stop together. Most come from a
// description; `add` takes a server with any configuration.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection, type NodeConnectionOptions } from "@nats-io/transport-node";
import type { LinkTap } from "../faults/link-tap.ts";
import { commandFor, type Json, type JsonObject, type Kind, Member } from "../member.ts";
import { gatewaysLinked } from "../monitoring/gatewayz.ts";
import { leafsLinked } from "../monitoring/leafz.ts";
import { routesLinked } from "../monitoring/routez.ts";
import { freePorts, loopback, type Ports } from "../ports.ts";
import { within } from "../wait.ts";
import { type Description, kindsOf, type LeafLink, loginOf } from "./description.ts";
import { acceptorsOf, type Taps, Wiring } from "./wiring.ts";

export interface ClientOptions {
  /** Logs in as the user of this account, named as in `accountsOf`. */
  readonly account?: string;
  /** The index of a server in the cluster, modulo their number. */
  readonly index?: number;
  readonly more?: NodeConnectionOptions;
}

/** Top-level keys of a configuration; undefined leaves a key out. */
export type Keys = Readonly<Record<string, Json | undefined>>;

/** A function gets the world's folder, for example to create certificates there. */
type Described = Description | ((dir: string) => Description);

/** The folders of worlds that are not closed. An interrupted run leaves none behind. */
const dirs = new Set<string>();
process.once("exit", () => {
  for (const dir of dirs) rmSync(dir, { recursive: true, force: true });
});

export class World {
  /** The folder for the servers' files; `close` removes it. */
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-"));
  readonly wiring: Wiring;
  readonly #description: Description;
  readonly #clusters = new Map<string, Member[]>();
  readonly #clients: NatsConnection[] = [];

  /** Starts every server; doesn't wait for their connections. */
  static async start(description: Described): Promise<World> {
    const world = new World(description);
    await world.orClose(world.#forwardPorts());
    for (const clusters of startOrder(world.#description))
      await world.startAll(clusters.flatMap((name) => world.members(name)));
    return world;
  }

  /** Starts every server and waits until all links are up. */
  static async up(description: Described): Promise<World> {
    const world = await World.start(description);
    for (const { name, jetstream } of world.#description.clusters)
      if (jetstream === true) await world.orClose(routesLinked(world.members(name)));
    return world.orClose(world.linked());
  }

  /** Starts nothing. */
  constructor(description: Described = { clusters: [] }) {
    dirs.add(this.dir);
    this.#description = typeof description === "function" ? description(this.dir) : description;
    this.wiring = new Wiring(this.#description, this.dir);
    for (const spec of this.#description.clusters) {
      const kinds = kindsOf(spec);
      const members = this.wiring.site(spec.name).ports.map((ports, i) => {
        const name = kinds.length > 1 || spec.numbered ? `${spec.name}${i + 1}` : spec.name;
        const member = this.#memberOf(name, kinds[i]!, this.wiring.configOf(spec.name, i, name), ports);
        if (spec.site !== undefined || spec.command !== undefined)
          member.command = [...(spec.site?.enter ?? []), ...(spec.command ?? commandFor(member.kind))];
        return member;
      });
      this.#clusters.set(spec.name, members);
    }
  }

  /** Adds a server as a cluster of its own, with its name and listeners for clients and monitoring. A text is
   *  the whole configuration. It replaces an earlier server of this name, which must have stopped. */
  add(name: string, kind: Kind, keys: Keys | string = {}, ports = freePorts()): Member {
    this.#clusters.set(name, [this.#memberOf(name, kind, keys, ports)]);
    return this.member(name);
  }

  /** Adds a server and starts it. */
  async run(...server: Parameters<World["add"]>): Promise<Member> {
    const member = this.add(...server);
    await member.start();
    return member;
  }

  /** Starts these servers at once. If one fails, it closes the world. */
  async startAll(members: readonly Member[] = this.members()): Promise<void> {
    const starts = members.map((member) => member.start());
    await Promise.allSettled(starts);
    await this.orClose(Promise.all(starts));
  }

  /** Waits for a step of the start. If that fails, it closes the world, which the caller would never get. */
  async orClose(step: Promise<unknown>): Promise<this> {
    try {
      await step;
    } catch (error) {
      await this.close();
      throw error;
    }
    return this;
  }

  /** The servers of a cluster, or all. */
  members(cluster?: string): Member[] {
    const members = cluster === undefined ? [...this.#clusters.values()].flat() : this.#clusters.get(cluster);
    if (members === undefined) throw new Error(`there is no cluster ${cluster}`);
    return members;
  }

  member(cluster: string, index = 0): Member {
    return this.members(cluster)[index]!;
  }

  /** The tap before a server of a tapped cluster. */
  tap(cluster: string, index = 0): LinkTap {
    const { leafs, gateways } = this.cables(cluster);
    const tap = leafs[index] ?? gateways[index];
    if (tap === undefined) throw new Error(`cluster ${cluster} is not tapped`);
    return tap;
  }

  /** The taps around a cabled cluster. */
  cables(cluster: string): Taps {
    return this.wiring.site(cluster).taps;
  }

  /** Waits until both ends of all leaf links and gateways of the description list them as connected. */
  async linked(withinMillis?: number): Promise<void> {
    for (const link of this.#description.links ?? []) await this.leafLinked(link, withinMillis);
    for (const { name, gateways = [] } of this.#description.clusters)
      for (const other of gateways) await this.gatewayLinked(name, other, withinMillis);
  }

  /** Waits until these clusters, or all, have gateway connections to each other, configured or not. */
  async meshed(...names: readonly string[]): Promise<void> {
    const chosen = names.length === 0 ? this.#description.clusters.map(({ name }) => name) : names;
    for (const from of chosen) for (const to of chosen) if (from !== to) await this.gatewayLinked(from, to);
  }

  /** Waits until every running server of `from` has a gateway connection that `to` lists too. */
  gatewayLinked(from: string, to: string, withinMillis?: number): Promise<void> {
    return gatewaysLinked(from, this.members(from), to, this.members(to), withinMillis);
  }

  /** Waits until one link of the description, and all links between the same clusters, are up. */
  leafLinked(link: LeafLink, withinMillis?: number): Promise<void> {
    const { length } = (this.#description.links ?? []).filter(
      ({ from, to, account }) => from === link.from && to === link.to && account === link.account,
    );
    const solicitors = this.members(link.from);
    const acceptors = acceptorsOf(link).flatMap((name) => this.members(name));
    return leafsLinked({ solicitors, acceptors, account: link.account ?? "$G", links: length }, withinMillis);
  }

  /** A client of a cluster, connected to its first server by default; `closeClients` closes it. */
  async client(cluster: string, { account, index = 0, more }: ClientOptions = {}): Promise<NatsConnection> {
    const members = this.members(cluster);
    const client = await connect({
      servers: loopback(members[index % members.length]!.ports.client),
      ignoreClusterUpdates: true,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 50,
      reconnectJitter: 10,
      timeout: 5_000,
      ...(account === undefined ? {} : loginOf(account)),
      ...more,
    });
    this.#clients.push(client);
    return client;
  }

  /** A client at each server of these clusters, or of all. */
  clients(clusters: readonly string[] = [...this.#clusters.keys()], options: ClientOptions = {}) {
    const at = (name: string) =>
      this.members(name).map((_, index) => this.client(name, { ...options, index }));
    return Promise.all(clusters.flatMap(at));
  }

  async closeClients(): Promise<void> {
    for (const client of this.#clients.splice(0))
      await within("a client closes", client.close(), 2_000).catch(() => {});
  }

  /** Closes the clients, and stops and forgets the servers; the folder stays for the next ones. */
  async clear(): Promise<void> {
    await this.closeClients();
    await this.#stopAll();
    this.#clusters.clear();
  }

  /** Stops all processes and removes all files. */
  async close(): Promise<void> {
    await this.closeClients();
    this.wiring.close();
    await this.#stopAll();
    rmSync(this.dir, { recursive: true, force: true });
    dirs.delete(this.dir);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Lets the tests reach the servers in the sites of a packet network, as clients and for monitoring. */
  async #forwardPorts(): Promise<void> {
    for (const [site, specs] of Map.groupBy(this.#description.clusters, ({ site }) => site)) {
      const members = specs.flatMap(({ name }) => this.members(name));
      await site?.forward(members.flatMap(({ ports }) => [ports.client, ports.monitor]));
    }
  }

  /** `INTEROP_LOGS=1` prints the logs. */
  async #stopAll(): Promise<void> {
    await Promise.all(this.members().map((member) => member.stop()));
    if (!process.env["INTEROP_LOGS"]) return;
    for (const { name, kind, log } of this.members()) console.error(`--- log of ${name} (${kind}):\n${log}`);
  }

  #memberOf(name: string, kind: Kind, keys: Keys | string, ports: Ports): Member {
    const common = { server_name: name, listen: loopback(ports.client), http: loopback(ports.monitor) };
    const config = typeof keys === "string" ? keys : ({ ...common, ...keys } as JsonObject);
    return new Member(name, kind, ports, config, this.dir);
  }
}

/** Accepting servers start before those that dial them, because a failed dial costs a second; as far as the
 *  links have no cycle. */
function startOrder({ clusters, links = [] }: Description): string[][] {
  const order: string[][] = [];
  let left = clusters.filter(({ stopped }) => !stopped).map(({ name }) => name);
  const mustWait = (name: string): boolean =>
    links.some((link) => link.from === name && acceptorsOf(link).some((other) => left.includes(other)));
  while (left.length > 0) {
    const ready = left.filter((name) => !mustWait(name));
    const next = ready.length > 0 ? ready : left;
    order.push(next);
    left = left.filter((name) => !next.includes(name));
  }
  return order;
}
