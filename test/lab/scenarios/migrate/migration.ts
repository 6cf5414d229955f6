// A running super-cluster with JetStream follows docs/guide/tunnel.md under traffic: there, and back.

import { readFileSync } from "node:fs";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { Authority } from "../../certificates.ts";
import { blocksOf, readPage } from "../../page.ts";
import type { NatsLine } from "../../tools/nats-server.ts";
import { type Delivery, deliveryOf, sum, totalOf } from "../../traffic/delivery.ts";
import { Flow } from "../../traffic/flow.ts";
import { until } from "../../wait.ts";
import { Hosts } from "./hosts.ts";
import { SETUPS, withServers } from "./setups.ts";

const REGIONS = ["east", "west"] as const;
const ACCOUNTS = `accounts {
  APP { jetstream: enabled, users: [{ user: app, password: app }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
authorization { timeout: 30 }
`;

const EVERY_MILLIS = 50;
const WAIT_MILLIS = 90_000;

export interface Layout {
  /** A key of SETUPS. */
  readonly setup: string;
  /** In each region. */
  readonly servers: number;
  readonly release: NatsLine;
}

/** What a step has cost the flows between the regions. */
export interface Cost extends Delivery {
  /** For how long a flow has lost its messages, on average. */
  readonly lostMillis: number;
  /** Gateway connections that running servers have dialed again, each after a second without one. Unlike
   *  the time, this does not depend on the load of the machine. */
  readonly redials: number;
}

interface Socket {
  readonly ip: string;
  readonly port: number;
}

interface Gatewayz {
  readonly outbound_gateways: Readonly<Record<string, { readonly connection?: Socket }>>;
}

export class Migration {
  readonly hosts: Hosts;
  readonly servers: readonly string[];
  readonly page: string;
  readonly #clients: NatsConnection[] = [];
  readonly #flows: Flow[] = [];
  #stored = 0;

  /** Starts the nats-servers, a stream in west with a mirror in east, and the flows. */
  static async start(layout: Layout): Promise<Migration> {
    const migration = new Migration(layout);
    try {
      await migration.#start();
    } catch (error) {
      await migration[Symbol.asyncDispose]();
      throw error;
    }
    return migration;
  }

  private constructor({ setup, servers, release }: Layout) {
    this.page = SETUPS[setup]!(withServers(readPage("docs/guide/tunnel.md"), servers));
    const names = [...new Set(this.page.match(/\w+-\d\.\w+\.example\.com/g))];
    this.servers = REGIONS.flatMap((region) =>
      names.filter((name) => name.match(`^nats-.\\.${region}`)).sort(),
    );
    this.hosts = new Hosts(names, release, { GATEWAY_PASSWORD: "gateway-secret", READY_SECONDS: "120" });
    const authority = new Authority(this.hosts.dir, "gateways");
    for (const host of names) this.#install(host, authority);
  }

