// Uses the cluster as the election's witness, across all our leaf node connections to it. PINGs check that
// the cluster responds, and probes find out which server is active.
//
// A PONG can wait behind any number of messages, so all input from a hub is a sign of life too. But input
// does not show that the hub reads what we send. So while a PONG is late, we send probes. If the hub reads
// them, it passes them to the peer, whose connection does not have our backlog of input. The peer then
// confirms the probes in its heartbeats.

import { aliveAt, awaitsFlush, endOfLines } from "../../../connection/session/keepalive.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { CLAIMS_MAX } from "../../../lib/limits.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import type { Election } from "./election.ts";
import { type Hub, isCredible, type PresenceEvent } from "./hub.ts";
import {
  DEGRADED_MILLIS,
  HEARTBEAT_MILLIS,
  HUB_PAUSE_MILLIS,
  SCAN_MILLIS_PER_HUB,
  SUSPECT_MILLIS,
} from "./times.ts";

/** Number of accounts in which each round of probes is sent. */
const WITNESSES = 4;
/** A hub that sends data, but has read none of ours for this time, counts as unresponsive. */
const UNREAD_MILLIS: Millis = 3_000;
/** If a hub has read nothing for this time, a standby closes the connection and tries another server. The
 *  remote's `stallMillis` applies instead if it is longer, because a login can stall a healthy hub. */
const ABANDON_MILLIS: Millis = 5_000;
/** A heartbeat confirms this many of the peer's latest probes. */
const CONFIRMED_MAX = 8;
/** The interval between two PINGs on one connection is this value times the number of connections. That makes
 *  25 PINGs per second for all of them together. */
const PING_MILLIS_PER_HUB: Millis = 40;

/** The health check of one connection to the cluster. */
interface Check {
  readonly hub: Hub;
  readonly session: HubSession;
  /** When the last PING was sent. */
  sentAt: Millis;
  /** The position in the connection's output at which that PING ends. */
  pingEnd: number;
  /** Two timers that run while that PING has no PONG, and exclude stalls of this process. `waitedMillis`:
   *  time without a sign that the hub reads our output. `quietMillis`: time without any input from the
   *  hub. */
  waitedMillis: Millis;
  quietMillis: Millis;
  /** `session.link.blockedSince` at the previous step. It advances when the hub reads. */
  blockedSince: Millis;
  /** The number of the probe round that was sent just before the last PING; 0 for none. */
  round: number;
  /** Whether the connection has been marked as a standby for monitoring. */
  standsBy: boolean;
  /** The connection has stopped forwarding, and has sent a PING after its last line. Input that arrives
   *  before the PONG may be old. */
  isWithdrawing: boolean;
}

