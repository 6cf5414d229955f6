// The known remote clusters, configured or discovered, and when to dial each of them. Source: gateway.md §5.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { HISTORY_MAX, IMPLICIT_REMOTE_MAX, REDIAL_MILLIS, REDIAL_MILLIS_MAX } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import { below, type Random, shuffled } from "../../lib/random.ts";
import { Ring } from "../../lib/ring.ts";
import { type CloseReason, type DownReason, reasonOfDial, reasonOfError } from "../common/close.ts";
import { Outage, pauseFactor } from "../common/outage.ts";
import { DETOURS_MAX } from "../common/stream.ts";
import { type GatewayOptions, type GatewayUrl, parseGatewayUrl, urlKey } from "./options.ts";
import type { GatewayOutbound } from "./outbound.ts";
import { RegionUrls, type UrlSource } from "./region-urls.ts";

/** waiting: until nextAt. dialing: a URL of the round is tried. connected: a session exists, ready or not. */
export type RemoteState = "waiting" | "dialing" | "connected";

/** An event of a remote, for monitoring. */
export interface RemoteEvent {
  readonly at: Millis;
  readonly what: "connected" | "closed" | "dial failed" | "paused" | "resumed";
  readonly why: string;
}

export interface Remote {
  readonly name: string;
  /** True if configured, false if discovered. */
  explicit: boolean;
  readonly urls: RegionUrls;
  state: RemoteState;
  session: GatewayOutbound | null;
  /** The URLs of this round, and how many are left to try. They are tried from the end. */
  round: GatewayUrl[];
  left: number;
  /** Its attempts are rounds of all URLs. */
  readonly outage: Outage;
  nextAt: Millis;
  /** When the cluster last ended a pause by connecting to us. */
  promptedAt: Millis;
  everConnected: boolean;
  reconnects: number;
  /** How often a stream went on over a new connection. */
  resumptions: number;
  /** Connections since the last cut that another process answered. */
  detours: number;
  lastError: string;
  /** Why the remote is not connected, according to the last attempt or connection. */
  reason: DownReason;
  /** Why and when the last connection closed; "" if there was none. */
  lastClose: string;
  lastCloseAt: Millis;
  readonly history: Ring<RemoteEvent>;
}

/** A connection to open. */
export interface DialRequest {
  readonly remote: string;
  readonly url: GatewayUrl;
  /** The host name for certificate verification. */
  readonly tlsName: string;
}

/** Delay before redialing an implicit remote whose connection had lasted, in milliseconds. Source: gateway.md
 *  §5.4. */
const REDIAL_SOON_MILLIS = 20;

/** Delay before redialing a remote whose stream waits for its next connection, in milliseconds. */
const RESUME_MILLIS = 150;

export class Remotes {
  readonly all = new Map<string, Remote>();
  #started = false;

  constructor(
    private options: GatewayOptions,
    private readonly random: Random,
    private readonly log: Log,
    private readonly dial: (request: DialRequest) => void,
    /** Reports whether there is an inbound connection from this cluster. */
    private readonly hasInbound: (name: string) => boolean,
  ) {
    for (const { name, urls } of options.remotes) {
      if (name !== options.identity.gateway) this.#add(name, true, urls);
    }
  }

  /** Starts dialing. The gateway listener must accept connections by now (gateway.md §0.7). */
  start(now: Millis): void {
    this.#started = true;
    for (const remote of this.all.values()) remote.nextAt = now;
  }

  stop(): void {
    this.#started = false;
  }

  /** Applies new options. Returns the names of removed remotes. */
  reconfigure(options: GatewayOptions, now: Millis): string[] {
    this.options = options;
    const wanted = new Map(options.remotes.map((remote) => [remote.name, remote]));
    wanted.delete(options.identity.gateway);
    const gone = [...this.all.values()].filter(({ name, explicit }) => explicit && !wanted.has(name));
    for (const { name } of gone) this.all.delete(name);
    for (const { name, urls } of wanted.values()) {
      const known = this.all.get(name);
      if (known === undefined) this.#add(name, true, urls).nextAt = now;
      else {
        known.explicit = true;
        known.urls.configured = urls;
      }
    }
    return gone.map(({ name }) => name);
  }

