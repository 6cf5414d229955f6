// Programs of clients that act while their own account's messages wait for a slow link. Each returns what the
// clients have seen. The streams are in west.

import { jetstream, jetstreamManager, type StreamConfig } from "@nats-io/jetstream";
import { createInbox, headers, type Msg, type NatsConnection } from "@nats-io/transport-node";
import { seededBytes } from "../../../lab/seed.ts";
import type { SuperCluster } from "../../../lab/topology/super-cluster.ts";
import { collect, reaches, unique } from "../../../lab/traffic/messages.ts";
import { until } from "../../../lab/wait.ts";
import { WAIT_MILLIS } from "./deployment.ts";
import { addStream, store } from "./jetstream.ts";

export const BYTES_PER_SECOND = 500_000;
const NOISE_BYTES = 5_000;
/** So many messages of noise take the link for a second. */
const A_SECOND = BYTES_PER_SECOND / NOISE_BYTES;
const PATIENT = { timeout: WAIT_MILLIS };

const noise = (count: number): Buffer[] => Array.from({ length: count }, () => seededBytes(NOISE_BYTES));

/** Connects a client of SHOP in each region, and creates a stream. */
async function withStream(cluster: SuperCluster, name: string, config: Partial<StreamConfig> = {}) {
  const [east, west] = await Promise.all([cluster.client("east"), cluster.client("west")]);
  await addStream(west, "west", { name, subjects: [`${name}.>`], storage: "memory", ...config });
  await reaches(east, west);
  const [far, near] = await Promise.all([jetstreamManager(east, PATIENT), jetstreamManager(west, PATIENT)]);
  const stored = async () => (await near.streams.info(name)).state.messages;
  return { east, west, far, near, stored };
}

/** Fills the link for about two seconds, with the messages of `publish` near the end. Returns while they
 *  still wait. Noise follows them, so that the remote server has processed them before what comes next. */
async function behindBacklog(from: NatsConnection, to: NatsConnection, publish = () => {}): Promise<void> {
  const subject = unique("backlog");
  const arrived = await collect(to, subject);
  await reaches(from, to, WAIT_MILLIS);
  for (const body of noise(1.5 * A_SECOND)) from.publish(subject, body);
  publish();
  for (const body of noise(A_SECOND / 2)) from.publish(subject, body);
  await arrived.has(A_SECOND / 5, WAIT_MILLIS);
  if (arrived.count > A_SECOND) throw new Error("the link has no backlog");
}

export async function acknowledgeThenDelete(cluster: SuperCluster) {
  const name = unique("JOBS").replaceAll(".", "_");
  const { east, west, far, near, stored } = await withStream(cluster, name, { retention: "workqueue" });
  await store(west, `${name}.x`, Array(100).fill(Buffer.from("job")));
  await near.consumers.add(name, { durable_name: "worker", ack_policy: "explicit" });
  await reaches(east, west);
  const worker = await jetstream(east, PATIENT).consumers.get(name, "worker");
  const jobs = await Array.fromAsync(await worker.fetch({ max_messages: 100 }));
  await behindBacklog(east, west, () => {
    for (const job of jobs) job.ack();
  });
  await far.consumers.delete(name, "worker");
  await reaches(east, west, WAIT_MILLIS);
  return { acknowledged: jobs.length, left: await stored() };
}

export function publishThen(call: "purge" | "seal") {
  return async (cluster: SuperCluster) => {
    const name = unique(call).replaceAll(".", "_");
    const { east, west, far, near, stored } = await withStream(cluster, name);
    const { config } = await near.streams.info(name);
    const acknowledgements: Promise<unknown>[] = [];
    await behindBacklog(east, west, () => {
      const streams = jetstream(east, PATIENT);
      for (let i = 0; i < 100; i++) acknowledgements.push(streams.publish(`${name}.x`).catch(() => null));
    });
    // The client's `update` would first ask for the configuration, and so wait for the backlog.
    const seal = JSON.stringify({ ...config, sealed: true });
    if (call === "purge") await far.streams.purge(name);
    else await east.request(`$JS.API.STREAM.UPDATE.${name}`, seal, PATIENT);
    const refused = (await Promise.all(acknowledgements)).filter((each) => each === null).length;
    return { refused, stored: await stored(), isSealed: (await near.streams.info(name)).config.sealed };
  };
}

/** PAY imports the items as a stream, and exports the commit as a service. Returns the subjects that one
 *  subscription of PAY gets. A commit must neither wait behind a backlog of PAY, nor pass that of SHOP. */
export async function itemsAndCommits(cluster: SuperCluster): Promise<string[]> {
  const [shop, far] = await Promise.all([cluster.client("east"), cluster.client("west")]);
  const pay = await cluster.client("west", { account: "PAY" });
  const order = await collect(pay, "order.*");
  const payInEast = await cluster.client("east", { account: "PAY" });
  await behindBacklog(payInEast, pay);
  shop.publish("order.commit", "", { reply: createInbox() });
  await behindBacklog(shop, far, () => shop.publish("order.item"));
  shop.publish("order.commit", "", { reply: createInbox() });
  shop.publish("order.item");
  shop.publish("order.commit");
  shop.publish("order.item");
  await order.has(6, WAIT_MILLIS);
  return order.messages.map(({ subject }) => subject);
}

