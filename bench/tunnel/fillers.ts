// How the tenant SHOP fills the link from west to east, on the connections of all three servers.

import { randomBytes } from "node:crypto";
import { AckPolicy, type JetStreamManager, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import { type Content, payloadOf, variantsOf } from "../lib/payloads.ts";
import type { Loss } from "./case.ts";
import { Numbered, paced } from "./numbered.ts";
import { clientsOf, LINK_BYTES_PER_SECOND, placedOn, SERVER_COUNT, storedIn } from "./regions.ts";

export const MESSAGE_BYTES = 1_000;
/** The streams hold so many messages for each second of a run: more than any system reads. */
const STORED_PER_SECOND: Partial<Record<Content, number>> = { json: 15_000, random: 3_000 };
const PUBLISHED_AT_ONCE = 5_000;
/** Long enough for the backlog of any load. */
const API_MILLIS = 90_000;
/** With the client's default of 100, a pull consumer waits for round trips and builds no backlog. */
const PULLED_AT_ONCE = 10_000;
const WRITES_PER_SECOND = 300;
const [CALL_BYTES, STORED_BYTES, LARGE_EVENT_BYTES] = [500_000, 700_000, 8_000_000];
const RESPONSE_COUNT = 100;

/** Prepares the data of a load that lasts `seconds`. */
export type Filler = (cluster: SuperCluster, seconds: number) => Promise<Load>;

interface Load {
  /** Returns how many messages have arrived in east in that time. */
  run(): Promise<number>;
  /** The load, if it consists of events. */
  readonly events?: readonly Numbered[];
  /** Waits for the responses, if the load expects any. */
  calls?(): Promise<Loss>;
}

/** Each server in east starts a mirror of a stream on a server in west, as after an outage. */
export function mirrors(content: Content): Filler {
  return async (cluster, seconds) => {
    const names = await backlogIn(cluster, content, seconds);
    const { streams } = await managerOf(await cluster.client("east"));
    const copy = (name: string, at: number) =>
      streams.add({ name: `COPY_${at}`, mirror: { name }, ...placedOn(`east-${at + 1}`) });
    return {
      async run() {
        const counts = Bun.sleep(seconds * 1_000).then(() => storedIn(cluster, "east"));
        await Promise.all([counts, ...names.map(copy)]);
        return sum(await counts);
      },
    };
  };
}

export const pullConsumers = consumers(async (manager, stream) => {
  const config = { durable_name: "reader", ack_policy: AckPolicy.Explicit, max_ack_pending: -1 };
  await manager.consumers.add(stream, config);
  const consumer = await manager.jetstream().consumers.get(stream, config.durable_name);
  return (count) =>
    consumer.consume({
      max_messages: PULLED_AT_ONCE,
      callback: (message) => {
        message.ack();
        count();
      },
    });
});

/** Push consumers with flow control, as those that watch a bucket or read an object. */
export const orderedConsumers = consumers(async (manager, stream) => {
  const consumer = await manager.jetstream().consumers.getPushConsumer(stream);
  return (callback) => consumer.consume({ callback });
});

/** The servers in west publish events at twice the link's rate. */
export function events(content: Content): Filler {
  return (cluster, seconds) => eventsOf(cluster, seconds, payloadsOf(content));
}

export const largeEvents: Filler = (cluster, seconds) =>
  eventsOf(cluster, seconds, [randomBytes(LARGE_EVENT_BYTES)]);

/** Clients in west ask for the subjects of a stream in east, with a large filter. */
export const largeCalls: Filler = async (cluster, seconds) => {
  const managers = await Promise.all((await clientsOf(cluster, "west")).map(managerOf));
  await managers[0]!.streams.add({ name: "FAR", ...placedOn("east-1") });
  const responses = new Responses();
  const call = (at: number) => {
    const subjects_filter = randomBytes((CALL_BYTES * 3) / 4).toString("base64");
    responses.expect(managers[at % SERVER_COUNT]!.streams.info("FAR", { subjects_filter }));
  };
  return {
    run: () => paced((2 * LINK_BYTES_PER_SECOND) / CALL_BYTES, seconds, call).then(() => responses.count),
    calls: () => responses.settled(),
  };
};

/** A client in east gets large messages of the streams in west, all at once. */
export const largeResponses: Filler = async (cluster, seconds) => {
  const payloads = Array.from({ length: Math.ceil(RESPONSE_COUNT / SERVER_COUNT) }, () =>
    randomBytes(STORED_BYTES),
  );
  const names = await streamsInWest(cluster, payloads, payloads.length);
  const { streams } = await managerOf(await cluster.client("east"));
  const responses = new Responses();
  return {
    async run() {
      for (let at = 0; at < RESPONSE_COUNT; at++)
        responses.expect(
          streams.getMessage(names[at % SERVER_COUNT]!, { seq: 1 + Math.floor(at / SERVER_COUNT) }),
        );
      await Bun.sleep(seconds * 1_000);
      return responses.count;
    },
    calls: () => responses.settled(),
  };
};

/** The stream of each server in west moves to a server in east, while a client in west writes to it. */
export const movingStreams: Filler = async (cluster, seconds) => {
  const [names, payloads] = [await backlogIn(cluster, "random", seconds), payloadsOf("random")];
  const manager = await managerOf(await cluster.client("west"));
  const [publisher, responses] = [manager.jetstream(), new Responses()];
  const write = (at: number) =>
    responses.expect(publisher.publish(names[at % SERVER_COUNT]!, payloads[at % payloads.length]));
  const move = (name: string, at: number) => manager.streams.update(name, placedOn(`east-${at + 1}`));
  return {
    async run() {
      const counts = paced(WRITES_PER_SECOND, seconds, write).then(() => storedIn(cluster, "east"));
      await Promise.all([counts, apart(names, seconds, move)]);
      return sum(await counts);
    },
    calls: () => responses.settled(),
  };
};

/** Starts the transfers one after the other in the first half of the load, so that they overlap. Each begins
 *  with a burst of 10 MB or more, and three bursts at once would be limited by two cores. */
function apart<T, R>(all: readonly T[], seconds: number, start: (each: T, at: number) => Promise<R>) {
  const millis = (seconds * 1_000) / (all.length + 1);
  return Promise.all(all.map((each, at) => Bun.sleep(at * millis).then(() => start(each, at))));
}

class Responses {
  count = 0;
  readonly #calls: Promise<unknown>[] = [];

  expect(call: Promise<unknown>): void {
    this.#calls.push(call.then(() => this.count++).catch(() => {}));
  }

  async settled(): Promise<Loss> {
    await Promise.all(this.#calls);
    return { sent: this.#calls.length, lost: this.#calls.length - this.count };
  }
}

/** Adds a consumer. Its result starts to read, and calls `count` for each message. */
type Reader = (
  manager: JetStreamManager,
  stream: string,
) => Promise<(count: () => void) => Promise<{ stop(): void }>>;

/** A client at each server in east reads a stream on a server in west. */
function consumers(reader: Reader): (content: Content) => Filler {
  return (content) => async (cluster, seconds) => {
    const [names, clients] = [await backlogIn(cluster, content, seconds), await clientsOf(cluster, "east")];
    const starts = await Promise.all(
      names.map(async (name, at) => reader(await managerOf(clients[at]!), name)),
    );
    return {
      async run() {
        let count = 0;
        const isOver = Bun.sleep(seconds * 1_000);
        const reading = await apart(starts, seconds, (start) => start(() => void count++));
        await isOver;
        for (const each of reading) each.stop();
        return count;
      },
    };
  };
}

async function eventsOf(cluster: SuperCluster, seconds: number, payloads: readonly Buffer[]): Promise<Load> {
  const events = await Numbered.fromWest(cluster, "events");
  const publish = (at: number) => events[at % SERVER_COUNT]!.publish(payloads[at % payloads.length]);
  return {
    events,
    async run() {
      await paced((2 * LINK_BYTES_PER_SECOND) / payloads[0]!.length, seconds, publish);
      return sum(events.map(({ arrivedCount }) => arrivedCount));
    },
  };
}

function backlogIn(cluster: SuperCluster, content: Content, seconds: number): Promise<string[]> {
  return streamsInWest(
    cluster,
    payloadsOf(content),
    Math.ceil((STORED_PER_SECOND[content]! * seconds) / SERVER_COUNT),
  );
}

/** Stores `count` messages in a stream on each server, and returns the names of the streams. */
async function streamsInWest(
  cluster: SuperCluster,
  payloads: readonly Buffer[],
  count: number,
): Promise<string[]> {
  const clients = await clientsOf(cluster, "west");
  const names = clients.map((_, at) => `ORDERS_${at}`);
  for (const [at, name] of names.entries()) {
    const { streams } = await managerOf(clients[at]!);
    await streams.add({ name, subjects: [name], ...placedOn(`west-${at + 1}`) });
    await store(clients[at]!, name, payloads, count);
  }
  return names;
}

/** Fills an empty stream in the client's own region, whose subject is its name. */
export async function store(
  client: NatsConnection,
  name: string,
  payloads: readonly Buffer[],
  count: number,
): Promise<void> {
  const { streams } = await managerOf(client);
  for (let stored = 0; stored < count;) {
    const end = Math.min(count, stored + PUBLISHED_AT_ONCE);
    for (; stored < end; stored++) client.publish(name, payloads[stored % payloads.length]);
    await until(
      `${name} is filled`,
      async () => (await streams.info(name)).state.messages === end,
      API_MILLIS,
    );
  }
}

export function managerOf(client: NatsConnection): Promise<JetStreamManager> {
  return jetstreamManager(client, { timeout: API_MILLIS });
}

/** They repeat after 4 MiB, which is four times the largest window of the compressor. */
export function payloadsOf(content: Content, bytes = MESSAGE_BYTES): Buffer[] {
  const length = variantsOf(content, bytes);
  return Array.from({ length }, (_, at) => Buffer.from(payloadOf(content, bytes, at), "latin1"));
}
