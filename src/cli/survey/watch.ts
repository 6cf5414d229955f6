// Observes a super-cluster for a given time. It polls the gateways, reads accounts, streams and statistics at
// the start and the end, and samples messages in between. It never waits long for a response, since a link
// may be congested.

import type { Endpoint } from "../load/endpoint.ts";
import { AccountCounters, countsAccounts } from "./account-counters.ts";
import { type Amount, sumOf } from "./amount.ts";
import { GatewayCounters } from "./gateway-counters.ts";
import { accountOf, type SampledSubject, Sampler } from "./sampler.ts";
import { Streams } from "./streams.ts";
import { SystemClient } from "./system-client.ts";

/** Polls are one second apart, or more if they would otherwise exceed one of these limits. */
const POLLS_MAX = 60;
const RESPONSES_PER_SECOND_MAX = 20;

/** How long the first and the last poll wait for all servers to respond. */
const FIRST_WAIT_MILLIS = 3_000;
const LAST_WAIT_MILLIS = 5_000;
const STEP_MILLIS = 250;

/** A sender with a backlog reports its progress only when a write ends, often at the default
 *  `write_deadline` of 10 s and sometimes later. A shorter survey is likely to see no progress at all. */
const ROUGH_SECONDS_MIN = 15;

/** Accounts are not listed if the number of accounts times the number of servers exceeds this. */
const ACCOUNT_ROWS_MAX = 20_000;

export class Watch {
  readonly system: SystemClient;
  readonly gateways = new GatewayCounters();
  readonly accounts = new AccountCounters();
  readonly streams: Streams;
  readonly samplers = new Map<Sampler, readonly SampledSubject[]>();
  /** How often each region's servers have flagged a gateway as a slow consumer during the survey. */
  readonly slowConsumers = new Map<string, number>();
  /** The meta leader at each poll, as our own server knows it; "" for none. */
  readonly metaLeaders: string[] = [];
  /** Returns the traffic that the survey itself caused on a link between the first and the last poll. */
  own: (from: string, to: string) => Amount;
  seconds = 0;
  pollCount = 0;
  hasTooManyAccounts = false;
  /** The error if the connection has closed or a request was denied, and "" otherwise. */
  failure = "";
  readonly #slowBefore = new Map<string, number>();
  #accountCount = 0;
  #openAccountLists = 0;

  constructor(
    private readonly endpoint: Endpoint,
    inboxPrefix?: string,
  ) {
    this.system = new SystemClient(endpoint.connection, inboxPrefix);
    this.streams = new Streams(this.system);
    this.own = this.system.ownTraffic();
    endpoint.failure.catch(({ message }: Error) => {
      this.failure = message;
    });
  }

