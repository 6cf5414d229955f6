// How the tenant SHOP fills the link from west to east, on the connections of all three servers.

import { jetstreamManager, StorageType } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Member } from "../../test/lab/member.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { until } from "../../test/lab/wait.ts";
import { type Content, payloadOf, variantsOf } from "../lib/payloads.ts";
import { LINK_BYTES_PER_SECOND, SERVER_COUNT } from "./regions.ts";

const MESSAGE_BYTES = 1_000;
/** The streams hold so many messages for each second of a run: more than any system mirrors. */
const STORED_PER_SECOND = 15_000;
const PUBLISHED_AT_ONCE = 5_000;
const API_MILLIS = 30_000;
const STEP_MILLIS = 5;

/** Prepares its data, and returns the load itself. That returns how many messages have arrived in east. */
export type Filler = (
  cluster: SuperCluster,
  content: Content,
  seconds: number,
) => Promise<() => Promise<number>>;

/** Each server in east starts a mirror of a stream on a server in west, as after an outage. */
export const mirrors: Filler = async (cluster, content, seconds) => {
  const [publishers, payloads] = [await clientsOf(cluster, "west"), payloadsOf(content)];
  const managerOf = (client: NatsConnection) => jetstreamManager(client, { timeout: API_MILLIS });
  const { streams } = await managerOf(publishers[0]!);
  const count = (STORED_PER_SECOND * seconds) / SERVER_COUNT;
  for (const [at, client] of publishers.entries()) {
    const name = `ORDERS_${at}`;
    await streams.add({ name, subjects: [name], ...placedOn(`west-${at + 1}`) });
    for (let stored = 0; stored < count; ) {
      const end = Math.min(count, stored + PUBLISHED_AT_ONCE);
      for (; stored < end; stored++) client.publish(name, payloads[stored % payloads.length]);
      await until(
        `${name} is filled`,
        async () => (await streams.info(name)).state.messages === end,
        API_MILLIS,
      );
    }
  }
  const east = await managerOf(await cluster.client("east", { account: "SHOP" }));
  return async () => {
    const added = publishers.map((_, at) =>
      east.streams.add({
        name: `COPY_${at}`,
        mirror: { name: `ORDERS_${at}` },
        ...placedOn(`east-${at + 1}`),
      }),
    );
    // JetStream's API does not answer without a meta leader, so the servers are asked over HTTP.
    const stored = async (server: Member) => (await monitor<Jsz>(server, "jsz")).messages;
    const counts = Bun.sleep(seconds * 1_000).then(() => Promise.all(cluster.servers("east").map(stored)));
    await Promise.all([counts, ...added]);
    return sum(await counts);
  };
};

/** The servers in west publish events at twice the link's rate. */
export const events: Filler = async (cluster, content, seconds) => {
  const [publishers, payloads] = [await clientsOf(cluster, "west"), payloadsOf(content)];
  const subscriber = await cluster.client("east", { account: "SHOP" });
  let arrivedCount = 0;
  subscriber.subscribe("events", { callback: () => void arrivedCount++ });
  for (const client of publishers) await reaches(client, subscriber);
  return async () => {
    const [begunAt, perMilli] = [performance.now(), (2 * LINK_BYTES_PER_SECOND) / MESSAGE_BYTES / 1_000];
    for (let [sent, millis] = [0, 0]; millis < seconds * 1_000; await Bun.sleep(STEP_MILLIS)) {
      millis = performance.now() - begunAt;
      for (; sent < millis * perMilli; sent++)
        publishers[sent % SERVER_COUNT]!.publish("events", payloads[sent % payloads.length]);
    }
    return arrivedCount;
  };
};

interface Jsz {
  readonly messages: number;
}

/** Each server has its name as a tag. Streams are in memory, so that the disk is not the limit. */
export function placedOn(server: string) {
  return { storage: StorageType.Memory, placement: { cluster: server.split("-")[0]!, tags: [server] } };
}

function clientsOf(cluster: SuperCluster, region: string): Promise<NatsConnection[]> {
  const clients = cluster
    .servers(region)
    .map((_, index) => cluster.client(region, { account: "SHOP", index }));
  return Promise.all(clients);
}

/** They repeat after 4 MiB, which is four times the largest window of the compressor. */
function payloadsOf(content: Content): Buffer[] {
  const length = variantsOf(content, MESSAGE_BYTES);
  return Array.from({ length }, (_, at) => Buffer.from(payloadOf(content, MESSAGE_BYTES, at), "latin1"));
}
