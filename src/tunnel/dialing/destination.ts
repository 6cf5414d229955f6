// A place that a tunnel dials: either a remote region or the local cluster. A destination chooses the URL for
// each new connection, tracks whether any of its URLs is reachable, and probes them during an outage.

import { pauseFactor } from "../../connection/dialing/outage.ts";
import { type LinkWords, ResumableRemote } from "../../connection/dialing/resumable-remotes.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { isAddress } from "../../connection/dialing/tls-name.ts";
import { parseGatewayUrl, urlKey } from "../../connection/gateway/options.ts";
import { RefusedServer } from "../../connection/gateway/refused-server.ts";
import type { CloseReason, DialFailure, DownReason } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REDIAL_MILLIS, REGION_URL_MAX } from "../../lib/limits.ts";
import { shuffled } from "../../lib/random.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { Fields } from "../../protocol/documents.ts";
import type { TunnelPartCore } from "../base/core.ts";
import type { Side } from "../lines/addresses.ts";
import type { DialedSession, GreetedSession } from "../sockets/dialed-session.ts";
import { Dial, type DialEvents } from "./dial.ts";
import { DialLimiter } from "./dial-limiter.ts";

/** After a URL has failed, it is tried last for this long. */
const AVOIDED_MILLIS: Millis = 30_000;

/** The sort rank of a failed URL. It is higher than any possible number of connections to a working URL. */
const AVOIDED_RANK = 2 ** 32;

/** A dial that fails within this time counts as refused. Its URL keeps its place in the dial order, because
 *  another try is cheap. During a rolling restart, that server is back soon, and preferring the others would
 *  send connections to the servers that restart next. */
const REFUSED_MILLIS: Millis = 500;

/** The interval between probes in two urgent cases. A co-located nats-server that starts must be found within
 *  a second, before its first dial; see server-probe.ts. And early in a region's outage, its return must be
 *  noticed quickly, because the tunnel refuses the server's dials to a discovered region until then. */
const PROBE_MILLIS: Millis = 200;

/** An outage counts as recent until this many attempts have failed. */
const RECENT_OUTAGE_ATTEMPTS = 300;

/** While the co-located nats-server is down, only one failed probe per minute is logged. */
const PROBES_PER_LOG_LINE = 60_000 / PROBE_MILLIS;

/** The failure reasons which mean that no peer answered. They include closed sockets, because a proxy or a
 *  service mesh accepts the connection even if nothing is behind it. */
const UNANSWERED: readonly DownReason[] = ["Dial Failed", "Client Closed", "Read Error", "Stale Connection"];

const HOST_NAME = /^[\w.-]{1,253}$/;

/** The part of the path that is suspected when a peer is silent. "mtu" means that new connections complete
 *  their handshake and then stall too, which suggests that large packets are being dropped. */
export type SuspectedHop = "network" | "mtu" | "remote tunnel" | "remote server";

export interface DestinationCore extends TunnelPartCore {
  readonly connections: Iterable<{
    readonly ready: boolean;
    readonly destination: Destination;
    readonly dialed: DialedSession;
  }>;
  readonly pending: Iterable<{ readonly destination: Destination }>;
  /** Receives the first INFO of each server in a remote region. */
  readonly directory: { heard(info: Fields, dialed: Destination, now: Millis): void };
  /** Notified when the co-located nats-server answers a dial. It is null on a dedicated host. */
  readonly serverProbe: { reached(serverId: string, now: Millis): void } | null;
  /** Opens or closes the listener that leads to the destination. */
  updateListener(destination: Destination): void;
}

