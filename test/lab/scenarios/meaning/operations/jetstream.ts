// The operations of JetStream, key-value stores and object stores. Each throws if it fails.

import {
  type ConsumerConfig,
  type ConsumerMessages,
  type JetStreamClient,
  type JetStreamManager,
  type JsMsg,
  jetstreamManager,
  type StoredMsg,
} from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { type Msg, type NatsConnection, nanos } from "@nats-io/transport-node";
import { until, within } from "../../../wait.ts";
import { ACCOUNTS } from "../deployments.ts";
import { describeError, describeMessage } from "../observations.ts";
import type { JetStreamStep } from "../plan.ts";
import type { Run } from "../run.ts";
import { forgedHeaders } from "./exchanges.ts";
import {
  describeStored,
  managerAt,
  messagesOf,
  STORAGE,
  STREAM,
  summarizeConsumer,
  summarizeStream,
} from "./streams.ts";

const BATCH = 3;
/** For 2 s, nats-server serves a pull request even without interest (`defaultGatewayRecentSubExpiration`). */
const PULL_GRACE_MILLIS = 2_050;
/** Longer than any run, so that only a negative acknowledgement causes a redelivery. */
const NEVER_NANOS = nanos(3_600_000);
/** More than the 2 MiB that a push consumer sends before it waits for a response to its flow control. */
const FLOW_CONTROL = { messages: 6, payloadBytes: 512 * 1024 };

/** The client of a step, and the owner of the stream on which it acts. */
interface Actors {
  readonly run: Run;
  readonly step: JetStreamStep;
  readonly connection: NatsConnection;
  readonly manager: JetStreamManager;
  readonly client: JetStreamClient;
  readonly owner: JetStreamManager;
  /** The stream's subject that only this step uses. */
  readonly subject: string;
}

export async function actorsOf(run: Run, step: JetStreamStep): Promise<Actors> {
  const connection = await run.client(step.client);
  const options = {
    apiPrefix: step.apiPrefix,
    watcherPrefix: `deliver.${step.owner}`,
    timeout: run.timeoutMillis,
  };
  const manager = await jetstreamManager(connection, { ...options, checkAPI: false });
  const owner = await managerAt(run, step.home, step.owner);
  const subject = `orders.${step.home}.${step.id}`;
  return { run, step, connection, manager, client: manager.jetstream(), owner, subject };
}

