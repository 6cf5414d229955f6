// The applications around a box: one at each edge server, the box's own clients, and a service in the region.

import { cpuMicros } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import { histogram, packed, record } from "../lib/histogram.ts";
import { Connection, type Handler } from "../sidecar/connection.ts";
import { Ledger, payloadFor } from "./ledger.ts";
import {
  type CapacityRound,
  CLIENT_COUNT,
  EDGE_COUNT,
  type Entries,
  LEAD_IN_SHARE,
  type Orders,
  type OverloadRound,
  type Paced,
  type Round,
  type Saturating,
  type Throughput,
  USER,
} from "./loads.ts";

/** The receivers in the ledger. Edge number n has bit n. */
const ALL_EDGES = 2 ** EDGE_COUNT - 1;
const REGION = 1 << EDGE_COUNT;
const REQUESTER = REGION << 1;
const LOCAL_SERVICE = REGION << 2;

/** The edges that subscribe to each subject of the divided feed. No two edges have the same half. */
const SUBSCRIBERS = Array.from({ length: 32 }, (_, subject) => {
  let edges = 0;
  for (let edge = 0; edge < EDGE_COUNT; edge++) if ((subject + edge) % 32 < 16) edges |= 1 << edge;
  return edges;
});

const STREAM = { name: "ORDERS", storage: "memory", placement: { tags: ["west-1"] } };
/** The clients' ping interval, as the tutorial sets it. */
const PING_MILLIS = 2_000;
const RETRY_MILLIS = 250;
const START_MILLIS = 60_000;

export class Applications implements Orders {
  readonly #ledger = new Ledger();
  readonly #localLatency = histogram();
  /** The connections that have been written to since the last flush. */
  readonly #unflushed = new Set<Connection>();
  #entries!: Entries;
  #region!: Connection;
  #edges: Connection[] = [];
  #clients: Connection[] = [];
  #greetingCount = 0;

