// Where a tunnel dials: another region, or its own cluster. Chooses the URL for each connection, tracks
// whether the destination is reachable, and probes it while it is not.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { REDIAL_MILLIS, REGION_URL_MAX } from "../../lib/limits.ts";
import { shuffled } from "../../lib/random.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { Fields } from "../../protocol/documents.ts";
import type { CloseReason, DialFailure, DownReason } from "../../sessions/common/close.ts";
import { pauseFactor } from "../../sessions/dialing/outage.ts";
import { type LinkWords, ResumableRemote } from "../../sessions/dialing/resumable-remotes.ts";
import type { ServerUrl } from "../../sessions/dialing/server-url.ts";
import { isAddress } from "../../sessions/dialing/tls-name.ts";
import { parseGatewayUrl, urlKey } from "../../sessions/gateway-common/options.ts";
import type { TunnelContext } from "../common/host.ts";
import type { Side } from "../lines/addresses.ts";
import type { DialedSession, GreetedSession, SocketDial } from "../sockets/dialed-session.ts";
import { Dial, type DialEvents } from "./dial.ts";
import { DialLimiter } from "./dial-limiter.ts";

/** A URL that has failed is tried last for this long. */
const AVOIDED_MILLIS: Millis = 30_000;

/** Ranks such a URL behind any number of uses of another one. */
const AVOIDED_RANK = 2 ** 32;

/** A dial that fails within this time was refused, and costs little to repeat. Its URL is not tried last.
 *  During a rolling restart, the server at that URL is back soon. Avoiding it would move the connections to
 *  the servers that restart next, where they would break again. */
const REFUSED_MILLIS: Millis = 500;

/** The nats-server of this host is probed at this interval while it is down, so that it is found in the
 *  second before its first dial; see visits.ts. So is a region, early in its outage: if only gossip names
 *  it, the dials of that nats-server are refused until the tunnel knows that it is back. */
const PROBE_MILLIS: Millis = 200;

/** An outage counts as recent until this many attempts have failed. */
const RECENT_OUTAGE_ATTEMPTS = 300;

/** The absence of our nats-server is logged at every this many probes, which is once a minute. */
const PROBES_PER_LOG_LINE = 60_000 / PROBE_MILLIS;

/** The failures in which no peer has answered. Behind a proxy or a service mesh, the socket opens first. */
const UNANSWERED: readonly DownReason[] = ["Dial Failed", "Client Closed", "Read Error", "Stale Connection"];

const HOST_NAME = /^[\w.-]{1,253}$/;

/** The cause of a silence. mtu: new connections are greeted, and then fall silent too. */
export type SuspectedHop = "network" | "mtu" | "far tunnel" | "far server";

/** A connection has left a peer that failed. Its messages waited from `since` to `endedAt`. */
export interface LastFailover {
  readonly server: string;
  readonly suspect: "far tunnel" | "far server";
  readonly why: string;
  readonly since: Millis;
  readonly endedAt: Millis;
}

export interface DestinationContext extends TunnelContext {
  readonly connections: Iterable<{
    readonly ready: boolean;
    readonly destination: Destination;
    readonly dialed: DialedSession;
  }>;
  readonly pending: Iterable<{ readonly destination: Destination }>;
  /** Is told the first INFO of each server of another region. */
  readonly directory: { heard(info: Fields, dialed: Destination, now: Millis): void };
  /** Is told when the nats-server of this host has answered; null on a host of its own. */
  readonly serverProbe: { reached(serverId: string, now: Millis): void } | null;
  /** Opens or closes the listener that leads to the destination. */
  updateListener(destination: Destination): void;
}

