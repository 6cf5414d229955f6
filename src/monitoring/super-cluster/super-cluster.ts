// Lets any tunnel report on the whole super-cluster. It queries the other tunnels at their gateway addresses,
// using the gateway login, and responds to their queries. In the background, a region's tunnels exchange
// figures with each other. They query another region only after a change, or while one of its servers is
// missing or in bypass.
// Specification: docs/develop/protocol/super-cluster.md. Decision 63 gives the reasons.

import { after, dateOf, type Millis, NEVER } from "../../lib/clock.ts";
import { isSameSecret } from "../../lib/digest.ts";
import { dateText } from "../../lib/go-time.ts";
import { base62 } from "../../lib/random.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import { countOf } from "../../protocol/report-fields.ts";
import type { Destination } from "../../tunnel/dialing/destination.ts";
import type { Demand } from "../../wan/queueing/rate-shares.ts";
import type { Dismissal, Superclusterz } from "../api/shapes/superclusterz.ts";
import { PERIODS, type Trafficz } from "../api/shapes/trafficz.ts";
import type { TrafficQuery } from "../status/traffic/report.ts";
import { encodedResponse } from "./encoding.ts";
import { dismissable, findingsOfSuperCluster, isSplit } from "./findings.ts";
import { type Ledger, type Ledgers, type LedgerTotals, nameOf } from "./ledgers.ts";
import { Membership } from "./membership.ts";
import { OwnResponses, type Reader, type SuperClusterSource } from "./own-responses.ts";
import {
  type Figures,
  oneOf,
  type ResponseHeader,
  readFigures,
  readStatus,
  readTraffic,
  type Status,
  TRAFFIC_ROWS_MAX,
  type Traffic,
} from "./responses.ts";
import { type Member, Roster } from "./roster.ts";
import { type Members, type PriceOf, totalsOfSuperCluster } from "./totals.ts";
import { addedTraffic, type SuperClusterTrafficQuery, trafficOfSuperCluster } from "./traffic.ts";

/** A result is cached for this long, so that frequent requests cannot multiply the WAN traffic. */
const CACHE_MILLIS: Millis = 2_000;
/** The maximum number of different requests that are in progress or cached. */
const CACHED_MAX = 4;

/** The intervals at which a region's tunnels exchange figures. `soon` applies after a change, and while
 *  `max_rate` limits a connection. */
const EXCHANGE_MILLIS = { routine: 60_000, soon: 900 } as const;

/** The minimum time between two polls of a region. `changed` applies after its connections have changed.
 *  `unresolved` applies while one of its servers is missing, or runs without its former tunnel. */
const POLL_MILLIS = { changed: 5_000, unresolved: 60_000 } as const;

/** The number of traffic rows requested from all tunnels together, and the minimum per tunnel. */
const SUPER_CLUSTER_ROWS = 8_000;
const TUNNEL_ROWS_MIN = 50;

/** The time that a newly started server without a tunnel gets to connect its routes. */
const SETTLED_MILLIS: Millis = 1_500;

/** The maximum number of requests that are relayed for one region at a time. */
const RELAYS_MAX = 16;

const TOKEN_CHARACTERS = 22;
const TOKENS_MAX = 256;

/** Runs work in time slices. Returns null if too much work is already waiting. */
export type InSlices = <T>(work: () => Generator<void, T>) => T | Promise<T> | null;

/** Too many requests are under way. */
export class SuperClusterBusyError extends Error {}

export class SuperClusterMonitor {
  readonly membership = new Membership();
  readonly #roster: Roster;
  readonly #own: OwnResponses;
  /** A shared password does not prove which region a tunnel is in. So each tunnel gives its token to the
   *  tunnels that it dials in its own region, and trusts requests that carry this token. `#tokens` holds the
   *  other tunnels' tokens, keyed by tunnel id. */
  readonly #token: string;
  readonly #tokens = new Map<string, string>();
  readonly #relays = new Map<string, number>();
  readonly #cached = new Map<string, { until: Millis; readonly result: Promise<unknown> }>();
  #exchange = { at: Number.NEGATIVE_INFINITY, isRunning: false, isDue: false, state: "" };
  /** Each region's latest poll. `at` is when it ended, or NEVER while it runs. `servers` is the result of
   *  #connectedServers() at its start, or null if the poll must be repeated. */
  readonly #polls = new WeakMap<Destination, { readonly at: Millis; readonly servers: string | null }>();
  #dismissedAt: Millis = Number.NEGATIVE_INFINITY;

