// Decides when to connect to each configured hub, and with which URL. Sources: leafnode.md §10, §17.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { HISTORY_MAX, REMOTE_URL_MAX } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import { below, type Random, shuffled } from "../../lib/random.ts";
import { Ring } from "../../lib/ring.ts";
import { type CloseReason, type DownReason, reasonOfDial, reasonOfError } from "../common/close.ts";
import { Outage, pauseFactor } from "../common/outage.ts";
import { ActiveRecord } from "../common/standbys.ts";
import { DETOURS_MAX } from "../common/stream.ts";
import { tlsNameOf } from "../common/tls-name.ts";
import type { StandbyOf } from "./host.ts";
import { leafUrlKey, parseLeafUrl, schemeOf, withCredentials } from "./leaf-url.ts";
import type { Mark } from "./marks.ts";
import type { LeafRemoteOptions, LeafUrl } from "./options.ts";

/** disabled: for good. waiting: until nextAt. dialing: one URL. connected: a session exists, ready or not. */
export type LeafRemoteState = "disabled" | "waiting" | "dialing" | "connected";

/** The part of an outbound session that is read here. */
export interface SolicitedLink {
  /** Its handshake is done. */
  readonly ready: boolean;
  /** It waits until another appliance disconnects. */
  readonly isStandby: boolean;
  /** As a standby: the active appliance knows of it. */
  readonly isAnswered: boolean;
  /** Another server has been active beside the same cluster. */
  readonly hasMet: boolean;
  /** The names of servers that wait until this connection ends. */
  readonly standbys: readonly string[];
  readonly cluster: string;
  readonly startedAt: Millis;
  readonly lastActivity: Millis;
}

/** A connection to open. */
export interface LeafDialRequest<S extends SolicitedLink = SolicitedLink> {
  readonly remote: LeafRemote<S>;
  /** With the user and password to send, also for a URL that the hub announced. */
  readonly url: LeafUrl;
  /** The host name for verifying the certificate. */
  readonly tlsName: string;
  /** Only to replace the connection of this other appliance, which is silent. */
  readonly replaces?: Mark;
}

/** An active appliance that waits for its standby, see hand-over.ts. */
export interface Awaited {
  readonly mark: Mark;
  /** At how many servers of the cluster to look for it before any other one will do. */
  hubsLeft: number;
}

/** An event in a remote's history, for people to read. */
export interface LeafRemoteEvent {
  readonly at: Millis;
  readonly what: "connected" | "standby" | "closed" | "dial failed" | "paused" | "resumed";
  readonly why: string;
}

/** Minimum pause in milliseconds, so that no configuration causes a busy loop. */
const PAUSE_MILLIS_MIN = 10;

/** Time in which connections are retried without extra delay after another appliance was active. */
const MET_MILLIS = 60_000;

/** Maximum pause before another server of the cluster is dialed, so that a fleet does not do it all at
 *  once. */
const OTHER_HUB_MILLIS = 50;

/** How long a server leaves its place to its standby, which takes over at once. If both connected at the same
 *  time, both would be active until they notice each other. */
const STANDBY_FIRST_MILLIS = 300;

const NAMED_URLS_MAX = 3;

/** One entry of `remotes`. Only LeafRemotes changes it. */
export class LeafRemote<S extends SolicitedLink = SolicitedLink> {
  state: LeafRemoteState;
  session: S | null = null;
  /** The session whose connection broke, while its stream waits for the next one. */
  earlier: S | null = null;
  /** How often a new connection continued a broken one. */
  resumptions = 0;
  /** Connections since the last cut that another process answered. */
  detours = 0;
  /** Time of the next attempt, while waiting. */
  nextAt: Millis = 0;
  /** Its attempts are dials and handshakes, each with one URL. */
  readonly outage = new Outage();
  everConnected = false;
  reconnects = 0;
  lastError = "";
  /** Why it is not connected, from the last attempt or connection. */
  reason: DownReason = "Not Connected Yet";
  /** Why and when the last connection closed; "" before the first time. */
  lastClose = "";
  lastCloseAt: Millis = 0;
  /** The cluster of the hub at the last connection; "" before the first one. */
  cluster = "";
  /** Appliances that were active and stopped responding. */
  readonly silent = new Set<string>();
  /** When the last connection ended that knew of another appliance beside the cluster. */
  metAt: Millis = Number.NEGATIVE_INFINITY;
  /** Which of several servers beside the hub is active in the account. */
  readonly active = new ActiveRecord();
  /** Why the next connection will be active. */
  whyNext = "";
  /** The next connection takes over from this appliance. */
  awaited: Awaited | null = null;
  /** It has just moved away from the server to which the active appliance is connected. */
  hasMoved = false;
  /** How many connections were closed because of a loop. */
  loops = 0;
  /** The last one was. */
  wasLoop = false;
  readonly history = new Ring<LeafRemoteEvent>(HISTORY_MAX);
  /** The URLs that the hub announced last. */
  discovered: readonly LeafUrl[] = [];
  /** All URLs in the order of attempts. The next one is first, unless that is `url`. */
  order: readonly LeafUrl[];
  /** The URL of the last attempt. */
  url: LeafUrl | null = null;