/** `state` is "connected" if the last dial reached the destination, even if no connection is open now. */
export class Destination extends ResumableRemote<never> {
  /** Whether it is our own region, as other regions see it. */
  readonly isLocalRegion: boolean = false;
  /** Why the last login at the destination was refused; null if it was accepted. */
  refusal: (Omit<DialFailure, "kind"> & { readonly since: Millis; readonly lastAt: Millis }) | null = null;
  /** Since when the nats-server of this host runs without a connection to the region; otherwise NEVER. */
  unusedSince: Millis = NEVER;
  /** Of the last connection that has closed: when its server was last known to read, and the cause of its
   *  silence, if it was silent. */
  lastArrivalAt: Millis | null = null;
  suspect: SuspectedHop | null = null;
  lastFailover: LastFailover | null = null;
  /** Whether a tunnel has answered the last dial that was answered. */
  hasTunnel = false;
  /** The host names in the URLs, sorted. */
  hostNames: readonly string[] = [];
  /** The login of the last connection that the destination has accepted. */
  provenLogin: Pick<Connect, "user" | "pass"> | null = null;
  /** The URLs that gossip has named. */
  announced: readonly ServerUrl[] = [];
  readonly limiter: DialLimiter = new DialLimiter(this);
  #configured: readonly ServerUrl[] = [];
  /** The configured URLs, then the announced ones. */
  #urls: readonly ServerUrl[] = [];
  /** When each URL last failed, by `urlKey`. */
  readonly #failedAt = new Map<string, Millis>();
  /** The sockets that are being opened, or belong to a connection, by `urlKey`. */
  readonly #uses = new Map<string, Set<SocketDial>>();
  #cancelProbe: (() => void) | null = null;

  /** `name`: the gateway name that must answer. */
  constructor(
    readonly tunnel: DestinationContext,
    readonly name: string,
    readonly side: Side,
  ) {
    super();
  }

  get urls(): readonly ServerUrl[] {
    return this.#urls;
  }

  /** false: only gossip names this region. */
  get isConfigured(): boolean {
    return this.#configured.length > 0;
  }

  /** Whether the outage is still young, as measured in failed attempts. Those take about a minute if the
   *  dials are refused, and several minutes if they time out. */
  get isOutageRecent(): boolean {
    const { tunnel, reason, outage } = this;
    return tunnel.serverProbe !== null && UNANSWERED.includes(reason) && outage.attempts < RECENT_OUTAGE_ATTEMPTS;
  }

