// The transfer that congests the link. It copies events from east to west, either with a JetStream mirror or
// as one burst of messages.

import type { NatsConnection } from "@nats-io/transport-node";
import { eventOf } from "./events.ts";
import { until } from "./wait.ts";

const SUBJECT = "archive.events";
const EVENTS_IN_MESSAGE = 25;
/** The publisher flushes after this many messages, so that the other clients in this process can run. */
const MESSAGES_AT_ONCE = 50;
const API_MILLIS = 2_000;

/** Copies the events, and resolves when west has all of them. */
export type Copy = () => Promise<void>;

/** The fields of JetStream's responses that the demo reads. */
interface StreamInfo {
  readonly error?: { readonly description: string };
  readonly state?: { readonly messages: number };
}

/** Returns messages whose total size is at least `bytes`. */
export function archiveOf(bytes: number): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (let id = 0, left = bytes; left > 0; left -= messages.at(-1)!.length)
    messages.push(Buffer.from(Array.from({ length: EVENTS_IN_MESSAGE }, () => eventOf(id++)).join("\n")));
  return messages;
}

/** Resolves when a stream in east has the messages. */
export async function prepareMirror(
  east: NatsConnection,
  west: NatsConnection,
  messages: readonly Uint8Array[],
): Promise<Copy> {
  const hasAll = async (client: NatsConnection, stream: string): Promise<boolean> =>
    (await call(client, `INFO.${stream}`)).state?.messages === messages.length;
  await create(east, "EVENTS", { subjects: [SUBJECT], placement: { cluster: "east" } });
  await publish(east, messages);
  await until("the stream did not store its messages", () => hasAll(east, "EVENTS"));
  return async () => {
    await Promise.all([
      create(west, "MIRROR", { mirror: { name: "EVENTS" }, placement: { cluster: "west" } }),
      until("the mirror did not catch up", () => hasAll(west, "MIRROR")),
    ]);
  };
}

/** Resolves when east knows of the subscriber in west. */
export async function prepareBurst(
  east: NatsConnection,
  west: NatsConnection,
  messages: readonly Uint8Array[],
): Promise<Copy> {
  let arrived = 0;
  west.subscribe(SUBJECT, { callback: () => void arrived++ });
  // Interest propagates in order, so a response on this later subscription proves that the first has arrived.
  west.subscribe("archive.ready", { callback: (_, request) => void request.respond() });
  await until("the burst's subscriber did not respond", () =>
    east.request("archive.ready").then(Boolean, () => false),
  );
  return async () => {
    await publish(east, messages);
    await until("the burst did not arrive", () => arrived === messages.length);
  };
}

async function publish(client: NatsConnection, messages: readonly Uint8Array[]): Promise<void> {
  for (const [at, message] of messages.entries()) {
    client.publish(SUBJECT, message);
    if (at % MESSAGES_AT_ONCE === 0) await client.flush();
  }
}

/** Creates a stream, and retries until JetStream has a leader that knows the servers. On timeout, it throws
 *  an Error with JetStream's last error. */
async function create(client: NatsConnection, name: string, config: object): Promise<void> {
  let last: StreamInfo = {};
  await until(`JetStream did not create the stream ${name}`, async () => {
    last = await call(client, `CREATE.${name}`, JSON.stringify({ name, ...config }));
    return last.error === undefined;
  }).catch(({ message }: Error) => {
    throw new Error(`${message} The last error was: ${last.error?.description}`);
  });
}

function call(client: NatsConnection, subject: string, body = ""): Promise<StreamInfo> {
  return client.request(`$JS.API.STREAM.${subject}`, body, { timeout: API_MILLIS }).then(
    (response) => response.json<StreamInfo>(),
    ({ message }: Error) => ({ error: { description: message } }),
  );
}