export const JETSTREAM_OPERATIONS = {
  async "stream info"({ run, manager, connection, step }: Actors) {
    const { streams, domain } = await manager.getAccountInfo();
    run.observe("account", { streams, domain });
    run.observe("stream", summarizeStream(await manager.streams.info(STREAM)));
    const options = { headers: forgedHeaders(step.owner === "A" ? "B" : "A"), timeout: run.timeoutMillis };
    const forged = await connection.request(
      `${step.apiPrefix}.STREAM.MSG.GET.${STREAM}`,
      '{"last_by_subj":">"}',
      options,
    );
    run.observe("response to a forged identity", forged.string());
  },

  async "stream publish"({ run, step, client, subject }: Actors) {
    const imported = step.path === "import" ? `${step.owner}.${subject}` : subject;
    for (const title of ["first", "duplicate"])
      run.observe(title, await client.publish(imported, run.ledger.payload(step.id), { msgID: step.id }));
  },

  async purge(actors: Actors) {
    await store(actors);
    actors.run.observe("purged", await actors.manager.streams.purge(STREAM, { keep: 1 }));
  },

  async "delete message"(actors: Actors) {
    actors.run.observe(
      "deleted",
      await actors.manager.streams.deleteMessage(STREAM, await store(actors), false),
    );
  },

  async "get message"(actors: Actors) {
    const message = await actors.manager.streams.getMessage(STREAM, { seq: await store(actors) });
    observeStored(actors.run, "got", message!);
  },

  async "direct get"(actors: Actors) {
    const { run, manager, subject } = actors;
    for (const query of [{ seq: await store(actors) }, { last_by_subj: subject }])
      observeStored(run, "got", (await manager.direct.getMessage(STREAM, query))!);
  },

  async "create and delete"({ run, step, manager }: Actors) {
    for (const name of [`KEPT_${step.id}`, `DELETED_${step.id}`]) {
      const config = { name, subjects: [`orders.new.${name}`], ...STORAGE };
      run.observe("created", summarizeStream(await manager.streams.add(config)));
      const consumer = await manager.consumers.add(STREAM, {
        durable_name: name,
        filter_subject: "orders.*.none",
      });
      run.observe("created", summarizeConsumer(consumer));
    }
    run.observe("deleted the consumer", await manager.consumers.delete(STREAM, `DELETED_${step.id}`));
    run.observe("deleted the stream", await manager.streams.delete(`DELETED_${step.id}`));
  },

  async "pull consumer"(actors: Actors) {
    await store(actors);
    const consumer = await actors.client.consumers.get(STREAM, await addConsumer(actors));
    await acknowledge(actors, await consumer.fetch({ max_messages: BATCH + 1 }));
  },

  async "push consumer"(actors: Actors) {
    await store(actors);
    await acknowledge(actors, await consumePushed(actors));
  },

  async "flow control"(actors: Actors) {
    const { run, step, owner, subject } = actors;
    await store(actors, FLOW_CONTROL.messages, FLOW_CONTROL.payloadBytes);
    const config = { flow_control: true, idle_heartbeat: NEVER_NANOS, ack_policy: "none" } as const;
    await receive(run, await consumePushed(actors, config), FLOW_CONTROL.messages);
    await owner.consumers.delete(STREAM, step.id);
    await owner.streams.purge(STREAM, { filter: subject });
  },

  async "ordered consumer"(actors: Actors) {
    const { run, step, client, subject } = actors;
    await store(actors);
    const consumer = await client.consumers.get(STREAM, { filter_subjects: subject, name_prefix: step.id });
    await awaitInterest(actors);
    await receive(run, await consumer.consume(), BATCH);
  },

  /** A worker leaves while its pull request waits. */
  async "worker leaves"(actors: Actors) {
    const { run, step, owner } = actors;
    await addConsumer(actors);
    const subscription = await pull(actors, "first", { batch: 2 }, () => {});
    const isWaiting = async () => (await owner.consumers.info(STREAM, step.id)).num_waiting > 0;
    await until("the pull request waits", isWaiting, run.timeoutMillis);
    run.leftAt.set(step.id, performance.now());
    subscription.unsubscribe();
    await awaitInterest(actors);
  },

  /** The messages of the same consumer should then go to the next worker. */
  async "next worker"(actors: Actors) {
    const { run, step, owner } = actors;
    await Bun.sleep(Math.max(0, (run.leftAt.get(step.id) ?? 0) + PULL_GRACE_MILLIS - performance.now()));
    await store(actors);
    const received: Msg[] = [];
    await pull(actors, "next", { batch: BATCH + 1, no_wait: true }, (message) => received.push(message));
    await until("the pull request ends", () => received.at(-1)?.headers?.hasError, run.timeoutMillis);
    for (const message of received) observeDelivery(run, "the next worker receives", message);
    await owner.consumers.delete(STREAM, step.id);
  },

  mirror: (actors: Actors) => copy(actors, "mirror"),

  source: (actors: Actors) => copy(actors, "source"),

  async "key-value store"(actors: Actors) {
    const { run, step, client, owner } = actors;
    await new Kvm(owner.jetstream()).create("SETTINGS", { history: 5, ...STORAGE });
    await awaitInterest(actors);
    const bucket = await new Kvm(client).open("SETTINGS", { allow_direct: true });
    const [first, second, third] = ["first", "second", "third"].map((text) =>
      run.ledger.payload(`${text} of ${step.id}`),
    );
    const revision = await bucket.put(step.id, first!);
    run.observe("updated", await bucket.update(step.id, second!, revision));
    run.observe("stale update", await bucket.update(step.id, third!, revision).catch(describeError));
    const latest = await bucket.get(step.id);
    run.observe("got", latest?.string());
    await bucket.delete(step.id);
    const history = await within(
      "the history arrives",
      Array.fromAsync(await bucket.history({ key: step.id })),
      run.timeoutMillis,
    );
    for (const entry of [latest, ...history])
      if (entry?.operation === "PUT") run.ledger.verify(`revision ${entry.revision} of a key`, entry.value);
    run.observe(
      "history",
      history.map((entry) => [entry.key, entry.revision, entry.operation, entry.string()]),
    );
  },

  async "object store"(actors: Actors) {
    const { run, step, client, owner } = actors;
    const name = `FILES_${step.owner}_${step.home}`;
    await new Objm(owner.jetstream()).create(name, STORAGE);
    await awaitInterest(actors);
    const bucket = await new Objm(client).open(name);
    const meta = { name: step.id, options: { max_chunk_size: 8 } };
    const { size, chunks, digest } = await bucket.putBlob(meta, Buffer.from(`the object of step ${step.id}`));
    run.observe("put", { size, chunks, digest });
    // The client itself compares the object with its digest.
    const blob = await within("the object arrives", bucket.getBlob(step.id), run.timeoutMillis).catch(
      (error) => {
        if (describeError(error).includes("corrupt object")) run.ledger.damage("the object");
        throw error;
      },
    );
    run.observe("got", Buffer.from(blob!).toString());
  },
};

