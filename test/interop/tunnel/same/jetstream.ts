// One JetStream over three regions: streams, their moves, mirrors, key-value buckets and objects.

import { expect, test } from "bun:test";
import { join } from "node:path";
import { jetstream, jetstreamManager, type StreamConfig, type StreamInfo } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { monitor } from "../../../lab/monitoring/endpoints.ts";
import { rows } from "../../../lab/monitoring/system.ts";
import { seededBytes } from "../../../lab/seed.ts";
import type { SuperCluster } from "../../../lab/topology/super-cluster.ts";
import { DistantStream, hasMetaLeader } from "../../../lab/traffic/jetstream.ts";
import { allReach, numbers } from "../../../lab/traffic/messages.ts";
import { until } from "../../../lab/wait.ts";
import { type Deployment, isBefore211, type Setup, WAIT_MILLIS } from "./deployment.ts";

const COUNT = 100;
/** For messages that are acknowledged one after the other. */
const FEW = 20;

export function jetStreamCases(setup: Setup, deployment: () => Deployment): void {
  streamCases(setup, deployment);
  storeCases(deployment);
}

function streamCases(setup: Setup, deployment: () => Deployment): void {
  test("one region places a stream in a second one, and a third one consumes it", async () => {
    const [east, west, north] = await deployment().clients();
    await addStream(east, "west", { name: "PLACED", subjects: ["PLACED.>"], num_replicas: 2 });
    await allReach(east, west, north);
    await (await DistantStream.open(east, undefined, "PLACED")).publish(FEW);
    const stream = await DistantStream.open(north, undefined, "PLACED");
    expect(await stream.pull("pulling", FEW, { probeFrom: north })).toEqual(numbers(FEW));
    expect(await stream.pushed("pushing", "deliver.placed", FEW)).toEqual(numbers(FEW));
    expect(await stream.owed("pulling")).toEqual({ unacknowledged: 0, pending: 0 });
    expect(serversOf(await infoOf(north, "PLACED"))).toEqual(["west-1", "west-2"]);
  });

  test("a stream moves to another region with its consumer, whichever account replicates it", async () => {
    // A move mostly waits, so both run at once.
    const accounts = isBefore211(setup) ? ["APP"] : ["APP", "OWNER"];
    await Promise.all(
      accounts.map(async (account) => expectMove(await deployment().client("east", account))),
    );
  });

  test("a mirror and a source in two other regions catch up with a stream, and then follow it", async () => {
    const [east, west, north] = await deployment().clients();
    await addStream(west, "west", { name: "ORIGIN", subjects: ["ORIGIN.>"] });
    // More than a mirror gets without flow control.
    const bodies = Array.from({ length: COUNT }, () => seededBytes(50_000));
    await store(west, "ORIGIN.x", bodies.slice(0, -10));
    await addStream(east, "east", { name: "MIRROR", mirror: { name: "ORIGIN" } });
    await addStream(north, "north", { name: "SOURCE", sources: [{ name: "ORIGIN" }] });
    const copiesHave = async (count: number): Promise<boolean> =>
      (await infoOf(east, "MIRROR")).state.messages === count &&
      (await infoOf(north, "SOURCE")).state.messages === count;
    await until("the copies have caught up", () => copiesHave(COUNT - 10), WAIT_MILLIS);
    await store(west, "ORIGIN.x", bodies.slice(-10));
    await until("the copies have followed", () => copiesHave(COUNT), WAIT_MILLIS);
    expect(await read(east, "MIRROR", COUNT)).toEqual(bodies);
    expect(await read(north, "SOURCE", COUNT)).toEqual(bodies);
  });
}

/** A client in east moves a stream from west to north, and reads from it before and after. */
async function expectMove(east: NatsConnection): Promise<void> {
  await addStream(east, "west", { name: "MOVED", subjects: ["MOVED.>"], num_replicas: 2 });
  const bodies = Array.from({ length: COUNT }, () => seededBytes(20_000));
  await store(east, "MOVED.x", bodies);
  const manager = await jetstreamManager(east, { timeout: WAIT_MILLIS });
  await manager.consumers.add("MOVED", { durable_name: "reader", ack_policy: "explicit" });
  expect(await read(east, "MOVED", FEW, "reader")).toEqual(bodies.slice(0, FEW));

  await manager.streams.update("MOVED", { placement: { cluster: "north", tags: [] } });
  const hasMoved = async (): Promise<boolean> => {
    const quick = await jetstreamManager(east, { timeout: 2_000, checkAPI: false });
    const infos = [await quick.streams.info("MOVED"), await quick.consumers.info("MOVED", "reader")];
    return infos.every((info) => serversOf(info).join() === "north-1,north-2");
  };
  await until("the stream and its consumer are in north", hasMoved, WAIT_MILLIS);
  expect(await read(east, "MOVED", FEW, "reader")).toEqual(bodies.slice(FEW, 2 * FEW));
  expect(await read(east, "MOVED", COUNT)).toEqual(bodies);
}

