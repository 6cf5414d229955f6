// The super-cluster of the tunnel suite: two regions with mutual TLS between them, and a WAN of its own.

import { jetstreamManager, StorageType } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { narrow } from "../../test/lab/faults/packet-faults.ts";
import type { Member } from "../../test/lab/member.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { proxy } from "../../test/lab/network.ts";
import { SuperCluster, type SuperClusterLayout } from "../../test/lab/topology/super-cluster.ts";
import type { Sites } from "../../test/lab/topology/wan-world.ts";
import { until } from "../../test/lab/wait.ts";
import { type Site, Wan, whyNoWan } from "../../test/lab/wan/wan.ts";
import { type Both, leaveOutIf, type SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";

export const ROUND_TRIP_MILLIS = 80;
/** 20 Mbit/s in each direction. */
export const LINK_BYTES_PER_SECOND = 2_500_000;
const BUFFER_MILLIS = 50;
/** Of each region. */
export const SERVER_COUNT = 3;

const ELECTION_MILLIS = 60_000;

type Layout = SuperClusterLayout & {
  readonly servers?: number;
  readonly roundTripMillis?: number;
  readonly bytesPerSecond?: number;
};

/** One JetStream for two tenants. Each server has its name as a tag. */
const JETSTREAM: Layout = {
  jetstream: true,
  accounts: ["SHOP", "PAY"],
  top: (region, index) => ({ server_tags: [`${region}-${index + 1}`], max_payload: 8 << 20 }),
};

/** With Isthmus, each nats-server has a tunnel at its own address, as the guide recommends. */
export function besideFor(system: keyof Both<unknown>): Pick<Layout, "tunnels"> {
  return { tunnels: system === "isthmus" ? "beside" : 0 };
}

export interface Regions {
  readonly cluster: SuperCluster;
  /** Null if the WAN is a proxy. */
  readonly sites: Sites | null;
}

/** Starts the servers and waits for their gateways; `stack` stops them. Without the right to make network
 *  namespaces the WAN is a proxy, in which each connection has an equal part of the link's rate. */
export async function startRegions(
  stack: AsyncDisposableStack,
  system: keyof Both<unknown>,
  { isthmus: [path], env }: SuiteOptions,
  { roundTripMillis = ROUND_TRIP_MILLIS, bytesPerSecond = LINK_BYTES_PER_SECOND, ...more }: Layout = {},
): Promise<Regions> {
  const layout = {
    servers: SERVER_COUNT,
    ...besideFor(system),
    tunnelCommand: isthmus(path, env).command,
    isSecure: true,
    ...more,
  };
  if (whyNoWan() !== undefined) {
    const network = proxy(roundTripMillis, bytesPerSecond / layout.servers);
    stack.defer(() => network.close());
    return { cluster: stack.use(await SuperCluster.up({ ...layout, network })), sites: null };
  }
  const { sites } = stack.use(await Wan.open(roundTripMillis, "east", "west"));
  narrow(sites.west, bytesPerSecond, BUFFER_MILLIS);
  return { cluster: stack.use(await SuperCluster.up({ ...layout, sites })), sites };
}

/** The same with one JetStream, whose meta leader is in west. */
export async function startJetStream(
  stack: AsyncDisposableStack,
  system: keyof Both<unknown>,
  options: SuiteOptions,
  more: Layout = {},
): Promise<Regions & { readonly leader: string }> {
  const regions = await startRegions(stack, system, options, { ...JETSTREAM, ...more });
  const admin = await regions.cluster.client("west", { account: "SYS" });
  const settled = async (): Promise<string | false> => {
    const leaders = new Set(await Promise.all(regions.cluster.servers().map(leaderAt)));
    const [leader = ""] = leaders;
    if (leaders.size > 1 || leader === "") return false;
    if (leader.startsWith("west")) return leader;
    await admin.request("$JS.API.META.LEADER.STEPDOWN", JSON.stringify({ placement: { cluster: "west" } }));
    return false;
  };
  const leader = await until("the meta leader is in west", settled, ELECTION_MILLIS);
  // A new leader ignores calls until its first entry is committed.
  const client = await regions.cluster.client("west");
  await until("the meta leader answers", () => client.request("$JS.API.STREAM.NAMES", "", { timeout: 250 }));
  await Promise.all(regions.cluster.servers().map(({ name }) => canPlaceOn(name, client)));
  return { ...regions, leader };
}

/** Waits until the meta leader can place a stream on this server. The leader learns a server's tags from its
 *  periodic statistics, which may arrive after the election. */
async function canPlaceOn(server: string, client: NatsConnection): Promise<void> {
  const { streams } = await jetstreamManager(client, { checkAPI: false });
  const probe = { name: `PROBE_${server}`, ...placedOn(server) };
  await until(`the meta leader knows ${server}`, () => streams.add(probe), ELECTION_MILLIS);
  await streams.delete(probe.name);
}

export async function leaderAt(server: Member): Promise<string> {
  return (await monitor<{ meta_cluster?: { leader?: string } }>(server, "jsz")).meta_cluster?.leader ?? "";
}

/** The messages in the streams of each server. JetStream's API does not answer without a meta leader, so the
 *  servers are asked over HTTP. */
export function storedIn(cluster: SuperCluster, region: string): Promise<number[]> {
  const stored = async (server: Member) => (await monitor<{ messages: number }>(server, "jsz")).messages;
  return Promise.all(cluster.servers(region).map(stored));
}

/** `place` is a server or a region. Streams are in memory, so that the disk is not the limit. */
export function placedOn(place: string) {
  const cluster = place.split("-")[0]!;
  return { storage: StorageType.Memory, placement: { cluster, tags: place === cluster ? [] : [place] } };
}

/** A client at each server of the region. */
export function clientsOf(
  cluster: SuperCluster,
  region: string,
  account = "SHOP",
): Promise<NatsConnection[]> {
  return Promise.all(cluster.servers(region).map((_, index) => cluster.client(region, { account, index })));
}

/** The bytes of all IP packets that have crossed the WAN to this site. */
export function receivedBytes(site: Site): number {
  return Number(/wan: *(\d+)/.exec(site.run("cat", "/proc/net/dev"))![1]);
}

/** For the cases that a proxy cannot stand in for. */
export function requirePacketNetwork(): void {
  leaveOutIf(whyNoWan());
}
