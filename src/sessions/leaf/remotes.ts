// The configured hubs, and when to dial each of them. One attempt tries one URL. Source: leafnode.md §10.

import type { Millis } from "../../lib/clock.ts";
import type { Random } from "../../lib/random.ts";
import type { CloseReason } from "../common/close.ts";
import type { Session } from "../common/session.ts";
import { pauseFactor } from "../dialing/outage.ts";
import type { RemotesContext } from "../dialing/remotes.ts";
import { type ReachedServer, ResumableRemote, ResumableRemotes } from "../dialing/resumable-remotes.ts";
import { tlsNameOf } from "../dialing/tls-name.ts";
import { Fence, type FenceOrder } from "./fence.ts";
import { HubUrls } from "./hub-urls.ts";
import { leafUrlKey, withCredentials } from "./leaf-url.ts";
import { LoginQueue } from "./login-queue.ts";
import type { LeafRemoteOptions, LeafUrl } from "./options.ts";
import type { LeafSolicited } from "./solicited.ts";

/** A connection to open. */
export interface LeafDialRequest {
  readonly remote: LeafRemote;
  /** With the user and password to send, also for a URL that the hub announced. */
  readonly url: LeafUrl;
  /** The host name for verifying the certificate. */
  readonly tlsName: string;
  /** The connection is an attempt of this fence, and none of the remote. */
  readonly fence?: Fence;
}

/** Minimum pause, so that no configuration causes a busy loop. */
const PAUSE_MILLIS_MIN: Millis = 10;

/** Maximum pause before another server of the cluster is dialed, so that a fleet does not do it all at
 *  once. */
const OTHER_HUB_MILLIS: Millis = 50;

const NAMED_URLS_MAX = 3;

/** One entry of `leafnodes.remotes`. */
export class LeafRemote extends ResumableRemote<LeafSolicited, "disabled"> {
  readonly urls: HubUrls;
  /** The last connection ended because another one logged in with our names. */
  wasFenced = false;
  /** The cluster of the hub at the last connection; "" before the first one. */
  cluster = "";
  /** Number of connections that a loop has closed: in all, and since the last other reason. */
  loops = 0;
  loopsInRow = 0;
  /** When its account was added to the running server; -Infinity if the account had a remote before. */
  addedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    public options: LeafRemoteOptions,
    random: Random,
  ) {
    super();
    this.urls = new HubUrls(options, random);
    if (!options.disabled && options.urls.length > 0) return;
    this.enter("disabled");
    this.reason = "Disabled";
  }

  /** Its URLs as `host:port`, or its position in the configuration if it has none. */
  get name(): string {
    const { urls, index } = this.options;
    if (urls.length === 0) return `#${index}`;
    const named = urls.slice(0, NAMED_URLS_MAX).map(leafUrlKey).join(", ");
    return urls.length > NAMED_URLS_MAX ? `${named}, …` : named;
  }
}

export class LeafRemotes extends ResumableRemotes<LeafSolicited, LeafRemote> {
  /** In the order of the configuration. */
  all: readonly LeafRemote[];
  /** Those that connect an account: all but the one with `inspect`. */
  ofAccounts: readonly LeafRemote[];
  protected readonly noun = "leafnode remote";
  /** null: all remotes dial at once, because each login at a distant hub takes long. */
  readonly logins: LoginQueue | null;

  constructor(
    private readonly world: RemotesContext & { dialLeaf(request: LeafDialRequest): void },
    options: readonly LeafRemoteOptions[],
    areHubsNear = false,
  ) {
    super(world);
    this.logins = areHubsNear ? new LoginQueue((request) => world.dialLeaf(request)) : null;
    this.all = options.map((each) => new LeafRemote(each, this.random));
    this.ofAccounts = this.all.filter(connectsAccount);
  }

