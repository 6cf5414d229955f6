// Keeps the server's inbound and outbound gateway connections. It creates their sessions, and serves them as
// their host (gateway/host.ts).

import { type GatewayLogin, type GatewayRefusal, refusalOf } from "../../connection/gateway/admission.ts";
import type { DialRequest } from "../../connection/gateway/dial-request.ts";
import {
  entryOf,
  type GatewayOptions,
  offersResumable,
  optionsOf,
  pendingMaxOf,
  urlKey,
} from "../../connection/gateway/options.ts";
import { type BudgetUser, RegionBudgets } from "../../connection/gateway/region-budgets.ts";
import { type SendingConnection, WireUsage } from "../../connection/gateway/wire-usage.ts";
import type { CloseReason, DialFailure } from "../../connection/session/close.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { dateOf, type Millis } from "../../lib/clock.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import type { GatewayInfo } from "../../protocol/documents.ts";
import { CommandWriter, gossipLine, infoLine, PONG_LINE } from "../../protocol/gateway-writer.ts";
import { PLAIN_LINK, type ResumableOptions } from "../../wan/options.ts";
import type { InboundHost, OutboundHost, OwnInfo } from "../gateway/host.ts";
import { GatewayInbound } from "../gateway/inbound.ts";
import { GatewayOutbound } from "../gateway/outbound.ts";
import { RegionLimits } from "../gateway/region-limits.ts";
import { GatewayRemotes } from "../gateway/remotes.ts";
import { mayGossip } from "../gateway/trust.ts";
import type { LeafRemotes } from "../leaf/remotes.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { RouteSession } from "../route/session.ts";
import type { Forwarder } from "../routing/forward.ts";
import { AccountIdentities, type IdentitiesCore } from "../sidecar/account-identities.ts";
import type { Pair } from "../sidecar/failover/failover.ts";
import type { OpenSocket, PeerCore } from "./core.ts";
import { ReachedRegions } from "./reached-regions.ts";
import { RegionStateLog, regionStates } from "./region-states.ts";
import { closeOlderInbounds } from "./returning-peers.ts";
import { reviewGateways } from "./review-gateways.ts";
import type { Routes } from "./routes.ts";

/** Added to the round-trip time of a congested gateway, and assumed for an unreachable one. Both are longer
 *  than any real round trip. */
const CONGESTED_DISTANCE: Millis = 1e6;
const UNREACHABLE_DISTANCE: Millis = 1e9;

/** The longest time that a leaf node takes from connecting to exchanging interest. */
const LEAF_HANDSHAKE_MILLIS: Millis = 10_000;

const OVER_LIMIT: GatewayRefusal = {
  reason: "Maximum Connections Exceeded",
  answer: "maximum connections exceeded, or gateway name refused; see the log of the dialed server",
  why: "",
};

interface GatewaysCore extends PeerCore, IdentitiesCore {
  readonly forwarder: Forwarder;
  readonly routes: Pick<Routes, "ready" | "servers">;
  readonly leafs: {
    readonly remotes: LeafRemotes;
    readonly all: ReadonlySet<LeafSession>;
    accountsInUse(): number[];
    gatewayJoined(cluster: string): void;
  } | null;
  regionsChanged(): void;
  readonly pair: Pair | null;
}

export class Gateways implements InboundHost, OutboundHost {
  readonly remotes: GatewayRemotes;
  readonly inbounds = new Set<GatewayInbound>();
  /** Outbound connections whose handshake is done, nearest first. */
  readonly outbounds: GatewayOutbound[] = [];
  readonly regions: ReachedRegions;
  readonly identities: AccountIdentities;
  readonly budgets: RegionBudgets;
  readonly #stateLog: RegionStateLog;
  readonly #limits: RegionLimits;
  readonly startWriter: CommandWriter;
  readonly completeWriter: CommandWriter;
  /** The bytes sent to each region. Call countUsage() to bring it up to date. */
  readonly usage: WireUsage;
  /** The cached INFO lines, with the options and URLs from which they were built. A reload replaces the
   *  options, so comparing their identity shows whether they are current. */
  #info: (OwnInfo & { readonly options: GatewayOptions; readonly urls: string }) | null = null;

  constructor(
    private readonly core: GatewaysCore,
    public options: GatewayOptions,
  ) {
    this.startWriter = new CommandWriter(options.identity.gateway, 2);
    this.completeWriter = new CommandWriter(options.identity.gateway, 3);
    this.usage = new WireUsage((account) => core.accounts.text(account), dateOf(core.environment.clock));
    this.#limits = new RegionLimits(this, core.environment.log);
    this.budgets = new RegionBudgets(
      () => this.options,
      () => [...this.outbounds, ...this.inbounds].map(budgetUserOf),
      core.refusals,
    );
    const hasInbound = (name: string): boolean => this.regions.connectsHere(name);
    this.remotes = new GatewayRemotes(core.environment, options, hasInbound, this.#limits);
    this.regions = new ReachedRegions(core, this);
    this.identities = new AccountIdentities(core, this);
    this.#stateLog = new RegionStateLog(core.environment.log, () =>
      regionStates({ gateways: this, routes: core.routes }),
    );
  }