  /** `flush` must send the pending output of all sockets. */
  constructor(
    private readonly source: SuperClusterSource,
    private readonly inSlices: InSlices,
    flush: () => void,
  ) {
    const { tunnel, random } = source.core;
    this.#roster = new Roster(tunnel, flush);
    this.#own = new OwnResponses(source, this.#roster, this.membership);
    tunnel.directory.expected = this.membership.regions;
    this.#token = base62(random, TOKEN_CHARACTERS);
    tunnel.requests.flush = flush;
    tunnel.requests.responder = (request, region) =>
      this.#respond(Object(request), region).catch((error) => {
        if (error instanceof SuperClusterBusyError) return encodedResponse({ error: "too many requests" });
        source.core.environment.log.unexpected("super-cluster", error);
        return encodedResponse({ error: "internal error" });
      });
  }

  get ledgers(): Ledgers {
    return this.#own.ledgers;
  }

  get month(): string {
    return this.#own.month;
  }

  /** Updates our ledger, which holds the counts that survive a restart. Returns the counts of this process
   *  alone. */
  count(): LedgerTotals {
    return this.#own.count();
  }

  /** Starts the background queries that are due. Call it every second, or every five seconds while idle. */
  check(): void {
    const { core } = this.source;
    const now = core.now();
    this.#roster.check(now);
    this.membership.updateRegions(core.regions.own, core.tunnel.regions);
    for (const destination of this.#roster.destinations) this.#pollIfDue(destination, now);
    const own = this.#own.figures(null);
    const exchange = this.#exchange;
    const { announced } = core.tunnel.localRegion;
    const state = JSON.stringify([this.ledgers.ownLosses, own.rules, own.accounts, own.name, announced]);
    const isNews = state !== exchange.state;
    const isSoon = isNews || exchange.isDue || core.tunnel.isRateLimited;
    if (exchange.isRunning || now - exchange.at < EXCHANGE_MILLIS[isSoon ? "soon" : "routine"]) return;
    this.#exchange = { at: now, isRunning: true, isDue: false, state };
    const request = this.#requestOf({ topic: "figures", isNews });
    this.#roster
      .ask(core.tunnel.localRegion, { request, read: readFigures, own, isRoutine: true })
      .then((members) => this.#learn(core.tunnel.localRegion, members, now))
      .catch((error) => core.environment.log.unexpected("super-cluster", error))
      .finally(() => (this.#exchange.isRunning = false));
  }

  /** Queries a region in the background, so that the metrics show a server that has lost its tunnel even if
   *  nobody asks for the status. That region may have no other tunnel that would notice. */
  #pollIfDue(destination: Destination, now: Millis): void {
    const { name } = destination;
    const last = this.#polls.get(destination) ?? { at: Number.NEGATIVE_INFINITY, servers: "" };
    const servers = this.#connectedServers(name);
    const hasChanged = servers !== last.servers;
    if (now - last.at < POLL_MILLIS[hasChanged ? "changed" : "unresolved"]) return;
    if (!hasChanged && !this.membership.unresolved.some(({ region }) => region === name)) return;
    this.#polls.set(destination, { at: NEVER, servers });
    this.#roster.forgetPlain(destination);
    const { core } = this.source;
    const request = this.#requestOf({ topic: "figures" });
    this.#roster
      .ask(destination, { request, read: readFigures, own: this.#own.figures(null), isRoutine: true })
      .then((members) => this.#learn(destination, members, now))
      .catch((error) => core.environment.log.unexpected("super-cluster", error))
      .finally(() => {
        this.#polls.set(destination, { at: core.now(), servers: now > this.#dismissedAt ? servers : null });
      });
  }

  /** Returns the ids of the region's nats-servers that are connected to us, joined into one string. The
   *  string changes when a server gains or loses its tunnel, because that takes a restart. Returns "" if the
   *  region has never had a tunnel. It then has none to lose, and its servers would log each poll. */
  #connectedServers(region: string): string {
    const { tunnel } = this.source.core;
    const [outbound, inbound] = [
      tunnel.connectionsOf(region, "outbound"),
      tunnel.connectionsOf(region, "inbound"),
    ];
    const hasTunnels =
      this.membership.hasTunnelsIn(region) ||
      outbound.some(({ dialed }) => dialed.peerTunnel !== null) ||
      inbound.some(({ isDirect }) => !isDirect);
    const ids = [...outbound, ...inbound].map(({ wan }) => wan.serverId);
    return hasTunnels ? [...new Set(ids)].sort().join() : "";
  }

  stop(): void {
    this.#roster.stop();
  }

  // ---- dismissing ----

  /** Makes all tunnels forget the missing region, or the missing or bypassed server, of this name. Returns
   *  null if the status shows no such problem. Throws SuperClusterBusyError. */
  async dismiss(name: string): Promise<Dismissal | null> {
    const target = dismissable(await this.status(), name);
    return target && this.#dismissEverywhere(target.region, target.server);
  }

  /** Tells all tunnels that this tunnel is being removed on purpose. It may keep running until then. */
  retire(): Promise<Dismissal> {
    this.#own.isRetiring = true;
    return this.#dismissEverywhere(this.source.core.regions.own, this.#own.figures(null).name);
  }

  async #dismissEverywhere(region: string, server: string): Promise<Dismissal> {
    this.#forget(region, server, "here");
    const topic = { topic: "dismiss", dismissed: { region, server } };
    const members = [...(await this.#askAll(topic, readFigures, this.#own.figures(null))).values()].flat();
    const isTarget = (member: Member<Figures>) => member.region === region && member.name === server;
    const unreached = members.filter((member) => "failure" in member && !isTarget(member));
    return { region, ...(server === "" ? {} : { server }), unreached: unreached.map(({ name }) => name) };
  }

  /** `server` is "" for the whole region. `origin` says who requested the dismissal, for the log. */
  #forget(region: string, server: string, origin: string): void {
    const { core } = this.source;
    this.#dismissedAt = core.now();
    this.#roster.dismiss(region, server);
    if (this.#cached.get("status")?.until !== NEVER) this.#cached.delete("status");
    if (!this.membership.dismiss(region, server)) return;
    const what = server === "" ? `Region "${region}"` : `Server "${server}" of region "${region}"`;
    core.environment.log.info(`${what} was dismissed ${origin}`);
  }

  // ---- querying other tunnels ----

  /** Builds /superclusterz. `price` is per GB, and overrides `link.price_per_gb`. Throws
   *  SuperClusterBusyError. */
  async status(price?: number): Promise<Superclusterz> {
    const { core } = this.source;
    const members = await this.#shared("status", async () => {
      const askedAt = core.now();
      const own = this.#own.status(null);
      const regions = await this.#askAll({ topic: "status" }, readStatus, own, async (destination, all) => {
        // The cached INFOs of nats-servers differ in age, so fresh INFOs must confirm a missing route.
        if (!all.some((member) => "plain" in member) || !isSplit(all)) return false;
        await new Promise<void>((resolve) => after(core.environment.clock, SETTLED_MILLIS, resolve));
        this.#roster.forgetPlain(destination);
        return true;
      });
      for (const [destination, all] of regions) this.#learn(destination, all, askedAt);
      return this.#withExpected(new Map([...regions].map(([{ name }, all]) => [name, all])));
    });
    const { month } = this.#own;
    const ledgers = this.ledgers.with(unverified(members, core.regions.own), month);
    const date = dateOf(core.environment.clock);
    return {
      now: dateText(date),
      server_name: this.#own.figures(null).name,
      region: core.regions.own,
      version: PRODUCT_VERSION,
      month,
      ...totalsOfSuperCluster(members, ledgers, month, this.#priceOf(price)),
      ...findingsOfSuperCluster(members, date),
    };
  }

  /** Adds the regions and servers that are expected, but were not found. */
  #withExpected(found: Members): Members {
    const all = [...found.values()].flat();
    const reported = Map.groupBy(
      all.flatMap((member) => ("response" in member ? member.response.unresolved : [])),
      ({ region }) => region,
    );
    const compared = (region: string): Member<Status>[] =>
      this.membership.compare(region, found.get(region) ?? [], reported.get(region) ?? []);
    const regions = new Set([...found.keys(), ...this.membership.regions]);
    return new Map(regions.values().map((region) => [region, compared(region)]));
  }

  /** Builds /superclusterz/traffic, in which each message is counted once. Throws SuperClusterBusyError, or a
   *  RangeError for an unknown server. */
  async traffic({ price, ...query }: SuperClusterTrafficQuery): Promise<Trafficz> {
    const { core } = this.source;
    const { period, account = "" } = query;
    const members = await this.#shared(JSON.stringify([period, account]), async () => {
      const servers = this.#roster.destinations.flatMap((each) => this.#roster.peersOf(each)).length;
      const limit = Math.max(
        TUNNEL_ROWS_MIN,
        Math.min(Math.ceil(SUPER_CLUSTER_ROWS / servers), TRAFFIC_ROWS_MAX),
      );
      const asked = { period, account, limit, isOnce: true };
      const own = await this.#sliced(() => this.#own.traffic(null, asked));
      return [...(await this.#askAll({ topic: "traffic", ...asked }, readTraffic, own)).values()].flat();
    });
    const head = {
      server_id: core.tunnel.options.identity.serverId,
      now: dateText(dateOf(core.environment.clock)),
    };
    const asker = { server_name: this.#own.figures(null).name, region: core.regions.own };
    return { ...head, ...trafficOfSuperCluster(members, query, asker, this.#priceOf(price)) };
  }

  /** Adds up the last hour's traffic of our region's tunnels, in both directions. Throws
   *  SuperClusterBusyError. */
  async trafficOfRegion(): Promise<ReturnType<typeof addedTraffic>> {
    const asked = { period: "hour", limit: TRAFFIC_ROWS_MAX } as const;
    const own = await this.#sliced(() => this.#own.traffic(null, asked));
    const inquiry = { request: this.#requestOf({ topic: "traffic", ...asked }), read: readTraffic, own };
    return addedTraffic(await this.#roster.ask<Traffic>(this.source.core.tunnel.localRegion, inquiry));
  }

  /** Queries all regions. A region is queried a second time if `shouldRepeat` resolves to true. */
  async #askAll<T extends ResponseHeader>(
    topic: object,
    read: (value: unknown) => T,
    own: T,
    shouldRepeat?: (destination: Destination, members: readonly Member<T>[]) => Promise<boolean>,
  ) {
    const inquiry = { request: this.#requestOf(topic), read, own };
    const asked = this.#roster.destinations.map(async (destination) => {
      const first = await this.#roster.ask(destination, inquiry);
      const isRepeated = await shouldRepeat?.(destination, first);
      return [destination, isRepeated ? await this.#roster.ask(destination, inquiry) : first] as const;
    });
    return new Map(await Promise.all(asked));
  }

  #requestOf(topic: object): (destination: Destination, tunnelId: string) => object {
    const { localRegion, options } = this.source.core.tunnel;
    return (destination, tunnelId) => {
      if (destination !== localRegion || tunnelId === "") return topic;
      return {
        ...topic,
        from: options.identity.serverId,
        grant: this.#token,
        token: this.#tokens.get(tunnelId),
      };
    };
  }

  #shared<T>(key: string, ask: () => Promise<T>): Promise<T> {
    const { core } = this.source;
    for (const [known, { until }] of this.#cached) if (core.now() >= until) this.#cached.delete(known);
    if (!this.#cached.has(key)) {
      if (this.#cached.size >= CACHED_MAX) throw new SuperClusterBusyError();
      const result = ask().finally(() => (this.#cached.get(key)!.until = core.now() + CACHE_MILLIS));
      this.#cached.set(key, { until: Number.POSITIVE_INFINITY, result });
    }
    return this.#cached.get(key)!.result as Promise<T>;
  }

  async #sliced<T>(work: () => Generator<void, T>): Promise<T> {
    const result = await this.inSlices(work);
    if (result === null) throw new SuperClusterBusyError();
    return result;
  }

  /** A link's price is the price that this tunnel has configured for the receiving region, or for the sending
   *  region if the link leads to ours. */
  #priceOf(price: number | undefined): PriceOf {
    const { regions } = this.source.core;
    return (from, to) => price ?? regions.linkOptions(to === regions.own ? from : to).pricePerGb;
  }

  /** Records a region's servers and ledgers. For our own region, it also records the other tunnels' bandwidth
   *  demands, and which tunnels have different rules or accounts. */
  #learn(destination: Destination, members: readonly Member<Figures>[], askedAt: Millis): void {
    const { tunnel } = this.source.core;
    const responses = members.flatMap((member) => ("response" in member ? member.response : []));
    const isOwnRegion = destination === tunnel.localRegion;
    // Responses from before a dismissal would undo it.
    if (askedAt > this.#dismissedAt) this.membership.updateServers(destination.name, members);
    for (const member of members) {
      if (!("response" in member) || (isOwnRegion && member.isRelayed)) continue;
      this.ledgers.learn(
        member.response.ledgers.filter(({ region }) => region === destination.name),
        this.#own.month,
      );
    }
    if (!isOwnRegion) return;
    const own = this.#own.figures(null);
    const others = responses.filter(({ id }) => id !== own.id);
    // A tunnel that does not respond may still be sending, so its share of `max_rate` stays reserved.
    const silent = members.filter((member) => "failure" in member && member.isSilent);
    const demandsTo = (region: string): Demand[] => [
      ...members.flatMap((member) => {
        const all = "response" in member && member.response.id !== own.id ? member.response.demands : [];
        // A relaying tunnel could invent connections, so a relayed response counts as at most one.
        return all.filter(({ to }) => to === region).slice(0, member.isRelayed ? 1 : undefined);
      }),
      ...silent.map(() => ({ bytesPerSecond: 0, isWaiting: true })),
    ];
    tunnel.rateShares.heard(new Map([...tunnel.regions.keys()].map((to) => [to, demandsTo(to)])), askedAt);
    const plain = members.filter((member) => "plain" in member && tunnel.hasRules);
    const differing = others.filter(({ rules }) => rules !== "" && rules !== own.rules);
    tunnel.localRegion.withOtherRules = [...differing, ...plain].map(({ name }) => name);
    const known = own.accounts === "" ? [] : others.filter(({ accounts }) => accounts !== "");
    tunnel.localRegion.withOtherAccounts = known
      .filter((each) => each.accounts !== own.accounts)
      .map(({ name }) => name);
  }

  // ---- responding to other tunnels ----

  async #respond(request: Readonly<Record<string, unknown>>, region: string): Promise<Uint8Array> {
    const { topic, via, period, account, limit, isOnce } = request;
    const target = Object(request["dismissed"]);
    const dismissed = { region: nameOf(target.region), server: nameOf(target.server) };
    const reader = this.#readerOf(request, region);
    const asked: TrafficQuery & { limit: number } = {
      period: oneOf(PERIODS, period) ?? "minute",
      account: nameOf(account),
      limit: Math.min(countOf(limit), TRAFFIC_ROWS_MAX),
      isOnce: isOnce === true,
    };
    if (via !== undefined)
      return this.#relay(Object(via), { topic: nameOf(topic), ...asked, dismissed }, region);
    if (topic === "dismiss") this.#forget(dismissed.region, dismissed.server, `from "${nameOf(region)}"`);
    const own = this.#own;
    return this.#sliced(function* () {
      if (topic === "traffic") return encodedResponse(yield* own.traffic(reader, asked));
      if (topic === "status") return encodedResponse(own.status(reader));
      if (topic === "figures" || topic === "dismiss") return encodedResponse(own.figures(reader));
      return encodedResponse({ error: "this version does not know the request" });
    });
  }

  /** Relays another region's request to a server in that region or in ours. The response does not say why
   *  relaying failed, because that would reveal details of our network. */
  async #relay(
    { region, address }: Record<string, unknown>,
    topic: object,
    asker: string,
  ): Promise<Uint8Array> {
    const { own } = this.source.core.regions;
    const open = this.#relays.get(asker) ?? 0;
    let response: Uint8Array | null = null;
    if (asker !== own && (region === own || region === asker) && open < RELAYS_MAX) {
      this.#relays.set(asker, open + 1);
      response = await this.#roster.relay(
        nameOf(region),
        nameOf(address),
        this.#requestOf({ ...topic, reader: asker }),
      );
      if (this.#relays.get(asker) === 1) this.#relays.delete(asker);
      else this.#relays.set(asker, this.#relays.get(asker)! - 1);
    }
    return response ?? encodedResponse({ error: "not relayed" });
  }

  #readerOf(
    { from, grant, token, reader, isNews }: Readonly<Record<string, unknown>>,
    region: string,
  ): Reader {
    const { tunnel, regions } = this.source.core;
    if (region !== regions.own) return region;
    const id = nameOf(from);
    const isNew = !this.#tokens.has(id);
    if (isNew) this.#roster.forgetPlain(tunnel.localRegion);
    if (isNew || isNews === true) this.#exchange.isDue = true;
    const isProven = isSameSecret(nameOf(token), this.#token);
    // Ids are not secret, so only a tunnel that presents our token may replace the token stored for it.
    if (isNew || isProven) this.#tokens.set(id, nameOf(grant));
    if (this.#tokens.size > TOKENS_MAX) this.#tokens.delete(this.#tokens.keys().next().value!);
    if (!isProven) return region;
    return reader === undefined ? null : nameOf(reader);
  }
}

/** Returns our region's ledgers from other regions' responses and from relayed responses. They are shown but
 *  never stored. Showing them keeps the totals from decreasing if our region has lost its state files. */
function unverified(members: Members, own: string): Ledger[] {
  const all = [...members.values()].flat().filter((member) => member.region !== own || member.isRelayed);
  return all
    .flatMap((member) => ("response" in member ? member.response.ledgers : []))
    .filter(({ region }) => region === own);
}