/** The owner stores messages on the step's subject. Returns the sequence number of the last one. */
async function store({ run, step, owner, subject }: Actors, count = BATCH, bytes = 0): Promise<number> {
  let sequence = 0;
  for (let index = 1; index <= count; index++) {
    const options = index === 1 ? {} : { msgID: `${step.id}-${index}` };
    const payload = run.ledger.payload(`${step.owner} ${step.id} ${index}`, bytes);
    sequence = (await owner.jetstream().publish(subject, payload, options)).seq;
  }
  return sequence;
}

function observeStored(run: Run, title: string, message: StoredMsg): void {
  run.observe(title, describeStored(message));
  run.ledger.verify(`${title} ${describeStored(message)}`, message.data);
}

function observeDelivery(run: Run, title: string, message: Msg): void {
  run.observe(title, describeMessage(message));
  if (!message.headers?.code) run.ledger.verify(`${title} ${describeMessage(message)}`, message.data);
}

/** The client creates a durable consumer for the step's subject. Returns its name. */
async function addConsumer(actors: Actors, more: Partial<ConsumerConfig> = {}) {
  const { step, manager, subject } = actors;
  const config = {
    durable_name: step.id,
    filter_subject: subject,
    ack_policy: "explicit",
    ack_wait: NEVER_NANOS,
  } as const;
  await manager.consumers.add(STREAM, { ...config, ...more });
  await awaitInterest(actors);
  return step.id;
}

function awaitInterest({ run, step }: Actors): Promise<void> {
  return run.awaitInterest(
    ACCOUNTS.filter((account) => account >= step.owner && account <= step.client.account),
  );
}

/** Subscribes first, because a consumer notices later interest behind a gateway only once per second. */
async function consumePushed(actors: Actors, more: Partial<ConsumerConfig> = {}): Promise<ConsumerMessages> {
  const config = { deliver_subject: `deliver.${actors.step.owner}.${actors.step.id}` };
  const messages = await (await actors.client.consumers.getBoundPushConsumer(config)).consume();
  await awaitInterest(actors);
  await addConsumer(actors, { ...config, ...more });
  return messages;
}

/** Sends one pull request to the step's consumer, and returns the subscription of its inbox. */
async function pull(actors: Actors, worker: string, request: object, onMessage: (message: Msg) => void) {
  const { run, step, connection } = actors;
  const reply = `_INBOX.${step.id}.${worker}`;
  const subscription = await run.subscribe({ client: step.client, subject: reply }, onMessage);
  await awaitInterest(actors);
  const subject = `${step.apiPrefix}.CONSUMER.MSG.NEXT.${STREAM}.${step.id}`;
  connection.publish(subject, JSON.stringify(request), { reply });
  return subscription;
}

/** Observes `count` messages in their order, and passes each to `handle`. */
async function receive(
  run: Run,
  messages: ConsumerMessages,
  count: number,
  handle?: (message: JsMsg, index: number) => Promise<void>,
) {
  let index = 0;
  const timer = setTimeout(() => messages.stop(), run.timeoutMillis);
  try {
    for await (const message of messages) {
      observeDelivery(run, `delivery ${index + 1}`, (message as JsMsg & { msg: Msg }).msg);
      await handle?.(message, index);
      if (++index === count) return;
    }
    throw new Error(`only ${index} of ${count} messages arrive`);
  } finally {
    clearTimeout(timer);
    messages.stop();
  }
}

/** Acknowledges the first message, terminates the second, and has the third delivered again. The consumer
 *  handles acknowledgements in order, so the confirmation of the last one covers them all. */
function acknowledge({ run }: Actors, messages: ConsumerMessages): Promise<void> {
  return receive(run, messages, BATCH + 1, async (message, index) => {
    if (index === 0) message.ack();
    else if (index === 1) message.term();
    else if (index === 2) message.nak();
    else run.observe("confirmed", await message.ackAck({ timeout: run.timeoutMillis }));
  });
}

/** The client copies the step's messages to a stream in the JetStream of its own site. */
async function copy(actors: Actors, kind: "mirror" | "source"): Promise<void> {
  const { run, step, connection, subject } = actors;
  const deliver = step.path === "import" ? { deliver: `deliver.${step.owner}` } : {};
  const external = step.path === "direct" ? {} : { external: { api: step.apiPrefix, ...deliver } };
  const origin = { name: STREAM, filter_subject: subject, ...external };
  const name = `COPY_${step.id}`;
  const manager = await jetstreamManager(connection, { timeout: run.timeoutMillis, checkAPI: false });
  await store(actors);
  await manager.streams.add({
    name,
    ...STORAGE,
    ...(kind === "mirror" ? { mirror: origin } : { sources: [origin] }),
  });
  const isComplete = async () => {
    const info = await manager.streams.info(name);
    return info.state.messages >= BATCH && info;
  };
  try {
    const info = await until("the copy is complete", isComplete, run.timeoutMillis);
    for (const message of await messagesOf(manager, info)) observeStored(run, "copied", message);
  } finally {
    await manager.streams.delete(name);
  }
}
