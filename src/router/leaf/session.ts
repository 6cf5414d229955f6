// The base class of all leaf node connections, which exchange the interest and messages of one account.
// LeafAccepted extends it for connections that we accept, and HubSession and LeafSolicited for connections
// that we dial. Source: leafnode.md §3–§8.

import type { Identity } from "../../access/accounts/login.ts";
import { allowsNamedSubjects } from "../../access/permissions/named-subjects.ts";
import { SubjectFilter } from "../../access/permissions/permission.ts";
import type { ResponsePermissions } from "../../access/permissions/response-permissions.ts";
import { SubscribeFilter } from "../../access/permissions/subscribe-filter.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { InterestKind, Kind } from "../../connection/session/kind.ts";
import { type ReplyPath, RoutedReplies } from "../../connection/session/routed-replies.ts";
import type { Connection } from "../../connection/session/session.ts";
import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { FIRST_PING_MILLIS, LEAF_INTEREST_MAX } from "../../lib/limits.ts";
import { Op } from "../../protocol/op.ts";
import {
  afterPrefixes,
  isAccountPing,
  isDomainOwn,
  isJetStreamOwn,
  isServersOwn,
  isServiceReply,
  isStatistics,
} from "../../protocol/subject/reserved.ts";
import { LEAF } from "../../protocol/verbs.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import { CompressibleSession } from "../inter-server/compressible-session.ts";
import { OwnedRows } from "../inter-server/owned-rows.ts";
import { PausedConsumers } from "../inter-server/paused-consumers.ts";
import { ReplyInterest } from "../inter-server/reply-interest.ts";
import { DisconnectedQueues } from "./disconnected-queues.ts";
import { LeafInterestSender } from "./interest-sender.ts";
import type { LeafIdentity, LeafLimits } from "./options.ts";
import { PayloadLimit } from "./payload-limit.ts";
import type { RefusedInterest } from "./refused-interest.ts";
import { addInterest, type LeafInterestLine, removeInterest, withdrawStored } from "./remote-interest.ts";

/** A peer's identity and role, which the handshake establishes. Later INFOs do not change them. */
type LeafPeer = Readonly<typeof UNIDENTIFIED>;

const UNIDENTIFIED = {
  serverId: "",
  /** The peer's server name, or its id if it has none. */
  serverName: "",
  version: "",
  /** The peer's protocol version, as nats-server numbers it. */
  proto: 0,
  /** The peer accepts HMSG. */
  headers: false,
  /** The name of the peer's cluster. It is the origin of the peer's messages. */
  cluster: "",
  /** The peer's JetStream domain, or "" if it has none. */
  domain: "",
  /** The subject prefix of the JetStream API in the domain of a server that we dialed; otherwise empty. */
  ownApi: bytesOf(""),
  remoteAccount: "",
  /** Whether the peer is a spoke and this server is its hub. */
  isSpoke: false,
  /** The peer does not get the interest of other leaf nodes. */
  isolated: false,
};

/** What may cross the connection. A hub's INFO, the cluster's imports and a reload can change it. */
type LeafRights = Readonly<typeof UNRESTRICTED>;

const UNRESTRICTED = {
  /** Subjects that we may send to the peer, and that it may send to us. */
  out: SubjectFilter.ALL,
  in: SubjectFilter.ALL,
  /** The filters for the subjects in a message's reply and headers. Unlike `in` and `out`, they do not block
   *  the subjects that the cluster imports (import-rule.ts). */
  permitted: { in: SubjectFilter.ALL, out: SubjectFilter.ALL } as const,
  /** Whether the hub has sent permissions that restrict our login. */
  hasPermissions: false,
  /** The subscribe permissions that name queue groups, which limit what may be sent to those groups. */
  groups: SubscribeFilter.ALL,
  /** The responses that the peer may publish in addition to its permissions (allow_responses), if any. */
  answers: null as ResponsePermissions | null,
  /** Maximum number of the peer's subscriptions. */
  interestMax: LEAF_INTEREST_MAX,
};

/** What a new session gets from the server. A later reload does not change its `identity` and `limits`. */
export interface LeafSetup<Host extends LeafHost = LeafHost> {
  readonly core: SessionCore;
  readonly host: Host;
  readonly identity: LeafIdentity;
  readonly limits: LeafLimits;
}

