// The running servers and clients of one plan, with Isthmus or with its control.

import type { Msg, NatsConnection, Subscription } from "@nats-io/transport-node";
import type { Kind } from "../../member.ts";
import { World } from "../../topology/world.ts";
import { electsMetaLeader } from "../../traffic/jetstream.ts";
import { Barrier, type Probe } from "./barrier.ts";
import type { Configuration } from "./configuration.ts";
import { ALL_ACCOUNTS, SYSTEM_ACCOUNT, serversOf, siteOf, systemNetworkOf } from "./deployments.ts";
import { Ledger } from "./ledger.ts";
import { describeClient, describeError, describeMessage, normalize } from "./observations.ts";
import type { Client, Listener, Plan } from "./plan.ts";
import type { Rule } from "./rules.ts";

export class Run {
  readonly plan: Plan;
  readonly ledger = new Ledger();
  /** When the worker of a step left, as `performance.now()`. */
  readonly leftAt = new Map<string, number>();
  readonly #clients = new Map<string, Promise<NatsConnection>>();
  /** The connections that may have something to send or to receive. */
  readonly #active = new Set<NatsConnection>();
  readonly #subscriptions = new Map<Subscription, { connection: NatsConnection; stays: boolean }>();
  #observations: string[] = [];
  readonly #barriers = new Map<string, Barrier>();
  #world = new World();

  /** `timeoutMillis` limits the wait for a response that a barrier cannot cover, such as one of JetStream. */
  constructor(
    readonly configuration: Configuration,
    readonly timeoutMillis: number,
  ) {
    this.plan = configuration.plan;
  }

