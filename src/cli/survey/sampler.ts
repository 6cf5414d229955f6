// Samples one account's messages in one region, without causing any extra traffic between regions. It
// subscribes only to subjects that already have a subscriber there, and reads only streams stored there.
// Decision 64 has the reasons.

import type { Msg, NatsConnection } from "@nats-io/transport-node";
import { rawHeaderOf } from "../load/endpoint.ts";
import { type Amount, CANDIDATES_MAX } from "./amount.ts";
import { CompressionTrial, type Sample } from "./compression-trial.ts";
import type { Field } from "./field.ts";
import { isLeader, type Transfer, type WatchedStream } from "./streams.ts";
import { parsed, type ServerIdentity, type SystemClient, serverAt } from "./system-client.ts";

/** Only this many of the busiest clients are examined, and clients with more subscriptions are skipped. */
const CLIENTS_MAX = 16;
const SUBSCRIPTIONS_MAX = 200;
/** A subject is sampled at most PASSES times, each time long enough to receive about PASS_BYTES. */
const PASSES = 4;
const PASS_BYTES = 128 * 1024;
/** The maximum duration of one sampling subscription, and the timeout for checking that an application still
 *  subscribes. Our subscription may outlive the application's by the sum of the two. */
const PASS_MILLIS_MAX = 1_000;
const CHECK_MILLIS = 1_000;

/** Limits for reading a stream's newest messages: their number, their size, and the concurrent requests. */
const STORED_MESSAGES_MAX = 96;
const STORED_BYTES_MAX = 512 * 1024;
const REQUESTS_MAX = 8;
const REQUEST_MILLIS = 2_000;

/** nats-server refuses to read a stream with this error, `JSClusterNotAvailErr`, while it knows of no meta
 *  leader. A congested link causes such elections. A round takes up to 9 s, and the retries outlast two. */
const JETSTREAM_UNAVAILABLE = 10_008;
const RETRIES_MAX = 10;
const RETRY_MILLIS = 2_000;

/** Matches the subjects that are never sampled: inboxes (also with a custom prefix), system subjects, and
 *  subjects that are invalid in a SUB line. */
const NOT_SAMPLED = /^$|^[_$]|(?:^|\.)[A-Za-z0-9]{22}(?:\.|$)|[\x00-\x20]/;

export interface SampledSubject {
  readonly rate: Amount;
  readonly sample: Sample;
}

/** A plain subscription of an application. */
interface Subscriber {
  readonly subject: string;
  readonly messagesPerSecond: number;
  /** The rate of the subscriber's whole connection. */
  readonly bytesPerSecond: number;
}

export class Sampler {
  /** "" until the server has reported it. */
  account = "";
  readonly server: ServerIdentity;
  readonly #trials = new Map<string, { trial: CompressionTrial; messagesPerSecond: number }>();
  /** The subjects on which a message had a reply subject, as requests and consumer deliveries do. */
  readonly #withReplies = new Set<string>();
  /** The counts of each subscription when it was first seen. */
  readonly #first = new Map<string, { at: number; messages: number; bytes: number }>();
  /** How often JetStream was unavailable. All streams share the limit, so that the waits do not add up. */
  #refusalCount = 0;

  constructor(
    private readonly connection: NatsConnection,
    private readonly system: SystemClient,
  ) {
    this.server = serverAt(connection);
  }

  /** Whether read() has given up waiting for JetStream to elect a leader. */
  get isJetStreamUnavailable(): boolean {
    return this.#refusalCount > RETRIES_MAX;
  }