  /** Resolves when every application has exchanged a message with the region, and the stream exists. */
  async connect(entries: Entries): Promise<void> {
    this.#entries = entries;
    this.#region = await Connection.open(entries.region, USER);
    this.#edges = await Promise.all(entries.edges.map((port) => Connection.open(port, USER)));
    for (let at = 0; at < CLIENT_COUNT; at++) this.#clients.push(await this.#dialBox(at));
    this.#subscribe();
    await this.#greetRegion([...this.#edges, ...this.#clients]);
    await this.#createStream();
    let turn = 0;
    setInterval(() => void inTurn(this.#clients, turn++).ping(), PING_MILLIS / CLIENT_COUNT).unref();
  }

  /** Follows the schedule whatever the servers do. Throws if a message is lost, duplicated or changed. */
  async round({ load: { action, perSecond, burst, localPerSecond }, millis }: Paced): Promise<Round> {
    const count = burst * Math.ceil((perSecond * millis) / 1_000 / burst);
    const from = performance.now();
    this.#localLatency.reset();
    for (let at = 0, localCount = 0; at < count; at++) {
      const dueMillis = from + (1_000 * (at - (at % burst))) / perSecond;
      while (dueMillis > performance.now()) {
        this.#flush();
        await Bun.sleep(Math.ceil(dueMillis - performance.now()));
      }
      for (; localCount < (at * localPerSecond) / perSecond; localCount++) this.#localRequest();
      this[action](dueMillis, at);
    }
    this.#flush();
    return { count, latency: await this.#ledger.settle(), localLatency: packed(this.#localLatency) };
  }

  /** Replaces each message that has arrived. Throws if a message is lost, duplicated or changed. */
  async capacity(order: Saturating & { readonly underWay: number }): Promise<CapacityRound> {
    const { throughput } = await this.#saturate(order, () => order.underWay - this.#ledger.underWayCount);
    return { ...throughput, latency: await this.#ledger.settle() };
  }

  /** Keeps its rate whatever arrives. Counts lost messages, and throws if one is duplicated or changed. */
  async overload(order: Saturating & { readonly perSecond: number }): Promise<OverloadRound> {
    const { throughput, count } = await this.#saturate(
      order,
      (millis, sent) => (order.perSecond * millis) / 1_000 - sent,
    );
    const endMillis = performance.now();
    const greetedMillis = await this.#greetRegion(this.#edges);
    const { lostCount, lastMillis } = await this.#ledger.drain();
    await this.#ledger.settle();
    const failure = [this.#region, ...this.#edges, ...this.#clients].find((each) => each.failure)?.failure;
    if (failure !== undefined) throw new Error(failure);
    const recoveryMillis = Math.max(greetedMillis, lastMillis) - endMillis;
    return { ...throughput, lostShare: lostCount / count, recoveryMillis };
  }

  /** Every millisecond, sends as many messages as `dueCount` returns for the time and the count so far. */
  async #saturate(order: Saturating, dueCount: (millis: number, sent: number) => number) {
    const { traffic, millis, boxPid } = order;
    const from = performance.now();
    let count = 0;
    const sendFor = async (phaseMillis: number): Promise<Throughput> => {
      const [start, arrivals, micros] = [performance.now(), this.#ledger.arrivalCount, cpuMicros(boxPid)];
      for (let now = start; now < start + phaseMillis; now = performance.now()) {
        for (let due = dueCount(now - from, count); due >= 1; due--) this[traffic.load.action](now, count++);
        this.#flush();
        await Bun.sleep(1);
      }
      const seconds = (performance.now() - start) / 1_000;
      return {
        perSecond: (this.#ledger.arrivalCount - arrivals) / traffic.fanOut / seconds,
        usedCores: (cpuMicros(boxPid) - micros) / 1e6 / seconds,
      };
    };
    await sendFor(LEAD_IN_SHARE * millis);
    this.#ledger.resetLatency();
    return { throughput: await sendFor(millis), count };
  }

  feed(dueMillis: number): void {
    this.#publish(this.#region, "news.all", payloadFor(this.#ledger.expect(dueMillis, ALL_EDGES)));
  }

  dividedFeed(dueMillis: number, at: number): void {
    const id = this.#ledger.expect(dueMillis, inTurn(SUBSCRIBERS, at));
    this.#publish(this.#region, `prices.${at % SUBSCRIBERS.length}`, payloadFor(id));
  }

  regionMessage(dueMillis: number, at: number): void {
    const id = this.#ledger.expect(dueMillis, 1 << (at % EDGE_COUNT));
    this.#publish(this.#region, `commands.${at % EDGE_COUNT}`, payloadFor(id));
  }

  edgeMessage(dueMillis: number, at: number): void {
    this.#publish(inTurn(this.#edges, at), "orders.new", payloadFor(this.#ledger.expect(dueMillis, REGION)));
  }

  edgeRequest(dueMillis: number, at: number): void {
    this.#request(inTurn(this.#edges, at), `_INBOX.edge${at % EDGE_COUNT}.${at}`, dueMillis);
  }

  clientRequest(dueMillis: number, at: number): void {
    this.#request(inTurn(this.#clients, at), `_INBOX.client${at % CLIENT_COUNT}.echo.${at}`, dueMillis);
  }

  requestWithOwnInbox(dueMillis: number, at: number): void {
    const [edge, inbox] = [inTurn(this.#edges, at), `_INBOX.${crypto.randomUUID().slice(-12)}`];
    const sid = edge.subscribe(inbox, (...response) => {
      this.#receiver(REQUESTER)(...response);
      edge.unsubscribe(sid);
    });
    this.#request(edge, inbox, dueMillis);
  }

  login(dueMillis: number, at: number): void {
    const id = this.#ledger.expect(dueMillis, REQUESTER);
    const logIn = async (): Promise<void> => {
      const client = await this.#dialBox(at);
      this.#ledger.arrived(id, REQUESTER, true);
      client.close();
    };
    // The ledger reports a login that fails as lost.
    logIn().catch(() => {});
  }

  streamInfo(dueMillis: number, at: number): void {
    const inbox = `_INBOX.client${at % CLIENT_COUNT}.info.${this.#ledger.expect(dueMillis, REQUESTER)}`;
    const subject = `${this.#entries.jetStreamApi}.STREAM.INFO.${STREAM.name}`;
    this.#publish(inTurn(this.#clients, at), `${subject} ${inbox}`);
  }

  /** The inbox ends in the time of sending, because a timer's lateness would exceed a local round trip. */
  #localRequest(): void {
    const [client, now] = [this.#clients[0]!, performance.now()];
    const payload = payloadFor(this.#ledger.expect(now, LOCAL_SERVICE | REQUESTER));
    this.#publish(client, `local _INBOX.local.${Math.round(1e6 * now)}`, payload);
    client.flush();
  }

  #subscribeLocally(): void {
    // Both are clients of the first box.
    const [client, service] = [this.#clients[0]!, this.#clients[this.#entries.boxes.length]!];
    service.subscribe("local", (_, reply, bytes, from, to) => {
      this.#ledger.received(LOCAL_SERVICE, bytes, from, to, false);
      this.#publish(service, reply, bytes.subarray(from, to));
    });
    client.subscribe("_INBOX.local.*", (subject, _, bytes, from, to) => {
      record(this.#localLatency, 1e6 * performance.now() - Number(subject.split(".")[2]), 1);
      this.#ledger.received(REQUESTER, bytes, from, to, false);
    });
  }

  #subscribe(): void {
    this.#subscribeLocally();
    const [region, response] = [this.#region, this.#receiver(REQUESTER)];
    region.subscribe("orders.new", this.#receiver(REGION));
    region.subscribe("echo", (_, reply, bytes, from, to) => {
      this.#ledger.received(REGION, bytes, from, to, false);
      this.#publish(region, reply, bytes.subarray(from, to));
    });
    region.subscribe("hello.*", (subject) => this.#publish(region, `re.${subject}`));
    region.flush();
    for (const [at, edge] of this.#edges.entries()) {
      edge.subscribe(`_INBOX.edge${at}.*`, response);
      edge.subscribe("news.>", this.#receiver(1 << at));
      edge.subscribe(`commands.${at}`, this.#receiver(1 << at));
      for (const [subject, edges] of SUBSCRIBERS.entries())
        if (edges & (1 << at)) edge.subscribe(`prices.${subject}`, this.#receiver(1 << at));
    }
    for (const [at, client] of this.#clients.entries())
      client.subscribe(`_INBOX.client${at}.>`, (subject, reply, bytes, from, to) => {
        const [, , kind, id] = subject.split(".");
        if (kind === "echo") response(subject, reply, bytes, from, to);
        else this.#ledger.arrived(Number(id), REQUESTER, describesStream(bytes.subarray(from, to)));
      });
  }

  /**
   * Returns the time of the last response. The greetings use a new subscription of each application, so the
   * earlier ones have spread too.
   */
  async #greetRegion(applications: readonly Connection[]): Promise<number> {
    const waiting = new Map(applications.map((each) => [`hello.${this.#greetingCount++}`, each]));
    let lastMillis = 0;
    for (const [subject, each] of waiting) {
      const sid = each.subscribe(`re.${subject}`, () => {
        lastMillis = performance.now();
        waiting.delete(subject);
        each.unsubscribe(sid);
      });
    }
    await this.#repeat("all applications reach the region", () => {
      for (const [subject, each] of waiting) this.#publish(each, subject);
      return waiting.size === 0;
    });
    return lastMillis;
  }

  async #createStream(): Promise<void> {
    const [client, config] = [this.#clients[0]!, Buffer.from(JSON.stringify(STREAM))];
    const subject = `${this.#entries.jetStreamApi}.STREAM.CREATE.${STREAM.name}`;
    let exists = false;
    client.subscribe("created", (_subject, _reply, bytes, from, to) => {
      exists ||= describesStream(bytes.subarray(from, to));
    });
    await this.#repeat("a client of the box has created a stream", () => {
      if (!exists) this.#publish(client, `${subject} created`, config);
      return exists;
    });
  }

  async #repeat(what: string, attempt: () => boolean): Promise<void> {
    const probe = async (): Promise<boolean> => {
      const isDone = attempt();
      this.#flush();
      if (!isDone) await Bun.sleep(RETRY_MILLIS);
      return isDone;
    };
    await until(what, probe, START_MILLIS);
  }

  /** Resolves when the box has accepted the login. */
  async #dialBox(at: number): Promise<Connection> {
    const client = await Connection.open(
      inTurn(this.#entries.boxes, at),
      USER,
      undefined,
      this.#entries.caFile,
    );
    await client.ping();
    return client;
  }

  #receiver(receiver: number): Handler {
    return (_subject, _reply, bytes, from, to) => this.#ledger.received(receiver, bytes, from, to);
  }

  #request(from: Connection, inbox: string, dueMillis: number): void {
    this.#publish(from, `echo ${inbox}`, payloadFor(this.#ledger.expect(dueMillis, REGION | REQUESTER)));
  }

  /** `subject` may be followed by a space and a reply subject. */
  #publish(from: Connection, subject: string, payload?: Buffer): void {
    from.write(`PUB ${subject} ${payload?.length ?? 0}\r\n`, payload);
    from.write("\r\n");
    this.#unflushed.add(from);
  }

  #flush(): void {
    for (const connection of this.#unflushed) connection.flush();
    this.#unflushed.clear();
  }
}

function inTurn<T>(all: readonly T[], at: number): T {
  return all[at % all.length]!;
}

function describesStream(response: Buffer): boolean {
  return response.includes(`"config":{"name":"${STREAM.name}"`);
}
