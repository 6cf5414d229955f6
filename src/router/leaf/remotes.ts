// Tracks the configured hubs, and decides when to dial each of them. One attempt tries one URL. Source:
// leafnode.md §10.

import { pauseFactor } from "../../connection/dialing/outage.ts";
import type { RemotesEnvironment } from "../../connection/dialing/remotes.ts";
import {
  type ReachedServer,
  type RemoteAddresses,
  ResumableRemotes,
} from "../../connection/dialing/resumable-remotes.ts";
import type { LeafUrl } from "../../connection/dialing/targets.ts";
import { tlsNameOf } from "../../connection/dialing/tls-name.ts";
import type { CloseReason, DialFailure } from "../../connection/session/close.ts";
import type { Session } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import { Fence, type FenceOrder } from "./fence.ts";
import { type HubSession, type LeafDialRequest, LeafRemote } from "./hub-session.ts";
import { leafUrlKey, withCredentials } from "./leaf-url.ts";
import { LoginQueue } from "./login-queue.ts";
import type { LeafRemoteOptions } from "./options.ts";

/** Minimum pause, so that no configuration causes a busy loop. */
const PAUSE_MILLIS_MIN: Millis = 10;

/** After a hub is lost, another server of its cluster is dialed after a random pause of up to this length.
 *  The pause keeps many leaf nodes from dialing that server at once. */
const OTHER_HUB_MILLIS: Millis = 50;

export class LeafRemotes extends ResumableRemotes<HubSession, LeafRemote> {
  /** The remotes in the order of the configuration. */
  all: readonly LeafRemote[];
  /** The remotes that connect an account: all except the one with `inspect`. */
  ofAccounts: readonly LeafRemote[];
  protected readonly noun = "leafnode remote";
  /** Limits the concurrent logins at nearby hubs. It is null for distant hubs: each login there takes long,
   *  so all remotes dial at once. */
  readonly logins: LoginQueue | null;

  constructor(
    private readonly environment: RemotesEnvironment & { dialLeaf(request: LeafDialRequest): void },
    options: readonly LeafRemoteOptions[],
    areHubsNear = false,
    /** Calls `then` when it is known whether the remote's account exists, which may need a lookup. */
    private readonly resolveAccount = (_: LeafRemote, then: (exists: boolean) => void) => then(true),
  ) {
    super(environment);
    this.logins = areHubsNear ? new LoginQueue((request) => environment.dialLeaf(request)) : null;
    this.all = options.map((each) => new LeafRemote(each, this.random));
    this.ofAccounts = this.all.filter(connectsAccount);
  }

  /** Applies the new list of remotes, and keeps each current remote for which `isSame` finds a match. Returns
   *  the removed remotes. */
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

  /** Call it when the hub announces its cluster's URLs, in leafnode_urls or, over WebSocket, in
   *  ws_connect_urls. */
  discovered(session: Session, urls: readonly string[]): void {
    const remote = this.remoteOf(session);
    if (remote?.urls.announced(urls) !== true) return;
    this.log.debug(`Leaf remote "${remote.name}" announced ${remote.urls.discovered.length} other URLs`);
  }

  /** Call it when the session has completed its handshake. */
  ready(session: Session, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    remote.cluster = remote.session?.displayCluster ?? "";
    this.connected(remote, now, leafUrlKey(remote.urls.current!));
  }