/** What all leaf node sessions need from the server besides SessionCore, and the events they report to it. */
export interface LeafHost {
  /** The names by which our hubs know our accounts, for the accounts whose names differ. A sidecar has
   *  none. */
  readonly hubAccounts: ReadonlyMap<string, string>;
  /** The current options of resumable links. */
  readonly resumableOptions: ResumableOptions;
  /** The session's resumable link has lost its connection, or an attempt to resume it has failed. */
  leafPaused(session: LeafSession, why: string, now: Millis): void;
  /** The session's resumable link continues on a new connection. */
  leafResumed(session: LeafSession, now: Millis): void;
  /** Returns our `$LDS.` subject for the account. If a peer advertises this subject to us, there is a
   *  loop. */
  loopSubject(account: number): Uint8Array;
  /** The handshake is done: the connection now sends and receives messages. */
  leafReady(session: LeafSession, now: Millis): void;
  /** The connection no longer sends or receives messages, but stays open. */
  leafWithdrawn(session: LeafSession): void;
  /** Called when the peer is about to close the connection because a message exceeded its size limit. */
  payloadRefused(session: LeafSession): void;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: LeafSession): void;
  leafEnded(session: LeafSession, reason: CloseReason, now: Millis): void;
}

export abstract class LeafSession extends CompressibleSession {
  readonly kind = Kind.Leaf;
  readonly label = "lid";
  /** Identifies where this connection's messages come from, to prevent loops. They are never sent to a
   *  connection with the same key. */
  originKey = "";
  /** The routing prefixes that we removed from the reply subjects of requests to this hub. It stays empty if
   *  the peer is a spoke, because spokes receive reply subjects with their prefix. */
  readonly prefixed = new RoutedReplies();
  /** The local account of the connection; 0 until it is known. */
  account = 0;
  /** The name of the peer's user, and that user's identity in operator mode. A server that we
   *  dialed has neither. */
  readonly user: string = "";
  readonly identity: Identity | null = null;
  readonly payload = new PayloadLimit();
  /** `ready`: the connection sends and receives messages now. `wasReady`: it has done so at some time. They
   *  differ after it has become a standby again. */
  ready = false;
  wasReady = false;
  /** Subjects that our own deny_imports lets the peer send. It ignores the hub's permissions. */
  readonly imports: SubjectFilter = SubjectFilter.ALL;
  /** The number of the peer's subscriptions that we have refused. It does not send them again. */
  ignoredInterestCount = 0;
  /** The part of our interest that the peer has refused; null if the peer has connected to us. */
  readonly refusedInterest: RefusedInterest | null = null;
  readonly own: LeafIdentity;
  readonly limits: LeafLimits;
  readonly host: LeafHost;
  readonly rows: OwnedRows;
  readonly #replyInterest: ReplyInterest;
  readonly #disconnectedQueues: DisconnectedQueues;
  readonly pausedConsumers: PausedConsumers;
  readonly interestSender: LeafInterestSender;
  #peer: LeafPeer;
  #rights = UNRESTRICTED;

  constructor(connection: Connection, { identity, limits, core, host }: LeafSetup, role: Partial<LeafPeer>) {
    super(connection, limits, core, LEAF);
    this.own = identity;
    this.limits = limits;
    this.host = host;
    this.#peer = { ...UNIDENTIFIED, ...role };
    this.rows = new OwnedRows(core);
    this.interestSender = new LeafInterestSender(core, host, this);
    this.#replyInterest = new ReplyInterest(
      core,
      (node) => core.interest.weightFor(this, node, 0),
      (account, reply, weight) => {
        if (!this.#replyInterest.isSubscribed(account, reply))
          this.interestSender.write(reply, 0, reply.length, 0, weight);
      },
    );
    this.#disconnectedQueues = new DisconnectedQueues(core, this.rows);
    this.pausedConsumers = new PausedConsumers(this, {
      rowIn: (group) => core.store.rowIn(group, this.holder, this.id),
      withdraw: (row) => withdrawStored(this, row),
    });
  }

  /** Whether this server dialed the connection. */
  abstract readonly solicited: boolean;

  override get isTrunk(): boolean {
    return this.solicited;
  }

