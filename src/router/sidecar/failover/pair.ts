// Runs the election for a sidecar that has a peer. Each step gathers the election's inputs, starts or stops
// forwarding according to the resulting role, and sends heartbeats to the peer.

import { replyKeyOf } from "../../../access/border/reply-keys.ts";
import type { Session } from "../../../connection/session/session.ts";
import { assert } from "../../../lib/assert.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { arePeers } from "../../../lib/region-name.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import { BacklogCheck } from "./backlog-check.ts";
import { Cluster } from "./cluster.ts";
import type { FailoverCore } from "./core.ts";
import { Drain, drop } from "./drain.ts";
import type { Election, Situation } from "./election.ts";
import type { Fencing } from "./fence.ts";
import { type HeartbeatState, readHeartbeat } from "./heartbeat.ts";
import type { Hub, MacKeys, PresenceEvent } from "./hub.ts";
import { LeafLogins } from "./leaf-logins.ts";
import { PeerLinks, type PeerSession } from "./peer-links.ts";
import { accountsBehind, OwnReach, type Reach, regionsBehind, withAccountsUp } from "./reach.ts";
import { Reporter } from "./reporter.ts";
import type { PairStatus, PlannedCause, RegionRole } from "./status.ts";
import { REPLACEABLE_MILLIS, SCAN_MILLIS_PER_HUB, SUSPECT_MILLIS } from "./times.ts";
import { linksToCheck, linksToDrain } from "./yield-links.ts";

/** Longest time between two steps: normally, and during a drain. */
const STEP_MILLIS: Millis = 100;
const DRAIN_STEP_MILLIS: Millis = 5;

/** Minimum pause between two steps, per connection to the cluster: a step visits every connection. */
const PAUSE_MILLIS_PER_HUB: Millis = 0.1;

/** A heartbeat names at most this many accounts that are down. Beyond that, the servers compare only the
 *  counts. */
const DOWN_NAMED_MAX = 16;

/** How long the active server delays its PONGs to regions, so that its standby looks nearer; see
 *  pongDelayOf(). The delay must outweigh any real difference in distance between the two servers, yet stay
 *  below the round trip to most regions. */
const LATE_PONG_MILLIS: Millis = 20;

/** After this time, nats-servers have closed their connections to a silent server. */
const SILENT_CLOSED_MILLIS: Millis = 60_000;

export class Pair {
  readonly cluster: Cluster;
  readonly leafLogins = new LeafLogins();
  /** When to call tick() next; NEVER before the start and after the stop. */
  deadline: Millis = NEVER;
  readonly #links = new PeerLinks();
  readonly #ownReach: OwnReach;
  readonly #reporter: Reporter;
  /** The drain that follows a yield; null when none is in progress. */
  #drain: Drain | null = null;
  #wakesAt: Millis = NEVER;
  #pausesUntil: Millis = 0;
  #scansAt: Millis = 0;
  #stoodDownAt: Millis = NEVER;

  constructor(
    private readonly core: FailoverCore,
    readonly election: Election,
    private readonly fencing: Fencing,
    private readonly owner: MacKeys & { readonly hubs: ReadonlyMap<HubSession, Hub> },
  ) {
    this.cluster = new Cluster(election, () => this.stepSoon());
    this.#ownReach = new OwnReach(core, this.cluster);
    this.#reporter = new Reporter(election, core.log);
  }

  start(now: Millis): void {
    this.deadline = now;
  }

  stop(): void {
    this.deadline = NEVER;
  }

  get status(): PairStatus {
    return this.#reporter.status(this.#reach, this.core.now());
  }

  get isForwarding(): boolean {
    return this.election.role === "active";
  }

  /** Whether this server has yielded, and waits for its peer to take over. False after the stop. */
  get isYielding(): boolean {
    return this.deadline !== NEVER && this.election.isYielding;
  }

  /** Whether the peer may soon forward, in which case its messages could overtake those that we still buffer.
   *  If we have stopped without being able to yield, we expect a takeover only if the peer has just
   *  probed. */
  get mayBeReplaced(): boolean {
    if (!this.isForwarding) return this.#drain !== null;
    const now = this.core.now();
    return this.deadline === NEVER ? this.election.isProbed(now) : this.election.hadPeerAt(now);
  }