  constructor(public options: LeafRemoteOptions) {
    this.state = options.disabled || options.urls.length === 0 ? "disabled" : "waiting";
    if (this.state === "disabled") this.reason = "Disabled";
    this.order = options.urls;
  }

  /** Its URLs as `host:port`, or its position in the configuration if it has none. */
  get name(): string {
    const { urls, index } = this.options;
    if (urls.length === 0) return `#${index}`;
    const named = urls.slice(0, NAMED_URLS_MAX).map(leafUrlKey).join(", ");
    return urls.length > NAMED_URLS_MAX ? `${named}, …` : named;
  }
}

export class LeafRemotes<S extends SolicitedLink = SolicitedLink> {
  all: readonly LeafRemote<S>[];
  #started = false;

  constructor(
    options: readonly LeafRemoteOptions[],
    private readonly random: Random,
    private readonly log: Log,
    private readonly dial: (request: LeafDialRequest<S>) => void,
  ) {
    this.all = options.map((each) => new LeafRemote<S>(each));
    for (const remote of this.all) remote.order = this.#shuffled(remote, remote.options.urls);
  }

  /** Makes the next tick connect to all remotes that are not disabled. */
  start(now: Millis): void {
    this.#started = true;
    for (const remote of this.all) if (remote.state === "waiting") remote.nextAt = now;
  }

  /** Starts no more connections. Open ones stay open. */
  stop(): void {
    this.#started = false;
  }

  /** Applies new remotes; `isSame` decides which of the current ones stay. Returns the removed ones. */
  reconfigure(
    options: readonly LeafRemoteOptions[],
    isSame: (one: LeafRemoteOptions, other: LeafRemoteOptions) => boolean,
    now: Millis,
  ): LeafRemote<S>[] {
    const left = [...this.all];
    this.all = options.map((each) => {
      const at = left.findIndex((remote) => isSame(remote.options, each));
      const kept = at < 0 ? undefined : left.splice(at, 1)[0];
      if (kept !== undefined) {
        kept.options = each;
        return kept;
      }
      const added = new LeafRemote<S>(each);
      added.order = this.#shuffled(added, each.urls);
      added.nextAt = now;
      return added;
    });
    return left;
  }

