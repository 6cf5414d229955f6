// This server as one of several in its region. It tells election.ts what it sees, and acts on the role: at
// the cluster (hubs.ts), towards its peers (peer-links.ts) and towards all other peers.

import { type Millis, NEVER } from "../lib/clock.ts";
import { base62 } from "../lib/random.ts";
import { isOwnRegion } from "../lib/region-name.ts";
import type { Core } from "../server/core.ts";
import type { Gateways } from "../server/gateways/gateways.ts";
import { replyKeyOf } from "../sessions/common/reply-keys.ts";
import type { Session } from "../sessions/common/session.ts";
import { SWITCHOVER_PREFIX } from "../sessions/common/switchover-group.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { HubSession } from "../sessions/leaf/hub-session.ts";
import type { LeafRemote } from "../sessions/leaf/remotes.ts";
import { Election, type Situation } from "./election.ts";
import { type Reach, readHeartbeat, type Standing } from "./heartbeat.ts";
import type { MarkSign } from "./hub-presence.ts";
import { RegionHubs } from "./hubs.ts";
import { type PeerSession, RegionLinks } from "./peer-links.ts";
import { RegionRecord } from "./reporter.ts";
import { carries, type RegionEvent } from "./roles.ts";
import type { PlannedCause, RegionRole, RegionStatus } from "./status.ts";
import { Switchover } from "./switchover.ts";
import { DOUBT_MILLIS } from "./times.ts";

/** Longest time between two steps: normally, and during a switchover. */
const STEP_MILLIS: Millis = 100;
const SWITCHOVER_STEP_MILLIS: Millis = 10;

/** A step looks at each connection to the cluster, so steps are at least this far apart for each one. */
const PAUSE_MILLIS_PER_HUB: Millis = 0.05;

const GROUP_CHARACTERS = 22;

/** How late an active server with a standby answers PINGs: more than the round trips to the two differ,
 *  and less than the round trip to most regions. */
const LATE_PONG_MILLIS: Millis = 20;

/** By then, nats-servers have closed their connections to a silent server. */
const SILENT_CLOSED_MILLIS: Millis = 60_000;

/** The active server has this time to connect a new account before it counts as missing. Otherwise a standby
 *  that got the account first, or whose login was accepted first, would cause a switchover. */
const NEW_ACCOUNT_MILLIS: Millis = 30_000;

export class Region {
  readonly election: Election;
  readonly hubs: RegionHubs;
  /** When to call tick() next. */
  deadline: Millis = NEVER;
  readonly #links = new RegionLinks();
  readonly #record: RegionRecord;
  /** The current switchover, or the last one. */
  #switchover: Switchover | null = null;
  #wakesAt: Millis = NEVER;
  #pausesUntil: Millis = 0;
  #stoodDownAt: Millis = NEVER;

  constructor(
    private readonly core: Core,
    private readonly gateways: Gateways,
  ) {
    this.election = new Election(gateways.options.identity.gateway, core.now());
    this.hubs = new RegionHubs(core.sidecar, this.election, () => this.stepSoon());
    this.#record = new RegionRecord(this.election, core.world.log);
  }

  start(now: Millis): void {
    this.deadline = now;
  }

  stop(): void {
    this.deadline = NEVER;
  }

  get status(): RegionStatus {
    return this.#record.status(this.#reach, this.core.now());
  }

