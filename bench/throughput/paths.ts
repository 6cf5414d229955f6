// The compared ways to connect two regions. Each path has one nats-server in east and one in west, with
// mutual TLS between them.

import { join } from "node:path";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import type { Network } from "../../test/lab/network.ts";
import { freePort, freePorts, loopback } from "../../test/lab/ports.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import type { RelayConfig } from "./relay.ts";

export const ACCOUNTS = Array.from({ length: 50 }, (_, at) => `TENANT${at}`);

export type Contender = { readonly name: string } & (
  | { readonly kind: "gateways" }
  | { readonly kind: "leaf nodes"; readonly compression: "off" | "s2_fast" }
  | { readonly kind: "relay"; readonly compresses: boolean }
  | { readonly kind: "tunnels"; readonly command: readonly string[]; readonly link?: JsonObject }
);

export interface Path {
  readonly contender: Contender;
  /** East, and then west. */
  readonly servers: readonly Member[];
  /** The tunnels or relays in the same order; empty if there are none. */
  readonly proxies: readonly Member[];
}

const RELAY_COMMAND = [process.execPath, "--smol", join(import.meta.dir, "relay.ts")];

/** Starts the processes of one path; `stack` stops them. */
export async function startPath(stack: AsyncDisposableStack, network: Network, contender: Contender) {
  const tunnels = contender.kind === "tunnels" && {
    tunnels: "beside" as const,
    tunnelCommand: contender.command,
    gateway: { link: contender.link ?? {} },
  };
  const cluster = new SuperCluster({ network, isSecure: true, accounts: ACCOUNTS, tunnels: 0, ...tunnels });
  stack.use(cluster);
  if (contender.kind === "leaf nodes") await useLeafNodes(cluster, contender.compression);
  const proxies =
    contender.kind === "relay"
      ? await startRelays(cluster, network, contender.compresses)
      : cluster.tunnels();
  await cluster.start();
  return { contender, servers: cluster.servers(), proxies } satisfies Path;
}

function gatewayOf(server: Member) {
  return server.config["gateway"] as { listen: string; advertise: string; tls: RelayConfig["tls"] };
}

/** Makes east a leaf node of west, with one connection for each account. */
async function useLeafNodes(cluster: SuperCluster, compression: string): Promise<void> {
  const [east, west] = cluster.servers() as [Member, Member];
  const { listen, advertise, tls } = gatewayOf(west);
  const remotes = ACCOUNTS.map((account) => ({
    url: `tls://${account}-user:${account}-pass@${advertise}`,
    account,
    tls: gatewayOf(east).tls,
    compression,
  }));
  await west.edit(({ gateway: _, ...config }) => ({ ...config, leafnodes: { listen, tls, compression } }));
  await east.edit(({ gateway: _, ...config }) => ({ ...config, leafnodes: { remotes } }));
}

/** Puts a relay beside each of the two nats-servers, which have not started yet. */
function startRelays(cluster: SuperCluster, network: Network, compresses: boolean): Promise<Member[]> {
  const places = cluster.regions.map((region) => ({ region, hop: freePort(), wan: freePort() }));
  const started = cluster.servers().map(async (server, at) => {
    const [own, other, gateway] = [places[at]!, places[1 - at]!, gatewayOf(server)];
    const gateways = [{ name: other.region, url: `nats://${loopback(own.hop)}` }];
    const addresses = { listen: loopback(server.ports.gateway), advertise: loopback(other.hop) };
    await server.edit((config) => ({ ...config, gateway: { ...gateway, ...addresses, gateways } }));
    const host = "127.0.0.1";
    const config: RelayConfig = {
      compresses,
      tls: gateway.tls,
      outbound: { listen: { host, port: own.hop }, dial: network.across(other.wan) },
      inbound: {
        listen: { host: network.listenHost, port: own.wan },
        dial: { host, port: server.ports.gateway },
      },
    };
    // A relay has no monitoring port, so that of its nats-server answers.
    const ports = { ...freePorts(), monitor: server.ports.monitor };
    const relay = cluster.world.add(`relay.${server.name}`, "isthmus", JSON.stringify(config), ports);
    relay.command = [...network.enter, ...RELAY_COMMAND];
    await relay.start();
    return relay;
  });
  return Promise.all(started);
}