  /** Applies new remotes; `isSame` decides which of the current ones stay. Returns the removed ones. */
  reconfigure(
    options: readonly LeafRemoteOptions[],
    isSame: (one: LeafRemoteOptions, other: LeafRemoteOptions) => boolean,
    now: Millis,
  ): LeafRemote[] {
    const byAccount = Map.groupBy(this.all, ({ options }) => options.account);
    this.all = options.map((each) => {
      const left = byAccount.get(each.account);
      const at = left?.findIndex((remote) => isSame(remote.options, each)) ?? -1;
      const remote = at < 0 ? new LeafRemote(each, this.random) : left!.splice(at, 1)[0]!;
      if (left === undefined) remote.addedAt = now;
      remote.options = each;
      return remote;
    });
    this.ofAccounts = this.all.filter(connectsAccount);
    return [...byAccount.values()].flat();
  }

  /** The hub announced the URLs of its cluster: in leafnode_urls or, over WebSocket, in ws_connect_urls. */
  discovered(session: Session, urls: readonly string[]): void {
    const remote = this.remoteOf(session);
    if (remote?.urls.announced(urls) !== true) return;
    this.log.debug(`Leaf remote "${remote.name}" announced ${remote.urls.discovered.length} other URLs`);
  }

  /** The handshake is done. */
  ready(session: Session, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    remote.cluster = remote.session?.cluster ?? "";
    this.connected(remote, now, leafUrlKey(remote.urls.current!));
  }

  /** The connection is open, and forwards nothing. `why`: "" if the election of our region decides it. */
  standsBy(session: Session, why: string, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    remote.cluster = remote.session?.cluster ?? "";
    remote.outage.end(now);
    remote.reason = "Standby";
    remote.lastError = why;
    remote.history.pushOver({ at: now, what: "standby", why });
    const { name: peer, options } = remote;
    const fields = { kind: "leaf", peer, account: options.account, reason: remote.reason } as const;
    const text = `Connected to hub "${peer}" as a standby for account "${options.account}"`;
    this.log.info(why === "" ? text : `${text}: ${why}`, fields);
  }

  /** Makes the cluster close the connection of another server, in the account of the remote. Only a
   *  connection tells which hub a URL leads to. So the URL of one to the right hub is tried first, and then
   *  all others at once. */
  fence(remote: LeafRemote, order: FenceOrder, done: (hasLoggedIn: boolean) => void): void {
    const attempt = (urls: readonly LeafUrl[], then: typeof done): void => {
      const fence = new Fence(order, urls.length, then);
      for (const url of urls) this.#dial({ ...requestFor(remote, url), fence });
    };
    const there = this.all.find(({ session }) => session?.remoteServerId === order.seat.hub)?.session;
    const key = order.seat.hub === "" || there == null ? "" : leafUrlKey(there.url);
    const known = remote.urls.order.filter((url) => leafUrlKey(url) === key);
    const others = remote.urls.order.filter((url) => !known.includes(url));
    if (known.length === 0 || others.length === 0) attempt(remote.urls.order, done);
    else attempt(known, (hasLoggedIn) => (hasLoggedIn ? done(true) : attempt(others, done)));
  }

  override stop(): void {
    super.stop();
    this.logins?.clear();
  }

