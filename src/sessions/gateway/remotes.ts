// The known regions, configured or discovered, and when to dial each of them. One attempt is a round of all
// its URLs in random order. Source: gateway.md §5.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { IMPLICIT_REMOTE_MAX, REDIAL_MILLIS } from "../../lib/limits.ts";
import { shuffled } from "../../lib/random.ts";
import type { CloseReason } from "../common/close.ts";
import type { RemotesContext } from "../common/remotes.ts";
import {
  type ReachedServer,
  type RemoteEvent,
  StreamRemote,
  StreamRemotes,
} from "../common/stream-remotes.ts";
import { type GatewayOptions, type GatewayUrl, urlKey } from "./options.ts";
import type { GatewayOutbound } from "./outbound.ts";
import { RegionUrls, type UrlSource } from "./region-urls.ts";

/** A connection to open. */
export interface DialRequest {
  readonly remote: string;
  readonly url: GatewayUrl;
  /** The host name for certificate verification. */
  readonly tlsName: string;
}

/** Pause after a discovered region lost a connection that had lasted. Source: gateway.md §5.4. */
const REDIAL_SOON_MILLIS: Millis = 20;

/** Pause between two rounds while a stream waits for its next connection. */
const RESUME_MILLIS: Millis = 150;

export class GatewayRemote extends StreamRemote<GatewayOutbound> {
  /** True if configured, false if discovered. */
  explicit = false;
  readonly urls = new RegionUrls();
  /** The rest of this round. The last URL is the one being tried. */
  round: GatewayUrl[] = [];
  /** When the region last ended a pause by connecting to us. */
  promptedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(readonly name: string) {
    super();
  }
}

export class GatewayRemotes extends StreamRemotes<GatewayOutbound, GatewayRemote> {
  /** By name. */
  readonly all = new Map<string, GatewayRemote>();
  protected readonly noun = "gateway";

  constructor(
    private readonly world: RemotesContext & { dial(request: DialRequest): void },
    private options: GatewayOptions,
    /** Whether the region has a connection to this cluster. */
    private readonly hasInbound: (name: string) => boolean,
  ) {
    super(world);
    this.reconfigure(options);
  }

  /** Applies new options. Returns the names of removed regions. */
  reconfigure(options: GatewayOptions): string[] {
    this.options = options;
    const wanted = new Map(options.remotes.map(({ name, urls }) => [name, urls]));
    wanted.delete(options.identity.gateway);
    const gone = [...this.all.values()].filter(({ name, explicit }) => explicit && !wanted.has(name));
    for (const { name } of gone) this.all.delete(name);
    for (const [name, urls] of wanted) {
      const remote = this.all.get(name) ?? new GatewayRemote(name);
      remote.explicit = true;
      remote.urls.configured = urls;
      this.all.set(name, remote);
    }
    return gone.map(({ name }) => name);
  }

  /** Adds URLs of a region; the next tick dials a new one. Ignores gossip about a connected region, which
   *  announces its URLs itself. */
  learn(name: string, texts: readonly string[], now: Millis, source: UrlSource = "gossip"): void {
    const { identity, rejectUnknown } = this.options;
    if (name === "" || name === identity.gateway) return;
    const known = this.all.get(name);
    if (known !== undefined) {
      const isConnected = known.session?.ready === true && known.session.awaySince === NEVER;
      if (source === "region" || !isConnected) known.urls.add(source, texts);
      return;
    }
    const discovered = [...this.all.values()].filter(({ explicit }) => !explicit);
    if (rejectUnknown || discovered.length >= IMPLICIT_REMOTE_MAX) return;
    const remote = new GatewayRemote(name);
    remote.urls.add(source, texts);
    if (remote.urls.all.length === 0) return;
    remote.nextAt = now;
    this.all.set(name, remote);
    this.log.info(`Discovered gateway "${name}"`);
  }

  /** The region has just connected to us, so it probably answers too. This ends a pause only once a second:
   *  two regions that close each other's connections would otherwise dial without any pause. */
  prompted(name: string, now: Millis): void {
    const remote = this.all.get(name);
    if (remote?.state === "waiting" && now - remote.promptedAt >= REDIAL_MILLIS)
      remote.nextAt = remote.promptedAt = now;
    this.tick(now);
  }

  /** The region accepted the connection. */
  ready(session: GatewayOutbound, now: Millis): void {
    const remote = this.remoteOf(session);
    if (remote !== undefined) this.connected(remote, now);
  }

  protected dialNext(remote: GatewayRemote, now: Millis): void {
    // Only the same server can continue a stream, so it is tried first.
    const first = remote.session && urlKey(remote.session.url);
    const rank = (url: GatewayUrl): number => Number(urlKey(url) === first);
    remote.round = shuffled(this.random, remote.urls.all).sort((a, b) => rank(a) - rank(b));
    this.#continueRound(remote, now);
  }

  protected dial({ name, round, urls }: GatewayRemote): void {
    const url = round.at(-1)!;
    this.world.dial({ remote: name, url, tlsName: urls.tlsNameOf(url) });
  }

  protected tryNext(remote: GatewayRemote, now: Millis): void {
    const failed = remote.round.pop();
    if (failed !== undefined && this.#isLastRound(remote)) remote.urls.forgetGossip(failed);
    this.#continueRound(remote, now);
  }

  /** Whether discovered URLs and regions have used up their retries when this round fails. */
  #isLastRound({ outage, session }: GatewayRemote): boolean {
    return outage.attempts >= this.options.connectRetries && session === null;
  }

  #continueRound(remote: GatewayRemote, now: Millis): void {
    if (remote.round.length > 0) return this.attempt(remote, now);
    const { name, explicit, session, reason, lastError } = remote;
    if (!explicit && this.#isLastRound(remote) && !this.hasInbound(name)) {
      this.log.info(`Removed implicit gateway "${name}" after failed attempts: ${lastError}`);
      this.all.delete(name);
      return;
    }
    this.failed(remote, `Error connecting to gateway "${name}"`, { kind: "gateway", peer: name }, now);
    note(remote, { at: now, what: "dial failed", why: lastError });
    const isCut = session !== null && session.awaySince !== NEVER && reason === "Dial Failed";
    this.wait(remote, now + (isCut ? RESUME_MILLIS : this.pauseAfter(remote, this.options.connectBackoff)));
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
    // We closed it ourselves to apply other rules.
    if (reason === "Configuration Changed") return remote.enter("waiting", now);
    // A refused login does not count against a discovered region, which would be removed: its password may
    // just have changed.
    const hasFailed = !session.ready || (explicit && !session.confirmed);
    if (hasFailed && this.isStarted) {
      remote.lastError = session.lastError || reason;
      return this.tryNext(remote, now);
    }
    const hasLasted = session.confirmed && now - session.startedAt >= REDIAL_MILLIS;
    this.wait(remote, now + (hasLasted && !explicit ? REDIAL_SOON_MILLIS : REDIAL_MILLIS));
  }

  protected serverOf({ serverId, serverName, url }: GatewayOutbound): ReachedServer {
    return { id: serverId, name: serverName, address: urlKey(url) };
  }

  protected wordsFor({ gateway }: GatewayOutbound) {
    return { connection: `Connection to gateway "${gateway}"`, peer: gateway };
  }
}

/** Repeated failures with the same cause are one event, so that a long outage does not push its start out of
 *  the history. */
function note({ history, outage }: GatewayRemote, event: RemoteEvent): void {
  const last = history.toArray().findLast(({ what }) => what === event.what);
  if (outage.attempts <= 1 || last?.why !== event.why) history.pushOver(event);
}