  /** The configured regions and accounts that the peer has connected and this server has not; null without a
   *  recent heartbeat. A down account is listed unless the peer reports that it is down there too. */
  get behindPeer(): { readonly regions: readonly string[]; readonly accounts: readonly string[] } | null {
    const peer = this.election.peer?.recentHeartbeat(this.core.now()) ?? null;
    if (peer === null) return null;
    const reach = this.#reach;
    const down = this.#downAccounts(reach);
    const isFewer = accountsBehind({ ...reach, accountsDown: down.length }, peer) > 0;
    const accounts = down.filter((account, at) =>
      at < DOWN_NAMED_MAX ? countOf(account, down) > countOf(account, peer.alsoDown ?? []) : isFewer,
    );
    return { regions: regionsBehind(reach, peer), accounts };
  }

  /** Begins to check whether a yield would drop a backlog. Returns null if no yield is possible anyway,
   *  because this server is not active or gets no heartbeats. */
  checkBacklog(cause: PlannedCause, now: Millis): BacklogCheck | null {
    if (!this.isForwarding || this.election.peer?.recentHeartbeat(now) == null) return null;
    return new BacklogCheck(linksToCheck(this.core, this.#forwardingHubs, cause), now);
  }

  /** Returns why the standby could not take over all regions and accounts now, or null if it could. */
  whyNoYield(now: Millis): string | null {
    return this.election.whyNoYield("yield", this.#reach, now);
  }

  /** Stands down, so that the standby takes over. Returns null, or why this server cannot yield. */
  yield(cause: PlannedCause, now: Millis): string | null {
    const refusal = this.election.yield(cause, this.#reach, now);
    this.tick(now);
    return refusal;
  }

  // ---- steps ----

  /** Lets the election decide, and acts on the role. Early calls are harmless. */
  tick(now: Millis): void {
    if (this.deadline === NEVER) return;
    const { election, cluster } = this;
    this.deadline = now + STEP_MILLIS;
    this.#pausesUntil = now + Math.floor(Math.min(STEP_MILLIS, cluster.count * PAUSE_MILLIS_PER_HUB));
    if (now >= this.#wakesAt - 1) this.#wakesAt = NEVER;
    const before = election.role;
    const heartbeat = election.peer?.recentHeartbeat(now) ?? null;
    cluster.advanceTimers(election.awakeMillis(this.core.readUntil()), now);
    const suspect = before === "standby" ? (heartbeat?.missing ?? []) : [];
    const seen = this.#situation(this.#ownReach.review(this.isForwarding, suspect, now), now);
    const event = election.step(seen);
    if (event !== null) this.#roleChanged(before, now);
    const { leader } = election;
    // End the drain at once if the yield is over, or if the peer gets no more heartbeats and may therefore
    // take over without waiting.
    const mustEndDrain = !election.isYielding || leader?.recentHeartbeat(now, REPLACEABLE_MILLIS) == null;
    if (this.#drain?.tick(now, mustEndDrain) === true) this.#endDrain();
    if (now >= this.#scansAt) this.#scan(now);
    cluster.send(now);
    const reach = event === null ? seen.reach : this.#reach;
    const showsLeader = leader !== null && cluster.shows(leader.name);
    const probes = showsLeader || leader === null ? { probes: cluster.peerProbes } : {};
    this.#links.send({ ...this.#state(reach, now), ...probes }, now);
    this.#reporter.update(reach, showsLeader, now);
    if (this.#drain !== null) this.stepSoon(DRAIN_STEP_MILLIS);
  }

  /** Updates each connection to the cluster for the current role, and schedules the next scan. That scan
   *  comes later if all connections are settled. */
  #scan(now: Millis): void {
    const { cluster, election } = this;
    if (election.role === "standby") cluster.standBy(now);
    const left = election.role === "active" ? this.fencing.activateAll(cluster.hubs, now) : "none";
    this.#scansAt = left === "none" ? now + cluster.count * SCAN_MILLIS_PER_HUB : now;
    if (left === "ready") this.stepSoon();
    this.#assertInvariants();
  }

  /** Checks the invariants of one server. test/simulation/region checks the invariants of the pair. */
  #assertInvariants(): void {
    const { role, replaced } = this.election;
    assert(replaced === null || role === "active", "only the active server has replaced its peer");
    const { isForwarding } = this;
    for (const { session, isAdmitted } of this.owner.hubs.values()) {
      const isAllowed = (isForwarding && isAdmitted) || !session.ready || session.closing !== null;
      assert(isAllowed, "a standby forwards on no connection");
    }
  }

  /** Schedules a step. Several calls before that step result in only one. */
  stepSoon(millis: Millis = 0): void {
    const now = this.core.now();
    const at = Math.max(now + millis, this.#pausesUntil);
    this.#scansAt = now;
    if (this.deadline === NEVER) return;
    this.deadline = Math.min(this.deadline, at);
    if (at >= this.#wakesAt) return;
    this.#wakesAt = at;
    this.core.wakeIn(at - now);
  }

  #roleChanged(before: RegionRole, now: Millis): void {
    const { role } = this.election;
    if (this.#drain !== null) this.#endDrain();
    if (before === "active") this.#standDown(now);
    if (role === "active") this.leafLogins.tookOver(this.cluster.hubs, now);
    // Until the connections are marked, monitoring would report their accounts as down.
    if (role === "standby") this.cluster.standBy(now);
    // Close clients and leaf nodes without -ERR: some client libraries would not reconnect after one.
    if (role === "standby") for (const each of this.core.downstream()) each.close("Standby");
    if (before === "active" || role === "active") {
      this.#dropStaleInbounds(before, now);
      for (const session of this.core.inbounds()) session.roleChanged();
    }
    this.stepSoon();
  }

  /** Resets inbound connections that may carry old messages. A region may still hold messages that it sent
   *  before this server stood down, and they would arrive after those that the peer has forwarded since. A
   *  connection is reset if it is disconnected, or if it has not answered the PING that was sent when this
   *  server stood down. */
  #dropStaleInbounds(before: RegionRole, now: Millis): void {
    const { role, name } = this.election;
    const isBack = role === "active";
    const isPongDue = isBack && (before === "standby" || now - this.#stoodDownAt >= SUSPECT_MILLIS);
    if (!isBack) this.#stoodDownAt = now;
    for (const session of [...this.core.inbounds()]) {
      if (session.disconnectedAt !== NEVER || (isPongDue && !session.isSynced)) drop(session);
      else if (!isBack && session.ready && !arePeers(name, session.gateway)) session.sync();
    }
  }

  /** Stops forwarding. Messages that are still queued for a region must not arrive after the peer's newer
   *  ones. After a yield, the peer waits for them to drain. In all other cases the peer may be
   *  forwarding already, so they are dropped. */
  #standDown(now: Millis): void {
    const { cause, isYielding } = this.election;
    // When stopping, do not reconnect: the stop would interrupt the new connections' handshakes.
    if (cause === "stop") this.core.hubRemotes()?.stop();
    if (isYielding) this.#drain = new Drain(linksToDrain(this.core, this.#forwardingHubs), now);
    this.cluster.standDown(isYielding, now);
    if (isYielding) return;
    for (const session of this.core.outbounds().filter(({ isRegionPeer }) => !isRegionPeer)) drop(session);
  }

  get #forwardingHubs(): HubSession[] {
    return [...this.owner.hubs.keys()].filter(({ ready }) => ready);
  }

  /** The presence subscriptions last until the drain ends. A peer that has lost its gateway connections to
   *  this server takes over as soon as they are gone, and this server may not have noticed that loss. */
  #endDrain(): void {
    this.#drain?.abandon();
    this.#drain = null;
    this.cluster.hide();
  }

  get #reach(): Reach {
    return this.#ownReach.measure(this.isForwarding);
  }

  /** The accounts that are down, for the readiness check. An account appears once for each of its remotes
   *  that is down. */
  #downAccounts({ accountsDown }: Reach): string[] {
    const down = accountsDown === 0 ? [] : this.#ownReach.downAccounts(this.isForwarding);
    return [...this.core.accountsWithoutRemote(), ...down];
  }

  #situation(reach: Reach, now: Millis): Situation {
    const paused = this.cluster.pausedHubs(now);
    return {
      now,
      readUntil: this.core.readUntil(),
      reach,
      lastingReach: withAccountsUp(reach, paused.length),
      isForwarding: this.isForwarding && this.cluster.isForwarding,
      isDraining: this.#drain !== null,
      loginsAdvancedAt: this.core.hubRemotes()?.logins?.advancedAt ?? Number.NEGATIVE_INFINITY,
      downAccounts: () => this.#ownReach.downAccounts(this.isForwarding, paused),
      hasPresence: (isAuthor) => this.cluster.hasPresence(isAuthor),
      isPresenceGone: (gateway) => this.cluster.isPresenceGone(gateway),
    };
  }

  #state(reach: Reach, now: Millis): HeartbeatState {
    const { election, core } = this;
    const { term, cause, isYielding } = election;
    // Keep reporting "active" until the drain ends, because the peer takes over as soon as it reads another
    // role.
    const role = this.#drain === null ? election.role : "active";
    const { report } = core.clashes;
    const clashes = role === "active" && report.length > 0 ? { clashes: report } : {};
    const damping = election.damping.report(now);
    const reports = { ...clashes, ...(damping.length > 0 ? { damping } : {}), ...this.#downFields(reach) };
    const own = { peer: election.pairedWith(now), rules: core.rulesDigest(), key: this.owner.key };
    return { role, term, cause, isYielding, ...own, ...reach, ...core.login(), ...reports };
  }

  /** Returns the heartbeat's fields `down` and `alsoDown`. `down` is omitted if no account is up, because
   *  this server is then not ready anyway. */
  #downFields(reach: Reach): Pick<HeartbeatState, "down" | "alsoDown"> {
    const own = this.#downAccounts(reach);
    const down = reach.accountsUp > 0 && own.length > 0 ? { down: own.slice(0, DOWN_NAMED_MAX) } : {};
    const asked = this.election.peer?.heartbeat?.down?.slice(0, DOWN_NAMED_MAX);
    if (asked === undefined) return down;
    const up = new Set(this.cluster.responding.map(({ session }) => session.options.account));
    const alsoDown = asked.filter(
      (account, at) => !up.has(account) || countOf(account, asked.slice(0, at)) < countOf(account, own),
    );
    return alsoDown.length === 0 ? down : { ...down, alsoDown };
  }

  // ---- the peer ----

  /** Call it for each gateway connection whose handshake is done. */
  linked(session: PeerSession): void {
    if (!arePeers(this.election.name, session.gateway)) return;
    this.#links.add(session);
    this.stepSoon();
  }

  unlinked(session: PeerSession): void {
    const { peer } = this.election;
    if (!this.#links.remove(session) || peer?.name !== session.gateway) return;
    peer.isLinked &&= this.#links.has(peer.heartbeat?.key);
    this.stepSoon();
  }

  /** Handles a heartbeat. `value` is parsed JSON that has not been validated; an invalid value closes the
   *  connection. */
  onHeartbeat(session: PeerSession, value: unknown, now: Millis): void {
    const { election, core, owner } = this;
    const { gateway } = session;
    const heartbeat = readHeartbeat(value);
    if (typeof heartbeat === "string") {
      const why = `the heartbeat of "${gateway}" has an invalid "${heartbeat}"; run the same version on both servers`;
      return session.refuse("Protocol Violation", why);
    }
    const before = election.peer?.name === gateway ? election.peer.heartbeat : null;
    const kind = this.#links.onHeartbeat(session, heartbeat, Math.max(election.since, now - SUSPECT_MILLIS));
    if (kind === null || !election.onHeartbeat(gateway, heartbeat, now)) return;
    if (before?.key !== heartbeat.key) core.replyKeys.learn(replyKeyOf(heartbeat.key));
    if (election.role !== "active") core.clashes.onReport(heartbeat.clashes ?? [], now);
    if (before?.key !== owner.keyOf(gateway)) for (const hub of owner.hubs.values()) hub.verifyAgain();
    // Step at once only if the peer's role has changed. With a step for each heartbeat, a busy server would
    // never catch up with the peer's latest heartbeat.
    if (before?.role !== election.peer!.heartbeat?.role) this.tick(now);
    else if (kind === "news") this.stepSoon();
  }

  onPresence(event: PresenceEvent, account: number, now: Millis): void {
    if (event.isAuthentic && event.presence.term === null) this.cluster.onPeerProbe(event.presence.nonce);
    if (!this.cluster.confirms(event, account)) return;
    this.election.onPresence(event, now);
    if (event.presence.term !== null && this.election.role !== "standby") this.stepSoon();
  }

  // ---- regions, clients and leaf nodes ----

  /** Refuses a new client or leaf node if the peer is active, so that the client tries its next URL. */
  admit(session: Session): void {
    const { role, peer } = this.election;
    if (role !== "standby" || peer?.claimsToForward(this.core.now()) !== true) return;
    session.close("Standby", `Standby: "${peer.name}" is active`);
  }

  /** Returns how long to delay a PONG to a region. A region sends a queue group's messages to the gateway
   *  with the shortest round trip, and keeps doing so for up to 46 seconds if that gateway freezes. The
   *  active server's delay makes the standby look nearer, so that the standby gets these messages as soon as
   *  it takes over. */
  pongDelayOf({ keepalive, login }: GatewayInbound, now: Millis): Millis {
    const { role, replaced, since } = this.election;
    // No delay after a failover: regions must keep seeing this server as nearer than the silent peer.
    const hasReplaced = replaced !== null && now - since < SILENT_CLOSED_MILLIS;
    if (role !== "active" || hasReplaced || keepalive.owesPong || !this.election.hadPeerAt(now)) return 0;
    // No delay on a resumable link: there, the region detects a frozen server by missing acknowledgements.
    return login !== null && login.asked.resumableVersion > 0 ? 0 : LATE_PONG_MILLIS;
  }
}

function countOf(name: string, names: readonly string[]): number {
  return names.filter((each) => each === name).length;
}