  // ---- called by the network driver, through the core ----

  accept(socket: OpenSocket): GatewayInbound {
    const { core, options } = this;
    const session = new GatewayInbound(core.connection(socket, options.pendingMax), options, core, this);
    this.inbounds.add(session);
    return session;
  }

  /** Creates the session for a dialed connection, after any TLS handshake. */
  dialed({ remote: name, url }: DialRequest, socket: OpenSocket): GatewayOutbound {
    const { core, options, remotes } = this;
    const link = optionsOf(options.links, name);
    const connection = core.connection(socket, pendingMaxOf(options, name), link, true);
    connection.egress.queue!.drops.gateway = name;
    const session = new GatewayOutbound(connection, name, url, options, core, this);
    const known = remotes.all.get(name);
    if (known?.state === "dialing" && known.next === null && known.uses(url)) remotes.opened(known, session);
    else session.close("Duplicate Remote Gateway");
    return session;
  }

  dialFailed(request: DialRequest, failure: DialFailure, now: Millis): void {
    this.core.environment.log.debug(`Error trying to connect to gateway "${request.remote}": ${failure.why}`);
    const remote = this.remotes.all.get(request.remote);
    if (remote !== undefined) this.remotes.dialFailed(remote, failure, now);
  }

  reconfigure(options: GatewayOptions, now: Millis): void {
    const before = this.options;
    this.options = options;
    this.budgets.reconfigure();
    this.core.forwarder.flushCounters();
    reviewGateways(this.core, this, before, now);
    this.identities.rulesChanged(before);
    this.identities.reconfigure();
    this.core.regionsChanged();
    // The next heartbeat tells the peer the digest of the new rules, so send it soon.
    this.core.pair?.stepSoon();
  }

  /** Adds what has been sent so far to `usage`, which starts a new day when due. Call `flushCounters`
   *  first. */
  countUsage(): void {
    this.usage.countAll(
      [...this.outbounds, ...this.inbounds].map(sendingConnectionOf),
      dateOf(this.core.environment.clock),
    );
  }

  /** Call it at each tick of the core. */
  tick(): void {
    this.#stateLog.tick(this.core.now());
    this.budgets.tick(this.core.now());
    this.regions.suspectReplacedServers();
    for (const { congestion, egress } of [...this.outbounds])
      if (congestion.update(egress.queue!, this.core.now())) this.distanceMeasured();
    if (!this.usage.isOver(dateOf(this.core.environment.clock))) return;
    this.core.forwarder.flushCounters();
    this.countUsage();
  }

  /** Called for a new local account. Switches it to interest-only mode on each inbound connection, which
   *  sends its interest snapshot and cancels an earlier "no interest". */
  accountAdded(account: number): void {
    this.identities.accountAdded(this.core.accounts.text(account));
    for (const session of this.inbounds) session.switchAccount(account, "account-added");
  }

  // ---- called by routes ----

  /** Advertises all known regions to another server of this cluster. Source: route.md §5. */
  routeJoined(session: RouteSession): void {
    for (const { serverId, name, urls } of this.gossip(null))
      this.#advertiseToRoute(session, serverId, name, urls);
    this.regions.advertise(session);
  }