  /** The handshake and the handling of -ERR differ between accepted and solicited connections. */
  protected abstract readonly handshake: { takes(op: Op, now: Millis): boolean };
  protected abstract onError(text: string): void;
  /** The deadline for the next step of the handshake. If it passes, onHandshakeDue() is called. */
  protected abstract get handshakeDeadline(): Millis;
  protected abstract onHandshakeDue(now: Millis): void;

  /** Until the peer has identified itself, its names are empty and it has no capabilities. */
  get peer(): LeafPeer {
    return this.#peer;
  }

  get rights(): LeafRights {
    return this.#rights;
  }

  protected grant(changes: Partial<LeafRights>): void {
    this.#rights = { ...this.#rights, ...changes };
  }

  protected override fastPath(now: Millis): number {
    return this.ready ? (this.core.fastPath?.fromLeaf(this, this.reader, now) ?? 0) : 0;
  }

  /** @hot */
  protected onMessage(now: Millis): void {
    const { counters } = this;
    const { buf, subjectFrom, subjectTo, size } = this.core.frame;
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += size;
    // A standby advertises no interest, so it drops any message that arrives.
    if (!this.ready) return;
    // Allocates only when a link returns.
    if (this.isUnreachable) this.#restoreInterest(now);
    if (!this.rights.in.isOpen && !this.mayReceive(buf, subjectFrom, subjectTo)) return;
    // Drop the message but keep the connection: a nats-server does not check the subjects in the reply and
    // headers before it sends a message.
    const isOwn = this.staysInDomain(buf, afterPrefixes(buf, subjectFrom, subjectTo), subjectTo);
    if (isOwn || !allowsNamedSubjects(this.rights.permitted.in, this.core.frame)) {
      this.counters[Count.Refused]!++;
      return;
    }
    this.core.forwarder.fromLeaf(this, now);
  }

  /** Whether this is a sidecar's connection to its own cluster. */
  get isSidecarLink(): boolean {
    return this.solicited && !this.peer.isSpoke && this.core.hasGateways;
  }

  /**
   * @hot Reports whether the subject is internal to a JetStream domain, and so must not cross this
   * connection, as a message or as interest. There is no such subject if the connection joins the system
   * accounts of two servers in the same domain, because they then share one JetStream. Source: rewrites.md
   * §8.
   *
   * An empty `default_js_domain` lets an account's requests cross, and no JetStream is shared then.
   *
   * A sidecar also keeps the statistics of servers in their region. A new cluster without a domain would
   * otherwise wait for the votes of all servers whose statistics it receives. Source: trackedJetStreamServers
   * of nats-server.
   */
  staysInDomain(buf: Uint8Array, from: number, to: number): boolean {
    if (!isJetStreamOwn(buf, from, to)) return isStatistics(buf, from, to) && this.isSidecarLink;
    const { domain, emptyDomainAccounts: empty } = this.own;
    if (this.core.isSystem(this.account)) return this.peer.domain !== domain || (empty?.size ?? 0) > 0;
    return !(empty?.has(this.core.accounts.text(this.account)) && isDomainOwn(buf, from, to));
  }

  protected mayReceive(buf: Uint8Array, from: number, to: number): boolean {
    if (mayReceive(this, buf, from, to)) return true;
    this.counters[Count.Refused]!++;
    // Close the connection only if the peer is a spoke that connected to us. Only such a peer has been sent
    // its permissions, and so must obey them.
    if (this.solicited || !this.peer.isSpoke) return false;
    // Allocates only for a violation.
    this.closeForViolation("Publish", textOf(buf, from, to));
    return false;
  }

  closeForViolation(what: string, subject: string): void {
    const text = `Permissions Violation for ${what} to "${subject}"`;
    this.log.error(`${this.name} - ${text}`);
    this.close("Protocol Violation", text);
  }

  protected onLine(op: Op, now: Millis): void {
    if (this.handshake.takes(op, now)) return;
    if (this.isUnreachable && (op === Op.Subscribe || op === Op.Unsubscribe)) this.#restoreInterest(now);
    switch (op) {
      case Op.Subscribe:
        return addInterest(this);
      case Op.Unsubscribe:
        return removeInterest(this);
      case Op.Ping:
        return this.answerPing(now);
      case Op.Pong:
        return this.pong(now);
      case Op.Ok:
        return;
      case Op.Err:
        return this.onError(this.errorText);
      default:
        return this.closeForFault(op === Op.Broken ? this.reader.fault : "verb-unknown");
    }
  }