  #dial(request: LeafDialRequest): void {
    // The other connections wait for the one that inspects.
    if (this.logins === null || request.remote.options.inspect === true) this.world.dialLeaf(request);
    else this.logins.add(request);
  }

  protected dialNext(remote: LeafRemote, now: Millis): void {
    const { urls, session, outage } = remote;
    // Only the same server can continue a resumable link, so it is tried first.
    if (session !== null && outage.attempts === 0) urls.repeat();
    else urls.advance();
    this.attempt(remote, now);
  }

  protected dial(remote: LeafRemote): void {
    this.#dial(requestFor(remote, remote.urls.current!));
  }

  protected tryNext(remote: LeafRemote, now: Millis): void {
    this.#failed(remote, now);
    const pause = pauseOf(remote);
    this.wait(remote, now + pause, pause + 1);
  }

  #failed(remote: LeafRemote, now: Millis): void {
    const peer = leafUrlKey(remote.urls.current!);
    const text = `Error trying to connect as leafnode to remote server "${peer}"`;
    const isLogged = this.failed(remote, text, { kind: "leaf", peer, account: remote.options.account }, now);
    if (isLogged)
      remote.history.pushOver({ at: now, what: "dial failed", why: `${peer}: ${remote.lastError}` });
  }

  /** A connection that ends within its handshake counts as a failed attempt. */
  protected override closed(
    remote: LeafRemote,
    session: LeafSolicited,
    reason: CloseReason,
    now: Millis,
  ): void {
    super.closed(remote, session, reason, now);
    const { lastError, startedAt } = session;
    remote.wasFenced = /duplicate remote leafnode/i.test(lastError);
    const why = lastError === "" ? reason : `${reason}: ${lastError}`;
    const isLoop = /loop detected/i.test(why);
    if (isLoop) remote.loops++;
    remote.loopsInRow = isLoop ? remote.loopsInRow + 1 : 0;
    if (!hasJoined(session)) {
      remote.lastError = lastError || reason;
      return this.#failed(remote, now);
    }
    const seconds = Math.max(0, Math.round((now - startedAt) / 1_000));
    remote.history.pushOver({ at: now, what: "closed", why: `${why} (after ${seconds} s)` });
  }

  protected lost(remote: LeafRemote, session: LeafSolicited, now: Millis): void {
    // We closed it ourselves, to go on as a standby.
    if (remote.reason === "Standby" && session.ready) return remote.enter("waiting", now);
    const extra = extraDelayOf(remote, session, now);
    if (extra === 0 && hasOtherHub(remote, session, now)) return this.wait(remote, now, OTHER_HUB_MILLIS);
    const pause = pauseOf(remote);
    this.wait(remote, now + pause + extra, Math.floor(pause / 10) + 1);
  }

  protected serverOf({ remoteServerId, remoteName }: LeafSolicited): ReachedServer {
    return { id: remoteServerId, name: remoteName };
  }

  protected wordsFor({ remoteName }: LeafSolicited) {
    return { connection: `Leafnode connection to "${remoteName}"`, peer: remoteName };
  }
}

function connectsAccount({ options }: LeafRemote): boolean {
  return options.inspect !== true;
}

function requestFor(remote: LeafRemote, url: LeafUrl): LeafDialRequest {
  const { options } = remote;
  return { remote, url: withCredentials(url, options), tlsName: tlsNameOf(url.host, options.urls) };
}

function hasJoined({ ready, isStandby }: LeafSolicited): boolean {
  return ready || isStandby;
}

/** The reconnect interval, longer after many failed rounds. The first round after a cut does not wait. */
function pauseOf({ session, outage, urls, options }: LeafRemote): Millis {
  const rounds = outage.attempts / urls.order.length;
  if (session !== null && rounds < 1) return PAUSE_MILLIS_MIN;
  return Math.max(PAUSE_MILLIS_MIN, options.reconnectMillis) * pauseFactor(rounds);
}

/** The added pause when the two ends must not be connected, as with a loop. Some changes look like a loop for
 *  a moment: a failover, or a start of all servers of a region. They get no added pause; a real loop closes
 *  the next connection too. */
function extraDelayOf(remote: LeafRemote, { delayMillis, startedAt }: LeafSolicited, now: Millis): Millis {
  const mayPass = remote.loopsInRow === 1 || now - startedAt > delayMillis;
  return mayPass ? 0 : delayMillis;
}

/** Whether another server of the cluster can replace the lost one at once. After a short connection, it would
 *  probably close for the same reason. */
function hasOtherHub({ urls, options }: LeafRemote, session: LeafSolicited, now: Millis): boolean {
  const hasLasted = hasJoined(session) && now - session.startedAt > options.reconnectMillis;
  return urls.order.length > 1 && hasLasted;
}