  /** Starts the servers, and waits until they are connected. Isthmus runs from `executable`. */
  async start(tested: Kind, executable: string): Promise<void> {
    const { sites } = this.plan;
    await this.#world.close();
    this.#world = new World(await this.configuration.describe(tested));
    for (const member of this.#world.members()) if (member.kind === "isthmus") member.command = [executable];
    // A site starts after its hub, because a failed dial costs a second. The control of a sidecar is the hub.
    const isReversed = tested !== "isthmus" && sites.some(({ isSidecar }) => isSidecar);
    for (const { name, isCluster, store } of isReversed ? sites.toReversed() : sites) {
      await this.#world.startAll(this.#world.members(name));
      // Until its first election, a JetStream cluster would count an edge server of another domain as a
      // voter, and then wait for that vote forever. Source: monitorCluster in jetstream_cluster.go.
      if (isCluster && store) await electsMetaLeader(this.#world.members(name));
    }
    for (const account of ALL_ACCOUNTS) {
      const probeAt = async (server: string): Promise<Probe> => {
        const network = account === SYSTEM_ACCOUNT ? systemNetworkOf(sites, siteOf(sites, server)) : "";
        return { server, network, connection: await this.admin(server, account) };
      };
      const barrier = new Barrier(account, await Promise.all(sites.flatMap(serversOf).map(probeAt)));
      this.#barriers.set(account, barrier);
      await barrier.resubscribe();
    }
    await this.awaitMessages(ALL_ACCOUNTS);
  }

  /** The names of the Isthmus servers that are not running. */
  get ended(): string[] {
    const members = this.plan.sites.flatMap(({ name }) => this.#world.members(name));
    return members.filter(({ kind, running }) => kind === "isthmus" && !running).map(({ name }) => name);
  }

  /** Kills the servers, because their orderly shutdown takes time and is not compared. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#world.closeClients();
    await Promise.all(this.#world.members().map((member) => member.kill()));
    await this.#world.close();
  }

  /** Records something that an application has seen. Data that is not a string is recorded as JSON. */
  observe(what: string, data?: unknown): void {
    const text =
      data === undefined ? what : `${what}: ${typeof data === "string" ? data : JSON.stringify(data)}`;
    this.#observations.push(normalize(text, this.configuration.names));
  }

  /** Enters a core message in the ledger. Whether a request gets "no responders" can be a matter of timing,
   *  so a status is left out. */
  count(receiver: string, message: Msg): void {
    if (message.headers?.code) return;
    const where = `${receiver} receives ${describeMessage(message, false)}`;
    this.ledger.receive(normalize(where, this.configuration.names), message.data);
  }

  /** Ends the step's subscriptions, and returns its observations. They are sorted, because NATS has no order
   *  across connections. */
  finishStep(): string[] {
    this.#active.clear();
    for (const [subscription, { connection, stays }] of this.#subscriptions) {
      this.#active.add(connection);
      if (stays) continue;
      subscription.unsubscribe();
      this.#subscriptions.delete(subscription);
    }
    return this.#observations.splice(0).sort();
  }

  /** The connection of an application, which stays open from its first use until the end of the run. */
  async client(client: Client): Promise<NatsConnection> {
    const connection = await this.#cached(client);
    this.#active.add(connection);
    return connection;
  }

  /** A connection without restrictions, with which the test prepares and inspects a server. */
  admin(server: string, account: string): Promise<NatsConnection> {
    return this.#cached({ server, account, user: "admin" });
  }

  /** Opens a new connection, and observes the errors that its server sends. */
  async connect(client: Client, name = describeClient(client)): Promise<NatsConnection> {
    const site = siteOf(this.plan.sites, client.server);
    const options = { name, noEcho: site.noEcho ?? false, reconnect: false, noAsyncTraces: true };
    const connection = await this.#world.client(site.name, {
      index: serversOf(site).indexOf(client.server),
      more: { ...this.configuration.loginOf(client), ...options },
    });
    void (async () => {
      for await (const status of connection.status())
        if (status.type === "error") this.observe(`${name} receives an error`, describeError(status.error));
    })();
    return connection;
  }

  /** Subscribes until the end of the step, or of the run if the subscription `stays`. */
  async subscribe(
    { client, subject, queue, stays = false }: Listener,
    onMessage: (message: Msg, connection: NatsConnection) => void,
  ): Promise<Subscription> {
    const connection = await this.client(client);
    const subscription = connection.subscribe(subject, {
      ...(queue && { queue }),
      callback: (error, message) => void (error || onMessage(message, connection)),
    });
    this.#subscriptions.set(subscription, { connection, stays });
    return subscription;
  }

  /** Waits until every server knows the subscriptions that have been made or ended in these accounts. An
   *  importer's subscription causes one in the exporting account, so the importers go first. */
  async awaitInterest(accounts: readonly string[]): Promise<void> {
    await this.#flush();
    for (const account of ALL_ACCOUNTS.filter((each) => accounts.includes(each)).toReversed()) {
      const barrier = this.#barriers.get(account)!;
      if (this.plan.sites.some(({ gateway }) => gateway)) await barrier.resubscribe();
      await barrier.pass();
    }
  }

  /** Waits until the clients have received the messages that pass through these accounts, in this order. */
  async awaitMessages(accounts: readonly string[]): Promise<void> {
    await this.#flush();
    for (const account of accounts) await this.#barriers.get(account)!.pass();
    await this.#flush();
  }

  /** Gives every server these rules, and reloads it. Without rules, Isthmus reloads its unchanged file. */
  async reload(rules?: readonly Rule[]): Promise<void> {
    const reloads = this.plan.sites.map(async (site) => {
      const accounts = rules && (await this.configuration.accountsAt(site, rules));
      for (const member of this.#world.members(site.name).filter(({ kind }) => rules || kind === "isthmus")) {
        const log = await member.reload((config) => ({ ...config, ...accounts }));
        if (log.includes("Reload failed")) throw new Error(`${member.name} refuses the reload: ${log}`);
      }
    });
    await Promise.all(reloads);
    await this.awaitInterest(ALL_ACCOUNTS);
    await this.#flush();
  }

  #cached(client: Client): Promise<NatsConnection> {
    const name = describeClient(client);
    if (!this.#clients.has(name)) this.#clients.set(name, this.connect(client));
    return this.#clients.get(name)!;
  }

  async #flush(): Promise<void> {
    await Promise.all([...this.#active].map((connection) => connection.flush()));
  }
}
