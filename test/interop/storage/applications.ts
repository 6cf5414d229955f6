// The applications that use the storage server of docs/how-to/storage.md.

import { expect } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { decode, encodeAuthorizationResponse, encodeUser } from "@nats-io/jwt";
import { Kvm } from "@nats-io/kv";
import type { KeyPair } from "@nats-io/nkeys";
import { Objm } from "@nats-io/obj";
import type { Msg, NatsConnection } from "@nats-io/transport-node";
import { unique } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, until, within } from "../../lab/wait.ts";

export interface Place {
  readonly client: NatsConnection;
  /** The domain that this client names, if any. */
  readonly domain?: string;
}

function optionsOf({ domain }: Place, timeout = DEADLINE_MILLIS) {
  return { ...(domain === undefined ? {} : { domain }), timeout, checkAPI: false };
}

/** Creates a stream with a durable consumer named reader, and returns the stream's name, which is also its
 *  subject. */
async function addStream(place: Place): Promise<string> {
  const name = unique("S").replace(".", "_");
  await reachesStorage(place);
  const manager = await jetstreamManager(place.client, optionsOf(place));
  await manager.streams.add({ name, subjects: [name], duplicate_window: 600e9 });
  await manager.consumers.add(name, {
    durable_name: "reader",
    ack_policy: AckPolicy.Explicit,
    ack_wait: 1e9,
  });
  return name;
}

async function reachesStorage(place: Place): Promise<void> {
  const manager = await jetstreamManager(place.client, optionsOf(place, 1_000));
  await until("east answers", async () => (await manager.getAccountInfo()).domain === "east");
}

/** Uses a stream, a consumer, a bucket and an object store. The first request to each is repeated, because
 *  its interest can arrive later than the response that announces it. */
export async function usesEverything(place: Place): Promise<void> {
  const name = await addStream(place);
  const hasty = jetstream(place.client, optionsOf(place, 2_000));
  const client = jetstream(place.client, optionsOf(place));
  await until("a message is stored", () => hasty.publish(name, "one", { msgID: "1" }));
  const reader = await client.consumers.get(name, "reader");
  const message = await until("it is pulled", async () => (await reader.next({ expires: 1_000 })) ?? false);
  expect(message.string()).toBe("one");
  await until("it is acknowledged", async () => {
    await place.client.request((message as unknown as { reply: string }).reply, "+ACK", { timeout: 2_000 });
    return (await reader.info()).num_ack_pending === 0;
  });

  const bucket = await new Kvm(hasty).create(name, { allow_direct: true });
  await until("a key is stored", () => bucket.put("lamp", "12"));
  expect(await until("a direct get", async () => (await bucket.get("lamp"))?.string())).toBe("12");
  const watched = await (await new Kvm(client).open(name)).watch();
  const { value } = await within("a watcher", watched[Symbol.asyncIterator]().next(), DEADLINE_MILLIS);
  expect([value.key, value.string()]).toEqual(["lamp", "12"]);
  watched.stop();

  const objects = await new Objm(client).create(name);
  const bytes = new Uint8Array(300_000).map((_, at) => at % 251);
  await until("an object is stored", () => objects.putBlob({ name: "photo" }, bytes));
  expect(await objects.getBlob("photo")).toEqual(bytes);
}

/** Publishes and consumes during each of the restarts. Then every acknowledged message must be in the stream
 *  exactly once, and the consumer must have received it. */
