// A super-cluster started from one description: the clusters, their kinds, their number of servers and their
// remotes. The same description runs with nats-servers, with servers, and with one in place of the other.

import type { Shape } from "../faults/link-direction.ts";
import { LinkTap } from "../faults/link-tap.ts";
import { isIsthmus, type JsonObject, type Kind, Member, type MemberPorts } from "../member.ts";
import { gatewaysLinked } from "../monitoring/gatewayz.ts";
import { freePort } from "../ports.ts";
import { accountsOf, ServerWorld } from "./world.ts";

export interface ClusterSpec {
  readonly name: string;
  /** What each server is; a list gives their number too. */
  readonly kind: Kind | readonly Kind[];
  /** Number of servers of one kind, connected by routes. */
  readonly servers?: 1 | 3;
  /** Only the first server is in `cluster.routes`, so that one accepts and the others dial. */
  readonly hasSeed?: boolean;
  /** The clusters in its configuration; all others if absent. It must learn the rest by gossip. */
  readonly knows?: readonly string[];
  /** Names of its accounts. A client of account X logs in as "X-user". If absent, all clients are in $G. */
  readonly accounts?: readonly string[];
  /** Added to the gateway block, for example authorization. */
  readonly gateway?: JsonObject;
  /** Added to the cluster block, if there are several servers. */
  readonly cluster?: JsonObject;
  /** Added to the top level, for example max_payload. */
  readonly top?: JsonObject;
  /** "user:password" for the URLs of a remote, if it differs from the cluster's own login. */
  readonly credentials?: Readonly<Record<string, string>>;
  /** Puts a tap before each of its gateway listeners and advertises the tap's address, so that all dialing
   *  servers use it. A shape makes it a slow or distant link. */
  readonly tapped?: boolean | Shape;
}

export class SuperCluster extends ServerWorld {
  /** Starts every server; doesn't wait for the gateways (`meshed` does). */
  static async start(...specs: readonly ClusterSpec[]): Promise<SuperCluster> {
    const world = new SuperCluster(specs);
    await world.startAll();
    return world;
  }

  /** Starts every server and waits until all gateways are up. */
  static async up(...specs: readonly ClusterSpec[]): Promise<SuperCluster> {
    const world = await SuperCluster.start(...specs);
    try {
      await world.meshed();
    } catch (error) {
      await world.close();
      throw error;
    }
    return world;
  }

  private constructor(specs: readonly ClusterSpec[]) {
    super();
    const ports = new Map<string, MemberPorts[]>();
    const gates = new Map<string, number[]>();
    for (const spec of specs) {
      const own = kindsOf(spec).map(() => ({
        client: freePort(),
        monitor: freePort(),
        gateway: freePort(),
      }));
      const { tapped = false } = spec;
      const shape = tapped === true ? undefined : tapped;
      const taps = shape === false ? [] : own.map((port) => new LinkTap(port.gateway, shape));
      ports.set(spec.name, own);
      gates.set(
        spec.name,
        own.map((port, i) => taps[i]?.port ?? port.gateway),
      );
      this.grown.set(spec.name, { members: [], taps });
    }
    for (const spec of specs) {
      const { members, taps } = this.grown.get(spec.name)!;
      const own = ports.get(spec.name)!;
      const routes = own.map(() => freePort());
      const remotes = remotesOf(spec, specs, gates);
      for (const [i, port] of own.entries()) {
        const config = configOf(spec, `${spec.name}${i + 1}`, port, routes, i, remotes, taps[i]?.port);
        const kind = kindsOf(spec)[i]!;
        members.push(new Member(`${spec.name}${i + 1}`, kind, port, config, this.dir));
      }
    }
  }

  /** Waits until these clusters (all if none is named) have outbound and inbound connections between each
   *  other. */
  async meshed(...names: readonly string[]): Promise<void> {
    const chosen = names.length === 0 ? [...this.grown.keys()] : names;
    for (const from of chosen) {
      for (const to of chosen) if (from !== to) await this.linked(from, to);
    }
  }

  /** Waits until every running server of `from` has a connection to `to`, and the servers of `to` list
   *  them. */
  async linked(from: string, to: string, withinMillis = 15_000): Promise<void> {
    await gatewaysLinked(from, this.members(from), to, this.members(to), withinMillis);
  }
}

const PLAIN = { link: { compression: "off", resume: false } };

function kindsOf({ kind, servers = 1 }: ClusterSpec): readonly Kind[] {
  return typeof kind === "string" ? Array.from({ length: servers }, () => kind) : kind;
}

function remotesOf(
  spec: ClusterSpec,
  all: readonly ClusterSpec[],
  gates: ReadonlyMap<string, readonly number[]>,
): JsonObject[] {
  const known = spec.knows ?? all.map(({ name }) => name).filter((name) => name !== spec.name);
  return known.map((name) => {
    const login = spec.credentials?.[name];
    const at = login === undefined ? "" : `${login}@`;
    return { name, urls: gates.get(name)!.map((port) => `nats://${at}127.0.0.1:${port}`) };
  });
}

function configOf(
  spec: ClusterSpec,
  name: string,
  ports: MemberPorts,
  routes: readonly number[],
  index: number,
  remotes: readonly JsonObject[],
  advertised: number | undefined,
): JsonObject {
  const cluster = {
    name: spec.name,
    listen: `127.0.0.1:${routes[index]}`,
    routes: routes.slice(0, spec.hasSeed ? 1 : undefined).map((port) => `nats-route://127.0.0.1:${port}`),
    ...spec.cluster,
  };
  return {
    server_name: name,
    listen: `127.0.0.1:${ports.client}`,
    http: `127.0.0.1:${ports.monitor}`,
    ...(routes.length > 1 ? { cluster } : {}),
    gateway: {
      name: spec.name,
      listen: `127.0.0.1:${ports.gateway}`,
      ...(advertised === undefined ? {} : { advertise: `127.0.0.1:${advertised}` }),
      gateways: remotes,
      // Tests read lines on the way. A resumable link between two servers has frames.
      ...(advertised !== undefined && isIsthmus(kindsOf(spec)[index]!) ? PLAIN : {}),
      ...spec.gateway,
    },
    ...(spec.accounts === undefined ? {} : { accounts: accountsOf(spec.accounts) }),
    ...spec.top,
  };
}
