// Finds the mirrors, sources and consumers that move messages, from two JSZ responses of each server.

import type { Amount } from "./amount.ts";
import type { Field } from "./field.ts";
import type { ServerIdentity, SystemClient } from "./system-client.ts";

/** The maximum number of streams and consumers that one server, and all servers together, are asked to list.
 *  Each entry takes a lock in the server, and about 100 bytes of a compressed response. */
const LISTED_MAX = 1_000;
const LISTED_TOTAL_MAX = 10_000;

/** The estimated bytes that a stream stores in addition to each message: the subject, and 16 to 30 bytes of
 *  metadata. */
const STORED_EXTRA_BYTES = 36;

/** A stream or a consumer, as its leader has reported it. */
interface Listed {
  readonly detail: Field;
  readonly server: ServerIdentity;
  /** The time of the response, in seconds. */
  readonly at: number;
}

export interface WatchedStream {
  readonly account: string;
  readonly name: string;
  first: Listed;
  last: Listed;
  readonly consumers: Map<string, { first: Listed; last: Listed; isOfMirror: boolean }>;
}

export interface Transfer {
  readonly kind: "mirror" | "source" | "consumer";
  readonly account: string;
  readonly name: string;
  /** The sending and the receiving region. `to` is unknown for a consumer, and either is unknown if the
   *  stream in that region was not listed. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly rate: Amount;
  /** The average message size. */
  readonly sizeBytes: number;
  readonly lag: number;
  /** The streams that hold its messages. */
  readonly stores: readonly WatchedStream[];
}

export class Streams {
  /** How many streams and consumers were not listed, because they are too many. */
  skippedCount = 0;
  readonly #streams = new Map<string, WatchedStream>();
  readonly #asked: [ServerIdentity, object][] = [];
  #room = LISTED_TOTAL_MAX;
  /** The number of list requests that are still waiting for a response. */
  openCount = 0;

  constructor(private readonly system: SystemClient) {}