  /** Begins a switchover. Returns null, or a sentence that says why there can be none. */
  yield(cause: PlannedCause, now: Millis): string | null {
    const refusal = this.election.yield(cause, this.#situation(now));
    this.tick(now);
    return refusal;
  }

  /** Whether a switchover from or to this server is under way. */
  get isSwitchingOver(): boolean {
    const { role, leader } = this.election;
    if (this.deadline === NEVER) return false;
    return role === "leaving" || role === "joining" || leader?.heard(this.core.now())?.role === "joining";
  }

  /** Whether this server carries, and a peer could take over. Not after a stop. */
  get mayBeReplaced(): boolean {
    return (
      this.deadline !== NEVER && carries(this.election.role) && this.election.hasCompany(this.core.now())
    );
  }

  // ---- steps ----

  /** Lets the election decide, and acts on its role. Early calls are harmless. */
  tick(now: Millis): void {
    if (this.deadline === NEVER) return;
    const { election, hubs } = this;
    this.deadline = now + STEP_MILLIS;
    this.#pausesUntil = now + Math.floor(Math.min(STEP_MILLIS, hubs.count * PAUSE_MILLIS_PER_HUB));
    if (now >= this.#wakesAt - 1) this.#wakesAt = NEVER;
    hubs.wait(election.awakeMillis(now), now);
    this.#switchover?.tick((election.successor ?? election.leader)?.heard(now) ?? null, now);
    const before = election.role;
    const leading = before === "standby" ? election.leader?.heard(now) : null;
    this.gateways.regions.review(leading?.missing ?? [], now);
    const event = election.step(this.#situation(now));
    if (event !== null) this.#roleChanged(before, event, now);
    const { role, leader } = election;
    if (role === "active") hubs.carry(now);
    if (role === "standby") hubs.standBy(now);
    // The switchover to this server ends before the next one begins.
    if (role === "leaving" && !this.#isSharing) this.#beginSwitchover("leaving", this.#newGroup(), now);
    hubs.probe(now);
    const reach = this.#reach;
    this.#links.send(this.#standing(reach), now);
    this.#record.update(reach, leader !== null && hubs.shows(leader.name), now);
    if (this.#isSharing) this.stepSoon(SWITCHOVER_STEP_MILLIS);
  }

  /** Plans one step for all that happens until then. */
  stepSoon(millis: Millis = 0): void {
    const now = this.core.now();
    const at = Math.max(now + millis, this.#pausesUntil);
    if (this.deadline === NEVER) return;
    this.deadline = Math.min(this.deadline, at);
    if (at >= this.#wakesAt) return;
    this.#wakesAt = at;
    this.core.world.wakeIn?.(at - now);
  }

  #roleChanged(before: RegionRole, event: RegionEvent, now: Millis): void {
    const { role, leader } = this.election;
    if (role === "joining") this.#beginSwitchover("joining", leader!.heartbeat!.group, now);
    if (role === "active") this.#switchover?.carryAlone(now);
    if (carries(before) && !carries(role)) this.#standDown(event === "left");
    if (role === "standby" || role === "leaving") this.#closeOwnPeers();
    if (carries(before) !== carries(role)) {
      this.#dropStaleInbounds(before, now);
      for (const session of this.core.inbounds) session.roleChanged();
    }
    this.stepSoon();
  }

  /** Drops the connections on which a region may hold messages from before we stood down: those that are
   *  away, or have not answered since. The messages would arrive behind those that a peer has carried. */
  #dropStaleInbounds(before: RegionRole, now: Millis): void {
    const { role } = this.election;
    const isBack = carries(role);
    const replacesOther = before === "standby" && role === "active";
    const isAnswerDue = replacesOther || (isBack && now - this.#stoodDownAt >= DOUBT_MILLIS);
    if (!isBack) this.#stoodDownAt = now;
    for (const session of [...this.core.inbounds]) {
      if (session.disconnectedAt !== NEVER || (isAnswerDue && !session.isSynced)) drop(session);
      else if (!isBack && session.ready && !this.core.sidecar.isRegionPeer(session.gateway)) session.sync();
    }
  }

  /** Messages that still wait for a region would arrive behind those of the next server, so they are dropped
   *  and counted. Some may wait in the kernel, where only a reset reaches them. */
  #standDown(isOrderly: boolean): void {
    // A server that is about to stop would break its new connections off in their handshake.
    if (this.election.cause === "stop") this.core.leafs?.remotes.stop();
    this.hubs.standDown(!isOrderly);
    for (const session of [...this.core.outbounds]) {
      if (!session.isRegionPeer && !(isOrderly && this.#switchover!.hasDrained(session))) drop(session);
    }
    this.#switchover?.end();
  }

  #beginSwitchover(side: "leaving" | "joining", group: string, now: Millis): void {
    this.#switchover?.release();
    const hubs = this.hubs.answering.filter(({ ready }) => ready === (side === "leaving"));
    const { term, cause } = this.election;
    this.#switchover = new Switchover(
      this.core,
      { side, group, hubs, term, isUrgent: cause === "degraded" },
      now,
    );
  }

  /** Random, so that no client of the cluster can join the group. */
  #newGroup(): string {
    return SWITCHOVER_PREFIX + base62(this.core.random, GROUP_CHARACTERS);
  }

  get #isSharing(): boolean {
    return this.#switchover !== null && this.#switchover.step !== "ended";
  }

  get #reach(): Reach {
    const accountsUp = this.hubs.answering.length;
    return {
      ...this.gateways.regions.configured,
      accountsUp,
      accountsDown: Math.max(0, this.#remotes.length - accountsUp),
    };
  }

  /** The remotes that should be connected to the cluster. */
  get #remotes(): LeafRemote[] {
    const newSince = carries(this.election.role) ? this.core.now() - NEW_ACCOUNT_MILLIS : NEVER;
    const all = this.core.leafs?.remotes.ofAccounts ?? [];
    const remotes = all.filter(({ everConnected, addedAt }) => everConnected || addedAt < newSince);
    return remotes.filter(({ options, state }) => !options.hub && state !== "disabled");
  }

  #downAccounts(): string[] {
    const up = new Set(this.hubs.answering.map(({ entry }) => entry));
    return this.#remotes.filter((remote) => !up.has(remote)).map(({ options }) => options.account);
  }

  #situation(now: Millis): Situation {
    const { name } = this.election;
    const own = this.gateways.options.remotes.filter((entry) => isOwnRegion(name, entry.name));
    const others = own.map((entry) =>
      entry.name.includes("/") ? Number(entry.name !== name) : entry.urls.length - 1,
    );
    return {
      now,
      reach: this.#reach,
      peerCount: others.reduce((sum, count) => sum + count, 0),
      isCarrying: this.hubs.answering.some(({ ready }) => ready),
      switchover: this.#switchover?.progress(now) ?? "running",
      downAccounts: () => this.#downAccounts(),
      hasMark: (gateway) => this.hubs.hasMark((each) => each === gateway),
      hasPeerMark: () => this.hubs.hasMark((each) => this.core.sidecar.isRegionPeer(each)),
      isMarkGone: (gateway) => this.hubs.isMarkGone(gateway),
    };
  }

