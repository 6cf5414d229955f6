// Tracks the known gateways, configured or discovered, and decides when to dial each of them. One attempt is
// a *round*, which tries all of a gateway's URLs in random order. Source: gateway.md §5.
//
// A configured entry `west` begins as one remote. When the server `west/1` answers at one of its URLs, that
// URL moves to a new remote `west/1`. The remote `west` keeps dialing the other URLs until it has none left.

import type { RemotesEnvironment } from "../../connection/dialing/remotes.ts";
import {
  type ReachedServer,
  type RemoteAddresses,
  type RemoteEvent,
  ResumableRemote,
  ResumableRemotes,
} from "../../connection/dialing/resumable-remotes.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import type { DialRequest } from "../../connection/gateway/dial-request.ts";
import { entryOf, type GatewayOptions, isRemoved, urlKey } from "../../connection/gateway/options.ts";
import { RefusedServer } from "../../connection/gateway/refused-server.ts";
import { type CloseReason, type DownReason, missingTlsHint } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REDIAL_MILLIS } from "../../lib/limits.ts";
import { shuffled } from "../../lib/random.ts";
import { namesServer, regionOf } from "../../lib/region-name.ts";
import type { GatewayInfo } from "../../protocol/documents.ts";
import { peerText } from "../../protocol/route-peers.ts";
import type { GatewayOutbound } from "./outbound.ts";
import type { RegionLimits } from "./region-limits.ts";
import { RegionUrls, type UrlSource } from "./region-urls.ts";
import { distinguishesRegions, trustsLogin, withLogin } from "./trust.ts";

/** The short pause after losing a stable connection. It applies if the region was discovered (source:
 *  gateway.md §5.4), or if the peer could not resume our link. */
const REDIAL_SOON_MILLIS: Millis = 20;

/** The pause between two rounds while a resumable link waits for its next connection. */
const RESUME_MILLIS: Millis = 150;

export class GatewayRemote extends ResumableRemote<GatewayOutbound> {
  /** True if configured, false if discovered. */
  explicit = false;
  readonly urls = new RegionUrls();
  /** The `host:port` of each running server, as the dialed server last listed them. It is null behind a
   *  tunnel, which may list the tunnels' addresses instead. */
  listed: readonly string[] | null = [];
  readonly refusedServer = new RefusedServer();
  /** The URLs that remain in this round. The last one is being tried. */
  round: ServerUrl[] = [];
  /** When an inbound connection from the region last made us dial it early; see dialEarly(). */
  dialedEarlyAt: Millis = Number.NEGATIVE_INFINITY;
  /** The latest failure in this outage at a configured URL that accepts connections. */
  #configuredFailure: { readonly key: string; readonly reason: DownReason; readonly why: string } | null =
    null;

  constructor(readonly name: string) {
    super();
  }

  /** Begins a round of dials, which tries these URLs from the last to the first. */
  beginRound(urls: ServerUrl[]): void {
    if (this.outage.attempts === 0) this.#configuredFailure = null;
    this.round = urls;
  }

  /** Called when `reason` and `lastError` describe a failure at `url`. If that URL was learned, the failure
   *  at a configured URL is reported instead. A learned IP address is verified against the first configured
   *  host name, so it may always fail with a TLS error, which would hide a cause such as a wrong password. */
  preferConfiguredFailure(url: ServerUrl): void {
    const { reason, lastError: why } = this;
    const kept = this.#configuredFailure;
    const [key, configured] = [urlKey(url), this.urls.configured.map(urlKey)];
    if (configured.includes(key)) {
      if (reason !== "Dial Failed") this.#configuredFailure = { key, reason, why };
      else if (kept?.key === key) this.#configuredFailure = null;
    } else if (kept !== null && configured.includes(kept.key)) {
      this.reason = kept.reason;
      this.lastError = kept.why;
    }
  }

