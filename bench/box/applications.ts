// The applications around a box: one at each edge server, the box's own clients, and a service in the region.

import { until } from "../../test/lab/wait.ts";
import { Connection, type Handler } from "../sidecar/connection.ts";
import { Ledger, payloadFor } from "./ledger.ts";
import { CLIENT_COUNT, EDGE_COUNT, type Entries, type Load, type Round, USER } from "./loads.ts";

/** The receivers in the ledger. Edge number n has bit n. */
const ALL_EDGES = 2 ** EDGE_COUNT - 1;
const REGION = 1 << EDGE_COUNT;
const REQUESTER = REGION << 1;

/** The edges that subscribe to each subject of the divided feed. No two edges have the same half. */
const SUBSCRIBERS = Array.from({ length: 32 }, (_, subject) => {
  let edges = 0;
  for (let edge = 0; edge < EDGE_COUNT; edge++) if ((subject + edge) % 32 < 16) edges |= 1 << edge;
  return edges;
});

const STREAM = { name: "ORDERS", storage: "memory", placement: { tags: ["west-1"] } };
const RETRY_MILLIS = 250;
const START_MILLIS = 60_000;

export class Applications {
  readonly #ledger = new Ledger();
  /** The connections that have been written to since the last flush. */
  readonly #unflushed = new Set<Connection>();
  #region!: Connection;
  #edges: Connection[] = [];
  #clients: Connection[] = [];

  constructor(private readonly entries: Entries) {}

  /** Resolves when every application has exchanged a message with the region, and the stream exists. */
  async connect(): Promise<void> {
    this.#region = await Connection.open(this.entries.region, USER);
    this.#edges = await Promise.all(this.entries.edges.map((port) => Connection.open(port, USER)));
    for (let at = 0; at < CLIENT_COUNT; at++) this.#clients.push(await this.#dialBox(at));
    this.#subscribe();
    await this.#greetRegion();
    await this.#createStream();
  }

  /** Follows the schedule whatever the servers do. Throws if a message is lost, duplicated or changed. */
  async round({ action, perSecond, burst }: Load, millis: number): Promise<Round> {
    const count = burst * Math.ceil((perSecond * millis) / 1_000 / burst);
    const from = performance.now();
    for (let at = 0; at < count; at++) {
      const dueMillis = from + (1_000 * (at - (at % burst))) / perSecond;
      while (dueMillis > performance.now()) {
        this.#flush();
        await Bun.sleep(Math.ceil(dueMillis - performance.now()));
      }
      this[action](dueMillis, at);
    }
    this.#flush();
    return { count, latency: await this.#ledger.settle() };
  }

  feed(dueMillis: number): void {
    this.#publish(this.#region, "news.all", payloadFor(this.#ledger.expect(dueMillis, ALL_EDGES)));
  }

  dividedFeed(dueMillis: number, at: number): void {
    const id = this.#ledger.expect(dueMillis, inTurn(SUBSCRIBERS, at));
    this.#publish(this.#region, `prices.${at % SUBSCRIBERS.length}`, payloadFor(id));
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
    this.#publish(inTurn(this.#clients, at), `$JS.API.STREAM.INFO.${STREAM.name} ${inbox}`);
  }

  #subscribe(): void {
    const [region, response] = [this.#region, this.#receiver(REQUESTER)];
    region.subscribe("orders.new", this.#receiver(REGION));
    region.subscribe("echo", (_, reply, bytes, from, to) => {
      this.#ledger.received(REGION, bytes, from, to, false);
      this.#publish(region, reply, bytes.subarray(from, to));
    });
    for (const [at, edge] of this.#edges.entries()) {
      edge.subscribe(`_INBOX.edge${at}.*`, response);
      edge.subscribe("news.>", this.#receiver(1 << at));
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

  /** The greetings use the last subscription of each application, so the earlier ones have spread too. */
  async #greetRegion(): Promise<void> {
    const waiting = new Map([...this.#edges, ...this.#clients].entries());
    this.#region.subscribe("hello.*", (subject) => this.#publish(this.#region, `re.${subject}`));
    this.#region.flush();
    for (const [at, each] of waiting) each.subscribe(`re.hello.${at}`, () => waiting.delete(at));
    await this.#repeat("all applications reach the region", () => {
      for (const [at, each] of waiting) this.#publish(each, `hello.${at}`);
      return waiting.size === 0;
    });
  }

  async #createStream(): Promise<void> {
    const [client, config] = [this.#clients[0]!, Buffer.from(JSON.stringify(STREAM))];
    let exists = false;
    client.subscribe("created", (_subject, _reply, bytes, from, to) => {
      exists ||= describesStream(bytes.subarray(from, to));
    });
    await this.#repeat("a client of the box has created a stream", () => {
      if (!exists) this.#publish(client, `$JS.API.STREAM.CREATE.${STREAM.name} created`, config);
      return exists;
    });
  }

  async #repeat(what: string, attempt: () => boolean): Promise<void> {
    const probe = async (): Promise<boolean> => {
      await Bun.sleep(RETRY_MILLIS);
      const isDone = attempt();
      this.#flush();
      return isDone;
    };
    await until(what, probe, START_MILLIS);
  }

  /** Resolves when the box has accepted the login. */
  async #dialBox(at: number): Promise<Connection> {
    const client = await Connection.open(
      inTurn(this.entries.boxes, at),
      USER,
      undefined,
      this.entries.caFile,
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