  #standing(reach: Reach): Standing {
    const { role, term, cause, successor } = this.election;
    const { serverName = "", cluster = "", loginCluster = cluster } = this.core.options.leaf?.identity ?? {};
    const switchover = this.#switchover;
    const group = switchover?.step === "opens" ? switchover.group : "";
    const steps = { successor: successor?.name ?? "", group, step: switchover?.step ?? "" };
    const login = { name: serverName, cluster: loginCluster };
    const { report } = this.core.clashWatch;
    const clashes = role === "active" && report.length > 0 ? { clashes: report } : {};
    const damping = this.election.damping.report(this.core.now());
    const reports = { ...clashes, ...(damping.length > 0 ? { damping } : {}) };
    return { role, term, cause, ...reach, ...steps, ...login, ...reports, key: this.core.sidecar.key };
  }

  // ---- peers ----

  linked(session: PeerSession): void {
    if (!this.core.sidecar.isRegionPeer(session.gateway)) return;
    this.#links.add(session);
    this.stepSoon();
  }

  unlinked(session: PeerSession): void {
    const peer = this.election.peers.get(session.gateway);
    if (!this.#links.remove(session) || peer === undefined) return;
    peer.isLinked &&= this.#links.has(peer.heartbeat?.key);
    this.stepSoon();
  }

  /** `value`: the heartbeat as JSON has it. */
  onHeartbeat(session: PeerSession, value: unknown, now: Millis): void {
    const { sidecar } = this.core;
    const { gateway } = session;
    const heartbeat = readHeartbeat(value);
    if (typeof heartbeat === "string") {
      const why = `the heartbeat of "${gateway}" has an invalid "${heartbeat}"; run the same version on both servers`;
      return session.refuse("Protocol Violation", why);
    }
    if (!this.#links.received(session, heartbeat)) return;
    const before = this.election.peers.get(gateway)?.heartbeat;
    if (before?.key !== heartbeat.key) this.core.replyKeys.learn(replyKeyOf(heartbeat.key));
    this.election.onHeartbeat(gateway, heartbeat, now);
    if (this.election.role !== "active") this.core.clashWatch.heard(heartbeat.clashes ?? [], now);
    if (before?.key !== sidecar.keyOf(gateway)) for (const { marks } of sidecar.sessions) marks?.proveAgain();
    if (now >= this.#pausesUntil || before?.role !== heartbeat.role) this.tick(now);
    else this.stepSoon();
  }

  onSign(sign: MarkSign, account: number, now: Millis): void {
    if (!this.hubs.confirms(sign, account)) return;
    this.election.onSign(sign, now);
    if (sign.mark.term !== null && this.election.role !== "standby") this.stepSoon();
  }

  // ---- other peers ----

  /** The connection on which a standby delivers responses to requests that it has carried. There is none in
   *  the system account, where responses are for this server. */
  standbyHub(account: number): HubSession | undefined {
    if (this.election.role !== "standby" || this.core.isSystem(account)) return undefined;
    return this.core.sidecar.sessions.values().find((session) => session.account === account);
  }

  /** Refuses a new client or leaf node if another server is active, so that it goes on to its next URL. */
  admit(session: Session): void {
    const { role, leader, successor } = this.election;
    const other = role === "leaving" ? successor : leader;
    if (other === null || (role === "standby" && !other.claims(this.core.now()))) return;
    session.close("Standby", `Standby: "${other.name}" is active`);
  }

  /** Without -ERR, after which some client libraries would not reconnect. */
  #closeOwnPeers(): void {
    for (const client of this.core.clients.all) client.close("Standby");
    for (const leaf of this.core.leafs?.all ?? []) if (!leaf.solicited) leaf.close("Standby");
  }

  /** How late to answer a PING. A region sends a message for a queue group to the gateway that answered
   *  fastest, and goes on for up to 46 seconds when that one freezes. The delay makes the standby the nearer
   *  one, so that it gets these messages as soon as it takes over. */
  pongDelayOf({ keepalive, login }: GatewayInbound, now: Millis): Millis {
    const { role, replaced, since } = this.election;
    // It must stay nearer than a server that is still silent.
    const hasReplaced = replaced !== null && now - since < SILENT_CLOSED_MILLIS;
    if (role !== "active" || hasReplaced || keepalive.owesPong || !this.election.hasCompany(now)) return 0;
    // The sender of a resumable link notices the silence itself.
    return login !== null && login.asked.resumableVersion > 0 ? 0 : LATE_PONG_MILLIS;
  }
}

function drop(session: Session): void {
  session.close("Standby", null, true);
}