  /** Whether a dial or a connection uses this URL now. */
  uses(url: ServerUrl): boolean {
    const current = this.round.at(-1);
    return this.state !== "waiting" && current !== undefined && urlKey(current) === urlKey(url);
  }
}

export class GatewayRemotes extends ResumableRemotes<GatewayOutbound, GatewayRemote> {
  /** The remotes by gateway name. */
  readonly all = new Map<string, GatewayRemote>();
  protected readonly noun = "gateway";
  readonly #owners = new UrlOwners();

  constructor(
    private readonly environment: RemotesEnvironment & { dial(request: DialRequest): void },
    private options: GatewayOptions,
    /** Whether the region has a connection to this cluster. */
    private readonly hasInbound: (name: string) => boolean,
    private readonly limits: RegionLimits,
  ) {
    super(environment);
    this.reconfigure(options);
  }

  /** Applies new options, and forgets the remotes that they no longer allow. */
  reconfigure(options: GatewayOptions): void {
    const before = this.options;
    this.options = options;
    for (const [name, remote] of this.all) {
      const isDiscovered = entryOf(before, name) === undefined;
      if (isDiscovered ? !this.#keeps(remote) : isRemoved(before, options, name)) this.all.delete(name);
      else if (isDiscovered && entryOf(options, name) !== undefined) {
        remote.urls.forgetLearned();
        remote.round = remote.round.slice(-1);
      }
    }
    this.#assignUrls();
  }

  /** Whether to keep a discovered region after a reload. Its address came from gossip, so the server there
   *  may be an impostor. It is dropped if it would otherwise gain the rights of a new entry in `gateways`, or
   *  escape new rules. */
  #keeps({ name, session, state }: GatewayRemote): boolean {
    const entry = entryOf(this.options, name);
    const isHarmless = !distinguishesRegions(this.options);
    if (entry === undefined) return !this.options.rejectUnknown && (isHarmless || this.hasInbound(name));
    if (session === null || state !== "connected") return false;
    return isHarmless || entry.urls.some((url) => urlKey(url) === urlKey(session.url));
  }