  /** Samples subjects for about `millis`. `servers` are the servers of this sampler's region. */
  async watch(servers: readonly ServerIdentity[], millis: number): Promise<SampledSubject[]> {
    const endsAt = performance.now() + millis;
    this.account = await accountOf(this.connection, this.system);
    const clients = this.account === "" ? [] : await this.#busiestClients(servers);
    await this.#subscribersOf(clients);
    for (let left = PASSES; left > 0 && clients.length > 0 && performance.now() < endsAt; left--) {
      await Bun.sleep(Math.max(250, (endsAt - performance.now()) / left - PASS_MILLIS_MAX));
      const subscribers = await this.#subscribersOf(clients);
      await Promise.all(subscribers.map((subscriber) => this.#listen(subscriber).catch(() => {})));
    }
    return [...this.#trials].flatMap(([subject, { trial, messagesPerSecond: messages }]) => {
      const sample = trial.end();
      if (sample === null || this.#withReplies.has(subject)) return [];
      return { rate: { messages, bytes: messages * sample.sizeBytes }, sample };
    });
  }

  /** Returns a stream that stores the messages of this mirror, source or consumer, so that read() can sample
   *  them. The stream must be in this sampler's account and region. */
  storeOf({ stores }: Transfer): WatchedStream | undefined {
    return stores.find(
      ({ account, name, last }) =>
        account === this.account &&
        last.server.region === this.server.region &&
        isLeader(last) &&
        /^[^\s.*>]+$/.test(name),
    );
  }

  /** Reads the newest messages of a stream, which changes neither the stream nor a consumer. */
  async read({ name, last }: WatchedStream, { lag, rate }: Transfer): Promise<Sample | null> {
    // A consumer that is more than a second behind sends as fast as it can.
    const isBehind = lag > rate.messages;
    const trial = new CompressionTrial(this.account, isBehind ? Number.POSITIVE_INFINITY : rate.messages);
    const state = last.detail.at("state");
    const lastSeq = state.at("last_seq").number;
    const size = state.at("bytes").number / (state.at("messages").number || 1);
    const count = Math.min(STORED_MESSAGES_MAX, Math.ceil(STORED_BYTES_MAX / size));
    const firstSeq = Math.max(1, state.at("first_seq").number, lastSeq - count + 1);
    for (let seq = firstSeq; seq <= lastSeq && trial.sizeBytes < STORED_BYTES_MAX; seq += REQUESTS_MAX) {
      const seqs = Array.from({ length: Math.min(REQUESTS_MAX, lastSeq - seq + 1) }, (_, at) => seq + at);
      const messages = await this.#storedMessages(name, seqs);
      if (messages === null) break;
      for (const message of messages) {
        const bytesAt = (key: string): Uint8Array => Buffer.from(message.at(key).text, "base64");
        const at = isBehind ? 0 : 1_000 * message.at("time").time;
        trial.add({
          subjects: deliveryOf(name, message, lag),
          header: bytesAt("hdrs"),
          payload: bytesAt("data"),
          at,
        });
      }
    }
    return trial.end();
  }

  /** Requests stored messages by their sequence numbers, and retries during an election. Returns null if a
   *  request fails or JetStream stays unavailable. */
  async #storedMessages(stream: string, seqs: readonly number[]): Promise<Field[] | null> {
    const get = (seq: number): Promise<Field> =>
      this.connection
        .request(`$JS.API.STREAM.MSG.GET.${stream}`, JSON.stringify({ seq }), { timeout: REQUEST_MILLIS })
        .then(({ data }) => parsed(data));
    while (true) {
      const responses = await Promise.all(seqs.map(get)).catch(() => null);
      if (responses === null) return null;
      // Any server without a leader refuses, so its refusals can be mixed with the stream's own responses.
      const messages = responses.map((response) => response.at("message")).filter(({ exists }) => exists);
      const codes = responses.map((response) => response.at("error", "err_code").number);
      if (messages.length > 0 || !codes.includes(JETSTREAM_UNAVAILABLE)) return messages;
      this.#refusalCount++;
      if (this.isJetStreamUnavailable) return null;
      await Bun.sleep(RETRY_MILLIS);
    }
  }

  async #busiestClients(
    servers: readonly ServerIdentity[],
  ): Promise<{ server: ServerIdentity; info: Field }[]> {
    const options = { acc: this.account, sort: "bytes_to", limit: CLIENTS_MAX };
    const lists = servers.map(async (server) => {
      const connz = await this.system.request(server, "CONNZ", options, REQUEST_MILLIS);
      return connz.at("connections").items.map((info) => ({ server, info }));
    });
    // Rank by rate, so that an old and idle client does not displace a new and busy one.
    const rateOf = (info: Field): number =>
      info.at("out_bytes").number / Math.max(1, Date.now() / 1_000 - info.at("start").time);
    return (await Promise.all(lists))
      .flat()
      .filter(({ info }) => info.at("kind").text === "Client" && rateOf(info) > 0)
      .filter(({ info }) => info.at("subscriptions").number <= SUBSCRIPTIONS_MAX)
      .sort((a, b) => rateOf(b.info) - rateOf(a.info))
      .slice(0, CLIENTS_MAX);
  }