  /** Returns true if the session handles this LS+ or LS- itself, in place of the interest store. */
  takesInterest(_line: LeafInterestLine, _isThere: boolean): boolean {
    return false;
  }

  /** Refuses an LS+ for which there is no room. */
  refuseInterest(): void {
    this.ignoredInterestCount++;
    this.egress.text("-ERR 'maximum subscriptions exceeded'\r\n");
  }

  /** The kind of subscriber under which the peer's interest is stored. */
  get holder(): InterestKind {
    return this.peer.isSpoke ? InterestKind.Spoke : InterestKind.Hub;
  }

  /** Closes the connection because our own `$LDS` interest came back, or would come back. Source: leafnode.md
   *  §6. */
  closeForLoop(): void {
    const account = this.core.accounts.text(this.account);
    const text = `Loop detected for leafnode account="${account}". Delaying attempt to reconnect for 30s`;
    this.refuse("Loop Detected", text);
  }

  // ---- called by the server ----

  override get isSnapshotSent(): boolean {
    return this.interestSender.isIdle;
  }

  maySend(buf: Uint8Array, from: number, to: number): boolean {
    return maySend(this, buf, from, to);
  }

  /** Called when the interest that this peer may see in a subject and queue group has changed. `weight` is
   *  the new number of members; 0 if the last member has left. */
  interestChanged(subject: Uint8Array, from: number, to: number, queue: number, weight: number): void {
    if (!this.ready || this.closing !== null) return;
    // The snapshot that withdraws denied subjects would no longer find this one.
    const mayBeDenied = weight === 0 && this.interestSender.isRemovingDenied;
    if (!mayBeDenied && !this.maySendInterest(subject, from, to)) return;
    if (queue === 0 && !this.#replyInterest.shouldSend(this.account, subject, from, to, weight > 0)) return;
    this.interestSender.write(subject, from, to, queue, weight);
    this.enforcePendingMax();
  }

  sendLoopSubjectsAgain(): void {
    if (this.ready && this.closing === null) this.interestSender.repeatLoopSubjects();
  }

  /** Whether our interest in this subject may be sent to the peer. */
  maySendInterest(subject: Uint8Array, from: number, to: number, filter = this.rights.in): boolean {
    if (isServersOwn(subject, from, to, !this.peer.isSpoke)) return true;
    // The peer never sends us requests for its own JetStream domain, and closes the connection if we
    // advertise interest in them. Source: leafnode.md §14.
    const { ownApi } = this.peer;
    if (ownApi.length > 0 && rangeEquals(subject, from, Math.min(to, from + ownApi.length), ownApi))
      return false;
    if (this.isSidecarLink && isAccountPing(subject, from, to) && !this.core.isSystem(this.account))
      return false;
    return (
      !this.staysInDomain(subject, from, to) && (filter.isOpen || filter.allowsInterest(subject, from, to))
    );
  }

  /** Call it before sending the peer a request that crossed a gateway, if it gets the reply subject without
   *  its routing prefix. This method remembers the prefix, and advertises interest in the reply subject so
   *  that responses come here. */
  expectResponse(replyPath: ReplyPath): void {
    const { buf, from, to, prefixBytes } = replyPath;
    this.prefixed.remember(replyPath);
    if (this.maySendInterest(buf, from + prefixBytes, to)) this.#replyInterest.add(replyPath);
  }

  get expectedReplies(): Iterable<Uint8Array> {
    return this.#replyInterest.replies();
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    if (!this.ready) return this.handshakeDeadline;
    return Math.min(
      super.deadline,
      this.prefixed.deadline,
      this.#replyInterest.deadline,
      this.#disconnectedQueues.deadline,
    );
  }

  tick(now: Millis): void {
    if (this.closing !== null) return;
    if (this.ready) {
      this.#replyInterest.expire(now);
      this.#disconnectedQueues.tick(now);
      this.payload.expire(now);
      this.prefixed.expire(now);
      this.checkHeartbeat(now);
    } else if (now >= this.handshakeDeadline) this.onHandshakeDue(now);
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.closing === null && !this.interestSender.isIdle) this.interestSender.pump();
  }