/** The inherited `state` is "connected" if the last dial succeeded, even if no connection is open now. */
export class Destination extends ResumableRemote<never> {
  /** Whether this is the local region, reached at its public addresses; see local-region.ts. */
  readonly isLocalRegion: boolean = false;
  /** Why the destination refused the last login, or null if it accepted it. */
  refusal: (Omit<DialFailure, "kind"> & { readonly since: Millis; readonly lastAt: Millis }) | null = null;
  /** Since when the co-located nats-server has had no connection to this region, although both are up. It is
   *  NEVER otherwise. */
  unusedSince: Millis = NEVER;
  /** These two fields describe the last connection that closed: when its remote server last answered a PING,
   *  and which hop was suspected if that server had gone silent. */
  lastArrivalAt: Millis | null = null;
  suspect: SuspectedHop | null = null;
  /** The subjects that a local nats-server's consumers were delivering to when it closed its connection as
   *  stale, by server ID. That server's next connection removes the entry. */
  readonly staleDeliveries = new Map<string, ReadonlySet<string>>();
  /** Whether the last peer that answered a dial was a tunnel, rather than a nats-server. */
  hasTunnel = false;
  /** The host names in the URLs, sorted. */
  hostNames: readonly string[] = [];
  /** The credentials that the destination most recently accepted. */
  provenLogin: Pick<Connect, "user" | "pass"> | null = null;
  /** The URLs that were learned from gossip. */
  announced: readonly ServerUrl[] = [];
  readonly refusedServer = new RefusedServer();
  readonly limiter: DialLimiter = new DialLimiter(this);
  #configured: readonly ServerUrl[] = [];
  /** The configured URLs, then the announced ones. */
  #urls: readonly ServerUrl[] = [];
  /** When each URL last failed, by `urlKey`. */
  readonly #failedAt = new Map<string, Millis>();
  /** The dials that are in progress or in use by a connection, by `urlKey`. New connections go to the URL
   *  with the fewest. */
  readonly #uses = new Map<string, Set<Dial>>();
  #cancelProbe: (() => void) | null = null;

  /** `name` is the gateway name that a peer's INFO must contain. */
  constructor(
    readonly tunnel: DestinationCore,
    readonly name: string,
    readonly side: Side,
  ) {
    super();
  }

  get urls(): readonly ServerUrl[] {
    return this.#urls;
  }

  /** Whether the destination is in the configuration, rather than only discovered by gossip. */
  get isConfigured(): boolean {
    return this.#configured.length > 0;
  }

  /** Whether a co-located tunnel still expects the destination back soon: no peer has answered, and the
   *  outage is recent. That lasts about a minute if dials are refused, and several minutes if they time
   *  out. */
  get isOutageRecent(): boolean {
    const { tunnel, reason, outage } = this;
    return (
      tunnel.serverProbe !== null && UNANSWERED.includes(reason) && outage.attempts < RECENT_OUTAGE_ATTEMPTS
    );
  }

