// A connection to a hub, after its handshake. On a sidecar (a server with gateways), the connection begins as
// a standby. It then sends no interest, keeps the hub's interest outside the store, and only reads the
// presence subscriptions by which sidecars detect each other. sidecar/failover calls startForwarding() when
// this server becomes active, and stopForwarding() when it becomes a standby again.

import { ResumableRemote } from "../../connection/dialing/resumable-remotes.ts";
import type { LeafUrl } from "../../connection/dialing/targets.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { aliveAt } from "../../connection/session/keepalive.ts";
import type { Connection, Session } from "../../connection/session/session.ts";
import { bytesOf, latin1TextOf, textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { HUB_SNAPSHOT_MILLIS, HUB_STALL_MILLIS_MAX, KEPT_INTEREST_BYTES_MAX } from "../../lib/limits.ts";
import type { Random } from "../../lib/random.ts";
import { namesServer } from "../../lib/region-name.ts";
import { authority } from "../../lib/system-error.ts";
import { jetStreamNameOf } from "../../protocol/subject/jetstream-name.ts";
import {
  isLoopSubject,
  isOtherDomainApi,
  isServersOwn,
  PRESENCE_PREFIX,
} from "../../protocol/subject/reserved.ts";
import { COLUMNS } from "../inter-server/receivers.ts";
import type { Fence, FenceOrder, HubIdentity } from "./fence.ts";
import { HubUrls } from "./hub-urls.ts";
import { ImportRule } from "./import-rule.ts";
import { leafUrlKey } from "./leaf-url.ts";
import type { LeafRemoteOptions } from "./options.ts";
import { type LeafInterestLine, removeStored, storedLine, storeInterest } from "./remote-interest.ts";
import { type LeafHost, LeafSession, type LeafSetup } from "./session.ts";

/** Bits for the kinds of interest that may be an echo: the cluster has learned the interest from the regions,
 *  and advertises it to us as its own. */
export const Echo = {
  /** The JetStream API of other domains. */
  Api: 1,
  /** Interest in the subjects of JetStream consumers and buckets that exist in a region. Its echo would look
   *  like a name clash between the cluster and that region. */
  Names: 2,
  /** Queue groups that a region has. */
  Groups: 4,
} as const;

/** A connection to open. */
export interface LeafDialRequest {
  readonly remote: LeafRemote;
  /** The URL to dial. It includes the user and password to send, even if the hub announced it without
   *  them. */
  readonly url: LeafUrl;
  /** The host name for verifying the certificate. */
  readonly tlsName: string;
  /** The connection is a login attempt of this fence, and not the remote's own connection. */
  readonly fence?: Fence;
}

/** How long a hub may stall, as a multiple of the duration of our last login. A standby's interest snapshot
 *  is twice as large as the active server's, and the hub may build two snapshots at once. */
const STALL_PER_LOGIN = 4;

const NAMED_URLS_MAX = 3;

/** One entry of `leafnodes.remotes`. */
export class LeafRemote extends ResumableRemote<HubSession, "disabled"> {
  readonly urls: HubUrls;
  /** The last connection ended because another server logged in with our server name and cluster name; see
   *  fence.ts. */
  wasFenced = false;
  /** The `displayCluster` of the last connection; "" before the first one. */
  cluster = "";
  /** How many connections loop detection has closed, in total and consecutively. */
  loops = 0;
  loopsInRow = 0;
  /** When a reload added the first remote for this account; -Infinity if the account had a remote before. */
  addedAt: Millis = Number.NEGATIVE_INFINITY;
  /** How long the last login took, including the hub's interest snapshot, or how long it ran until it timed
   *  out. */
  loginMillis: Millis = 0;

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

  /**
   * How long a healthy hub may be silent. While nats-server lists an account's interest for a leaf node, it
   * stalls that account, for seconds with a million subscriptions. It finishes the list even if the leaf node
   * has gone, so each new login adds to the stall. Source: initLeafNodeSmapAndSendSubs in leafnode.go.
   */
  get stallMillis(): Millis {
    return Math.min(HUB_STALL_MILLIS_MAX, STALL_PER_LOGIN * this.loginMillis);
  }

  /** The remote's URLs as `host:port`, or its position in the configuration if it has none. */
  get name(): string {
    const { urls, index } = this.options;
    if (urls.length === 0) return `#${index}`;
    const named = urls.slice(0, NAMED_URLS_MAX).map(leafUrlKey).join(", ");
    return urls.length > NAMED_URLS_MAX ? `${named}, …` : named;
  }
}

/** The events that hub connections report to the sidecar's failover, which decides when they forward
 *  messages. Only a server with gateways uses them. */
export interface HubEvents {
  loggedIn(session: HubSession, now: Millis): void;
  /** The hub has answered the PING of check(). */
  checked(session: HubSession, now: Millis): void;
  /** The hub has added or removed a presence subscription, which is interest below PRESENCE_PREFIX. */
  onPresence(session: HubSession, subject: string, isThere: boolean): void;
  closing(session: HubSession): void;
}

/** Reads the imports that the cluster has configured for the account of each connection to a hub. */
export interface InspectorEvents {
  add(session: HubSession, now: Millis): void;
  remove(session: HubSession): void;
  /** The remote with `inspect` has logged in. */
  connected(now: Millis): void;
}

export interface HubHost extends LeafHost {
  /** The methods of LeafRemotes that the failover calls. */
  readonly remotes: {
    standsBy(session: Session, why: string, now: Millis): void;
    fence(remote: LeafRemote, order: FenceOrder, done: (hasLoggedIn: boolean) => void): void;
  };
  readonly failover: HubEvents;
  readonly inspector: InspectorEvents;
}

export abstract class HubSession extends LeafSession {
  declare readonly host: HubHost;
  readonly solicited = true;
  /** The session's entry in `leafnodes.remotes`. */
  readonly entry: LeafRemote;
  readonly options: LeafRemoteOptions;
  readonly url: LeafUrl;
  /** The time limit for the hub's silence between CONNECT and the end of its snapshot of interest. */
  readonly snapshotMillis: Millis;
  /** The session has logged in as a standby. It is never true without gateways, or if we are the hub. */
  #isJoined = false;
  /** When the hub answered the first check(). That PONG follows the hub's whole snapshot of interest. */
  snapshotAt: Millis = NEVER;
  /** The sequence number of the PING that check() sent; 0 once it is answered. */
  #check = 0;
  /** The hub's interest while the connection is a standby, and until that interest has moved into the
   *  store. */
  readonly #kept = new KeptInterest();
  /** The subjects that must not cross this connection because of the cluster's imports. follow() changes
   *  it. */
  rule = ImportRule.NONE;
  /** Interest of the hub that is kept out of the store even while the connection forwards. */
  readonly #withheld = new KeptInterest();
  #echoes = 0;
  /** The number of loop detection subjects in the hub's interest. The hub has one of its own, and passes on
   *  one for each leaf node other than us. */
  #loopSubjects = 0;
  /** The number of messages that had been written when the output was last empty. */
  #flushedMessages = 0;

  constructor(connection: Connection, setup: LeafSetup<HubHost>, { remote, url }: LeafDialRequest) {
    super(connection, setup, { isSpoke: remote.options.hub, isolated: remote.options.isolate });
    this.entry = remote;
    this.options = remote.options;
    this.url = url;
    this.snapshotMillis = Math.max(HUB_SNAPSHOT_MILLIS, remote.stallMillis);
  }

  /** The hub as host:port. */
  get address(): string {
    return authority(this.url.host, this.url.port);
  }

  /** Logs why the hub cannot be used, and closes the connection. `answer` is the text of an optional -ERR. */
  fail(reason: CloseReason, why: string, answer: string | null = null): void {
    this.lastError = why;
    this.refuse(reason, `Leafnode connection to ${this.address}: ${why}`, answer);
  }

  /** The cluster name in our CONNECT. */
  get loginCluster(): string {
    return this.own.loginCluster ?? this.own.cluster;
  }

  get seat(): HubIdentity {
    return { name: this.own.serverName, cluster: this.loginCluster, hub: this.peer.serverId };
  }

  override get isLongDistance(): boolean {
    return !this.isSidecarLink;
  }

  get isStandby(): boolean {
    return !this.ready && this.snapshotAt !== NEVER;
  }

  /** Whether the account has other leaf node connections anywhere in the cluster, not counting standbys. */
  get hasOtherLeafs(): boolean {
    return this.#loopSubjects > 1;
  }

  /** The number of the hub's subscriptions that are in the store, or that forwarding will move there. */
  get interestCount(): number {
    return this.rows.count + this.#kept.count;
  }

  /** Whether the output has messages, and not only control lines. */
  get hasPendingMessages(): boolean {
    return this.counters[Count.OutMessages]! > this.#flushedMessages;
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.egress.pendingBytes === 0) this.#flushedMessages = this.counters[Count.OutMessages]!;
  }

  /** Call it when the handshake is done. */
  joined(now: Millis): void {
    if (!this.isSidecarLink) return this.handshakeDone(now);
    this.#isJoined = true;
    this.reader.messageFault = null;
    this.startPings(now, this.limits.pingMillis);
    this.host.inspector.add(this, now);
    this.host.failover.loggedIn(this, now);
  }

  /** Records how long the login has taken so far. Call it when the hub's response or snapshot arrives, or
   *  when either times out. */
  timeLogin(now: Millis): void {
    this.entry.loginMillis = now - this.startedAt;
  }

  /** Adds or removes a presence subscription at the hub. */
  writePresence(text: string, isThere: boolean): void {
    const subject = bytesOf(text);
    this.interestSender.write(subject, 0, subject.length, 0, isThere ? 1 : 0);
  }

  /** Sends our interest to the hub, and moves the hub's interest into the store, so that other peers get
   *  it. */
  startForwarding(now: Millis): void {
    this.handshakeDone(now);
    this.#storeKept();
  }

  /** Makes the session a standby again: withdraws our interest, and moves the hub's interest out of the
   *  store. Returns false if the connection must be closed instead. One such case is that we have refused
   *  some of the hub's interest: the hub sends it again only on a new connection. */
  stopForwarding(): boolean {
    if (!this.isSnapshotSent || this.ignoredInterestCount > 0 || !this.withdraw()) return false;
    this.#echoes = 0;
    this.#storeWithheld();
    this.core.cleanup.inSlices(() => {
      if (this.ready || this.closing !== null || this.rows.count === 0) return false;
      const line = storedLine(this, this.rows.at(this.rows.count - 1));
      // If `#kept` already has the line, the hub has sent a newer weight meanwhile. Do not overwrite it.
      if (!this.#kept.has(line)) this.#keeps(line);
      removeStored(this, line);
      return true;
    });
    return true;
  }

  /** Sets which kinds of the hub's interest are kept out of the store; `echoes` has bits of `Echo`. The
   *  cluster may have learned such interest from the other regions, through another sidecar. If we stored it,
   *  those regions would get their own interest back. */
  withhold(echoes: number): void {
    if (echoes === this.#echoes) return;
    this.#echoes = echoes;
    this.#storeWithheld();
  }

  get isWithholding(): boolean {
    return this.#echoes !== 0;
  }

  /** Applies a new import rule. If that is not possible now, `this.rule` stays unchanged, and the caller
   *  tries again later. */
  abstract follow(rule: ImportRule): void;

  /** Call it when the service imports have changed. It withholds stored interest that they now cover, and
   *  stores withheld interest that they no longer cover. */
  protected reviewInterest(): void {
    this.#storeWithheld();
    let at = this.rows.count;
    this.core.cleanup.inSlices(() => {
      // Iterate backwards, because a removal fills its gap with the last row.
      at = Math.min(at, this.rows.count) - 1;
      if (at < 0 || this.closing !== null) return false;
      const line = storedLine(this, this.rows.at(at));
      if (this.#isImportedService(line) && this.#keeps(line)) removeStored(this, line);
      return true;
    });
  }

  #storeWithheld(): void {
    for (const line of this.#withheld.take()) this.#kept.add(line);
    if (this.ready) this.#storeKept();
  }

  #storeKept(): void {
    if (this.#kept.isEmpty) return;
    const lines = this.#kept.take();
    this.core.cleanup.inSlices(() => {
      if (!this.ready) return false;
      const { done, value } = lines.next();
      if (done !== true && !this.#keeps(value)) storeInterest(this, value);
      return done !== true;
    });
  }

  override get isSnapshotSent(): boolean {
    return super.isSnapshotSent && this.#kept.isEmpty;
  }

  override takesInterest(line: LeafInterestLine, isThere: boolean): boolean {
    if (this.#takesPresence(line, isThere)) return true;
    if (!this.isSidecarLink) return false;
    if (isLoopSubject(line.buf, line.subjectFrom, line.subjectTo)) this.#loopSubjects += isThere ? 1 : -1;
    if (this.#isForeignLoopSubject(line)) return true;
    this.#kept.remove(line);
    this.#withheld.remove(line);
    return isThere && this.#keeps(line);
  }

  /** Returns true if the line is a presence subscription, which only the failover gets. Such a line is never
   *  stored: stored interest is sent to the regions, which could return it to the cluster. */
  #takesPresence({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: LeafInterestLine, isThere: boolean) {
    if (this.peer.isSpoke || !isLoopSubject(buf, subjectFrom, subjectTo)) return false;
    const subject = textOf(buf, subjectFrom, subjectTo);
    if (!subject.startsWith(PRESENCE_PREFIX)) return false;
    if (this.#isJoined && queuesTo === queuesFrom) this.host.failover.onPresence(this, subject, isThere);
    return true;
  }

  /** Whether to ignore a loop detection subject from the hub. While a route is down, the cluster may still
   *  hold such a subject that it learned from the other server of our region. If we passed it on, the region
   *  that it came from would see a loop and disconnect from its own cluster. Loops through this server are
   *  still detected, by our own loop detection subject. */
  #isForeignLoopSubject({ buf, subjectFrom: from, subjectTo: to }: LeafInterestLine): boolean {
    return isLoopSubject(buf, from, to) && namesServer(this.own.cluster);
  }

  #keeps(line: LeafInterestLine): boolean {
    if (this.ready && !this.#isImportedService(line) && !this.#mayBeEcho(line)) return false;
    const kept = this.ready ? this.#withheld : this.#kept;
    if (!kept.add(line)) this.refuseInterest();
    return true;
  }

  #isImportedService({ buf, subjectFrom: from, subjectTo: to }: LeafInterestLine): boolean {
    return this.rule.serviceList.covers(buf, from, to) && !isServersOwn(buf, from, to, false);
  }

  #mayBeEcho({ buf, subjectFrom: from, subjectTo: to, queuesFrom, queuesTo }: LeafInterestLine) {
    const withholds = (echo: number): boolean => (this.#echoes & echo) !== 0;
    if (withholds(Echo.Api) && isOtherDomainApi(buf, from, to, this.peer.ownApi)) return true;
    const { queues, store } = this.core;
    const isPlain = queuesTo === queuesFrom;
    const queue = isPlain ? 0 : queues.find(buf, queuesFrom, queuesTo);
    const isCandidate = isPlain
      ? withholds(Echo.Names) && jetStreamNameOf(buf, from, to) !== null
      : withholds(Echo.Groups) && queue !== 0;
    return isCandidate && store.count(this.account, buf, from, to, queue, COLUMNS.region) > 0;
  }

  /** Sends a PING. When the hub answers it, `host.failover.checked()` is called. */
  check(): void {
    this.ping();
    this.#check = this.keepalive.pings;
  }

  get isChecking(): boolean {
    return this.#check !== 0;
  }

  protected override pong(now: Millis): void {
    super.pong(now);
    if (this.#check === 0 || this.keepalive.pongs < this.#check) return;
    this.#check = 0;
    if (this.snapshotAt === NEVER) this.timeLogin(now);
    this.snapshotAt = Math.min(this.snapshotAt, now);
    this.host.failover.checked(this, now);
  }

  protected get handshakeDeadline(): Millis {
    return this.isStandby ? this.keepalive.deadline : aliveAt(this, this.core.now()) + this.snapshotMillis;
  }

  protected override onClosing(): void {
    this.#kept.clear();
    this.#withheld.clear();
    super.onClosing();
    if (!this.#isJoined) return;
    this.host.inspector.remove(this);
    this.host.failover.closing(this);
  }
}

/** Estimated memory of an entry in bytes, excluding its text. */
const ENTRY_BYTES = 64;

/** Holds a hub's interest outside the interest store, where it attracts no messages and is not advertised to
 *  any peer. A hub advertises its interest only once, so a standby keeps it here until it takes over. */
class KeptInterest {
  /** The weight of each line, keyed by `subject queue`. */
  readonly #weights = new Map<string, number>();
  #bytes = 0;

  get count(): number {
    return this.#weights.size;
  }

  get isEmpty(): boolean {
    return this.#weights.size === 0;
  }

  has(line: LeafInterestLine): boolean {
    return this.#weights.has(keyOf(line));
  }

  /** Returns false if there is no room. */
  add(line: LeafInterestLine): boolean {
    const key = keyOf(line);
    if (!this.#weights.has(key)) {
      if (this.#bytes >= KEPT_INTEREST_BYTES_MAX) return false;
      this.#bytes += key.length + ENTRY_BYTES;
    }
    this.#weights.set(key, line.weight);
    return true;
  }

  remove(line: LeafInterestLine): void {
    if (!this.isEmpty) this.#delete(keyOf(line));
  }

  /** Removes and yields the lines one by one. Other lines may be removed between two steps. */
  *take(): Generator<LeafInterestLine, void> {
    for (const [key, weight] of this.#weights) {
      this.#delete(key);
      const subjectTo = key.indexOf(" ");
      const buf = Buffer.from(key, "latin1");
      yield { buf, subjectFrom: 0, subjectTo, queuesFrom: subjectTo + 1, queuesTo: key.length, weight };
    }
  }

  clear(): void {
    this.#weights.clear();
    this.#bytes = 0;
  }

  #delete(key: string): void {
    if (this.#weights.delete(key)) this.#bytes -= key.length + ENTRY_BYTES;
  }
}

function keyOf({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: LeafInterestLine): string {
  return `${latin1TextOf(buf, subjectFrom, subjectTo)} ${latin1TextOf(buf, queuesFrom, queuesTo)}`;
}