  /** If the URLs have changed, they are probed at the next tick. */
  configure(urls: readonly ServerUrl[]): void {
    if (urls.map(urlKey).join() !== this.#configured.map(urlKey).join()) this.nextAt = 0;
    this.#configured = urls;
    this.#setUrls(this.announced);
  }

  /** Adds announced URLs, as `host:port`. `isComplete`: the region itself has listed all its servers, so the
   *  URLs that were learned before are forgotten. Source: gateway.md §5.2. */
  learn(texts: readonly string[], isComplete: boolean): void {
    const urls = texts.slice(0, REGION_URL_MAX).flatMap((text) => parseGatewayUrl(text) ?? []);
    if (urls.length === 0) return;
    if (this.#urls.length === 0) this.nextAt = 0;
    this.#setUrls([...(isComplete ? [] : this.announced), ...urls]);
  }

  /** A configured URL is preferred to the same learned one, because it may have a login. */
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

  /** The configuration key that lists the destination's URLs. */
  get key(): string {
    if (this.side === "wan") return `gateway.gateways[${this.name}].urls`;
    return this.tunnel.serverProbe === null ? "gateway.tunnel.urls" : "the file of --write";
  }

  /** The destination's name in log lines. */
  get words(): string {
    return `${this.side === "cluster" ? "cluster" : "gateway"} "${this.name}"`;
  }

  /** Tries all URLs, the least used first. If none answers, the destination counts as down. Returns a
   *  function that ends the attempts. */
  reach(events: DialEvents, now: Millis): () => void {
    const failed = (failure: DialFailure, at: Millis): void => {
      this.#unreached(failure, at);
      events.failed({ ...failure, why: this.lastError }, at);
    };
    return this.tryUrls(this.inOrder(now), { ...events, failed }, now);
  }

  /** Tries these URLs one after the other. Returns a function that ends the attempts. */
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

  /** Returns the URLs, the least used first, and those that have failed last. */
  inOrder(now: Millis): ServerUrl[] {
    const hasLogin = this.#configured.some(({ user }) => user !== null);
    const rank = (url: ServerUrl): number => {
      const failedAt = this.#failedAt.get(urlKey(url)) ?? Number.NEGATIVE_INFINITY;
      const isAvoided = now - failedAt < AVOIDED_MILLIS;
      if (isAvoided) return AVOIDED_RANK + failedAt;
      // A learned URL has no login, and ours may be a hash.
      const mayBeRefused = hasLogin && !this.#configured.includes(url);
      return (mayBeRefused ? AVOIDED_RANK / 2 : 0) + (this.#uses.get(urlKey(url))?.size ?? 0);
    };
    return shuffled(this.tunnel.host.random, [...this.#urls]).sort((a, b) => rank(a) - rank(b));
  }

  #use(dial: SocketDial): void {
    this.#uses.getOrInsertComputed(urlKey(dial.url), () => new Set()).add(dial);
  }

  /** A connection has left the socket of `earlier` for that of `next`. */
  failedOver(earlier: SocketDial, next: GreetedSession, now: Millis): void {
    this.release(earlier);
    this.#use(next.dial);
    this.#reached(next, now);
  }

  /** Messages of a connection have begun to wait. `isPlanned`: the far tunnel is asked to release it. */
  interrupted(session: DialedSession, why: string, isPlanned: boolean, now: Millis): void {
    if (isPlanned) this.history.pushOver({ at: now, what: "paused", why });
    else this.paused(session, this.#linkWords, why, now);
  }

  /** They pass again. `movedFor`: why the connection has moved; null if it has kept its peer. */
  recovered(session: DialedSession, failoverCause: string | null, faultSince: Millis, now: Millis): void {
    if (failoverCause === null) return this.resumed(session, this.#linkWords, now, faultSince);
    const seconds = ((now - faultSince) / 1_000).toFixed(1);
    const text = `${this.#linkWords.connection} continues at "${session.serverName}" after ${seconds} s`;
    session.log.info(`${session.name} - ${text}: ${failoverCause}`, { ...session.fields, peer: this.name });
    this.history.pushOver({ at: now, what: "moved", why: failoverCause });
  }

  get #linkWords(): LinkWords {
    return { connection: `Connection to ${this.words}`, peer: this.name };
  }

  /** The socket of this dial no longer counts as a use of its URL. */
  release(dial: SocketDial): void {
    this.#uses.get(urlKey(dial.url))?.delete(dial);
  }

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

  /** The destination may have stopped. */
  probeSoon(): void {
    if (this.state === "connected") this.nextAt = 0;
  }

  /** Ends a probe that is under way. */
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
    this.connected(this.tunnel.host.world.log, this.words, now);
    this.enter("connected");
    this.tunnel.updateListener(this);
  }

  #unreached({ reason, why }: DialFailure, now: Millis): void {
    this.reason = reason;
    const isOnHop = this.side === "cluster" && this.tunnel.serverProbe !== null;
    const isAbsent = isOnHop && reason === "Dial Failed";
    this.lastError = isOnHop
      ? "the nats-server of this host is down, or does not run with the file of --write"
      : `no URL in ${this.key} works: ${why}`;
    if (isOnHop && !isAbsent) this.lastError += `: ${why}`;
    const fields = { kind: "gateway", peer: this.name } as const;
    // The nats-server starts after its tunnel, so its absence is no error at first.
    if (isAbsent && (this.outage.attempts + 1) % PROBES_PER_LOG_LINE !== 0) this.outage.failed(reason, now);
    else if (this.failed(this.tunnel.host.world.log, `Error connecting to ${this.words}`, fields, now))
      this.history.pushOver({ at: now, what: "dial failed", why: this.lastError });
    // Retry more slowly: a wrong gateway name usually lasts until a configuration changes.
    const slower = reason === "Wrong Gateway" ? pauseFactor(this.outage.attempts) : 1;
    this.enter("waiting", now + (isOnHop || this.isOutageRecent ? PROBE_MILLIS : REDIAL_MILLIS) * slower);
    this.tunnel.updateListener(this);
  }

  /** A connection has ended before the peer accepted its login. */
  refused({ lastError, dial }: DialedSession, reason: CloseReason, now: Millis): void {
    const hint = reason === "Authentication Failure" ? ` (see gateway.authorization and ${this.key})` : "";
    const why = `${urlKey(dial.url)} refuses the connection: ${lastError}${hint}`;
    const fields = { kind: "gateway", peer: this.name, reason } as const;
    if (this.refusal?.reason !== reason)
      this.tunnel.host.world.log.error(`Error connecting to ${this.words}: ${why}`, fields);
    this.refusal = { reason, why, since: this.refusal?.since ?? now, lastAt: now };
    this.avoid(dial.url, now);
  }
}