  /** The `GW` prefix keeps the receiver from mistaking this INFO for gossip about a server of the cluster. */
  #advertiseToRoute({ egress }: RouteSession, serverId: string, name: string, urls: readonly string[]): void {
    egress.text(gossipLine(`GW${serverId}`, name, urls));
  }

  /** Handles a region that another server of this cluster has announced. A nats-server merely relays what
   *  other regions told it, so its announcement is trusted no more than their gossip. */
  advertisedByRoute({ peer }: RouteSession, name: string, urls: readonly string[], now: Millis): void {
    if (peer.isIsthmus) this.remotes.learn(name, urls, now);
    else this.remotes.learnFromRegion(name, urls, now);
    this.remotes.tick(now);
  }

  /** Call it when the URLs of this cluster have changed: advertises the new ones to the regions. */
  announceUrls(): void {
    for (const session of this.inbounds) session.announceUrls();
  }

  // ---- called by sessions ----

  get info(): OwnInfo {
    const { options } = this;
    const all = [options.identity.url, ...this.core.routes.ready.map(({ peer }) => peer.addresses.gateway)];
    const list = [...new Set(all)].filter((url) => url !== "");
    const urls = JSON.stringify(list);
    if (this.#info?.options !== options || this.#info.urls !== urls) {
      const line = (offers: boolean, ids = false) => bytesOf(infoLine(options.identity, offers, list, ids));
      const greeting = line(offersResumable(options.resumable));
      this.#info = { options, urls, greeting, plain: line(false), withIdentities: line(false, true) };
    }
    return this.#info;
  }

  accountsWithLeafs(): Iterable<number> {
    return this.core.leafs?.accountsInUse() ?? [];
  }

  resumableOptions(cluster: string): ResumableOptions {
    // The link to the other server of our region is never resumable: a disconnect must be noticed, and old
    // heartbeats must not be resent.
    if (isOwnRegion(this.options.identity.gateway, cluster)) return PLAIN_LINK;
    return optionsOf(this.options.resumable, cluster);
  }

  heartbeatReceived(session: GatewayInbound | GatewayOutbound, heartbeat: unknown, now: Millis): void {
    this.core.pair?.onHeartbeat(session, heartbeat, now);
  }

  get systemAccount(): string {
    return this.core.accounts.text(this.core.system.account);
  }

  takesResponses(account: number): boolean {
    return this.core.pair?.isForwarding !== false || this.core.isSystem(account);
  }

  get mayBeReplaced(): boolean {
    return this.core.pair?.mayBeReplaced ?? false;
  }

  refusalOf(login: GatewayLogin, from: GatewayInbound): GatewayRefusal | "waits" | null {
    const refusal = refusalOf(this.options, login, this.core.logins.passwords.checkForGateway(from));
    if (refusal === "waits") return refusal;
    const remote = this.remotes.all.get(login.asked.gateway);
    if (refusal !== null) {
      // Other regions may read this text, so only the log says what is wrong with the login.
      const fault = { reason: refusal.reason, why: refusal.answer };
      this.core.knownServers.gatewayRefused(login.asked.gateway, from.remote.ip, fault);
      if (refusal.isUnknownHost)
        remote?.refusedServer.refused(login, from.remote.ip, remote.urls.all, this.core.now());
      return refusal;
    }
    remote?.refusedServer.admitted(login, from.remote.ip);
    const isAdmitted =
      from.login !== null || this.#limits.admitsConnection(login.asked.gateway, this.core.now());
    return isAdmitted ? null : OVER_LIMIT;
  }

  inboundReady(session: GatewayInbound, info: GatewayInfo, now: Millis): void {
    closeOlderInbounds(session, this.inbounds);
    this.core.pair?.linked(session);
    this.remotes.learn(info.gateway, info.urls, now, "region");
    this.remotes.dialEarly(info.gateway, now);
    this.regions.changed();
    this.core.leafs?.gatewayJoined(session.gateway);
  }

  inboundResumed({ gateway }: GatewayInbound, now: Millis): void {
    this.remotes.dialEarly(gateway, now);
  }

  /** Returns the gateways to announce to the gateway `to`; null stands for a server of this cluster. */
  gossip(to: string | null): { serverId: string; name: string; urls: readonly string[] }[] {
    const out: { serverId: string; name: string; urls: readonly string[] }[] = [];
    for (const remote of this.remotes.all.values()) {
      if (to !== null && (remote.name === to || !mayGossip(this.options, to, remote.name))) continue;
      const urls = remote.urls.all.map(urlKey);
      if (urls.length === 0 || this.remotes.mayStandForServers(remote)) continue;
      out.push({ serverId: this.options.identity.serverId, name: remote.name, urls });
    }
    return out;
  }

  outboundReady(session: GatewayOutbound, info: GatewayInfo): boolean {
    const remote = this.remotes.all.get(session.gateway);
    if (remote === undefined || remote.session !== session) return false;
    this.outbounds.unshift(session); // Nearest until it is measured (gateway.md §5.6).
    this.core.generations.moved();
    this.remotes.announced(session, info.urls);
    this.core.leafs?.gatewayJoined(session.gateway);
    const urls = remote.urls.all.map(urlKey);
    const { serverId } = this.options.identity;
    for (const route of this.core.routes.servers)
      this.#advertiseToRoute(route, serverId, session.gateway, urls);
    return true;
  }

  outboundConfirmed(session: GatewayOutbound, now: Millis): void {
    this.core.pair?.linked(session);
    this.remotes.ready(session, now);
    // Regions that logged in before this gateway answered have not received gossip about it yet.
    if (entryOf(this.options, session.gateway) !== undefined)
      for (const inbound of this.inbounds) inbound.announceGateways(session.gateway);
    this.core.environment.log.info(
      `${session.name} - Outbound gateway connection to "${session.gateway}" (${session.serverId}) registered`,
      { ...session.fields, peer: session.gateway },
    );
  }

  urlsReceived(session: GatewayOutbound, gateway: string, urls: readonly string[], now: Millis): void {
    if (gateway === session.gateway) this.remotes.announced(session, urls);
    else this.remotes.learnFromRegion(gateway, urls, now);
    this.remotes.tick(now);
  }

  outboundPaused(session: GatewayOutbound, why: string, now: Millis): void {
    this.remotes.paused(session, why, now);
  }

  outboundResumed(session: GatewayOutbound, now: Millis): void {
    this.remotes.resumed(session, now);
    // Leaf nodes that connected during the outage have not received the region's loop detection subjects.
    for (const leaf of this.core.leafs?.all ?? [])
      if (leaf.startedAt + LEAF_HANDSHAKE_MILLIS >= session.disconnectedAt) leaf.sendLoopSubjectsAgain();
  }

  reachabilityChanged(): void {
    this.distanceMeasured();
    this.core.generations.moved();
  }

  distanceMeasured(): void {
    const before = this.outbounds.map(({ id }) => id).join();
    this.outbounds.sort((a, b) => distanceOf(a) - distanceOf(b));
    if (before !== this.outbounds.map(({ id }) => id).join()) this.core.generations.moved();
  }

  inboundPinged(session: GatewayInbound, now: Millis): void {
    const { pair, environment } = this.core;
    const delay = pair?.pongDelayOf(session, now) ?? 0;
    if (delay === 0) return session.egress.bytes(PONG_LINE);
    session.keepalive.answerAt(now + delay);
    environment.wakeIn?.(delay);
  }

  inboundEnded(session: GatewayInbound, reason: CloseReason, now: Millis): void {
    this.inbounds.delete(session);
    this.core.knownServers.peers.remove(session, now);
    if (session.isReplaced) return void this.core.sessions.delete(session.id);
    if (session.ready) this.regions.changed();
    this.#ended(session, reason, now);
  }

  outboundEnded(session: GatewayOutbound, reason: CloseReason, now: Millis): void {
    if (session.isReplaced) return void this.core.sessions.delete(session.id);
    const at = this.outbounds.indexOf(session);
    if (at >= 0) {
      this.outbounds.splice(at, 1);
      this.core.generations.moved();
    }
    this.core.forwarder.flushCounters();
    const release = (account: number): void => this.core.accounts.release(account);
    const removed = session.memory.interest.leave();
    this.core.cleanup.removeGateway(session.id, session.accounts.keys(), release, removed);
    this.remotes.ended(session, reason, now);
    this.#ended(session, reason, now);
  }

  #ended(session: GatewayInbound | GatewayOutbound, reason: CloseReason, now: Millis): void {
    const { gateway, name } = session;
    const peer = gateway === "" ? (session.fields.peer ?? "") : gateway;
    const fields = { ...session.fields, peer, reason };
    const level = reason === OVER_LIMIT.reason ? "debug" : "info";
    this.core.environment.log[level](
      `${name} - Gateway connection closed: ${reason} - Remote: "${gateway}"`,
      fields,
    );
    this.core.pair?.unlinked(session);
    this.usage.count(sendingConnectionOf(session));
    this.core.ended(session, reason, now);
    if (session.ready) this.core.regionsChanged();
    // Free the accounts' state now, because cache entries keep the session in memory for a while.
    session.accounts.clear();
  }

  /** Called when a leaf node joins the account. Switches the account to interest-only mode on every inbound
   *  connection, and asks every region to do the same for us. Source: leafnode.md §18. */
  leafJoined(account: number): void {
    for (const session of this.inbounds) session.switchAccount(account, "leaf-joined");
    for (const session of this.outbounds) session.askForInterest(account);
  }
}

function sendingConnectionOf(session: GatewayInbound | GatewayOutbound): SendingConnection {
  const senders = session instanceof GatewayOutbound ? session.accounts.kept : new Map();
  return { gateway: session.gateway, session, senders };
}

function budgetUserOf(session: GatewayInbound | GatewayOutbound): BudgetUser {
  const { gateway, memory } = session;
  return { session, gateway, budget: memory.budget, heldBytes: memory.heldBytes };
}

/** The distance by which queue groups choose a cluster. A congested cluster comes after all others, except
 *  those that do not answer, which are chosen only as a last resort. */
function distanceOf({ keepalive, congestion, isResponsive }: GatewayOutbound): Millis {
  if (!isResponsive) return UNREACHABLE_DISTANCE;
  return keepalive.distanceMillis + (congestion.isCongested ? CONGESTED_DISTANCE : 0);
}
