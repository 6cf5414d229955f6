// The two deployments of `bun run lab quiet`. Each has two regions with two Isthmus servers, and mutual TLS.

import { Authority } from "../../certificates.ts";
import type { Member } from "../../member.ts";
import { SMALLEST, securedDescriptionOf, tlsBlocksOf } from "../../topology/sidecars.ts";
import { SuperCluster } from "../../topology/super-cluster.ts";
import { World } from "../../topology/world.ts";

export interface Setup extends AsyncDisposable {
  readonly name: "sidecars" | "tunnels";
  readonly world: World;
  readonly servers: readonly Member[];
  /** Where the clients of east and of west connect. */
  readonly clusters: readonly [string, string];
  /** Writes new certificates to the files of this server. */
  renew(server: Member): void;
}

export async function quietSidecars(): Promise<Setup> {
  const except = { EAST: { jetstream: true, domain: "east" }, WEST: { jetstream: true, domain: "west" } };
  const layout = {
    ...SMALLEST,
    hubs: 2,
    west: ["west/1", "west/2"],
    accounts: ["APP", "PAY"],
    except,
  } as const;
  let authority: Authority;
  const world = await World.start((dir) => {
    authority = new Authority(dir, "quiet");
    return securedDescriptionOf(layout, authority);
  });
  return {
    name: "sidecars",
    world,
    servers: world.members().filter(({ kind }) => kind === "isthmus"),
    clusters: ["EAST", "WEST"],
    renew: (server) => {
      for (const block of Object.values(tlsBlocksOf(server))) authority.renew(block!);
    },
    [Symbol.asyncDispose]: () => world.close(),
  };
}

export async function quietTunnels(): Promise<Setup> {
  const cluster = await SuperCluster.up({ servers: 2, tunnels: 2, isSecure: true, accounts: ["APP", "PAY"] });
  const names = "IP:127.0.0.1,IP:127.0.0.2,DNS:localhost";
  return {
    name: "tunnels",
    world: cluster.world,
    servers: cluster.tunnels(),
    clusters: ["east-1", "west-2"],
    renew: (server) => cluster.authority!.renew(tlsBlocksOf(server).gateway, { names }),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
