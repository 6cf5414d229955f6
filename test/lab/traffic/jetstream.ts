// JetStream operations of an application in another domain: publish, pull and push consumers,
// acknowledgements, and key-value buckets.

import {
  AckPolicy,
  type ConsumerMessages,
  DeliverPolicy,
  type JetStreamClient,
  type JetStreamManager,
  type JsMsg,
  jetstream,
  jetstreamManager,
} from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Member } from "../member.ts";
import { monitor } from "../monitoring/endpoints.ts";
import { until, within } from "../wait.ts";

const STEP_MILLIS = 10_000;
const ELECTION_MILLIS = 60_000;

/**
 * Waits until JetStream's meta leader knows all `servers`, and answers the API calls of `client`.
 *
 * /jsz names the leader as soon as it has won the election, but the leader ignores API calls until its first
 * entry is committed (nats-server, `leaderState` in raft.go). No other server answers them either, so a call
 * in between is lost, however long its timeout is.
 */
export async function hasMetaLeader(servers: readonly Member[], client: NatsConnection): Promise<void> {
  await electsMetaLeader(servers);
  const manager = await jetstreamManager(client, { timeout: 1_000, checkAPI: false });
  await until("the meta leader answers", () => manager.getAccountInfo(), ELECTION_MILLIS);
}

/** Waits until one of the servers is the meta leader, and knows all the others. */
export async function electsMetaLeader(servers: readonly Member[]): Promise<void> {
  type Jsz = { meta_cluster?: { leader?: string; replicas?: { offline?: boolean }[] } };
  const leads = async (server: Member): Promise<boolean> => {
    const { leader, replicas = [] } = (await monitor<Jsz>(server, "jsz")).meta_cluster ?? {};
    return leader === server.name && replicas.filter(({ offline }) => !offline).length === servers.length - 1;
  };
  const anyLeads = async () => (await Promise.all(servers.map(leads))).includes(true);
  await until("the meta leader knows all servers", anyLeads, ELECTION_MILLIS);
}

/**
 * Waits until the server of `client` knows a consumer's interest in pull requests.
 *
 * Across gateways and routes, that interest travels on another connection than the response that announces
 * the consumer. An early pull request is lost, and nats.js repeats it only after 30 s. The probe is
 * malformed, so the consumer rejects it and delivers nothing.
 *
 * A probe is repeated after "no responders", but a timeout is an error. For a reader at a leaf node, pass a
 * client of its hub, because a hub drops a leaf node's request without a response.
 */