  /** Observes for `seconds`. It ends early if there are no gateways, or the connection is lost for good.
   *  A short survey goes on until ROUGH_SECONDS_MIN while only the senders of a congested link respond. */
  async run(seconds: number, samples: readonly Endpoint[]): Promise<void> {
    const { system, gateways, endpoint } = this;
    const startedAt = performance.now();
    this.#poll();
    this.#askStatistics();
    await until(() => system.isRefused || gateways.hasAll(0), FIRST_WAIT_MILLIS);
    if (system.isRefused) return this.#listServers();
    if (gateways.links.length === 0) return;
    const serverCount =
      gateways.servers.length + sumOf(gateways.regions, (each) => gateways.silentCount(each));
    this.hasTooManyAccounts = this.#accountCount * serverCount > ACCOUNT_ROWS_MAX;
    this.#askAccounts();
    this.streams.begin();
    const systemAccount = accountOf(endpoint.connection, system);
    const sampling = samples.map((each) => this.#sample(each, startedAt + 1_000 * seconds));
    const apart = Math.max(1, seconds / POLLS_MAX, serverCount / RESPONSES_PER_SECOND_MAX);
    const last = Math.max(1, Math.round(seconds / apart));
    while ((this.pollCount <= last || (await this.#needsMoreTime())) && !endpoint.connection.isClosed()) {
      await Bun.sleep(
        Math.max(STEP_MILLIS, startedAt + (1_000 * seconds * this.pollCount) / last - performance.now()),
      );
      this.own = system.ownTraffic();
      this.seconds = (performance.now() - startedAt) / 1_000;
      this.#poll();
    }
    this.#askStatistics();
    this.#askAccounts();
    this.streams.end();
    const hasLists = (): boolean => this.streams.openCount <= 0 && this.#openAccountLists <= 0;
    await until(() => gateways.hasAll(this.pollCount - 1) && hasLists(), LAST_WAIT_MILLIS);
    await Promise.all(sampling);
    const dialers = gateways.links.flatMap(({ from, dialers }) =>
      [...dialers.keys()].map((id) => ({ id, region: from })),
    );
    this.accounts.dropIncomplete([...gateways.servers, ...dialers]);
    this.#subtractOwn(await systemAccount);
  }

  async #needsMoreTime(): Promise<boolean> {
    const { gateways, seconds } = this;
    if (Math.round(seconds) >= ROUGH_SECONDS_MIN) return false;
    // Give the nearby servers time to answer the latest poll.
    await Bun.sleep(STEP_MILLIS);
    return gateways.links.some((link) => gateways.trafficOf(link, seconds)?.isRough);
  }

  #poll(): void {
    const [poll, sentAt] = [this.pollCount++, performance.now()];
    this.system.askAll("GATEWAYZ", {}, (gatewayz, server) =>
      this.gateways.read(gatewayz, server, poll, performance.now() - sentAt),
    );
    this.system.ask(this.system.home, "STATSZ", {}, (statsz) => {
      const meta = statsz.at("jetstream", "meta");
      if (meta.exists) this.metaLeaders.push(meta.at("leader").name);
    });
  }

  #askStatistics(): void {
    this.system.askAll("STATSZ", {}, (statsz, { id, region }) => {
      const count = statsz.at("slow_consumer_stats", "gateways").number;
      const more = count - this.#slowBefore.getOrInsert(id, count);
      if (more > 0) this.slowConsumers.set(region, (this.slowConsumers.get(region) ?? 0) + more);
      this.#accountCount = Math.max(this.#accountCount, statsz.at("active_accounts").number);
    });
  }

  #askAccounts(): void {
    // Older servers would send long lists that lack the gateway counters.
    if (this.hasTooManyAccounts || !this.gateways.servers.some(countsAccounts)) return;
    this.#openAccountLists = this.gateways.servers.filter(countsAccounts).length;
    const read: Parameters<SystemClient["askAll"]>[2] = (statz, server) => {
      if (countsAccounts(server)) this.#openAccountLists--;
      this.accounts.read(statz, server);
    };
    // An account whose only traffic is a mirror has no connection, and counts as unused.
    this.system.askAll("STATZ", { include_unused: true }, read, "ACCOUNT");
  }

  async #sample({ connection }: Endpoint, endsAt: number): Promise<void> {
    const sampler = new Sampler(connection, this.system);
    const servers = this.gateways.serversOf(sampler.server.region);
    this.samplers.set(sampler, await sampler.watch(servers, endsAt - performance.now()));
  }

  /** Discovers the servers without the system account. Any account may request its own connections, and the
   *  responses name the servers. */
  async #listServers(): Promise<void> {
    this.system.askAll("CONNZ", { limit: 1 }, (connz, server) => this.gateways.read(connz, server, 0, 0));
    await Bun.sleep(4 * STEP_MILLIS);
  }

  #subtractOwn(account: string): void {
    const { accounts, seconds } = this;
    for (const { from, to } of this.gateways.links) {
      if (accounts.knows(from)) accounts.add(from, account, "sent", this.own(from, to), -1 / seconds);
      if (accounts.knows(to)) accounts.add(to, account, "received", this.own(from, to), -1 / seconds);
    }
  }
}

/** Waits until `isDone` returns true or the time is up. It always sleeps once first, because early responses
 *  can look complete while more are on their way. */
async function until(isDone: () => boolean, millisMax: number): Promise<void> {
  const endsAt = performance.now() + millisMax;
  do await Bun.sleep(STEP_MILLIS);
  while (!isDone() && performance.now() < endsAt);
}
