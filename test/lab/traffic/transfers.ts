// Transfers of JetStream between the regions of topology/congested-link.ts, in the account SHOP. Each
// prepares its data, and returns the transfer itself. That throws if anything is missing or came twice.

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { AckPolicy, jetstream, jetstreamManager, StorageType } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { seededBytes } from "../seed.ts";
import { findNatsCli, nats } from "../tools/nats-cli.ts";
import { loginOf } from "../topology/description.ts";
import type { WanWorld } from "../topology/wan-world.ts";
import { until, within } from "../wait.ts";

const ACCOUNT = "SHOP";
const MESSAGE_BYTES = 24_000;
/** Longer than any transfer should take. */
const TIMEOUT_MILLIS = 120_000;

type Transfer = (regions: WanWorld, bytes: number) => Promise<() => Promise<void>>;

/** `nats object put` from the east replaces an object in the west. */
export const objectPut: Transfer = async (regions, bytes) => {
  const file = await bucketWith(regions, "WEST", 1_000);
  writeFileSync(file, seededBytes(bytes));
  return async () => {
    await cli(
      regions,
      "EAST",
      "--js-domain",
      "west",
      "object",
      "put",
      "IN_WEST",
      file,
      "--name",
      "file",
      "-f",
    );
    await cli(regions, "WEST", "object", "get", "IN_WEST", "file", "-O", `${file}.copy`, "-f");
    compare(file, `${file}.copy`);
  };
};

/** `nats object get` in the west reads an object of the east. */
export const objectGet: Transfer = async (regions, bytes) => {
  const file = await bucketWith(regions, "EAST", bytes);
  return async () => {
    await cli(
      regions,
      "WEST",
      "--js-domain",
      "east",
      "object",
      "get",
      "IN_EAST",
      "file",
      "-O",
      `${file}.copy`,
      "-f",
    );
    compare(file, `${file}.copy`);
  };
};

/** A client in the west asks a consumer of the east for all messages at once, and acknowledges each. */
export const pull: Transfer = async (regions, bytes) => {
  const { name, count, east } = await streamWith(regions, "PULLED", bytes);
  const { consumers } = await jetstreamManager(east);
  await consumers.add(name, { durable_name: "worker", ack_policy: AckPolicy.Explicit });
  const west = jetstream(await regions.client("WEST", ACCOUNT), { domain: "east", timeout: TIMEOUT_MILLIS });
  const consumer = await west.consumers.get(name, "worker");
  return async () => {
    let received = 0;
    // Heartbeats wait behind the messages, so the longest interval is chosen.
    const options = { max_messages: count, expires: TIMEOUT_MILLIS, idle_heartbeat: 30_000 };
    for await (const message of await consumer.fetch(options)) {
      if (message.seq !== ++received) throw new Error(`message ${message.seq} came in place of ${received}`);
      message.ack();
    }
    const info = () => consumers.info(name, "worker");
    await until("all are acknowledged", async () => (await info()).num_ack_pending === 0, TIMEOUT_MILLIS);
    const { consumer_seq: deliveries } = (await info()).delivered;
    if (received !== count || deliveries !== count)
      throw new Error(`${count} messages were delivered ${deliveries} times, and ${received} arrived`);
  };
};

/** A new mirror in the west catches up with a stream of the east. */
export const mirror: Transfer = (regions, bytes) =>
  copy(regions, "MIRRORED", bytes, (from) => ({ mirror: from }));

/** The same for a source. */
export const source: Transfer = (regions, bytes) =>
  copy(regions, "SOURCED", bytes, (from) => ({ sources: [from] }));

/** A client in the west, whose inboxes have a custom prefix, gets a stream of the east in one batch. */
export const directGets: Transfer = async (regions, bytes) => {
  const { name, count } = await streamWith(regions, "READ", bytes);
  const west = await regions.client("WEST", ACCOUNT);
  return async () => {
    const reply = `shop.replies.${name}`;
    const responses = west.subscribe(reply);
    const body = JSON.stringify({ seq: 1, batch: count, max_bytes: 2 * bytes });
    west.publish(`$JS.east.API.DIRECT.GET.${name}`, body, { reply });
    let received = 0;
    const read = async (): Promise<void> => {
      for await (const { headers } of responses)
        if (headers?.code === 0) received++;
        else break;
    };
    await within("the batch ends", read(), TIMEOUT_MILLIS);
    if (received !== count) throw new Error(`the batch has ${received} of ${count} messages`);
  };
};