export async function losesNothing(from: Place, to: Place, restarts: readonly (() => Promise<unknown>)[]) {
  const name = await addStream(from);
  const publisher = jetstream(from.client, optionsOf(from, 1_000));
  const reader = await jetstream(to.client, optionsOf(to)).consumers.get(name, "reader");
  const [acknowledged, received] = [new Map<number, string>(), new Map<number, string>()];
  let [isPublishing, isReading] = [true, true];
  const publish = async (): Promise<void> => {
    for (let id = 0; isPublishing; id++) {
      const send = () => publisher.publish(name, `${id}`, { msgID: `${id}` });
      acknowledged.set((await until(`${id} is acknowledged`, send, 4 * DEADLINE_MILLIS)).seq, `${id}`);
      await Bun.sleep(10);
    }
  };
  const fetch = async (): Promise<void> => {
    for await (const message of await reader.fetch({ max_messages: 10, expires: 1_000 })) {
      received.set(message.seq, message.string());
      message.ack();
    }
  };
  const read = async (): Promise<void> => {
    while (isReading) await within("a batch", fetch(), 2_000).catch(() => Bun.sleep(50));
  };
  const [publishing, reading] = [publish(), read()];
  const flows = (wanted = acknowledged.size + 10) =>
    until("new messages arrive", () => received.size >= wanted, 2 * DEADLINE_MILLIS);
  try {
    for (const restart of restarts) await flows().then(restart);
    await flows();
    isPublishing = false;
    await publishing;
    await flows(acknowledged.size);
  } finally {
    isPublishing = isReading = false;
  }
  await reading;
  expect(received).toEqual(acknowledged);
  const { state } = await (await jetstreamManager(from.client, optionsOf(from))).streams.info(name);
  expect(state.messages).toBe(acknowledged.size);
}

/** An MQTT 3.1.1 client whose packets are shorter than 128 bytes. */
export class Device {
  #received = "";
  #socket!: Bun.Socket<undefined>;

  static async connect(address: string, user: string, password: string): Promise<Device> {
    const [device, [hostname, port]] = [new Device(), address.split(":")];
    const data = (_: unknown, bytes: Buffer): void => {
      device.#received += bytes.toString("latin1");
    };
    device.#socket = await Bun.connect({ hostname: hostname!, port: Number(port), socket: { data } });
    const login = `${field("door-1")}${field(user)}${field(password)}`;
    device.#send(0x10, `${field("MQTT")}\x04\xc2\x00\x00${login}`);
    await device.#receives(0x20, "\x00\x00");
    return device;
  }

  async subscribe(topic: string): Promise<void> {
    this.#send(0x82, `\x00\x01${field(topic)}\x00`);
    await this.#receives(0x90, "\x00\x01\x00");
  }

  /** Publishes with QoS 1, for which the server uses JetStream. */
  async publish(topic: string, text: string): Promise<void> {
    this.#send(0x32, `${field(topic)}\x00\x02${text}`);
    await this.#receives(0x40, "\x00\x02");
  }

  has(topic: string, text: string): boolean {
    return this.#received.includes(packet(0x30, field(topic) + text));
  }

  [Symbol.dispose](): void {
    this.#socket.end();
  }

  #send(type: number, body: string): void {
    this.#socket.write(Buffer.from(packet(type, body), "latin1"));
  }

  #receives(type: number, body: string): Promise<boolean> {
    return until(`an MQTT packet of type ${type >> 4}`, () => this.#received.includes(packet(type, body)));
  }
}

const field = (text: string): string => String.fromCharCode(0, text.length) + text;

const packet = (type: number, body: string): string => String.fromCharCode(type, body.length) + body;

interface CalloutRequest {
  readonly user_nkey: string;
  readonly server_id: { readonly id: string };
  readonly connect_opts: { readonly pass?: string };
}

/** A callout service that admits everyone with this password to SHOP. */
export async function serveCallout(client: NatsConnection, issuer: KeyPair, password: string): Promise<void> {
  const answer = async (message: Msg): Promise<void> => {
    const request = decode<CalloutRequest>(message.string()).nats as CalloutRequest;
    const { user_nkey: user, server_id: server } = request;
    const jwt = await encodeUser("guest", user, issuer, {}, { aud: "SHOP" });
    const verdict = request.connect_opts.pass === password ? { jwt } : { error: "wrong password" };
    message.respond(await encodeAuthorizationResponse(user, server.id, issuer, verdict, {}));
  };
  client.subscribe("$SYS.REQ.USER.AUTH", { callback: (_, message) => void answer(message) });
  await client.flush();
}
