// The streams that every run starts with, and their state at its end. Each account has a stream ORDERS in
// each JetStream, so a request that acts on the wrong one does not fail, but changes that state.

import {
  type ConsumerInfo,
  type JetStreamManager,
  jetstreamManager,
  type StoredMsg,
  type StreamInfo,
} from "@nats-io/jetstream";
import { until } from "../../../wait.ts";
import { PLACEMENT } from "../configuration.ts";
import { ACCOUNTS, ALL_ACCOUNTS } from "../deployments.ts";
import { describeMessage } from "../observations.ts";
import type { Run } from "../run.ts";

export const STREAM = "ORDERS";
export const STORAGE = { storage: "memory", placement: PLACEMENT } as const;

/** A clustered JetStream does not respond before it has a leader, so the first request is repeated. */
const FIRST_REQUEST_MILLIS = 250;

/** The JetStream of an account, as a client of the server with the site's streams sees it. */
export async function managerAt(run: Run, site: string, account: string, timeout = 30_000) {
  const { store } = run.plan.sites.find(({ name }) => name === site)!;
  return jetstreamManager(await run.admin(store!, account), { timeout, checkAPI: false });
}

export async function createStreams(run: Run): Promise<void> {
  await forEachJetStream(run, async (site, account) => {
    const manager = await managerAt(run, site, account, FIRST_REQUEST_MILLIS);
    const config = { name: STREAM, subjects: [`orders.${site}.>`], allow_direct: true, ...STORAGE };
    await until(`${site} creates a stream`, () => manager.streams.add(config));
  });
  await run.awaitInterest(ALL_ACCOUNTS);
  await forEachJetStream(run, async (site, account) => {
    const client = (await managerAt(run, site, account)).jetstream();
    for (const count of [1, 2])
      await client.publish(`orders.${site}.initial`, run.ledger.payload(`${account} ${count}`));
  });
}

/** Observes every stream, message and durable consumer. Each observation begins with the account. */
export async function observeStreams(run: Run): Promise<void> {
  await forEachJetStream(run, async (site, account) => {
    const manager = await managerAt(run, site, account);
    for await (const stream of manager.streams.list()) {
      const title = `${account}'s ${stream.config.name} at ${site}`;
      run.observe(title, summarizeStream(stream));
      for (const message of await messagesOf(manager, stream))
        run.observe(`${title} holds`, describeStored(message));
      for await (const consumer of manager.consumers.list(stream.config.name))
        if (consumer.config.durable_name) run.observe(`${title} has`, summarizeConsumer(consumer));
    }
  });
}

export async function messagesOf(
  manager: JetStreamManager,
  { config, state }: StreamInfo,
): Promise<StoredMsg[]> {
  const length = state.messages === 0 ? 0 : state.last_seq - state.first_seq + 1;
  const get = (_: unknown, index: number) =>
    manager.streams.getMessage(config.name, { seq: state.first_seq + index });
  return (await Promise.all(Array.from({ length }, get))).filter((each) => each !== null);
}

export function describeStored({ seq, subject, header, data }: StoredMsg): string {
  return `#${seq} ${describeMessage({ subject, headers: header, data })}`;
}

export function summarizeStream({ config, state }: StreamInfo) {
  const { messages, first_seq, last_seq, num_subjects } = state;
  return { name: config.name, subjects: config.subjects, messages, first_seq, last_seq, num_subjects };
}

export function summarizeConsumer(info: ConsumerInfo) {
  const { name, num_pending, num_ack_pending, num_redelivered, delivered, ack_floor } = info;
  const sequences = { delivered: delivered.consumer_seq, acknowledged: ack_floor.stream_seq };
  return { name, ...sequences, num_pending, num_ack_pending, num_redelivered };
}

async function forEachJetStream(run: Run, action: (site: string, account: string) => Promise<void>) {
  const sites = run.plan.sites.filter(({ store }) => store !== undefined);
  await Promise.all(sites.flatMap(({ name }) => ACCOUNTS.map((account) => action(name, account))));
}
