// JetStream across two regions, while each nats-server and each tunnel restarts in turn.

import { expect, setDefaultTimeout } from "bun:test";
import { jetstream, jetstreamManager, type Placement, type StreamConfig } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless, whyNoLinux } from "../../lab/skip.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(400_000);
guardProcesses();

const WITHIN_MILLIS = 120_000;

/** nats-server 2.10 refuses the repetition of a request that has an empty list of tags. */
const inRegion = (cluster: string) => ({ num_replicas: 3, placement: { cluster } as Placement });

/** A key-value bucket is a stream that keeps the latest message of each subject. */
const STREAMS: readonly (Partial<StreamConfig> & { name: string })[] = [
  { name: "ORDERS", subjects: ["orders"], ...inRegion("west") },
  { name: "KV_STOCK", subjects: ["$KV.STOCK.>"], max_msgs_per_subject: 1, ...inRegion("west") },
  { name: "MIRROR", mirror: { name: "ORDERS" }, ...inRegion("east") },
];

/** Writes numbers one after the other, and keeps those that are acknowledged. */
class Writer {
  /** By sequence number. */
  readonly acknowledged = new Map<number, string>();
  #isStopped = false;
  readonly #done: Promise<void>;

  constructor(client: NatsConnection, subjectOf: (number: number) => string) {
    this.#done = this.#write(client, subjectOf);
  }

  async #write(client: NatsConnection, subjectOf: (number: number) => string): Promise<void> {
    const publisher = jetstream(client, { timeout: 2_000 });
    for (let number = 0; !this.#isStopped; number++, await Bun.sleep(50)) {
      const answer = await publisher.publish(subjectOf(number), `${number}`).catch(() => null);
      if (answer !== null) this.acknowledged.set(answer.seq, `${number}`);
    }
  }

  async progresses(): Promise<void> {
    const { size } = this.acknowledged;
    await until("writes are acknowledged", () => this.acknowledged.size > size + 5, WITHIN_MILLIS);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#done;
  }
}

/** Waits until the stream has each acknowledged write under its sequence number. */
async function expectStored(client: NatsConnection, stream: string, { acknowledged }: Writer): Promise<void> {
  const { streams } = await jetstreamManager(client, { checkAPI: false });
  const stored = [...acknowledged.keys()].map(async (seq) => {
    const read = async () => (await streams.getMessage(stream, { seq }))?.string();
    return await until(`${stream} has message ${seq}`, read, WITHIN_MILLIS);
  });
  expect(await Promise.all(stored)).toEqual([...acknowledged.values()]);
}

for (const kind of ["2.10", "2.15"] as const)
  describeWith(`nats-server ${kind}`, [kind], () => {
    testUnless(
      whyNoTunnels() ?? whyNoLinux(),
      "a stream, a bucket and a mirror keep every acknowledged write",
      async () => {
        const layout = { kind, servers: 3, tunnels: "beside", isSecure: true, jetstream: true } as const;
        await using cluster = await SuperCluster.up(layout);
        const servers = cluster.servers("east").map(({ clientUrl }) => clientUrl);
        await using client = await connect({ servers, ...loginOf("APP"), maxReconnectAttempts: -1 });
        const { streams } = await jetstreamManager(client, { checkAPI: false, timeout: 2_000 });
        for (const config of STREAMS)
          await until(`${config.name} exists`, () => streams.add(config), WITHIN_MILLIS);
        const writers = [new Writer(client, () => "orders"), new Writer(client, (key) => `$KV.STOCK.${key}`)];
        try {
          for (const host of cluster.hosts()) {
            await Promise.all(writers.map((writer) => writer.progresses()));
            await host.enable();
            const isHealthy = async () => (await fetch(`${host.server.monitorUrl}/healthz`)).ok;
            await until(`${host.server.name} has caught up`, isHealthy, WITHIN_MILLIS);
          }
          await Promise.all(writers.map((writer) => writer.progresses()));
        } finally {
          await Promise.all(writers.map((writer) => writer.stop()));
        }
        await expectStored(client, "ORDERS", writers[0]!);
        await expectStored(client, "KV_STOCK", writers[1]!);
        await expectStored(client, "MIRROR", writers[0]!);
      },
    );
  });