  /** When tick() must be called next. */
  get deadline(): Millis {
    let earliest = NEVER;
    if (!this.#started) return earliest;
    for (const { state, nextAt } of this.all) if (state === "waiting") earliest = Math.min(earliest, nextAt);
    return earliest;
  }

  tick(now: Millis): void {
    if (!this.#started) return;
    for (const remote of this.all) {
      if (remote.state === "waiting" && remote.nextAt <= now) this.#dialNext(remote, now);
    }
  }

  /** The connection is open; its handshake begins. */
  opened(remote: LeafRemote<S>, session: S): void {
    remote.state = "connected";
    remote.session = session;
  }

  /** The handshake is done. `server`: the name of this server. */
  ready(remote: LeafRemote<S>, server: string, now: Millis): void {
    this.#activates(remote, server, now);
    remote.awaited = null;
    if (remote.everConnected) remote.reconnects++;
    remote.everConnected = true;
    remote.lastError = "";
    const took = remote.outage.end(now);
    if (took !== null) this.log.info(`Connected to leafnode remote "${remote.name}" ${took}`);
    const why = remote.url === null ? "" : leafUrlKey(remote.url);
    remote.history.pushOver({ at: now, what: "connected", why });
  }

  #activates(remote: LeafRemote<S>, name: string, now: Millis): void {
    const { whyNext: why, session } = remote;
    remote.cluster = session?.cluster ?? "";
    remote.whyNext = "";
    const { account } = remote.options;
    const text = remote.active.begins(name, `in account "${account}"`, why, now);
    if (text !== null) this.log.info(text, { kind: "leaf", peer: remote.name, account });
  }

  /** The connection waits until another appliance disconnects. Returns true if it should be to another server
   *  of the cluster: if both are connected to the same one, they would be lost together. */
  standsBy(remote: LeafRemote<S>, { active, why, isBeside }: StandbyOf, now: Millis): boolean {
    const moves = isBeside && !remote.hasMoved && remote.order.length > 1;
    remote.hasMoved = moves;
    remote.awaited = null;
    if (moves) return true;
    this.#activates(remote, active, now);
    remote.outage.end(now);
    remote.reason = "Region Already Joined";
    remote.lastError = why;
    remote.history.pushOver({ at: now, what: "standby", why });
    const { name: peer, reason, options } = remote;
    const fields = { kind: "leaf", peer, account: options.account, reason } as const;
    this.log.info(`Leafnode remote "${peer}" is a standby: ${why}`, fields);
    return false;
  }

  /** The connection broke, or an attempt to continue its stream. Only the same server has that, and is dialed
   *  first. */
  paused(remote: LeafRemote<S>, why: string, now: Millis): void {
    const { session, url, outage } = remote;
    remote.earlier = session;
    remote.session = null;
    remote.reason = reasonOfError(why) ?? "Read Error";
    if (outage.since !== null) {
      this.#failed(remote, why, now);
      return this.#wait(remote, now + this.#pauseOf(remote));
    }
    outage.closed(why, session?.lastActivity ?? now, now);
    remote.detours = 0;
    remote.history.pushOver({ at: now, what: "paused", why });
    remote.order = remote.order.toSorted((a, b) => Number(b === url) - Number(a === url));
    remote.url = null;
    this.#wait(remote, now);
  }

  /** The address of a stream was dialed, but another process answered. Returns false if that happened too
   *  often. */
  triesAgain(remote: LeafRemote<S>, now: Millis): boolean {
    if (++remote.detours > DETOURS_MAX) return false;
    remote.session = remote.url = null;
    this.#wait(remote, now);
    this.tick(now);
    return true;
  }

  /** The connection belongs to the earlier session now. */
  continues(remote: LeafRemote<S>): void {
    remote.session = remote.earlier;
    remote.earlier = null;
  }

  resumed(remote: LeafRemote<S>, now: Millis): void {
    remote.resumptions++;
    remote.lastError = "";
    remote.outage.end(now);
    remote.history.pushOver({ at: now, what: "resumed", why: "" });
  }

  /** The connection failed. The next URL follows after a random pause, so that servers that failed together
   *  do not retry together. */
  dialFailed(remote: LeafRemote<S>, why: string, now: Millis): void {
    if (remote.state !== "dialing") return;
    remote.reason = reasonOfDial(why);
    this.#failed(remote, why, now);
    const pause = this.#pauseOf(remote);
    this.#wait(remote, now + pause + below(this.random, pause + 1));
  }

  /** The connection closed. `extraDelayMillis` is added to the pause if the two ends must not be connected
   *  (leafnode.md §10). A connection without a completed handshake counts as a failed attempt. */
  lost(
    remote: LeafRemote<S>,
    reason: CloseReason,
    error: string,
    extraDelayMillis: Millis,
    now: Millis,
  ): void {
    const { session } = remote;
    if (remote.state !== "connected") return;
    remote.outage.closed(reason, session?.lastActivity ?? now, now);
    remote.session = null;
    remote.reason = remote.lastClose = reason;
    remote.lastCloseAt = now;
    if (reason === "Region Already Joined") remote.whyNext = "both were active";
    else if (reason !== "Standby Moves") remote.whyNext = error === "" ? reason : error;
    if (session?.hasMet === true) remote.metAt = now;
    if (reason === "Standby Takes Over" || reason === "Standby Moves") return this.#wait(remote, now);
    const hadJoined = session?.ready === true || session?.isStandby === true;
    const why = error === "" ? reason : `${reason}: ${error}`;
    const isLoop = /loop detected/i.test(why);
    if (isLoop) remote.loops++;
    if (hadJoined) {
      if (error !== "") remote.lastError = error;
      const seconds = Math.max(0, Math.round((now - session.startedAt) / 1_000));
      remote.history.pushOver({ at: now, what: "closed", why: `${why} (after ${seconds} s)` });
    } else this.#failed(remote, error === "" ? reason : error, now);
    // What looks like a loop may be interest of the other appliance, which is gone, or will be active alone.
    // Changes in a region can look so for a moment, too, such as a start of all its servers. A real loop
    // closes the next connection again.
    const hasLasted = now - (session?.startedAt ?? now) > extraDelayMillis;
    const isFirst = isLoop && !remote.wasLoop;
    remote.wasLoop = isLoop;
    const extra = isFirst || hasLasted || now - remote.metAt < MET_MILLIS ? 0 : extraDelayMillis;
    if (hadJoined && this.#hasOther(remote, session, reason, extra, now)) {
      const first = session.standbys.length > 0 ? STANDBY_FIRST_MILLIS : 0;
      return this.#wait(remote, now + first + below(this.random, OTHER_HUB_MILLIS));
    }
    const pause = this.#pauseOf(remote);
    // Random, so that a fleet that lost its hub does not reconnect all at once.
    this.#wait(remote, now + pause + extra + below(this.random, Math.floor(pause / 10) + 1));
  }

  /** Whether another server of the cluster can replace the lost one at once. After a short connection the
   *  reason is probably the same there. */
  #hasOther(
    { order, options }: LeafRemote<S>,
    session: S,
    reason: CloseReason,
    extraDelayMillis: Millis,
    now: Millis,
  ): boolean {
    const isOurs = reason === "Yields To Standby" || reason === "Region Already Joined";
    const hasLasted = now - session.startedAt > options.reconnectMillis;
    return order.length > 1 && hasLasted && !isOurs && extraDelayMillis === 0;
  }