  /** Records that the connection is open as a standby, and forwards nothing. `why` is the reason to log; it
   *  is "" in the normal case, in which the election has made this server the standby. */
  standsBy(session: Session, why: string, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote === undefined) return;
    remote.cluster = remote.session?.displayCluster ?? "";
    remote.outage.end(now);
    remote.reason = "Standby";
    remote.lastError = why;
    remote.history.pushOver({ at: now, what: "standby", why });
    const { name: peer, options } = remote;
    const fields = { kind: "leaf", peer, account: options.account, reason: remote.reason } as const;
    const text = `Connected to hub "${peer}" as a standby for account "${options.account}"`;
    this.log.info(why === "" ? text : `${text}: ${why}`, fields);
  }

  /** Makes the cluster close another server's connection in the remote's account. We know which hub a URL
   *  leads to only once we are connected. So the URL of an existing connection to the wanted hub is tried
   *  first, and then all other URLs at once. */
  fence(remote: LeafRemote, order: FenceOrder, done: (hasLoggedIn: boolean) => void): void {
    const attempt = (urls: readonly LeafUrl[], then: typeof done): void => {
      const fence = new Fence(order, urls.length, then);
      for (const url of urls) this.#dial({ ...requestFor(remote, url), fence });
    };
    const there = this.all.find(({ session }) => session?.peer.serverId === order.seat.hub)?.session;
    const key = order.seat.hub === "" || there == null ? "" : leafUrlKey(there.url);
    const known = remote.urls.order.filter((url) => leafUrlKey(url) === key);
    const others = remote.urls.order.filter((url) => !known.includes(url));
    if (known.length === 0 || others.length === 0) attempt(remote.urls.order, done);
    else attempt(known, (hasLoggedIn) => (hasLoggedIn ? done(true) : attempt(others, done)));
  }

  /** Tests the login: opens a second connection to this session's URL, logs in, and disconnects at once. It
   *  uses a fence with a name that no server has, so the hub closes no other connection. Resolves to null if
   *  the hub accepts the login. */
  tryLogin({ entry, seat, url }: HubSession): Promise<DialFailure | null> {
    const order = { seat: { ...seat, name: `${seat.name}-login-check`, hub: "" }, isNeeded: () => true };
    return new Promise((resolve) => {
      const fence = new Fence(order, 1, (hasLoggedIn, failure) => resolve(hasLoggedIn ? null : failure!));
      this.#dial({ ...requestFor(entry, url), fence });
    });
  }

  override stop(): void {
    super.stop();
    this.logins?.clear();
  }

  #dial(request: LeafDialRequest): void {
    // The `inspect` connection, which reads the cluster's imports, skips the login queue, because the other
    // connections wait for it.
    if (this.logins === null || request.remote.options.inspect === true) this.environment.dialLeaf(request);
    else this.logins.add(request);
  }

  protected dialNext(remote: LeafRemote, now: Millis): void {
    const { urls, session, outage } = remote;
    // Only the same server can resume a link, so its URL is tried first.
    if (session !== null && outage.attempts === 0) urls.repeat();
    else urls.advance();
    this.attempt(remote, now);
  }

  protected dial(remote: LeafRemote): void {
    this.resolveAccount(remote, (exists) => {
      // A reload may have removed the remote meanwhile, and given its TLS settings' index to another one.
      if (!this.isStarted || !this.all.includes(remote)) return;
      if (exists) return this.#dial(requestFor(remote, remote.urls.current!));
      const why = `this server has no valid JWT of account ${remote.options.account}`;
      this.dialFailed(remote, { reason: "Missing Account", kind: "other", why }, this.log.clock.now());
    });
  }

  protected tryNext(remote: LeafRemote, now: Millis): void {
    this.#failed(remote, now);
    const pause = pauseOf(remote);
    this.wait(remote, now + pause, pause + 1);
  }

  #failed(remote: LeafRemote, now: Millis): void {
    const peer = leafUrlKey(remote.urls.current!);
    const text = `Error trying to connect as leafnode to remote server "${peer}"`;
    const isLogged = remote.failed(
      this.log,
      text,
      { kind: "leaf", peer, account: remote.options.account },
      now,
    );
    if (isLogged)
      remote.history.pushOver({ at: now, what: "dial failed", why: `${peer}: ${remote.lastError}` });
  }

  /** A connection that ends within its handshake counts as a failed attempt. */
  protected override closed(remote: LeafRemote, session: HubSession, reason: CloseReason, now: Millis): void {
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

  protected lost(remote: LeafRemote, session: HubSession, now: Millis): void {
    // Redial at once: we closed the connection ourselves, to reconnect as a standby.
    if (remote.reason === "Standby" && session.ready) return remote.enter("waiting", now);
    const extra = extraDelayOf(remote, session, now);
    if (extra === 0 && hasOtherHub(remote, session, now)) return this.wait(remote, now, OTHER_HUB_MILLIS);
    const pause = pauseOf(remote);
    this.wait(remote, now + pause + extra, Math.floor(pause / 10) + 1);
  }

  protected addressesOf({ urls }: LeafRemote): RemoteAddresses {
    const all = urls.order.map(leafUrlKey);
    return { all, dialed: leafUrlKey(urls.current!), mayBeBalanced: all.length === 1 };
  }

  protected serverOf({ peer }: HubSession): ReachedServer {
    return { id: peer.serverId, name: peer.serverName };
  }

  protected wordsFor({ peer }: HubSession) {
    return { connection: `Leafnode connection to "${peer.serverName}"`, peer: peer.serverName };
  }
}

function connectsAccount({ options }: LeafRemote): boolean {
  return options.inspect !== true;
}

function requestFor(remote: LeafRemote, url: LeafUrl): LeafDialRequest {
  const { options } = remote;
  return { remote, url: withCredentials(url, options), tlsName: tlsNameOf(url.host, options.urls) };
}

function hasJoined({ ready, isStandby }: HubSession): boolean {
  return ready || isStandby;
}

/** Returns the pause before the next dial: the reconnect interval, which grows after many failed rounds. A
 *  round tries each URL once. After a resumable link has lost its connection, the dials of the first round
 *  have only the minimum pause. */
function pauseOf({ session, outage, urls, options }: LeafRemote): Millis {
  const rounds = outage.attempts / urls.order.length;
  if (session !== null && rounds < 1) return PAUSE_MILLIS_MIN;
  return Math.max(PAUSE_MILLIS_MIN, options.reconnectMillis) * pauseFactor(rounds);
}

/** The extra pause after a connection was closed for these reasons. Source: leafnode.md §5.2. */
const DELAYS: Partial<Record<CloseReason, Millis>> = {
  "Cluster Names Identical": 30_000,
  "Loop Detected": 30_000,
  "Minimum Version Required": 5_000,
};

/** Returns the extra pause before the next dial, for errors that a retry does not fix, such as a loop. A
 *  failover, or a start of all servers of a region, can look like a loop for a moment. So there is no extra
 *  pause when a loop is first detected. A real loop closes the next connection too, and the pause applies
 *  then. */
function extraDelayOf(remote: LeafRemote, { closing, startedAt }: HubSession, now: Millis): Millis {
  const delayMillis = closing === null ? 0 : (DELAYS[closing] ?? 0);
  const mayPass = remote.loopsInRow === 1 || now - startedAt > delayMillis;
  return mayPass ? 0 : delayMillis;
}

/** Whether to dial another server of the cluster without the usual pause. It is false if the lost connection
 *  was short-lived, because the next connection would probably close for the same reason. */
function hasOtherHub({ urls, options }: LeafRemote, session: HubSession, now: Millis): boolean {
  const hasLasted = hasJoined(session) && now - session.startedAt > options.reconnectMillis;
  return urls.order.length > 1 && hasLasted;
}
