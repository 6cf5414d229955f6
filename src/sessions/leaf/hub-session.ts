// A connection to a hub, from the end of its handshake on. On a server with gateways it begins as a standby:
// it sends no interest, keeps that of the hub aside, and reads presence subscriptions. The failover may then
// call startForwarding(), and later stopForwarding().

import { bytesOf, textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { HUB_SNAPSHOT_MILLIS } from "../../lib/limits.ts";
import { namesServer } from "../../lib/region-name.ts";
import { jetStreamNameOf } from "../../protocol/subject/jetstream-name.ts";
import {
  isLoopSubject,
  isOtherDomainApi,
  isServersOwn,
  PRESENCE_PREFIX,
} from "../../protocol/subject/reserved.ts";
import { aliveAt } from "../common/keepalive.ts";
import { COLUMNS } from "../common/receivers.ts";
import type { Connection } from "../common/session.ts";
import type { HubSeat } from "./fence.ts";
import type { LeafContext } from "./host.ts";
import { ImportRule } from "./import-rule.ts";
import { KeptInterest } from "./kept-interest.ts";
import type { LeafIdentity, LeafRemoteOptions, LeafUrl } from "./options.ts";
import { type LeafInterestLine, removeStored, storedLine, storeInterest } from "./remote-interest.ts";
import type { LeafDialRequest, LeafRemote } from "./remotes.ts";
import { LeafSession } from "./session.ts";

/** Interest of the regions that a cluster may show as its own, as bits. */
export const Echo = {
  /** The JetStream API of other domains. */
  Api: 1,
  /** Consumers and buckets that a region has. They would look like a clash of names. */
  Names: 2,
  /** Queue groups that a region has. */
  Groups: 4,
} as const;

export abstract class HubSession extends LeafSession {
  readonly solicited = true;
  readonly identity: LeafIdentity;
  /** Its entry in `leafnodes.remotes`. */
  readonly entry: LeafRemote;
  readonly options: LeafRemoteOptions;
  readonly url: LeafUrl;
  /** It has logged in as a standby. Never without gateways, or if we are the hub. */
  #isJoined = false;
  /** The hub restricts our login. */
  hasPermissions = false;
  /** When the hub answered the first check, behind its snapshot of interest. */
  snapshotAt: Millis = NEVER;
  /** The number of the PING of check(); 0 when it is answered. */
  #check = 0;
  readonly #kept = new KeptInterest();
  /** What the imports of the cluster keep off this connection. follow() changes it. */
  rule = ImportRule.NONE;
  /** Interest that is not stored although the connection forwards. */
  readonly #withheld = new KeptInterest();
  #echoes = 0;
  /** The subjects for loop detection in the hub's interest: its own, and one for each other leaf node. */
  #loopSubjects = 0;
  /** The number of messages that had been written when the output was last empty. */
  #flushedMessages = 0;

  constructor(connection: Connection, context: LeafContext, { remote, url }: LeafDialRequest) {
    super(connection, context, remote.options.hub);
    this.identity = context.identity;
    this.entry = remote;
    this.options = remote.options;
    this.url = url;
  }

  /** The cluster name in our CONNECT. */
  get loginCluster(): string {
    return this.identity.loginCluster ?? this.identity.cluster;
  }

  get seat(): HubSeat {
    return { name: this.identity.serverName, cluster: this.loginCluster, hub: this.remoteServerId };
  }

  get #isSidecar(): boolean {
    return !this.isHub && this.core.hasGateways;
  }

  override get isLongDistance(): boolean {
    return !this.#isSidecar;
  }

  get isStandby(): boolean {
    return !this.ready && this.snapshotAt !== NEVER;
  }

  /** Whether the account has further leaf node connections anywhere in the cluster, standbys apart. */
  get hasOtherLeafs(): boolean {
    return this.#loopSubjects > 1;
  }

  /** Whether the output has messages, and not only protocol lines. */
  get hasPendingMessages(): boolean {
    return this.counters[Count.OutMessages]! > this.#flushedMessages;
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.egress.pendingBytes === 0) this.#flushedMessages = this.counters[Count.OutMessages]!;
  }

  /** The handshake is done. */
  joined(now: Millis): void {
    if (!this.#isSidecar) return this.handshakeDone(now);
    this.#isJoined = true;
    this.reader.messageFault = null;
    this.startPings(now, this.limits.pingMillis);
    this.host.inspector.add(this, now);
    this.host.failover.loggedIn(this, now);
  }

  /** Adds or removes a presence subscription at the hub. */
  writePresence(text: string, isThere: boolean): void {
    const subject = bytesOf(text);
    this.interestSender.write(subject, 0, subject.length, 0, isThere ? 1 : 0);
  }

  /** Sends our interest, and passes that of the hub on. */
  startForwarding(now: Millis): void {
    this.handshakeDone(now);
    this.#storeKept();
  }

  /** Makes it a standby again: withdraws our interest, and keeps that of the hub aside. Returns false if the
   *  connection must be closed instead. Only a new one would get the interest that we have refused. */
  stopForwarding(): boolean {
    if (!this.isSnapshotSent || this.ignoredInterestCount > 0 || !this.withdraw()) return false;
    this.#echoes = 0;
    this.#storeWithheld();
    this.host.inSlices(() => {
      if (this.ready || this.closing !== null || this.rows.count === 0) return false;
      const line = storedLine(this, this.rows.at(this.rows.count - 1));
      // The hub may have sent another weight meanwhile.
      if (!this.#kept.has(line)) this.#keeps(line);
      removeStored(this, line);
      return true;
    });
    return true;
  }

  /** Rule 11: sets the kinds of `Echo` that are withheld. A cluster may have that interest from another
   *  server, on behalf of the regions, which must not get it back. */
  withhold(echoes: number): void {
    if (echoes === this.#echoes) return;
    this.#echoes = echoes;
    this.#storeWithheld();
  }

  get isWithholding(): boolean {
    return this.#echoes !== 0;
  }

  /** Applies another rule. If that is not possible now, `rule` stays, and the caller tries again later. */
  abstract follow(rule: ImportRule): void;

  /** The service imports have changed: withholds the stored interest within them, and stores the rest. */
  protected reviewInterest(): void {
    this.#storeWithheld();
    let at = this.rows.count;
    this.host.inSlices(() => {
      // Backwards, because a removal fills its gap with the last row.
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
    this.host.inSlices(() => {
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
    if (!this.#isSidecar) return false;
    if (isLoopSubject(line.buf, line.subjectFrom, line.subjectTo)) this.#loopSubjects += isThere ? 1 : -1;
    if (this.#isForeignLoopSubject(line)) return true;
    this.#kept.remove(line);
    this.#withheld.remove(line);
    return isThere && this.#keeps(line);
  }

  /** Presence subscriptions are never stored: regions would get them, and could return them to the
   *  cluster. */
  #takesPresence({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: LeafInterestLine, isThere: boolean) {
    if (this.isHub || !isLoopSubject(buf, subjectFrom, subjectTo)) return false;
    const subject = textOf(buf, subjectFrom, subjectTo);
    if (!subject.startsWith(PRESENCE_PREFIX)) return false;
    if (this.#isJoined && queuesTo === queuesFrom) this.host.failover.onPresence(this, subject, isThere);
    return true;
  }

  /** Rule 11: the cluster may have such a subject from a peer, for as long as a route is cut. The region
   *  that got it back would disconnect from its own cluster. Our own subject still finds loops through us. */
  #isForeignLoopSubject({ buf, subjectFrom: from, subjectTo: to }: LeafInterestLine): boolean {
    return isLoopSubject(buf, from, to) && namesServer(this.identity.cluster);
  }

  #keeps(line: LeafInterestLine): boolean {
    if (this.ready && !this.#isImportedService(line) && !this.#mayBeOfRegions(line)) return false;
    const kept = this.ready ? this.#withheld : this.#kept;
    if (!kept.add(line)) this.refuseInterest();
    return true;
  }

  #isImportedService({ buf, subjectFrom: from, subjectTo: to }: LeafInterestLine): boolean {
    return this.rule.serviceList.covers(buf, from, to) && !isServersOwn(buf, from, to, false);
  }

  #mayBeOfRegions({ buf, subjectFrom: from, subjectTo: to, queuesFrom, queuesTo }: LeafInterestLine) {
    const withholds = (echo: number): boolean => (this.#echoes & echo) !== 0;
    if (withholds(Echo.Api) && isOtherDomainApi(buf, from, to, this.ownApi)) return true;
    const { queues, store } = this.core;
    const isPlain = queuesTo === queuesFrom;
    const queue = isPlain ? 0 : queues.find(buf, queuesFrom, queuesTo);
    const isCandidate = isPlain
      ? withholds(Echo.Names) && jetStreamNameOf(buf, from, to) !== null
      : withholds(Echo.Groups) && queue !== 0;
    return isCandidate && store.count(this.account, buf, from, to, queue, COLUMNS.region) > 0;
  }

  /** Sends a PING, whose answer the host learns by checked(). */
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
    this.snapshotAt = Math.min(this.snapshotAt, now);
    this.host.failover.checked(this, now);
  }

  protected get handshakeDeadline(): Millis {
    return this.isStandby ? this.keepalive.deadline : aliveAt(this, this.core.now()) + HUB_SNAPSHOT_MILLIS;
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