export class Cluster {
  readonly #checks = new Map<Hub, Check>();
  /** `#checks` as cached lists; null after a change. */
  #lists: { all: readonly Check[]; hubs: readonly Hub[]; byServer: readonly Check[][] } | null = null;
  /** The checks whose PING has no PONG yet. All other connections count as responding. */
  readonly #pending = new Set<Check>();
  /** The round of probes that the cluster has not confirmed yet. */
  #round = 1;
  #probedAt: Millis = Number.NEGATIVE_INFINITY;
  #othersPingedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The account in which each server's latest probe or unauthenticated reply arrived. The key is `probe
   *  <gateway>` or `reply <gateway>`. See confirms(). */
  readonly #lastAccounts = new Map<string, number>();
  /** The nonces of the peer's latest probes. Our heartbeats list them to confirm that they arrived. */
  peerProbes: readonly string[] = [];
  /** The nonces of our probes that the peer's latest heartbeat has confirmed. */
  #confirmedProbes: readonly string[] = [];

  /** `changed` is called when the number of responding connections may have changed. */
  constructor(
    private readonly election: Election,
    private readonly changed: () => void,
  ) {}

  /** Adds a connection once it is known that no conflicting server forwards its account. */
  add(hub: Hub, now: Millis): void {
    const times = { sentAt: now, pingEnd: 0, waitedMillis: 0, quietMillis: 0, blockedSince: NEVER };
    const state = { round: 0, standsBy: false, isWithdrawing: false };
    this.#checks.set(hub, { hub, session: hub.session, ...times, ...state });
    this.#lists = null;
    this.changed();
  }

  remove(hub: Hub): void {
    const check = this.#checks.get(hub);
    if (check === undefined) return;
    this.#checks.delete(hub);
    this.#pending.delete(check);
    this.#lists = null;
    this.changed();
  }

  get count(): number {
    return this.#checks.size;
  }

  /** The connections that forward, or may begin to. */
  get hubs(): readonly Hub[] {
    const { all, hubs } = this.#current;
    if (![...this.#pending].some(({ isWithdrawing }) => isWithdrawing)) return hubs;
    return all.filter(({ isWithdrawing }) => !isWithdrawing).map(({ hub }) => hub);
  }

  /** The connections on which the cluster responds. */
  get responding(): Hub[] {
    return this.#all.filter(responds).map(({ hub }) => hub);
  }

  get respondingCount(): number {
    return this.count - [...this.#pending].filter((check) => !responds(check)).length;
  }

  /** The forwarding connections whose hub does not respond, but may only have paused (rule 15). The active
   *  server does not stand down because of them. The list is empty unless a heartbeat has just shown that the
   *  peer hears us, because a peer that receives neither our heartbeats nor our probe replies takes over. */
  pausedHubs(now: Millis): Hub[] {
    if (this.election.peer?.idleHeartbeat(now, SUSPECT_MILLIS) == null) return [];
    return [...this.#pending].filter(mayBePaused).map(({ hub }) => hub);
  }

  /** Whether a connection forwards, and the cluster responds on it. */
  get isForwarding(): boolean {
    return this.#all.some((check) => responds(check) && check.session.ready);
  }

  /** Whether any account has an authentic presence subscription of the named server. */
  shows(gateway: string): boolean {
    return this.#all.some(({ hub }) => hub.shows(gateway));
  }

  /** Whether any account has a presence subscription, authentic or not, whose author satisfies `isAuthor`. */
  hasPresence(isAuthor: (gateway: string) => boolean): boolean {
    return this.#all.some(({ hub }) => hub.claims.some(({ gateway }) => isAuthor(gateway)));
  }

  /** Whether the cluster has removed the named server's presence subscriptions. We must have seen a removal:
   *  their absence is not enough, because a hub need not send existing subscriptions to a new connection. */
  isPresenceGone(gateway: string): boolean {
    return !this.shows(gateway) && this.#all.some(({ hub }) => hub.removed.has(gateway));
  }

  /** Whether a probe or reply may count in the election. A reply with a valid MAC always counts.
   *
   *  Any other event could be forged by a leaf node, but only in that leaf node's own account. So it counts
   *  only if the same server's previous event of that kind arrived in a different account. This check is
   *  skipped if the cluster responds to us in no other account. */
  confirms({ gateway, presence, isAuthentic }: PresenceEvent, account: number): boolean {
    if (isAuthentic && presence.term !== null) return true;
    const accounts = this.#lastAccounts;
    const key = `${presence.term === null ? "probe" : "reply"} ${gateway}`;
    const before = accounts.get(key) ?? account;
    accounts.set(key, account);
    // Evict an entry of the same account, so that forged names cannot displace other accounts' entries.
    if (accounts.size > CLAIMS_MAX) {
      const own = accounts.keys().find((each) => each !== key && accounts.get(each) === account);
      accounts.delete(own ?? accounts.keys().next().value!);
    }
    return (
      before !== account || !this.#all.some((each) => each.session.account !== account && responds(each))
    );
  }

  /** Call it for each probe of the peer that has a valid MAC. */
  onPeerProbe(nonce: string): void {
    this.peerProbes = [...this.peerProbes.slice(1 - CONFIRMED_MAX), nonce];
  }

  /** Advances the timers of the PINGs that have no PONG yet. */
  advanceTimers(awakeMillis: Millis, now: Millis): void {
    const heartbeat = this.election.peer?.recentHeartbeat(now, SUSPECT_MILLIS) ?? null;
    const canConfirm = heartbeat?.probes !== undefined && heartbeat.accountsUp > 0;
    const late: Check[] = [];
    for (const check of this.#pending) {
      const { session } = check;
      if (!session.isChecking) continue;
      // The PING may be queued behind other output, so any progress of that output shows that the hub reads.
      const isRead = session.link.blockedSince > check.blockedSince && session.link.blockedSince !== NEVER;
      check.blockedSince = session.link.blockedSince;
      if (isRead || awaitsFlush(session, check.pingEnd)) check.waitedMillis = check.quietMillis = 0;
      check.quietMillis = Math.min(check.quietMillis + awakeMillis, now - aliveAt(session, now));
      // A late PONG is not the hub's fault while we leave its input unread. If backpressure has paused our
      // input, count only the time in which the hub was silent. Do the same if the peer cannot confirm our
      // probes. If we have put off reading for lack of time, count nothing.
      if (session.awaitsRoom || !canConfirm) check.waitedMillis = check.quietMillis;
      else if (session.link.deferredAt < now - awakeMillis) check.waitedMillis += awakeMillis;
      if (this.#isStale(check)) session.close("Stale Connection", null, true);
      else if (check.waitedMillis >= SUSPECT_MILLIS && check.quietMillis < SUSPECT_MILLIS) late.push(check);
    }
    const confirmed = heartbeat?.probes?.slice(-CONFIRMED_MAX) ?? [];
    const fresh = confirmed.filter((nonce) => !this.#confirmedProbes.includes(nonce));
    this.#confirmedProbes = confirmed;
    for (const checks of byServer(late)) probeLate(checks, fresh, now);
  }

  /** Whether to close an unresponsive connection that does not forward. During a yield, the drain decides
   *  instead. */
  #isStale(check: Check): boolean {
    const { session, isWithdrawing, waitedMillis } = check;
    if (isWithdrawing) return !this.election.isYielding && !isAlive(check);
    return !session.ready && waitedMillis >= Math.max(ABANDON_MILLIS, session.entry.stallMillis);
  }

  /** Sends the probes and PINGs that are due. One connection to each server of the cluster gets a PING at the
   *  heartbeat interval, and the other connections less often. */
  send(now: Millis): void {
    const { byServer } = this.#current;
    const watched = byServer.map((checks) => checks.find(isIdle));
    for (const check of this.#witnesses(now)) {
      check.hub.probe(now);
      this.#ping(check, this.#round, now);
    }
    for (const check of watched)
      if (check !== undefined && now - check.sentAt >= HEARTBEAT_MILLIS) this.#ping(check, 0, now);
    const isRound = now - this.#othersPingedAt >= this.count * SCAN_MILLIS_PER_HUB;
    if (isRound) this.#othersPingedAt = now;
    // If the first connection to a server does not respond, PING all connections to that server soon, because
    // the election needs their state. Only the first connection can trigger this, since more PINGs would add
    // to an overload.
    for (const checks of byServer) {
      if (!responds(checks[0]!)) this.#pingAll(checks, SCAN_MILLIS_PER_HUB, now);
      else if (isRound) this.#pingAll(checks, PING_MILLIS_PER_HUB, now);
    }
  }

  #pingAll(checks: readonly Check[], millisPerHub: Millis, now: Millis): void {
    const intervalMillis = Math.max(HEARTBEAT_MILLIS, this.count * millisPerHub);
    for (const check of checks)
      if (now - check.sentAt >= intervalMillis && isIdle(check)) this.#ping(check, 0, now);
  }

  #ping(check: Check, round: number, now: Millis): void {
    check.round = round;
    check.sentAt = now;
    this.#pending.add(check);
    check.session.check();
    check.pingEnd = endOfLines(check.session);
  }

  /** Returns the connections on which to send the next probes. Prefers accounts in which another server is
   *  known to have a genuine presence subscription. */
  #witnesses(now: Millis): readonly Check[] {
    if (now - this.#probedAt < HEARTBEAT_MILLIS || !this.election.needsProbes(now)) return [];
    const idle = this.#all.filter(isIdle);
    if (idle.length > 0) this.#probedAt = now;
    const claimed = idle.filter(({ hub }) => hub.claims.some(isCredible));
    return [...new Set([...claimed, ...idle])].slice(0, WITNESSES);
  }

  /** Handles a PONG. It also shows that the cluster has read any probe that was sent before the PING. */
  onPong(hub: Hub): void {
    const check = this.#checks.get(hub);
    if (check === undefined) return;
    if (!responds(check)) this.changed();
    check.waitedMillis = check.quietMillis = 0;
    check.isWithdrawing = false;
    this.#pending.delete(check);
    if (check.round !== this.#round) return;
    this.#round++;
    this.election.onProbeRead();
  }

  /** Stops forwarding. It keeps each connection open if possible, and resets it otherwise.
   *
   *  If this server yields, the peer waits until the hubs have read all messages of the open connections.
   *  All other pending messages are dropped and counted, because they could arrive after the peer's newer
   *  ones. Only a reset drops messages that are already in the kernel, so advanceTimers() later resets each
   *  connection whose hub does not respond. */
  standDown(isYielding: boolean, now: Millis): void {
    for (const check of this.#all) {
      const { hub, session } = check;
      if (!session.ready) continue;
      const mayStay = responds(check) && (isYielding || !session.hasPendingMessages);
      if (!mayStay || !session.stopForwarding()) {
        session.close("Standby", null, true);
        continue;
      }
      // End the presence subscription last: once the peer sees it gone, it takes over without a fence.
      if (!isYielding) hub.hide();
      check.standsBy = false;
      check.isWithdrawing = true;
      this.#ping(check, 0, now);
    }
  }

  /** Ends the presence subscriptions that standDown() has kept for a yield. Call it after the drain. */
  hide(): void {
    for (const { hub } of this.#all) if (hub.term !== null) hub.hide();
  }

  /** Marks each connection as a standby in monitoring. */
  standBy(now: Millis): void {
    for (const check of this.#all) {
      if (!check.standsBy) check.session.host.remotes.standsBy(check.session, "", now);
      check.standsBy = true;
    }
  }

  get #all(): readonly Check[] {
    return this.#current.all;
  }

  get #current() {
    if (this.#lists !== null) return this.#lists;
    const all = [...this.#checks.values()];
    this.#lists = { all, hubs: [...this.#checks.keys()], byServer: byServer(all) };
    return this.#lists;
  }
}

function byServer(checks: readonly Check[]): Check[][] {
  return [...Map.groupBy(checks, ({ session }) => session.peer.serverId).values()];
}

/** Whether the connection's last PING has been answered. */
function isIdle({ session }: Check): boolean {
  return !session.isChecking;
}

/** Uses probes to check that a hub reads our output. `late` lists the connections to that hub that have input
 *  but no PONG, and they take turns probing. One probe that the peer has confirmed counts for all of them,
 *  because a thousand accounts can be late together. */
function probeLate(late: readonly Check[], confirmed: readonly string[], now: Millis): void {
  const isConfirmed = ({ hub, sentAt }: Check): boolean =>
    confirmed.some((nonce) => hub.hasProbed(nonce, sentAt));
  if (late.some(isConfirmed)) for (const check of late) check.waitedMillis = check.quietMillis;
  else if (late.every(({ hub }) => now - hub.probedAt >= HEARTBEAT_MILLIS))
    late.reduce((one, other) => (other.hub.probedAt < one.hub.probedAt ? other : one)).hub.probe(now);
}

function responds(check: Check): boolean {
  return isAlive(check) && !check.isWithdrawing;
}

function mayBePaused(check: Check): boolean {
  // The election waits another DEGRADED_MILLIS before it acts on an account that is down.
  const isInTime = Math.max(check.waitedMillis, check.quietMillis) < HUB_PAUSE_MILLIS - DEGRADED_MILLIS;
  return check.session.ready && !responds(check) && isInTime;
}

function isAlive({ waitedMillis, quietMillis }: Check): boolean {
  return quietMillis < SUSPECT_MILLIS && waitedMillis < UNREAD_MILLIS;
}