  /** Asks each server how many streams and consumers it has, and then lists as many as the limits allow. */
  begin(): void {
    this.system.askAll("JSZ", {}, (jsz, server) => {
      const [streams, consumers] = [jsz.at("streams").number, jsz.at("consumers").number];
      const room = Math.min(this.#room, LISTED_MAX);
      const listed = streams + consumers <= room ? streams + consumers : streams <= room ? streams : 0;
      this.skippedCount += streams + consumers - listed;
      this.#room -= listed;
      if (listed === 0) return;
      // List consumers only if all of them fit the limit. JSZ does not count a mirror's consumer, and lists
      // it only together with all other consumers.
      const consumer = listed === streams + consumers;
      // Never ask for `config`: it includes metadata, whose size each tenant chooses.
      const options = { accounts: true, streams: true, consumer, direct_consumer: true };
      this.#asked.push([server, options]);
      this.#list(server, options);
    });
  }

  end(): void {
    for (const [server, options] of this.#asked) this.#list(server, options);
  }

  /** The number of streams whose leader changed during the survey. */
  get electionCount(): number {
    return [...this.#streams.values()].filter(({ first, last }) => first.server.name !== last.server.name)
      .length;
  }

  /** Returns the mirrors, sources and consumers that are active and may cross regions. */
  transfers(): Transfer[] {
    const streams = [...this.#streams.values()];
    const copies = streams.flatMap((stream) => this.#copies(stream));
    const copiesOf = Map.groupBy(copies, ({ origin }) => origin);
    const consumers = streams.flatMap((stream) => withoutCopies(consumersOf(stream), copiesOf.get(stream)));
    return [...copies, ...consumers].filter(
      ({ from, to, rate, lag }) => from !== to && (rate.messages > 0 || lag > 0),
    );
  }

  #list(server: ServerIdentity, options: object): void {
    const isSent = this.system.ask(server, "JSZ", options, (jsz) => {
      this.openCount--;
      for (const account of jsz.at("account_details").items)
        for (const detail of account.at("stream_detail").items)
          this.#read(account.at("id").name, { detail, server, at: jsz.at("now").time });
    });
    if (isSent) this.openCount++;
  }

  #read(account: string, listed: Listed): void {
    const name = listed.detail.at("name").name;
    const fresh = { account, name, first: listed, last: listed, consumers: new Map() };
    const stream = this.#streams.getOrInsert(`${account}\n${name}`, fresh);
    if (!isLeader(stream.first)) stream.first = listed;
    if (isLeader(listed) || !isLeader(stream.last)) stream.last = listed;
    const direct = listed.detail.at("direct_consumer_detail").items;
    for (const detail of [...listed.detail.at("consumer_detail").items, ...direct]) {
      const last = { ...listed, detail };
      // The consumer of a mirror has no leader of its own.
      const consumer = { first: last, last, isOfMirror: direct.includes(detail) };
      if (consumer.isOfMirror || isLeader(last))
        stream.consumers.getOrInsert(detail.at("name").name, consumer).last = last;
    }
  }

  #copies(stream: WatchedStream): (Transfer & { origin: WatchedStream | undefined })[] {
    const { account, name, first, last } = stream;
    const mirror = last.detail.at("mirror");
    const inputs = mirror.exists ? [mirror] : last.detail.at("sources").items;
    return inputs.map((input, at) => {
      const origin = this.#originOf(account, input);
      const stores = [...(mirror.exists ? [stream] : []), ...(origin ? [origin] : [])];
      const lag = input.at("lag").number;
      let perSecond = growthOf(stream, "state", "last_seq");
      if (!mirror.exists && origin !== undefined) {
        // The stream's growth includes other sources and publishers. So cap this source's rate at the
        // origin's growth plus the decrease in lag.
        const caughtUp = (first.detail.at("sources").items[at]?.at("lag").number ?? lag) - lag;
        const offered = growthOf(origin, "state", "last_seq") + caughtUp / (last.at - first.at || 1);
        perSecond = Math.max(0, Math.min(perSecond, offered));
      }
      return {
        kind: mirror.exists ? "mirror" : "source",
        account,
        name: mirror.exists ? name : `${name} < ${input.at("name").name}`,
        from: origin?.last.server.region,
        to: last.server.region,
        ...rateOf(perSecond, stores[0] ?? stream),
        lag,
        stores,
        origin,
      };
    });
  }

  /** Finds the origin of a mirror or source. JSZ does not name an external origin's account, so such an
   *  origin is found only if its name is unique. */
  #originOf(account: string, input: Field): WatchedStream | undefined {
    const { name } = input.at("name");
    if (!input.at("external").exists) return this.#streams.get(`${account}\n${name}`);
    const named = [...this.#streams.values()].filter(
      (each) => each.name === name && each.account !== account,
    );
    return named.length === 1 ? named[0] : undefined;
  }
}

function consumersOf(stream: WatchedStream): Transfer[] {
  return [...stream.consumers].map(([name, consumer]) => ({
    kind: consumer.isOfMirror ? "mirror" : "consumer",
    account: stream.account,
    name: consumer.isOfMirror ? `of ${stream.name}` : `${stream.name} > ${name}`,
    from: consumer.last.server.region,
    ...rateOf(growthOf(consumer, "delivered", "consumer_seq"), stream),
    lag: consumer.last.detail.at("num_pending").number,
    stores: [stream],
  }));
}

/** Removes the consumers that belong to the mirrors and sources in `copies`, so that no traffic counts twice.
 *  A consumer's name does not reveal its mirror or source, so they are matched by the nearest rate. */
function withoutCopies(consumers: readonly Transfer[], copies: readonly Transfer[] = []): Transfer[] {
  const { mirror: unnamed = [], consumer: others = [] } = Object.groupBy(consumers, ({ kind }) => kind);
  for (const { rate } of copies.filter((copy) => copy.rate.messages > 0)) {
    const distanceOf = (each: Transfer): number => Math.abs(each.rate.messages - rate.messages);
    unnamed.sort((a, b) => distanceOf(b) - distanceOf(a)).pop();
  }
  return [...others, ...unnamed];
}

/** Whether the reporting server is the leader. A server without a cluster always is, though JSZ names
 *  none. */
export function isLeader({ detail, server }: Listed): boolean {
  return detail.at("cluster", "leader").name === server.name || !detail.at("cluster", "name").exists;
}

/** Returns the increase per second of the number at `path`. */
function growthOf({ first, last }: { first: Listed; last: Listed }, ...path: string[]): number {
  const growth = last.detail.at(...path).number - first.detail.at(...path).number;
  return last.at > first.at ? Math.max(0, growth) / (last.at - first.at) : 0;
}

function rateOf(messages: number, { last }: WatchedStream): Pick<Transfer, "rate" | "sizeBytes"> {
  const state = last.detail.at("state");
  const size = state.at("bytes").number / (state.at("messages").number || 1);
  const sizeBytes = Math.max(1, size - STORED_EXTRA_BYTES);
  return { rate: { messages, bytes: messages * sizeBytes }, sizeBytes };
}