  /** Gives each remote its configured URLs. A remote that has none left is forgotten, unless it has a
   *  connection, in which case it counts as discovered. */
  #assignUrls(): void {
    const groups = this.#owners.group(this.options);
    for (const name of groups.keys()) if (!this.all.has(name)) this.all.set(name, new GatewayRemote(name));
    for (const [name, remote] of this.all) {
      const isIdle = remote.explicit && remote.session === null && !groups.has(name);
      if (isIdle && !this.hasInbound(name)) this.all.delete(name);
      remote.explicit = groups.has(name);
      remote.urls.configured = groups.get(name) ?? [];
    }
  }

  /** Whether the remote's name might not be the name of a real gateway. Until a server answers, we cannot
   *  tell if the entry `west` is a cluster, or stands for `west/1` and `west/2`. Such a name must not be
   *  gossiped: a nats-server that learns a wrong name dials it for ever. */
  mayStandForServers(remote: GatewayRemote): boolean {
    const { name, explicit, session } = remote;
    return explicit ? !namesServer(name) && session?.ready !== true : this.#isUnnamed(remote);
  }

  /** Whether the remote is only a placeholder, such as `west` beside `west/1`. It holds the URLs at which no
   *  server of that region has answered yet. */
  #isUnnamed({ name, session }: GatewayRemote): boolean {
    if (namesServer(name) || session?.ready === true) return false;
    const names = [this.options.identity.gateway, ...this.all.keys()];
    return names.some((other) => other !== name && regionOf(other) === name);
  }

  /** A dialed server has sent its first INFO. If it has a different name within the dialed region, such as
   *  `west/1` for `west`, the URL moves to the remote of that name. The session moves too, or closes if it is
   *  not needed. */
  answered(session: GatewayOutbound, { gateway, serverId }: GatewayInfo, now: Millis): void {
    const { url } = session;
    const { identity } = this.options;
    const from = this.remoteOf(session);
    if (from === undefined || gateway === from.name) return;
    if (entryOf(this.options, from.name)?.name !== regionOf(gateway)) return;
    if (!from.urls.configured.some((each) => urlKey(each) === urlKey(url))) return;
    if ((gateway === identity.gateway) !== (serverId === identity.serverId)) return;
    const leaving = from.urls.configured.length === 1 ? from.name : "";
    if (!this.limits.admitsName(gateway, now, leaving)) return;
    if (from.next === session) from.next = null;
    else from.session = null;
    from.enter("waiting", now);
    this.#owners.set(url, gateway);
    this.#assignUrls();
    const to = this.all.get(gateway);
    if (to?.state === "waiting" && to.session === null) {
      session.answeredAs(gateway);
      to.round = [url];
      to.outage.begin(now);
      this.opened(to, session);
    } else {
      session.retire("Duplicate Remote Gateway");
    }
    this.tick(now);
  }

  /** Adds URLs for a gateway. If the gateway is new, the next tick dials it. Gossip about a listed or
   *  connected gateway is ignored, because such a gateway announces its URLs itself. Our own region is dialed
   *  only at its configured URLs. */
  learn(name: string, texts: readonly string[], now: Millis, source: UrlSource = "gossip"): void {
    const { identity, rejectUnknown } = this.options;
    if (name === "" || regionOf(name) === regionOf(identity.gateway)) return;
    const isListed = entryOf(this.options, name) !== undefined;
    if (isListed ? source === "gossip" : rejectUnknown) return;
    const known = this.all.get(name);
    if (known === undefined && isListed && this.#claimsUrl(name, texts)) return;
    if (!trustsLogin(this.options, name)) {
      const why = "it has no login of its own; list its URL in gateway.gateways, or give that entry a login";
      if (known === undefined && !this.all.has(regionOf(name))) this.limits.refuse("login", name, why, now);
    } else if (known === undefined) this.#discover(name, texts, now, source);
    else if (source === "region" || known.session?.ready !== true || known.session.disconnectedAt !== NEVER)
      known.urls.add(source, texts, this.limits.urlsMaxOf(name));
  }

  /** Like learn(), for gossip that may come from another region. Such gossip is ignored if regions have their
   *  own rules or logins. A region could use it to announce an invented region at its own address, and so
   *  bypass its rules and receive the login that is meant for other regions. */
  learnFromRegion(name: string, texts: readonly string[], now: Millis): void {
    const { options } = this;
    if (!distinguishesRegions(options)) return this.learn(name, texts, now);
    const isOwn = regionOf(name) === regionOf(options.identity.gateway);
    if (isOwn || options.rejectUnknown || this.all.has(name) || entryOf(options, name) !== undefined) return;
    const why =
      "it is known only from gossip, but per-region rules or logins are set; list it in gateway.gateways";
    this.limits.refuse("gossip", name, why, now);
  }

  /** Replaces a gateway's learned URLs with the complete list that its own server has sent. */
  announced({ gateway, url, peer }: GatewayOutbound, texts: readonly string[]): void {
    const remote = this.all.get(gateway);
    if (remote === undefined || texts.length === 0) return;
    const max = this.limits.urlsMaxOf(gateway);
    remote.urls.replace(texts, url, max);
    remote.listed = peer.isTunnel ? null : texts.slice(0, max).map(peerText);
  }

  /** A new server of a listed region has logged in. Returns true if it announces one of the region's
   *  configured URLs, which is then assigned to that server. */
  #claimsUrl(name: string, texts: readonly string[]): boolean {
    const region = this.all.get(regionOf(name));
    const url = region?.urls.configured.find((each) => texts.includes(urlKey(each)));
    if (region === undefined || url === undefined) return false;
    if (region.uses(url)) return true;
    region.round = region.round.filter((each) => urlKey(each) !== urlKey(url));
    this.#owners.set(url, name);
    this.#assignUrls();
    return true;
  }

  #discover(name: string, texts: readonly string[], now: Millis, source: UrlSource): void {
    if (!this.limits.admitsName(name, now)) return;
    const remote = new GatewayRemote(name);
    remote.urls.add(source, texts, this.limits.urlsMaxOf(name));
    if (remote.urls.all.length === 0) return;
    remote.nextAt = now;
    this.all.set(name, remote);
    this.log.info(`Discovered gateway "${name}"`);
  }

  /** Dials a region at once because it has just connected to us, and so is probably reachable. This happens
   *  at most once a second: two regions that close each other's connections would otherwise redial without
   *  any pause. */
  dialEarly(name: string, now: Millis): void {
    for (const remote of [this.all.get(name), this.all.get(regionOf(name))]) {
      if (remote?.state === "waiting" && now - remote.dialedEarlyAt >= REDIAL_MILLIS)
        remote.nextAt = remote.dialedEarlyAt = now;
    }
    this.tick(now);
  }

  /** Called when the region has accepted the session's connection. */
  ready(session: GatewayOutbound, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote !== undefined) this.connected(remote, now);
  }

  protected dialNext(remote: GatewayRemote, now: Millis): void {
    // Only the same server can resume a link, so its URL is tried first.
    const first = remote.session && urlKey(remote.session.url);
    const rank = (url: ServerUrl): number => Number(urlKey(url) === first);
    remote.beginRound(shuffled(this.random, remote.urls.all).sort((a, b) => rank(a) - rank(b)));
    this.#continueRound(remote, now);
  }

  protected dial(remote: GatewayRemote): void {
    this.environment.dial(this.requestFor(remote, remote.round.at(-1)!));
  }

  requestFor({ name, urls, outage }: GatewayRemote, url: ServerUrl): DialRequest {
    const listed = entryOf(this.options, name)?.urls ?? [];
    const tlsName = urls.tlsNameOf(url, listed);
    return { remote: name, outage, url: withLogin(this.options, name, url), tlsName };
  }

  protected tryNext(remote: GatewayRemote, now: Millis): void {
    const failed = remote.round.pop();
    if (failed !== undefined && this.#isLastRound(remote)) remote.urls.forgetGossip(failed);
    this.#continueRound(remote, now, failed);
  }

  /** Whether this round is the last one that `connect_retries` allows. If it fails, discovered URLs and
   *  regions may be forgotten. */
  #isLastRound({ outage, session }: GatewayRemote): boolean {
    return outage.attempts >= this.options.connectRetries && session === null;
  }

  #continueRound(remote: GatewayRemote, now: Millis, failed?: ServerUrl): void {
    // The pause depends on the latest failure, even if another one is reported.
    const { reason, outage } = remote;
    const isRefused = reason !== "Dial Failed" || remote.lastError.startsWith("-ERR");
    if (failed !== undefined) remote.preferConfiguredFailure(failed);
    if (remote.round.length > 0) return this.attempt(remote, now);
    const { name, explicit, session, lastError } = remote;
    if (!explicit && this.#isLastRound(remote) && !this.hasInbound(name)) {
      this.log.info(`Removed implicit gateway "${name}" after failed attempts: ${lastError}`);
      this.all.delete(name);
      return;
    }
    const text = this.#isUnnamed(remote)
      ? "Error connecting to a server of region"
      : "Error connecting to gateway";
    remote.failed(this.log, `${text} "${name}"`, { kind: "gateway", peer: name }, now);
    note(remote, { at: now, what: "dial failed", why: lastError });
    const isDisconnected = session !== null && session.disconnectedAt !== NEVER && !isRefused;
    const pauseMillis = this.pauseAfter({ outage, reason }, this.options.connectBackoff);
    this.wait(remote, now + (isDisconnected ? RESUME_MILLIS : pauseMillis));
  }

  protected override closed(
    remote: GatewayRemote,
    session: GatewayOutbound,
    reason: CloseReason,
    now: Millis,
  ): void {
    super.closed(remote, session, reason, now);
    const { lastError } = session;
    note(remote, { at: now, what: "closed", why: lastError === "" ? reason : `${reason}: ${lastError}` });
  }

  protected lost(remote: GatewayRemote, session: GatewayOutbound, now: Millis): void {
    const { explicit, reason } = remote;
    // Redial at once: we closed the connection ourselves, to apply new rules or to drop old messages.
    if (reason === "Configuration Changed" || (reason === "Standby" && session.abort))
      return remote.enter("waiting", now);
    // If a discovered region refuses our login, that does not count as a failed attempt. Failed attempts get
    // a discovered region removed, and this region may only have changed its password.
    const hasFailed = !session.ready || (explicit && !session.confirmed);
    if (hasFailed && this.isStarted) {
      remote.lastError = session.lastError || reason;
      if (session.serverId === "" && !remote.everConnected && !this.options.identity.tlsRequired)
        remote.lastError += missingTlsHint(reason, session.lastError);
      return this.tryNext(remote, now);
    }
    const hasLasted = session.confirmed && now - session.startedAt >= REDIAL_MILLIS;
    const isSoon = hasLasted && (!explicit || reason === "Not Resumed");
    this.wait(remote, now + (isSoon ? REDIAL_SOON_MILLIS : REDIAL_MILLIS));
  }

  protected addressesOf({ name, urls, round }: GatewayRemote): RemoteAddresses {
    const [all, dialed] = [urls.all.map(urlKey), round.at(-1)];
    // A name such as `west/1` belongs to a single process.
    const mayBeBalanced = all.length === 1 && !namesServer(name);
    return { all, dialed: dialed === undefined ? "" : urlKey(dialed), mayBeBalanced };
  }

  protected serverOf({ serverId, serverName }: GatewayOutbound): ReachedServer {
    return { id: serverId, name: serverName };
  }

  protected wordsFor({ gateway }: GatewayOutbound) {
    return { connection: `Connection to gateway "${gateway}"`, peer: gateway };
  }
}