  /** Finds the busiest subjects to which these clients currently subscribe, and returns one subscriber per
   *  subject. */
  async #subscribersOf(clients: readonly { server: ServerIdentity; info: Field }[]): Promise<Subscriber[]> {
    const lists = clients.map(async ({ server, info }) => {
      const options = { cid: info.at("cid").number, subscriptions_detail: true };
      const connz = await this.system.request(server, "CONNZ", options, CHECK_MILLIS);
      const client = connz.at("connections", "0");
      return client.at("subscriptions_list_detail").items.flatMap((subscription) => {
        const subject = subscription.at("subject").text;
        if (this.#withReplies.has(subject) || NOT_SAMPLED.test(subject)) return [];
        if (subscription.at("qgroup").exists || subscription.at("max").exists) return [];
        const [messages, bytes] = [subscription.at("msgs").number, client.at("out_bytes").number];
        const at = connz.at("now").time;
        const key = `${server.id} ${options.cid} ${subscription.at("sid").name}`;
        const first = this.#first.getOrInsert(key, { at, messages, bytes });
        if (messages <= first.messages || at <= first.at) return [];
        const [messagesPerSecond, bytesPerSecond] = [messages - first.messages, bytes - first.bytes];
        const seconds = at - first.at;
        return {
          subject,
          messagesPerSecond: messagesPerSecond / seconds,
          bytesPerSecond: bytesPerSecond / seconds,
        };
      });
    });
    const sorted = (await Promise.all(lists))
      .flat()
      .sort((a, b) => b.bytesPerSecond - a.bytesPerSecond || b.messagesPerSecond - a.messagesPerSecond);
    return [...Map.groupBy(sorted, ({ subject }) => subject).values()]
      .slice(0, CANDIDATES_MAX)
      .map(([one]) => one!);
  }

  /** Subscribes briefly and samples what arrives. A timer ends the subscription, so that a slow link to us
   *  cannot prolong it. Auto-unsubscribe is avoided on purpose: if two publishers pass its limit at once,
   *  nats-server withdraws the interest twice, which also removes the application's interest in other
   *  regions. */
  async #listen({ subject, messagesPerSecond, bytesPerSecond }: Subscriber): Promise<void> {
    const trial = this.#trials.get(subject)?.trial ?? new CompressionTrial(this.account, messagesPerSecond);
    this.#trials.set(subject, { trial, messagesPerSecond });
    const take = (message: Msg): void => {
      if (message.reply) {
        this.#withReplies.add(subject);
        return subscription.unsubscribe();
      }
      const { subject: subjects, data: payload } = message;
      trial.add({ subjects, header: rawHeaderOf(message), payload, at: performance.now() });
    };
    const subscription = this.connection.subscribe(subject, {
      callback: (error, message) => (error ? undefined : take(message)),
    });
    await Bun.sleep(
      Math.min(PASS_MILLIS_MAX, (1_000 * PASS_BYTES) / (bytesPerSecond + 64 * messagesPerSecond)),
    );
    if (!subscription.isClosed()) await Promise.race([subscription.drain(), Bun.sleep(REQUEST_MILLIS)]);
  }
}

/** Returns the account of a connection, as the servers name it; "" if its server does not answer. */
export async function accountOf(connection: NatsConnection, system: SystemClient): Promise<string> {
  const options = { cid: connection.info?.client_id, auth: true };
  const connz = await system.request(serverAt(connection), "CONNZ", options, REQUEST_MILLIS);
  const client = connz.at("connections", "0");
  return client.exists ? client.at("account").name || "$G" : "";
}

/** Returns a typical subject and reply subject for a consumer's delivery of a stored message over a
 *  gateway. */
function deliveryOf(stream: string, message: Field, lag: number): string {
  const seq = message.at("seq").number;
  const nanos = `${Math.floor(message.at("time").time)}${/\.(\d+)/.exec(message.at("time").text)?.[1] ?? ""}`;
  return `$JS.M.3kTq7Zxa $JS.ACK.${stream}.mirror-3kTq7Zxa.1.${seq}.${seq}.${nanos}.${lag}@${message.at("subject").text}`;
}