function storeCases(deployment: () => Deployment): void {
  const tool = (region: string, line: string) => deployment().tool(region, "APP", ...line.split(" "));
  // A busy machine may cause another election of the meta leader.
  const add = (line: string) => until(line, () => tool("east", line), WAIT_MILLIS);

  test("a key-value bucket in one region is written in a second one, and read in a third one", async () => {
    await add("kv add PRICES --cluster=west --history=5");
    await tool("east", "kv put PRICES tea 4");
    await tool("east", "kv update PRICES tea 5 1");
    expect(await tool("north", "kv update PRICES tea 6 1").catch(String)).toMatch(/wrong last sequence: 2/);
    expect(await tool("north", "kv get PRICES tea --raw")).toBe("5");
    const history = rows(await tool("north", "kv history PRICES tea")).filter(([key]) => key === "tea");
    expect(history.map((row) => row.at(-1))).toEqual(["4", "5"]);
    expect((await infoOf(await deployment().client("north"), "KV_PRICES")).cluster?.name).toBe("west");
  });

  test("an object in one region is written in a second one, and read in a third one", async () => {
    const [original, copy] = ["original", "copy"].map((name) => join(deployment().dir, name));
    const bytes = seededBytes(6_000_000);
    await Bun.write(original!, bytes);
    await add("object add FILES --cluster=west");
    await tool("east", `object put FILES ${original} --name=film --no-progress`);
    await tool("north", `object get FILES film --output=${copy} --no-progress`);
    expect(bytes.equals(await Bun.file(copy!).bytes())).toBe(true);
    expect((await infoOf(await deployment().client("north"), "OBJ_FILES")).cluster?.name).toBe("west");
  });
}

/** Makes the only nats-server of a region the meta leader. */
export async function leadFrom(cluster: SuperCluster, region: string): Promise<void> {
  const system = await cluster.client(region, { account: "SYS" });
  const client = await cluster.client(region);
  const leads = async (): Promise<boolean> => {
    await hasMetaLeader(cluster.servers(), client);
    const jsz = await monitor<{ meta_cluster: { leader?: string } }>(cluster.servers(region)[0]!, "jsz");
    if (jsz.meta_cluster.leader === `${region}-1`) return true;
    await system.request("$JS.API.META.LEADER.STEPDOWN", JSON.stringify({ placement: { cluster: region } }));
    return false;
  };
  await until(`${region} has the meta leader`, leads, WAIT_MILLIS);
}

/** Creates a stream in a region, and waits until the client's server knows its subjects. */
export async function addStream(
  client: NatsConnection,
  region: string,
  config: Partial<StreamConfig> & { name: string },
): Promise<void> {
  const { streams } = await jetstreamManager(client, { timeout: 5_000, checkAPI: false });
  const placed = { ...config, placement: { cluster: region, tags: [] } };
  // An attempt that has timed out may have created it, and 2.10 then refuses the next one.
  const add = () => streams.add(placed).catch(() => streams.info(config.name));
  expect((await until(`${config.name} exists`, add, WAIT_MILLIS)).cluster?.name).toBe(region);
  if (config.subjects === undefined) return;
  // The stream refuses this message, because of its header.
  const expected = { expect: { streamName: "another" }, timeout: 2_000 };
  const probe = () => jetstream(client).publish(`${config.name}.probe`, "", expected).catch(String);
  await until(`${config.name} answers`, async () => /does not match/.test(`${await probe()}`), WAIT_MILLIS);
}

/** Publishes the messages, and waits for their acknowledgements. */
export async function store(
  client: NatsConnection,
  subject: string,
  bodies: readonly Buffer[],
): Promise<void> {
  const options = { timeout: WAIT_MILLIS };
  await Promise.all(bodies.map((body) => jetstream(client).publish(subject, body, options)));
}

/** Reads and acknowledges the next messages of a consumer. Without a name, reads from the start. */
export async function read(client: NatsConnection, stream: string, count: number, durable?: string) {
  const bodies: Buffer[] = [];
  const fetchRest = async (): Promise<boolean> => {
    const consumer = await jetstream(client, { timeout: 5_000 }).consumers.get(stream, durable);
    // A consumer without a name is a new one.
    if (durable === undefined) bodies.length = 0;
    for await (const message of await consumer.fetch({ max_messages: count - bodies.length })) {
      bodies.push(Buffer.from(message.data));
      if (durable !== undefined) await message.ackAck({ timeout: WAIT_MILLIS });
    }
    return bodies.length === count;
  };
  // A new leader has no responders until its interest is known in the client's region.
  await until(`${count} messages of ${stream} are read`, fetchRest, WAIT_MILLIS);
  return bodies;
}

async function infoOf(client: NatsConnection, stream: string): Promise<StreamInfo> {
  const { streams } = await jetstreamManager(client, { timeout: 2_000, checkAPI: false });
  return until(`${stream} has a leader`, () => streams.info(stream), WAIT_MILLIS);
}

function serversOf({ cluster }: Pick<StreamInfo, "cluster">): string[] {
  return [cluster?.leader ?? "", ...(cluster?.replicas ?? []).map(({ name }) => name)].sort();
}