  /** Applies the URLs that the hub announced as `host:port`, in leafnode_urls or, over WebSocket, in
   *  ws_connect_urls. They replace the earlier ones; unreadable ones are left out. Configured URLs stay as
   *  they are. */
  discovered(remote: LeafRemote<S>, urls: readonly string[], _now: Millis): void {
    const { options } = remote;
    if (options.ignoreDiscovered || options.urls.length === 0) return;
    const known = new Map(remote.discovered.map((url) => [leafUrlKey(url), url]));
    const configured = new Set(options.urls.map(leafUrlKey));
    const found = new Map<string, LeafUrl>();
    const scheme = schemeOf(options);
    for (const text of urls) {
      if (found.size >= REMOTE_URL_MAX) break;
      const url = /[/@]/.test(text) ? null : parseLeafUrl(`${scheme}://${text}`);
      if (url === null) continue;
      const key = leafUrlKey(url);
      if (configured.has(key)) continue;
      found.set(key, known.get(key) ?? url);
    }
    if (found.size === known.size && [...found.keys()].every((key) => known.has(key))) return;
    remote.discovered = [...found.values()];
    const own = remote.order.filter((url) => options.urls.includes(url));
    remote.order = withLast(remote.url, [...this.#shuffled(remote, remote.discovered), ...own]);
    if (this.log.debugs) {
      this.log.debug(`Leaf remote "${remote.name}" announced ${found.size} other URLs`);
    }
  }

  /** Connects to all URLs of the remote in the name of another appliance. The hub to which that one is
   *  connected takes it for a reconnect and closes the old connection. Source: leafnode.md §7. */
  replace(remote: LeafRemote<S>, replaces: Mark): void {
    for (const url of remote.order) this.#dial(remote, url, { replaces });
  }

  /** The URL of the last attempt goes to the end of the order. */
  #dialNext(remote: LeafRemote<S>, now: Millis): void {
    if (remote.url === remote.order[0]) remote.order = withLast(remote.url, remote.order);
    const url = remote.order[0];
    if (url === undefined) return;
    if (remote.awaited !== null) remote.awaited.hubsLeft--;
    remote.url = url;
    remote.state = "dialing";
    remote.outage.begin(now);
    this.#dial(remote, url);
  }

  #dial(remote: LeafRemote<S>, url: LeafUrl, more: Pick<LeafDialRequest<S>, "replaces"> = {}): void {
    const { options } = remote;
    const tlsName = tlsNameOf(url.host, options.urls);
    this.dial({ remote, url: withCredentials(url, options), tlsName, ...more });
  }

  #failed(remote: LeafRemote<S>, why: string, now: Millis): void {
    remote.lastError = why;
    const { reason } = remote;
    const which = remote.outage.failed(reason, now);
    if (which === null) return;
    const at = remote.url === null ? remote.name : leafUrlKey(remote.url);
    remote.history.pushOver({ at: now, what: "dial failed", why: `${at}: ${why}` });
    this.log.error(`Error trying to connect as leafnode to remote server "${at}" (${which}): ${why}`, {
      kind: "leaf",
      peer: at,
      account: remote.options.account,
      reason,
    });
  }

  /** The interval, longer after many failed rounds. After a cut, each server is tried once without it. */
  #pauseOf(remote: LeafRemote<S>): Millis {
    if (remote.earlier !== null && remote.outage.attempts < remote.order.length) return PAUSE_MILLIS_MIN;
    const factor = pauseFactor(remote.outage.attempts / remote.order.length);
    return Math.max(PAUSE_MILLIS_MIN, remote.options.reconnectMillis) * factor;
  }

  #wait(remote: LeafRemote<S>, until: Millis): void {
    remote.state = "waiting";
    remote.nextAt = until;
  }

  #shuffled(remote: LeafRemote<S>, urls: readonly LeafUrl[]): readonly LeafUrl[] {
    return remote.options.noRandomize ? urls : shuffled(this.random, urls);
  }
}

/** The same URLs, with `last` at the end if it is one of them. */
function withLast(last: LeafUrl | null | undefined, urls: readonly LeafUrl[]): readonly LeafUrl[] {
  const others = urls.filter((url) => url !== last);
  return last == null || others.length === urls.length ? urls : [...others, last];
}