  get deadline(): Millis {
    let earliest = NEVER;
    if (!this.#started) return earliest;
    for (const { state, nextAt } of this.all.values())
      if (state === "waiting") earliest = Math.min(earliest, nextAt);
    return earliest;
  }

  tick(now: Millis): void {
    if (!this.#started) return;
    for (const remote of this.all.values()) {
      if (remote.state !== "waiting" || remote.nextAt > now) continue;
      remote.round = shuffled(this.random, remote.urls.all);
      remote.left = remote.round.length;
      // Only the same server can continue a stream, so it comes first: the last one of the round.
      const { session } = remote;
      if (session !== null) remote.round.sort((a, b) => rank(a, session) - rank(b, session));
      this.#next(remote, now);
    }
  }

  /** The cluster has just connected to us, and so it probably answers too. This ends a pause only once a
   *  second, or two clusters that close each other's connections would open them without any. */
  prompted(name: string, now: Millis): void {
    const remote = this.all.get(name);
    if (remote?.state === "waiting" && now - remote.promptedAt >= REDIAL_MILLIS)
      remote.nextAt = remote.promptedAt = now;
    this.tick(now);
  }

  /** Adds URLs of a cluster. Unknown clusters become implicit remotes. Ignores gossip about a connected
   *  cluster, which announces its URLs itself. */
  learn(name: string, texts: readonly string[], now: Millis, source: UrlSource = "gossip"): void {
    const { identity, rejectUnknown } = this.options;
    if (name === "" || name === identity.gateway) return;
    const known = this.all.get(name);
    if (known !== undefined) {
      if (source === "region" || (known.session?.serverId ?? "") === "") known.urls.add(source, texts);
      return;
    }
    const isReadable = texts.some((text) => parseGatewayUrl(text) !== null);
    if (rejectUnknown || !isReadable || this.#implicitCount() >= IMPLICIT_REMOTE_MAX) return;
    const remote = this.#add(name, false, []);
    remote.urls.add(source, texts);
    remote.nextAt = now;
    this.log.info(`Discovered gateway "${name}"`);
  }

  /** The outbound connection is open, and its handshake begins. */
  opened(remote: Remote, session: GatewayOutbound): void {
    remote.state = "connected";
    remote.session = session;
  }

  /** The handshake is done, and the remote accepted the connection. */
  ready(remote: Remote, now: Millis): void {
    if (remote.everConnected) remote.reconnects++;
    remote.everConnected = true;
    remote.lastError = "";
    const took = remote.outage.end(now);
    if (took !== null) this.log.info(`Connected to gateway "${remote.name}" ${took}`);
    remote.history.pushOver({ at: now, what: "connected", why: "" });
  }

  /** The connection broke, or an attempt to continue its stream failed. The session waits for the next
   *  connection. */
  paused(name: string, why: string, now: Millis): void {
    const remote = this.all.get(name);
    if (remote === undefined) return;
    if (remote.state === "dialing") return this.dialFailed(name, why, now);
    remote.outage.closed(why, remote.session?.lastActivity ?? now, now);
    remote.detours = 0;
    remote.reason = reasonOfError(why) ?? "Read Error";
    this.#note(remote, "paused", why, now);
    this.#wait(remote, now);
    this.tick(now);
  }

  /** Dials again because the server shall know our new login. The stream goes on over the new connection, and
   *  over the current one until then. */
  renew(remote: Remote, now: Millis): void {
    if (remote.state !== "connected") return;
    remote.detours = 0;
    this.#wait(remote, now);
    this.tick(now);
  }

  /** The address of a stream was dialed, but another process answered. Returns false if that happened too
   *  often. */
  triesAgain(remote: Remote, url: GatewayUrl, now: Millis): boolean {
    if (++remote.detours > DETOURS_MAX) return false;
    remote.round[remote.left++] = url;
    this.#next(remote, now);
    return true;
  }

  /** The session goes on over a new connection. */
  resumed(name: string, now: Millis): void {
    const remote = this.all.get(name);
    if (remote === undefined) return;
    remote.state = "connected";
    remote.resumptions++;
    remote.lastError = "";
    remote.outage.end(now);
    this.#note(remote, "resumed", "", now);
  }

  dialFailed(name: string, why: string, now: Millis): void {
    const remote = this.all.get(name);
    if (remote === undefined || remote.state !== "dialing") return;
    remote.lastError = why;
    remote.reason = reasonOfError(why) ?? reasonOfDial(why);
    this.#next(remote, now);
  }

  /** The outbound connection closed. If its handshake never finished, this counts as a failed dial. */
  lost(remote: Remote, reason: CloseReason, error: string, now: Millis): void {
    const { session } = remote;
    const lived = session?.confirmed ? now - session.startedAt : 0;
    remote.outage.closed(reason, session?.lastActivity ?? now, now);
    remote.session = null;
    remote.reason = remote.lastClose = reason;
    remote.lastCloseAt = now;
    if (error !== "") remote.lastError = error;
    this.#note(remote, "closed", error === "" ? reason : `${reason}: ${error}`, now);
    // We closed it ourselves to apply other rules.
    if (reason === "Configuration Changed") return this.#wait(remote, now);
    // A discovered remote that rejects the connection is not removed immediately: its password may just have
    // changed.
    const isRefused = session?.ready === false || (remote.explicit && session?.confirmed === false);
    if (isRefused && this.#started) {
      if (error === "") remote.lastError = reason;
      return this.#next(remote, now);
    }
    // An explicit remote gets a longer delay, because it may be restarting. So does one that rejects the
    // connection right after the handshake. The jitter spreads the dials of many servers.
    const least = remote.explicit || lived < REDIAL_MILLIS ? REDIAL_MILLIS : REDIAL_SOON_MILLIS;
    this.#wait(remote, now + least + below(this.random, 100));
  }

  /** Repeated failures with the same cause are one event, so that a long outage does not push its start out
   *  of the history. */
  #note(remote: Remote, what: RemoteEvent["what"], why: string, now: Millis): void {
    const { history, outage } = remote;
    if (outage.attempts > 1 && history.toArray().findLast((event) => event.what === what)?.why === why)
      return;
    history.pushOver({ at: now, what, why });
  }

  #next(remote: Remote, now: Millis): void {
    const url = remote.round[--remote.left];
    if (url === undefined) return this.#roundFailed(remote, now);
    remote.state = "dialing";
    remote.outage.begin(now);
    this.dial({ remote: remote.name, url, tlsName: remote.urls.tlsNameOf(url) });
  }

  #roundFailed(remote: Remote, now: Millis): void {
    const { name, outage, reason, lastError } = remote;
    const which = outage.failed(reason, now);
    this.#note(remote, "dial failed", remote.lastError, now);
    const { connectRetries, connectBackoff } = this.options;
    const isGivenUp = !remote.explicit && outage.attempts > connectRetries;
    if (isGivenUp && remote.session === null && !this.hasInbound(remote.name)) {
      this.log.info(`Removed implicit gateway "${remote.name}" after failed attempts: ${remote.lastError}`);
      this.all.delete(remote.name);
      return;
    }
    if (outage.attempts > connectRetries && remote.session === null) remote.urls.forgetGossip(remote.round);
    // A server that refuses the connection usually does so until a configuration is changed.
    const isRefused = reason !== "Dial Failed";
    const factor = connectBackoff
      ? 2 ** Math.min(outage.attempts - 1, 10)
      : isRefused
        ? pauseFactor(outage.attempts)
        : 1;
    const waits = remote.session !== null && remote.session.awaySince !== NEVER && !isRefused;
    const pause = waits ? RESUME_MILLIS : Math.min(REDIAL_MILLIS * factor, REDIAL_MILLIS_MAX);
    if (which !== null) {
      const fields = { kind: "gateway", peer: name, reason } as const;
      this.log.error(`Error connecting to gateway "${name}" (${which}): ${lastError}`, fields);
    }
    this.#wait(remote, now + pause + below(this.random, 100));
  }

  #wait(remote: Remote, until: Millis): void {
    remote.state = "waiting";
    remote.nextAt = until;
  }

  #implicitCount(): number {
    let count = 0;
    for (const { explicit } of this.all.values()) if (!explicit) count++;
    return count;
  }

  #add(name: string, explicit: boolean, configured: readonly GatewayUrl[]): Remote {
    const remote: Remote = {
      name,
      explicit,
      urls: new RegionUrls(configured),
      state: "waiting",
      session: null,
      round: [],
      left: 0,
      outage: new Outage(),
      nextAt: 0,
      promptedAt: Number.NEGATIVE_INFINITY,
      everConnected: false,
      reconnects: 0,
      resumptions: 0,
      detours: 0,
      lastError: "",
      reason: "Not Connected Yet",
      lastClose: "",
      lastCloseAt: 0,
      history: new Ring(HISTORY_MAX),
    };
    this.all.set(name, remote);
    return remote;
  }
}

function rank(url: GatewayUrl, session: GatewayOutbound): number {
  return urlKey(url) === urlKey(session.url) ? 1 : 0;
}