  /** The resumable link has been without a connection for a second. */
  get isUnreachable(): boolean {
    return this.#disconnectedQueues.isUnreachable;
  }

  override linkPaused(why: string, now: Millis): void {
    super.linkPaused(why, now);
    if (this.ready && this.closing === null) {
      this.#disconnectedQueues.paused(this.disconnectedAt);
      this.pausedConsumers.linkPaused(why, now);
      return this.host.leafPaused(this, why, now);
    }
    this.close("Client Closed");
    this.abandonOutput();
    this.egress.mark();
  }

  override linkOverdue(isOverdue: boolean): void {
    this.pausedConsumers.linkOverdue(isOverdue);
  }

  override linkResumed(now: Millis): void {
    this.#disconnectedQueues.resumed();
    this.pausedConsumers.linkResumed(now);
    this.host.leafResumed(this, now);
    super.linkResumed(now);
  }

  /** Restores the peer's suspended interest before a line changes it or a request needs it, because the first
   *  lines on a new connection can arrive before linkResumed(). If the line is a late one from the old
   *  connection instead, the interest is suspended again after a second. */
  #restoreInterest(now: Millis): void {
    this.#disconnectedQueues.resumed();
    this.#disconnectedQueues.paused(now);
    this.pausedConsumers.restore();
  }

  // ---- common steps of the handshakes ----

  protected bind(account: number): void {
    this.account = account;
    if (this.egress.queue !== null) this.egress.queue.account = account;
    this.reader.bind(account);
  }

  /** Monitoring groups connections by this name: the peer's cluster, or the peer if it has none. */
  get displayCluster(): string {
    return this.peer.cluster || this.peer.serverName;
  }

  /** Called by the handshake with what it has learned of the peer. That must precede the peer's first
   *  interest, which is stored under its origin. */
  identified(known: Partial<LeafPeer>): void {
    this.#peer = { ...this.#peer, ...known };
    this.originKey = this.peer.cluster || `#${this.peer.serverId || this.id}`;
  }

  /** Completes the handshake by sending our interest. Messages are accepted from now on. */
  protected handshakeDone(now: Millis): void {
    this.ready = this.wasReady = true;
    this.reader.messageFault = null;
    this.allowLargeBlocks();
    this.startPings(now, Math.min(FIRST_PING_MILLIS, this.limits.pingMillis));
    this.host.leafReady(this, now);
    if (this.closing === null) this.interestSender.start();
  }

  /** Undoes handshakeDone(). Returns false if the connection must be closed instead. */
  protected withdraw(): boolean {
    if (!this.interestSender.withdraw()) return false;
    this.#replyInterest.clear();
    this.ready = false;
    this.host.leafWithdrawn(this);
    return true;
  }

  protected override onClosing(): void {
    super.onClosing();
    this.interestSender.close();
    this.host.scheduleRemoval(this);
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.leafEnded(this, reason, now);
  }
}

/** @hot Whether the peer may send us a message with this subject. `_R_.` passes unchecked, as in nats-server
 *  2.15.4 (leafnode.md §8). A routed reply is checked without its routing prefixes.
 *
 *  A routed reply from a hub that we dialed need only pass our own deny_imports, because it was already
 *  checked at its origin. A peer that dialed us gets no such exception, even if it claims to be a hub. */
function mayReceive(link: LeafSession, buf: Uint8Array, start: number, to: number): boolean {
  const from = afterPrefixes(buf, start, to);
  if (from > start && link.solicited && !link.peer.isSpoke && link.imports.allows(buf, from, to)) return true;
  if (link.rights.in.allows(buf, from, to) || isServiceReply(buf, from, to)) return true;
  // Allocates only with allow_responses.
  return link.rights.answers?.use(textOf(buf, start, to)) ?? false;
}

/** Whether a message with this literal subject may be sent to the peer. Routed replies are checked too,
 *  because the peer may close the connection for a denied one. */
function maySend(link: LeafSession, buf: Uint8Array, start: number, to: number): boolean {
  const from = afterPrefixes(buf, start, to);
  if (link.staysInDomain(buf, from, to)) return false;
  if (link.rights.out.isOpen) return true;
  return link.rights.out.allows(buf, from, to) || isServiceReply(buf, from, to);
}