  #install(host: string, authority: Authority): void {
    const { hosts } = this;
    const name = host.replace(".example.com", "");
    // nats-server compares its known URLs with DNS names only.
    const tls = authority.tls(name, { names: `IP:${hosts.addressOf(host)},DNS:${hosts.addressOf(host)}` });
    const isServer = this.servers.includes(host);
    const files = {
      cert_file: `${isServer ? name : "tls"}.crt`,
      key_file: `${isServer ? name : "tls"}.key`,
      ca_file: "ca.crt",
    };
    for (const [key, file] of Object.entries(files)) {
      const text = readFileSync(tls[key] as string, "utf8");
      if (isServer) hosts.write(host, `etc/nats/${file}`, text);
      else hosts.write("reader", `certificates/${host}/${file}`, text);
    }
    if (!isServer) return;
    hosts.write(host, "etc/nats/accounts.conf", ACCOUNTS);
    hosts.write(host, "etc/nats/nats.conf", this.originalOf(host));
  }

  /** The page's nats.conf, as that server has it, and with timeouts for a busy machine. */
  originalOf(host: string): string {
    const [name, region] = [host.replace(".example.com", ""), regionOf(host)];
    const first = blocksOf(this.page).find(({ marks }) => marks.includes("file=nats.conf"))!.text;
    return first
      .replace(/^(?:server_name| {2}(?:advertise|tls)).*/gm, (line) => line.replaceAll("nats-1.east", name))
      .replace(/^ {2}(?:name|routes).*/gm, (line) => line.replaceAll("east", region))
      .replaceAll(/(?:authorization|tls) \{ /g, "$&timeout: 30, ");
  }

  async #start(): Promise<void> {
    const { hosts, servers } = this;
    await Promise.all(servers.map((host) => hosts.start(host, "nats-server")));
    for (const host of servers)
      await until(`${host} is healthy`, async () => (await this.#ask(host, "healthz")).ok, WAIT_MILLIS);
    for (const host of servers) this.#clients.push(await this.#connect(host));
    const { streams } = await jetstreamManager(this.#clients[0]!, { checkAPI: false });
    const inWest = { name: "ORDERS", subjects: ["orders"], placement: { cluster: "west", tags: [] } };
    const inEast = { name: "COPY", mirror: { name: "ORDERS" }, placement: { cluster: "east", tags: [] } };
    const num_replicas = servers.length < 6 ? 1 : 3;
    for (const stream of [inWest, inEast])
      await until(`${stream.name} exists`, () => streams.add({ ...stream, num_replicas }), WAIT_MILLIS);
    for (const [at, from] of this.#clients.entries()) {
      const to = this.#clients[(at + servers.length / 2) % servers.length]!;
      this.#flows.push(new Flow(from, [to], { everyMillis: EVERY_MILLIS }).start());
    }
    await this.#allFlow();
  }

  /** A client begins at this server, and moves to another one of its region when that stops. */
  #connect(host: string): Promise<NatsConnection> {
    const others = this.servers.filter((other) => other !== host && regionOf(other) === regionOf(host));
    const servers = [host, ...others].map((each) => this.hosts.addressOf(each));
    const retries = { maxReconnectAttempts: -1, reconnectTimeWait: 100, ignoreClusterUpdates: true };
    return connect({ servers, noRandomize: true, user: "app", pass: "app", ...retries });
  }

  #ask(host: string, path: string): Promise<Response> {
    return fetch(`http://${this.hosts.addressOf(host)}:8222/${path}`);
  }

  async #allFlow(): Promise<void> {
    await Promise.all(this.#flows.map((flow) => flow.flows(5, WAIT_MILLIS)));
  }

  /** A rolling restart that changes nothing, in the order of the page. */
  restart(): Promise<Cost> {
    const hosts = /install\.sh revert ((?:.*\\\n)?.*)/.exec(this.page)![1]!;
    return this.#costOf(() => this.hosts.run(`/usr/share/isthmus/install.sh restart ${hosts}`));
  }

  there(): Promise<Cost> {
    return this.#costOf(() => this.hosts.follow(this.page.split("## The way back")[0]!));
  }

  back(): Promise<Cost> {
    return this.#costOf(() => this.hosts.follow(this.page.split("## The way back")[1]!));
  }

  /** Throws unless messages cross afterwards, and the mirror has all that was stored. */
  async #costOf(step: () => Promise<unknown>): Promise<Cost> {
    const [starts, redialsBefore] = [this.#flows.map(({ fates }) => fates.length), this.#redials()];
    await this.#storeUntil(step());
    await this.#linked();
    const ends = this.#flows.map(({ fates }) => fates.length);
    await this.#allFlow();
    await this.#mirrored();
    const total = totalOf(this.#flows.map(({ fates }, at) => deliveryOf(fates.slice(starts[at], ends[at]))));
    const lostMillis = (total.lost * EVERY_MILLIS) / this.#flows.length;
    return { ...total, lostMillis, redials: this.#redials() - redialsBefore };
  }

  #redials(): number {
    const dials = this.hosts.processes.map(({ log }) => log.match(/Creating outbound gateway/g)?.length ?? 0);
    return sum(dials.map((count) => Math.max(0, count - 1)));
  }

  /** A client of east stores messages in west while the step runs, and repeats those without an answer. */
  async #storeUntil(step: Promise<unknown>): Promise<void> {
    let isOver = false;
    const client = jetstream(this.#clients[0]!);
    const store = async (): Promise<void> => {
      while (!isOver) {
        const options = { msgID: `${this.#stored + 1}`, timeout: 1_000 };
        await until("a message is stored", () => client.publish("orders", "", options), WAIT_MILLIS);
        this.#stored++;
        await Bun.sleep(250);
      }
    };
    await Promise.all([step.finally(() => (isOver = true)), store()]);
  }

  async #mirrored(): Promise<void> {
    const { streams } = await jetstreamManager(this.#clients[0]!, { checkAPI: false });
    const isComplete = async (): Promise<boolean> => {
      const { messages } = (await streams.info("COPY")).state;
      if (messages !== this.#stored) throw new Error(`it has ${messages} of ${this.#stored}`);
      return true;
    };
    await until("the mirror has each stored message once", isComplete, WAIT_MILLIS);
  }

  /** Describes each connection to the other region that is not at the first `tunnel_port` of its own. */
  async aroundTunnels(): Promise<string[]> {
    return [...(await this.#linked())].flatMap(([host, { ip, port }]) => {
      const peer = this.hosts.names.find((name) => this.hosts.addressOf(name) === ip)!;
      return regionOf(peer) === regionOf(host) && port === 7301 ? [] : [`${host} to ${peer}:${port}`];
    });
  }

  /** Waits until each server is connected to the other region, and returns the far ends. */
  async #linked(): Promise<Map<string, Socket>> {
    const sockets = new Map<string, Socket>();
    for (const host of this.servers) {
      const socketOf = async (): Promise<Socket | undefined> => {
        const { outbound_gateways } = (await (await this.#ask(host, "gatewayz")).json()) as Gatewayz;
        return Object.values(outbound_gateways)[0]?.connection;
      };
      sockets.set(host, await until(`${host} is connected`, socketOf, WAIT_MILLIS));
    }
    return sockets;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const flow of this.#flows) flow.stopPublishing();
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.hosts[Symbol.asyncDispose]();
  }
}

function regionOf(host: string): string {
  return host.split(".")[1]!;
}
