// Clusters whose servers are connected by routes, without gateways, and leaf node connections between
// clusters.

import { type JsonObject, type Kind, Member } from "../member.ts";
import { freePort } from "../ports.ts";
import { accountsOf, ServerWorld } from "./world.ts";

export interface RoutedCluster {
  readonly name: string;
  /** What each server is. */
  readonly kinds: readonly Kind[];
  /** Its servers are leaf nodes of this cluster: the first one of its first server, and so on. */
  readonly leafOf?: string;
  /** The index of the server to which the first one connects; 0 if absent. */
  readonly leafAt?: number;
  /** Which servers each one has in its configuration, by index; absent: all. */
  readonly knows?: (index: number) => readonly number[];
  /** Added to the cluster block of each server. */
  readonly cluster?: (index: number) => JsonObject;
  /** Added to the top level of each server. */
  readonly top?: (index: number) => JsonObject;
}

export const ACCOUNT = "ONE";

export class RouteWorld extends ServerWorld {
  /** Ports for routes, by cluster. */
  readonly routes = new Map<string, readonly number[]>();

  static async start(...specs: readonly RoutedCluster[]): Promise<RouteWorld> {
    const world = new RouteWorld(specs);
    await world.startAll();
    return world;
  }

  private constructor(specs: readonly RoutedCluster[]) {
    super();
    for (const spec of specs) {
      const routes = spec.kinds.map(() => freePort());
      this.routes.set(spec.name, routes);
      const members = spec.kinds.map((kind, i) => {
        const ports = { client: freePort(), monitor: freePort(), gateway: 0, leaf: freePort() };
        const name = `${spec.name}${i + 1}`;
        const known = spec.knows?.(i) ?? routes.map((_, index) => index);
        const hub =
          spec.leafOf === undefined ? null : this.member(spec.leafOf, (spec.leafAt ?? 0) + i).ports.leaf!;
        const login = `${ACCOUNT}-user:${ACCOUNT}-pass`;
        const config = {
          server_name: name,
          listen: `127.0.0.1:${ports.client}`,
          http: `127.0.0.1:${ports.monitor}`,
          cluster: {
            name: spec.name,
            listen: `127.0.0.1:${routes[i]}`,
            routes: known.map((index) => `nats-route://127.0.0.1:${routes[index]}`),
            ...spec.cluster?.(i),
          },
          leafnodes:
            hub === null
              ? { listen: `127.0.0.1:${ports.leaf}` }
              : { remotes: [{ urls: [`nats://${login}@127.0.0.1:${hub}`], account: ACCOUNT }] },
          accounts: accountsOf([ACCOUNT]),
          ...spec.top?.(i),
        };
        return new Member(name, kind, ports, config, this.dir);
      });
      this.grown.set(spec.name, { members, taps: [] });
    }
  }
}