/** A client in the east publishes to a stream of the west without waiting for the acknowledgements. */
export const asyncPublish: Transfer = async (regions, bytes) => {
  const { streams } = await jetstreamManager(await regions.client("WEST", ACCOUNT));
  await streams.add({ name: "WRITTEN", subjects: ["written"], storage: StorageType.Memory });
  const east = await regions.client("EAST", ACCOUNT);
  const client = jetstream(east, { domain: "west" });
  await until("the stream is known in the east", () => client.publish("written").then(Boolean, () => false));
  return async () => {
    const sequences = await publish(east, "written", bytes);
    if (sequences.some((sequence, at) => sequence !== sequences[0]! + at))
      throw new Error("the messages were not stored in their order");
  };
};

/** Sends requests of the account PAY from the east to the west, ten per second, until `stop` is called. That
 *  returns how many of them failed. */
export async function otherAccountRequests(regions: WanWorld): Promise<{ stop(): Promise<number> }> {
  const [east, west] = [await regions.client("EAST", "PAY"), await regions.client("WEST", "PAY")];
  const service = west.subscribe("pay", { callback: (_, message) => void message.respond("paid") });
  const isAnswered = () => east.request("pay", "", { timeout: 5_000 }).then(Boolean, () => false);
  await until("the service responds", isAnswered);
  const requests = [isAnswered()];
  const timer = setInterval(() => requests.push(isAnswered()), 100).unref();
  const stop = async (): Promise<number> => {
    clearInterval(timer);
    const answered = await Promise.all(requests);
    if (!west.isClosed()) service.unsubscribe();
    return answered.filter((each) => !each).length;
  };
  return { stop };
}

async function copy(regions: WanWorld, origin: string, bytes: number, keysOf: (from: object) => object) {
  const { count } = await streamWith(regions, origin, bytes);
  const { streams } = await jetstreamManager(await regions.client("WEST", ACCOUNT));
  const name = `COPY_OF_${origin}`;
  return async () => {
    const from = { name: origin, external: { api: "$JS.east.API", deliver: "" } };
    await streams.add({ name, storage: StorageType.Memory, ...keysOf(from) });
    const isComplete = async () => (await streams.info(name)).state.messages === count;
    await until("the copy has all messages", isComplete, TIMEOUT_MILLIS);
  };
}

/** Creates a stream in the east, with this many bytes that cannot be compressed. */
async function streamWith(regions: WanWorld, name: string, bytes: number) {
  const east = await regions.client("EAST", ACCOUNT);
  const { streams } = await jetstreamManager(east);
  await streams.add({ name, subjects: [name], storage: StorageType.Memory, allow_direct: true });
  return { name, east, count: (await publish(east, name, bytes)).length };
}

/** Returns the sequence numbers that the stream has given to the messages. */
async function publish(connection: NatsConnection, subject: string, bytes: number): Promise<number[]> {
  const [client, noise] = [jetstream(connection), seededBytes(bytes)];
  const sent = [];
  for (let from = 0; from + MESSAGE_BYTES <= bytes; from += MESSAGE_BYTES) {
    const body = noise.subarray(from, from + MESSAGE_BYTES);
    sent.push(client.publish(subject, body, { timeout: TIMEOUT_MILLIS }).catch((error: Error) => error));
    if (sent.length % 100 === 0) await connection.flush();
  }
  return (await Promise.all(sent)).map((result) => {
    if (result instanceof Error) throw result;
    return result.seq;
  });
}

/** Creates the bucket IN_<cluster> with the object "file", and returns the path of its content. */
async function bucketWith(regions: WanWorld, cluster: string, bytes: number): Promise<string> {
  const file = join(regions.world.dir, `object-in-${cluster}`);
  writeFileSync(file, seededBytes(bytes));
  await cli(regions, cluster, "object", "add", `IN_${cluster}`);
  await cli(regions, cluster, "object", "put", `IN_${cluster}`, file, "--name", "file");
  return file;
}

async function cli({ world }: WanWorld, cluster: string, ...args: readonly string[]): Promise<void> {
  const { user, pass } = loginOf(ACCOUNT);
  const flags = ["--user", user, "--password", pass, "--timeout", `${TIMEOUT_MILLIS}ms`];
  const url = world.member(cluster).clientUrl;
  const { code, err } = await nats(findNatsCli()!, url, [...flags, ...args], TIMEOUT_MILLIS);
  if (code !== 0) throw new Error(`nats ${args.join(" ")}: ${err.trim()}`);
}

function compare(...files: readonly string[]): void {
  const digests = files.map((file) => createHash("sha256").update(readFileSync(file)).digest("hex"));
  if (new Set(digests).size > 1) throw new Error("the object that was read is not the one that was stored");
}