export async function reachesConsumer(client: NatsConnection, stream: string, name: string): Promise<void> {
  const subject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`;
  const probe = () => client.request(subject, "{", { timeout: 2 * STEP_MILLIS });
  await until(`${name} responds`, probe, STEP_MILLIS);
}

export class DistantStream {
  readonly stream: string;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;

  private constructor(stream: string, client: JetStreamClient, manager: JetStreamManager) {
    this.stream = stream;
    this.#client = client;
    this.#manager = manager;
  }

  /** Creates a stream with this name for `<name>.>`; the client may be connected anywhere. */
  static async create(
    connection: NatsConnection,
    domain: string | undefined,
    stream: string,
  ): Promise<DistantStream> {
    const distant = await DistantStream.open(connection, domain, stream);
    await distant.#manager.streams.add({ name: stream, subjects: [`${stream}.>`] });
    return distant;
  }

  /** The same stream, used by another client. */
  static async open(
    connection: NatsConnection,
    domain: string | undefined,
    stream: string,
  ): Promise<DistantStream> {
    const options = { ...(domain === undefined ? {} : { domain }), timeout: 5_000 };
    const manager = await jetstreamManager(connection, { ...options, checkAPI: false });
    return new DistantStream(stream, jetstream(connection, options), manager);
  }

  /** Publishes numbered messages and returns the sequence numbers of their acknowledgements. */
  async publish(count: number): Promise<number[]> {
    const sent = Array.from({ length: count }, (_, i) =>
      this.#client.publish(`${this.stream}.${i % 5}`, String(i), { timeout: 5_000 }),
    );
    return (await Promise.all(sent)).map(({ seq }) => seq);
  }

  /**
   * Pulls `count` messages with a new durable consumer, and waits until each acknowledgement is confirmed.
   * With `probeFrom`, it first waits until that client reaches the consumer (see `reachesConsumer`).
   */
  async pull(
    durable: string,
    count: number,
    { probeFrom }: { probeFrom?: NatsConnection } = {},
  ): Promise<string[]> {
    await this.#manager.consumers.add(this.stream, {
      durable_name: durable,
      ack_policy: AckPolicy.Explicit,
      deliver_policy: DeliverPolicy.All,
    });
    if (probeFrom !== undefined) await reachesConsumer(probeFrom, this.stream, durable);
    const consumer = await this.#client.consumers.get(this.stream, durable);
    return this.#drain(await consumer.consume({ max_messages: 50 }), count, durable);
  }

  /** Receives `count` messages from a push consumer and acknowledges each. */
  async pushed(durable: string, inbox: string, count: number): Promise<string[]> {
    await this.#manager.consumers.add(this.stream, {
      durable_name: durable,
      ack_policy: AckPolicy.Explicit,
      deliver_policy: DeliverPolicy.All,
      deliver_subject: inbox,
    });
    const consumer = await this.#client.consumers.getPushConsumer(this.stream, durable);
    return this.#drain(await consumer.consume(), count, durable);
  }

  /** The number of delivered messages without acknowledgement, and of messages not yet delivered. */
  async owed(durable: string): Promise<{ unacknowledged: number; pending: number }> {
    const info = await this.#manager.consumers.info(this.stream, durable);
    return { unacknowledged: info.num_ack_pending, pending: info.num_pending };
  }

  async #drain(messages: ConsumerMessages, count: number, durable: string): Promise<string[]> {
    const texts: string[] = [];
    const reading = (async () => {
      for await (const message of messages) {
        await acknowledged(message);
        texts.push(message.string());
        if (texts.length === count) break;
      }
    })();
    try {
      await within(`${durable} reads ${count}`, reading, STEP_MILLIS);
    } catch (error) {
      throw new Error(`${(error as Error).message}; it has ${texts.length}`);
    } finally {
      await messages.close();
    }
    return texts;
  }
}

/** A key-value bucket in another domain: a stream in which the latest message of a subject is the value. */
export class DistantBucket {
  readonly #bucket: string;
  readonly #domain: string;
  readonly #connection: NatsConnection;

  private constructor(connection: NatsConnection, domain: string, bucket: string) {
    this.#connection = connection;
    this.#domain = domain;
    this.#bucket = bucket;
  }

  static async create(connection: NatsConnection, domain: string, bucket: string): Promise<DistantBucket> {
    const manager = await jetstreamManager(connection, { domain, timeout: 5_000, checkAPI: false });
    await manager.streams.add({
      name: `KV_${bucket}`,
      subjects: [`$KV.${bucket}.>`],
      max_msgs_per_subject: 5,
      allow_rollup_hdrs: true,
      allow_direct: true,
      deny_delete: true,
    });
    return new DistantBucket(connection, domain, bucket);
  }

  async put(key: string, value: string): Promise<number> {
    const client = jetstream(this.#connection, { domain: this.#domain, timeout: 5_000 });
    const subject = `$JS.${this.#domain}.API.$KV.${this.#bucket}.${key}`;
    return (await client.publish(subject, value)).seq;
  }

  /** Undefined if the key doesn't exist. */
  async get(key: string): Promise<string | undefined> {
    const subject = `$JS.${this.#domain}.API.DIRECT.GET.KV_${this.#bucket}.$KV.${this.#bucket}.${key}`;
    const answer = await this.#connection.request(subject, "", { timeout: 5_000 });
    return answer.headers?.code === 404 ? undefined : answer.string();
  }
}

async function acknowledged(message: JsMsg): Promise<void> {
  if (!(await message.ackAck())) throw new Error(`${message.subject} #${message.seq} was not acknowledged`);
}
