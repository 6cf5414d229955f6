// The cluster as the witness of the election, over all our connections to it. PINGs check that it responds,
// and probes ask it which server is active.
//
// Rule 13: a PONG can wait behind any amount of messages, so input is a sign of life too. But input does not
// show that the hub reads what we send. So a late PING is followed by probes, which reach the peer beside
// that backlog, and the peer's heartbeats confirm them.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { CLAIMS_MAX } from "../../lib/limits.ts";
import { aliveAt, awaitsFlush, endOfLines } from "../../sessions/common/keepalive.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
import type { Election } from "./election.ts";
import { type Hub, isCredible, type PresenceEvent } from "./hub.ts";
import { DOUBT_MILLIS, HEARTBEAT_MILLIS, SCAN_MILLIS_PER_HUB } from "./times.ts";

/** Probes go out in this many accounts. */
const WITNESSES = 4;
/** A hub that sends, but has read nothing for this time, does not respond. */
const UNREAD_MILLIS: Millis = 3_000;
/** After this time of that, a standby tries another server of the cluster. */
const ABANDON_MILLIS: Millis = 5_000;
/** A heartbeat confirms this many of the peer's latest probes. */
const CONFIRMED_MAX = 8;
/** Multiplied by the number of connections, this is the interval between two PINGs on one of them. So all
 *  together get 25 PINGs a second. */
const PING_MILLIS_PER_HUB: Millis = 40;

interface Check {
  readonly hub: Hub;
  readonly session: HubSession;
  /** When the last PING was sent. */
  sentAt: Millis;
  /** Where that PING ends in the output. */
  pingEnd: number;
  /** How long this process has been awake since then: without a sign that the hub reads, and without any
   *  input. */
  waitedMillis: Millis;
  quietMillis: Millis;
  /** `session.blockedSince` at the previous step. It advances when the hub reads. */
  blockedSince: Millis;
  /** The round of probes that the PING follows; 0 for none. */
  round: number;
  /** Monitoring shows the connection as a standby. */
  standsBy: boolean;
  /** It has stopped forwarding, and the PING follows its last line. Input before the PONG may be old. */
  isWithdrawing: boolean;
  /** It stopped without a switchover, so messages may still be in the kernel. */
  mayHoldMessages: boolean;
}

export class Cluster {
  readonly #checks = new Map<Hub, Check>();
  /** The same as lists; null after a change. */
  #lists: { all: readonly Check[]; hubs: readonly Hub[]; byServer: readonly Check[][] } | null = null;
  /** The checks whose PING has no PONG yet. All others respond. */
  readonly #pending = new Set<Check>();
  /** The round of probes that the cluster has not confirmed yet. */
  #round = 1;
  #probedAt: Millis = Number.NEGATIVE_INFINITY;
  #othersPingedAt: Millis = Number.NEGATIVE_INFINITY;
  /** For each server: the account of its latest probe, and of its latest reply without a valid MAC. */
  readonly #lastAccounts = new Map<string, number>();
  /** Rule 13: the nonces of the peer's latest probes, for our heartbeats. */
  peerProbes: readonly string[] = [];
  /** Those of our probes that the peer has confirmed. */
  #confirmedProbes: readonly string[] = [];

  /** `changed` is called when the number of responding connections may have changed. */
  constructor(
    private readonly election: Election,
    private readonly changed: () => void,
  ) {}