/** Adds an event to the remote's history, unless it repeats the cause of the previous failure. Otherwise a
 *  long outage would push its own start out of the history. */
function note({ history, outage }: GatewayRemote, event: RemoteEvent): void {
  const last = history.toArray().findLast(({ what }) => what === event.what);
  if (outage.attempts <= 1 || last?.why !== event.why) history.pushOver(event);
}

/** Remembers which gateway answers at each configured URL. An entry `west` does not say whether its URLs lead
 *  to one cluster `west` or to the servers `west/1` and `west/2`. A URL belongs to the entry's name until a
 *  server answers there with a name of its own. */
class UrlOwners {
  /** The gateway name for each configured URL, keyed by keyOf(). */
  #owners = new Map<string, string>();

  set(url: ServerUrl, gateway: string): void {
    this.#owners.set(keyOf(regionOf(gateway), url), gateway);
  }

  /** Returns the configured URLs by gateway name, without those of this server. Forgets removed URLs. */
  group({ remotes, identity }: GatewayOptions): Map<string, ServerUrl[]> {
    const before = this.#owners;
    this.#owners = new Map();
    const groups = new Map<string, ServerUrl[]>();
    for (const { name, urls } of remotes) {
      for (const url of urls) {
        // Skip our own URL without dialing it: behind NAT, a server may be unable to reach the address that
        // it advertises.
        if (name === regionOf(identity.gateway) && urlKey(url) === identity.url) continue;
        const owner = before.get(keyOf(name, url)) ?? name;
        this.#owners.set(keyOf(name, url), owner);
        groups.set(owner, [...(groups.get(owner) ?? []), url]);
      }
    }
    groups.delete(identity.gateway);
    return groups;
  }
}

function keyOf(entry: string, url: ServerUrl): string {
  return `${entry} ${urlKey(url)}`;
}