  /** Sets the configured URLs. If they have changed, they are probed at the next tick. */
  configure(urls: readonly ServerUrl[]): void {
    if (urls.map(urlKey).join() !== this.#configured.map(urlKey).join()) this.nextAt = 0;
    this.#configured = urls;
    this.#setUrls(this.announced);
  }

  /** Adds URLs from gossip, given as `host:port`. If `isComplete` is true, the region itself has listed all
   *  of its servers, and the list replaces the URLs learned so far. Source: gateway.md §5.2. */
  learn(texts: readonly string[], isComplete: boolean): void {
    const urls = texts.slice(0, REGION_URL_MAX).flatMap((text) => parseGatewayUrl(text) ?? []);
    if (urls.length === 0) return;
    if (this.#urls.length === 0) this.nextAt = 0;
    this.#setUrls([...(isComplete ? [] : this.announced), ...urls]);
  }

  /** Merges the configured and the learned URLs. If a URL is in both lists, the configured one wins, because
   *  it may include credentials. */
  #setUrls(learned: readonly ServerUrl[]): void {
    this.announced = [...new Map(learned.map((url) => [urlKey(url), url])).values()].slice(0, REGION_URL_MAX);
    const byKey = new Map<string, ServerUrl>();
    for (const url of [...this.#configured, ...this.announced]) byKey.getOrInsert(urlKey(url), url);
    this.#urls = [...byKey.values()];
    const names = this.#urls
      .map(({ host }) => host)
      .filter((host) => !isAddress(host) && HOST_NAME.test(host));
    this.hostNames = [...new Set(names)].sort();
    for (const key of this.#failedAt.keys()) if (!byKey.has(key)) this.#failedAt.delete(key);
    for (const [key, dials] of this.#uses) if (dials.size === 0) this.#uses.delete(key);
  }

  /** Whether the destination is the nats-server on this host, which the tunnel reaches over the loopback. */
  get isOwnServer(): boolean {
    return this.side === "cluster" && this.tunnel.serverProbe !== null;
  }

  /** The configuration key that lists the destination's URLs. */
  get key(): string {
    if (this.side === "wan") return `gateway.gateways[${this.name}].urls`;
    return this.isOwnServer ? "the generated configuration" : "gateway.tunnel.urls";
  }

  /** The destination's name in log lines. */
  get words(): string {
    return `${this.side === "cluster" ? "cluster" : "gateway"} "${this.name}"`;
  }

  /** Dials the URLs in the order of inOrder() until one answers, and marks the destination as down if none
   *  does. Returns a function that cancels the attempt. */
  reach(events: DialEvents, now: Millis): () => void {
    const failed = (failure: DialFailure, at: Millis): void => {
      this.#unreached(failure, at);
      events.failed({ ...failure, why: this.lastError }, at);
    };
    return this.tryUrls(this.inOrder(now), { ...events, failed }, now);
  }

  /** Dials the given URLs, of which there must be at least one, until one answers. Returns a function that
   *  cancels the attempt. */
  tryUrls(urls: readonly ServerUrl[], events: DialEvents, now: Millis): () => void {
    const left = [...urls];
    let dial: Dial;
    let dialedAt = now;
    let kept: DialFailure | null = null;
    const failed = (failure: DialFailure, at: Millis): void => {
      this.release(dial);
      if (failure.reason !== "Dial Failed" || at - dialedAt >= REFUSED_MILLIS) this.avoid(dial.url, at);
      dialedAt = at;
      // Report the most informative failure. "Dial Failed" says the least: the URL may just be a port that a
      // nats-server no longer uses.
      if (kept === null || kept.reason === "Dial Failed") kept = failure;
      if (left.length > 0) dialNext();
      else events.failed(kept, at);
    };
    const greeted = (session: GreetedSession, at: Millis): void => {
      this.#reached(session, at);
      events.greeted(session, at);
    };
    const dialNext = (): void => {
      dial = new Dial(this, left.shift()!, { greeted, failed });
      this.#use(dial);
    };
    dialNext();
    return () => {
      dial.cancel();
      this.release(dial);
    };
  }

  /** Returns the URLs in the order in which to dial them: those with the fewest connections first, and those
   *  that failed recently last. */
  inOrder(now: Millis): ServerUrl[] {
    const hasLogin = this.#configured.some(({ user }) => user !== null);
    const rank = (url: ServerUrl): number => {
      const failedAt = this.#failedAt.get(urlKey(url)) ?? Number.NEGATIVE_INFINITY;
      const isAvoided = now - failedAt < AVOIDED_MILLIS;
      if (isAvoided) return AVOIDED_RANK + failedAt;
      // Prefer the configured URLs. A URL from gossip has no credentials, so we would log in with our own
      // password, which fails if it is stored as a hash.
      const mayBeRefused = hasLogin && !this.#configured.includes(url);
      return (mayBeRefused ? AVOIDED_RANK / 2 : 0) + (this.#uses.get(urlKey(url))?.size ?? 0);
    };
    return shuffled(this.tunnel.core.random, [...this.#urls]).sort((a, b) => rank(a) - rank(b));
  }

  #use(dial: Dial): void {
    this.#uses.getOrInsertComputed(urlKey(dial.url), () => new Set()).add(dial);
  }

  /** Records that a connection has failed over from the socket of `earlier` to that of `next`. */
  failedOver(earlier: Dial, next: GreetedSession, now: Millis): void {
    this.release(earlier);
    this.#use(next.dial);
    this.#reached(next, now);
  }

  /** Records that a connection has started to hold its messages. `isPlanned` is true for an orderly failover,
   *  which is not logged as a lost connection. */
  interrupted(session: DialedSession, why: string, isPlanned: boolean, now: Millis): void {
    if (isPlanned) return void this.history.pushOver({ at: now, what: "paused", why });
    session.noteBreak(why, now);
    this.paused(session, this.#linkWords, why, now);
  }

  /** Records that a connection delivers messages again. `failoverCause` says why it failed over, and is null
   *  if it kept its peer. */
  recovered(session: DialedSession, failoverCause: string | null, faultSince: Millis, now: Millis): void {
    if (failoverCause === null) return this.resumed(session, this.#linkWords, now, faultSince);
    const seconds = ((now - faultSince) / 1_000).toFixed(1);
    const text = `${this.#linkWords.connection} failed over to "${session.serverName}" after ${seconds} s`;
    session.log.info(`${session.name} - ${text}: ${failoverCause}`, { ...session.fields, peer: this.name });
    this.history.pushOver({ at: now, what: "moved", why: failoverCause });
  }

  get #linkWords(): LinkWords {
    return { connection: `Connection to ${this.words}`, peer: this.name };
  }

  /** Stops counting this dial as a use of its URL. */
  release(dial: Dial): void {
    this.#uses.get(urlKey(dial.url))?.delete(dial);
  }

  /** Makes this URL the last choice for the next AVOIDED_MILLIS. */
  avoid(url: ServerUrl, now: Millis): void {
    this.#failedAt.set(urlKey(url), now);
  }

  get deadline(): Millis {
    return Math.min(this.nextAt, this.limiter.deadline);
  }

  tick(now: Millis): void {
    this.limiter.tick(now);
    if (now < this.nextAt || this.#cancelProbe !== null) return;
    this.nextAt = NEVER;
    const greeted = (session: DialedSession): void => {
      this.stop();
      session.close("Client Closed");
    };
    this.#cancelProbe = this.reach({ greeted, failed: () => this.stop() }, now);
  }

  /** Schedules a probe for the next tick, because there is reason to think that the destination has gone
   *  down. */
  probeSoon(): void {
    if (this.state === "connected") this.nextAt = 0;
  }

  /** Cancels the probe in progress, if there is one. */
  stop(): void {
    this.#cancelProbe?.();
    this.#cancelProbe = null;
  }

  #reached({ dial, greeting, serverId, peerTunnel }: GreetedSession, now: Millis): void {
    const { directory, serverProbe } = this.tunnel;
    this.hasTunnel = peerTunnel !== null;
    this.#failedAt.delete(urlKey(dial.url));
    if (this.state !== "connected") this.#endOutage(now);
    if (this.side === "wan") directory.heard(greeting, this, now);
    else serverProbe?.reached(serverId, now);
  }

  #endOutage(now: Millis): void {
    this.connected(this.tunnel.core.environment.log, this.words, now);
    this.enter("connected");
    this.tunnel.updateListener(this);
  }

  #unreached({ reason, why }: DialFailure, now: Millis): void {
    this.reason = reason;
    const { isOwnServer } = this;
    const isAbsent = isOwnServer && reason === "Dial Failed";
    this.lastError = isOwnServer
      ? "the nats-server on this host is down, or was not started with the generated configuration"
      : `no URL in ${this.key} works: ${why}`;
    if (isOwnServer && !isAbsent) this.lastError += `: ${why}`;
    const fields = { kind: "gateway", peer: this.name } as const;
    // The nats-server starts after its tunnel, so its absence is not logged as an error at first.
    if (isAbsent && (this.outage.attempts + 1) % PROBES_PER_LOG_LINE !== 0) this.outage.failed(reason, now);
    else if (this.failed(this.tunnel.core.environment.log, `Error connecting to ${this.words}`, fields, now))
      this.history.pushOver({ at: now, what: "dial failed", why: this.lastError });
    // Retry more slowly: a wrong gateway name usually lasts until a configuration changes.
    const slower = reason === "Wrong Gateway" ? pauseFactor(this.outage.attempts) : 1;
    const pauseMillis = isOwnServer || this.isOutageRecent ? PROBE_MILLIS : REDIAL_MILLIS;
    this.enter("waiting", now + pauseMillis * slower);
    this.tunnel.updateListener(this);
  }

  /** Records that the peer closed a connection instead of accepting its login. */
  refused({ lastError, dial }: DialedSession, reason: CloseReason, now: Millis): void {
    const hint = reason === "Authentication Failure" ? ` (see gateway.authorization and ${this.key})` : "";
    const why = `${urlKey(dial.url)} refuses the connection: ${lastError}${hint}`;
    const fields = { kind: "gateway", peer: this.name, reason } as const;
    if (this.refusal?.reason !== reason)
      this.tunnel.core.environment.log.error(`Error connecting to ${this.words}: ${why}`, fields);
    this.refusal = { reason, why, since: this.refusal?.since ?? now, lastAt: now };
    this.avoid(dial.url, now);
  }
}