  /** Adds a connection that no conflicting server keeps out. */
  add(hub: Hub, now: Millis): void {
    const times = { sentAt: now, pingEnd: 0, waitedMillis: 0, quietMillis: 0, blockedSince: NEVER };
    const state = { round: 0, standsBy: false, isWithdrawing: false, mayHoldMessages: false };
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

  /** Whether a connection forwards, and the cluster responds on it. */
  get isForwarding(): boolean {
    return this.#all.some((check) => responds(check) && check.session.ready);
  }

  /** Whether any account has an authentic presence subscription of this server. */
  shows(gateway: string): boolean {
    return this.#all.some(({ hub }) => hub.shows(gateway));
  }

  /** Unlike shows(), it ignores the MAC. */
  hasPresence(isAuthor: (gateway: string) => boolean): boolean {
    return this.#all.some(({ hub }) => hub.claims.some(({ gateway }) => isAuthor(gateway)));
  }

  /** The removal must have been seen: a hub need not send existing subscriptions to a new connection. */
  isPresenceGone(gateway: string): boolean {
    return !this.shows(gateway) && this.#all.some(({ hub }) => hub.removed.has(gateway));
  }

  /** Rule 8: whether a probe or reply may count in the election. A leaf node can forge replies and repeat
   *  probes in its own account, but a real server appears in several. So the previous one must be from
   *  another account, unless we have no other. */
  confirms({ gateway, presence, isAuthentic }: PresenceEvent, account: number): boolean {
    if (isAuthentic && presence.term !== null) return true;
    const accounts = this.#lastAccounts;
    const key = `${presence.term === null ? "probe" : "reply"} ${gateway}`;
    const before = accounts.get(key) ?? account;
    accounts.set(key, account);
    // An account that invents names displaces its own entries.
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
    const heartbeat = this.election.peer?.recentHeartbeat(now, DOUBT_MILLIS) ?? null;
    const canConfirm = heartbeat?.probes !== undefined && heartbeat.accountsUp > 0;
    const late: Check[] = [];
    for (const check of this.#pending) {
      const { session } = check;
      if (!session.isChecking) continue;
      // The PING may wait behind other output, of which the hub has just read a part.
      const isRead = session.blockedSince > check.blockedSince && session.blockedSince !== NEVER;
      check.blockedSince = session.blockedSince;
      if (isRead || awaitsFlush(session, check.pingEnd)) check.waitedMillis = check.quietMillis = 0;
      check.quietMillis = Math.min(check.quietMillis + awakeMillis, now - aliveAt(session, now));
      // The PONG may wait behind input for which we have no room or time. Another server would be no faster.
      if (session.awaitsRoom || !canConfirm) check.waitedMillis = check.quietMillis;
      else if (session.deferredAt < now - awakeMillis) check.waitedMillis += awakeMillis;
      const isStuck = check.isWithdrawing && check.mayHoldMessages && !isAlive(check);
      if (isStuck || (!session.ready && check.waitedMillis >= ABANDON_MILLIS))
        session.close("Stale Connection", null, true);
      else if (check.waitedMillis >= DOUBT_MILLIS && check.quietMillis < DOUBT_MILLIS) late.push(check);
    }
    const confirmed = heartbeat?.probes?.slice(-CONFIRMED_MAX) ?? [];
    const fresh = confirmed.filter((nonce) => !this.#confirmedProbes.includes(nonce));
    this.#confirmedProbes = confirmed;
    for (const checks of byServer(late)) probeLate(checks, fresh, now);
  }

  /** Sends the probes and PINGs that are due. One connection to each server of the cluster gets a PING with
   *  each heartbeat, and the others take turns. */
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
    // If a server's first connection does not respond, the election soon needs to know of all. Any other
    // connection does not have that effect, or more PINGs would add to an overload.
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

  /** The connections for the next round of probes. Prefers accounts that have a credible claim. */
  #witnesses(now: Millis): readonly Check[] {
    if (now - this.#probedAt < HEARTBEAT_MILLIS || !this.election.needsProbes(now)) return [];
    const idle = this.#all.filter(isIdle);
    if (idle.length > 0) this.#probedAt = now;
    const claimed = idle.filter(({ hub }) => hub.claims.some(isCredible));
    return [...new Set([...claimed, ...idle])].slice(0, WITNESSES);
  }

  /** The PONG also shows that the cluster has read the probe before the PING. */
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

  /** Rule 14: stops forwarding, and keeps each connection that it can. The others are closed. `isOrderly`:
   *  the peer has taken over in a switchover. Otherwise messages that are still pending would arrive behind
   *  those of the peer, so they are dropped and counted. Some may be in the kernel, where only a reset
   *  reaches them: advanceTimers() resets a connection on which the hub does not confirm the withdrawal. */
  standDown(isOrderly: boolean, now: Millis): void {
    for (const check of this.#all) {
      const { hub, session } = check;
      if (!session.ready) continue;
      const mayStay = responds(check) && (isOrderly || !session.hasPendingMessages);
      if (!mayStay || !session.stopForwarding()) {
        session.close("Standby", null, !isOrderly);
        continue;
      }
      // Last, because the peer needs no fence where it sees this.
      hub.hide();
      check.standsBy = false;
      check.isWithdrawing = true;
      check.mayHoldMessages = !isOrderly;
      this.#ping(check, 0, now);
    }
  }

  /** Lets monitoring show each connection as a standby. */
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
  return [...Map.groupBy(checks, ({ session }) => session.remoteServerId).values()];
}

/** Whether its last PING has been answered. */
function isIdle({ session }: Check): boolean {
  return !session.isChecking;
}

/** Rule 13. `late`: the connections to one hub that have input, but no PONG. They probe in turn, and a probe
 *  among `confirmed` counts for all: a thousand accounts can be late together. */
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

function isAlive({ waitedMillis, quietMillis }: Check): boolean {
  return quietMillis < DOUBT_MILLIS && waitedMillis < UNREAD_MILLIS;
}