/** A client publishes a message with the status of a consumer, as a program does that forwards headers. */
export async function statusOfClient(cluster: SuperCluster): Promise<string[]> {
  const [east, west] = await Promise.all([cluster.client("east"), cluster.client("west")]);
  const forwarded = await collect(west, "forwarded");
  await behindBacklog(east, west, () => east.publish("forwarded", "first"));
  east.publish("forwarded", "second", { headers: headers(100, "Idle Heartbeat") });
  east.publish("forwarded", "", { headers: headers(409, "Conflict") });
  await forwarded.has(3, WAIT_MILLIS);
  return forwarded.texts;
}

/** A push consumer as clients use it for an ordered one. They create it anew if a heartbeat names another
 *  sequence than that of the last delivery. Its first heartbeats wait behind the backlog. */
export async function orderedConsumer(cluster: SuperCluster) {
  const { east, west, near } = await withStream(cluster, "LOG");
  // More than a consumer delivers before it asks for flow control.
  const bodies = noise(2.5 * A_SECOND);
  const seen = { delivered: 0, outOfOrder: 0, wrongHeartbeats: 0, flowControlAt: [] as number[] };
  let isIdle = false;
  const callback = (_: unknown, message: Msg): void => {
    const { headers, reply = "" } = message;
    if (!headers?.code) {
      if (!bodies[seen.delivered++]?.equals(message.data)) seen.outOfOrder++;
    } else if (reply === "") {
      if (Number(headers.get("Nats-Last-Consumer")) !== seen.delivered) seen.wrongHeartbeats++;
      isIdle = seen.delivered === bodies.length;
    } else {
      seen.flowControlAt.push(seen.delivered);
      message.respond();
    }
  };
  east.subscribe("ordered", { callback });
  await reaches(west, east);
  const keys = { deliver_subject: "ordered", flow_control: true, idle_heartbeat: 100e6, mem_storage: true };
  await behindBacklog(west, east);
  await near.consumers.add("LOG", { ...keys, ack_policy: "none" });
  await Bun.sleep(300);
  await store(west, "LOG.x", bodies);
  await until("a heartbeat follows the last delivery", () => isIdle, WAIT_MILLIS);
  await reaches(west, east, WAIT_MILLIS);
  return seen;
}

/** Three fetches of one consumer, each with its own inbox. Returns how many deliveries each has got before
 *  its status: a client ends the fetch there, and would lose the others. */
export async function fetches(cluster: SuperCluster): Promise<string[]> {
  const { east, west, near } = await withStream(cluster, "QUEUE");
  await store(west, "QUEUE.x", noise(A_SECOND));
  await near.consumers.add("QUEUE", { durable_name: "reader", ack_policy: "none" });
  const requests = [{ max_bytes: 200_000 }, { expires: 200e6 }, { expires: 200e6 }];
  const inboxes = await Promise.all(requests.map((_, i) => collect(east, `fetch.${i}`)));
  await behindBacklog(west, east);
  for (const [i, keys] of requests.entries()) {
    const request = JSON.stringify({ batch: 1_000, ...keys });
    east.publish("$JS.API.CONSUMER.MSG.NEXT.QUEUE.reader", request, { reply: `fetch.${i}` });
    const isServed = async () => {
      const { delivered, num_waiting } = await near.consumers.info("QUEUE", "reader");
      return delivered.consumer_seq >= (i === 0 ? 1 : A_SECOND) && num_waiting === 0;
    };
    await until("the consumer has served the request", isServed, WAIT_MILLIS);
  }
  const ends = inboxes.map(async ({ messages }) => {
    const status = await until("a status", () => messages.find(({ headers }) => headers?.code), WAIT_MILLIS);
    return `${messages.indexOf(status)} before ${status.headers!.code}`;
  });
  return Promise.all(ends);
}

/** A mirror in east catches up over a link so slow that events of its account would wait for 12 seconds. */
export async function eventsBesideMirror(cluster: SuperCluster) {
  const { east, west } = await withStream(cluster, "FILES");
  await store(west, "FILES.x", noise(3 * A_SECOND));
  const events = await collect(east, "price");
  await reaches(west, east);
  const [tap] = cluster.taps("east");
  const before = tap!.bytes("forth");
  await addStream(east, "east", { name: "COPY", mirror: { name: "FILES" }, storage: "memory" });
  await until("the mirror catches up", () => tap!.bytes("forth") > before + 100_000, WAIT_MILLIS);
  tap!.throttle("forth", BYTES_PER_SECOND / 10);
  for (let i = 0; i < 120; i++) {
    west.publish("price", String(i));
    await Bun.sleep(100);
  }
  tap!.throttle("forth", BYTES_PER_SECOND);
  await reaches(west, east, WAIT_MILLIS);
  const { streams } = await jetstreamManager(east, { timeout: 1_000, checkAPI: false });
  const hasCaughtUp = async () => (await streams.info("COPY")).state.messages === 3 * A_SECOND;
  await until("the mirror has caught up", hasCaughtUp, WAIT_MILLIS);
  return events.texts;
}
