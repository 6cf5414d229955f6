// A route: the connection to another server of this cluster, opened by either end. It carries interest and
// messages in both directions: for all accounts, or for some of them if it is part of a pool (pool.ts).
// Source: route.md.

import { allowsNamedSubjects } from "../../access/permissions/named-subjects.ts";
import { SubjectFilter } from "../../access/permissions/permission.ts";
import { type CloseReason, reasonOfError } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import type { ReplyPath, RoutedReplies } from "../../connection/session/routed-replies.ts";
import type { Connection } from "../../connection/session/session.ts";
import { rangeEquals, textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { readConnect } from "../../protocol/connect.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { Op } from "../../protocol/op.ts";
import { type PoolSlot, type RouteInfo, routeInfo } from "../../protocol/route-documents.ts";
import { routeRegionsLine } from "../../protocol/route-writer.ts";
import { afterPrefixes } from "../../protocol/subject/reserved.ts";
import { isSubscribable } from "../../protocol/subject/subject.ts";
import { ROUTE } from "../../protocol/verbs.ts";
import { CompressibleSession } from "../inter-server/compressible-session.ts";
import { ReplyInterest } from "../inter-server/reply-interest.ts";
import { refusalText } from "./admission.ts";
import { RouteHandshake, type RouteLogin, type Solicited } from "./handshake.ts";
import { RouteInterestSender } from "./interest-sender.ts";
import type { RouteOptions } from "./options.ts";
import { PoolShare } from "./pool.ts";
import { type InterestSource, RouteInterest, UNNAMED } from "./remote-interest.ts";

const NOTHING = new Uint8Array(0);

type InfoField = "serverId" | "serverName" | "version" | "proto" | "headers" | "origins" | "isIsthmus";

/** What the other server has said about itself. Later INFOs change only `addresses` and `regionServers`. */
interface RoutePeer extends Pick<RouteInfo, InfoField | "addresses" | "url" | "host" | "port"> {
  /** The hash of the other server's id, which identifies it in routed replies. */
  readonly hash: Uint8Array;
  /** The login that the other server presented; null if this server opened the connection. */
  readonly login: RouteLogin | null;
  /** The names of the remote gateways that have an inbound connection to the other server. */
  readonly regionServers: readonly string[];
}

const UNIDENTIFIED: RoutePeer = { ...routeInfo(new Map()), hash: NOTHING, login: null, regionServers: [] };

/** What routes need from the server in addition to SessionCore, and the events they report to it. */
export interface RouteHost {
  /** The routing prefixes that we removed from the reply subjects of requests to other servers of the
   *  cluster. All routes share this table, because any of those servers may send the response. */
  readonly prefixed: RoutedReplies;
  /** The other server has interest in an account that does not exist here. */
  accountMissing(account: number): void;
  /** Creates an interest source. Its id owns the source's rows in the interest store, and is valid until
   *  sourceGone(). */
  newSource(session: RouteSession, origin: string): InterestSource;
  sourceGone(source: InterestSource): void;
  /** Whether another server may connect with these credentials. "waits" means that the password check is
   *  still running, and that `from` is resumed when it finishes. */
  admits(login: RouteLogin, from: RouteSession): boolean | "waits";
  /** Whether there is a route to this box for the accounts of `slot`, and both ends use it. */
  hasRoute(serverId: string, slot: PoolSlot): boolean;
  /** The other server has identified itself. Only one route to each server is kept, or one for each slot of a
   *  pool. Returns "duplicate" if another route to that server stays, and "waits" if the other end must
   *  decide which route stays. After "waits", the session is resumed if its route is the one that stays. */
  routeReady(session: RouteSession, info: RouteInfo, now: Millis): "ready" | "duplicate" | "waits";
  /** The other server has accepted the login on a route that we dialed. */
  routeAccepted(session: RouteSession, now: Millis): void;
  /** Handles an INFO after the handshake: about the sending server, about a third server, or about a
   *  gateway. */
  infoReceived(session: RouteSession, info: RouteInfo, now: Millis): void;
  /** Forwards the message in the frame. */
  routeMessage(session: RouteSession, now: Millis): void;
  /** Forwards messages from the front of the input by the fast path, and returns how many. */
  routeMessages(session: RouteSession, input: LineReader, now: Millis): number;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: RouteSession): void;
  routeEnded(session: RouteSession, reason: CloseReason, now: Millis): void;
}

export class RouteSession extends CompressibleSession {
  readonly kind = Kind.Route;
  readonly label = "rid";
  /** The routing prefixes that we removed from the reply subjects of requests. All routes share them. */
  readonly prefixed: RoutedReplies;
  /** The leaf node cluster from which the current message came, or "" if it came from no leaf node. */
  originKey = "";
  readonly share: PoolShare;
  /** The other server is known, and no other connection to it carries the same accounts. */
  ready = false;
  /** The other server has sent a line other than -ERR since the route became ready, so it uses this
   *  connection too. */
  isMutual = false;
  /** Subjects that the other server may send, and that it may get. */
  readonly in: SubjectFilter;
  readonly out: SubjectFilter;
  readonly interest: RouteInterest;
  readonly interestSender: RouteInterestSender;
  readonly #replyInterest: ReplyInterest;
  /** The limits that have already been logged for this connection. */
  readonly #warned = new Set<string>();
  readonly #handshake: RouteHandshake;
  #peer = UNIDENTIFIED;
  /** The origin cluster of the last message from a leaf node. It is cached because the next message probably
   *  has the same origin. */
  #origin = NOTHING;
  #originText = "";

  constructor(
    connection: Connection,
    readonly options: RouteOptions,
    core: SessionCore,
    readonly host: RouteHost,
    /** How this server dialed the route; null if the other server opened the connection. */
    readonly solicited: Solicited | null,
  ) {
    super(connection, options, core, ROUTE);
    this.share = new PoolShare(core.accounts, options.dedicated, options.poolSize, solicited?.slot ?? 0);
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.source.isShared = true;
    this.in = new SubjectFilter(options.import);
    this.out = new SubjectFilter(options.export);
    this.interest = new RouteInterest(core, host, this);
    this.interestSender = new RouteInterestSender(core, this);
    this.prefixed = host.prefixed;
    this.#replyInterest = new ReplyInterest(
      core,
      (node) => this.#weightAt(node),
      (account, reply, weight) => {
        if (!this.ready || this.closing !== null || this.#replyInterest.isSubscribed(account, reply)) return;
        this.interestSender.change(account, reply, 0, reply.length, 0, null, weight === 0, weight);
        this.enforcePendingMax();
      },
    );
    this.#handshake = new RouteHandshake(this);
  }

  /** Until the other server has identified itself, its names are empty and it has no capabilities. */
  get peer(): RoutePeer {
    return this.#peer;
  }

  /** Whether the login has succeeded. A server sends its INFO before it checks our login, so a route that we
   *  dialed is ready even if it is about to be refused. */
  get isAccepted(): boolean {
    return this.ready && (this.solicited === null || this.isMutual);
  }

  /** Records what the handshake or a later INFO says about the other server. */
  identified(known: Partial<RoutePeer>): void {
    this.#peer = { ...this.#peer, ...known };
  }

  /** Completes the handshake by sending our interest. Messages are accepted from now on. */
  handshakeDone(now: Millis): void {
    this.ready = true;
    this.egress.queue!.carryRoute(typeof this.share.slot === "string" ? this.reader.account : null);
    this.reader.messageFault = null;
    this.useServerLimits();
    if (this.solicited !== null) this.keepalive.start(now, 0);
    this.interestSender.snapshot(this.core.ownAccounts);
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    if (!this.ready) return this.#handshake.deadline;
    return Math.min(super.deadline, this.prefixed.deadline, this.#replyInterest.deadline);
  }

  protected override fastPath(now: Millis): number {
    if (!this.in.isOpen) return 0;
    return this.host.routeMessages(this, this.reader, now);
  }

  /** @hot */
  protected onMessage(now: Millis): void {
    const { counters } = this;
    const { frame } = this.core;
    const { buf, originFrom, originTo, subjectFrom, subjectTo, size } = frame;
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += size;
    const isAllowed =
      this.in.isOpen ||
      (this.in.allows(buf, afterPrefixes(buf, subjectFrom, subjectTo), subjectTo) &&
        allowsNamedSubjects(this.in, frame));
    if (!isAllowed) {
      counters[Count.Refused]!++;
      return;
    }
    if (originTo === originFrom) this.originKey = "";
    else {
      const known = this.#origin;
      if (known.length !== originTo - originFrom || !rangeEquals(buf, originFrom, originTo, known)) {
        // Allocates only when the origin changes.
        this.#origin = buf.slice(originFrom, originTo);
        // Allocates only when the origin changes.
        this.#originText = textOf(buf, originFrom, originTo);
      }
      this.originKey = this.#originText;
    }
    this.host.routeMessage(this, now);
  }

  tick(now: Millis): void {
    if (this.closing !== null) return;
    if (!this.ready && now >= this.#handshake.deadline) this.#handshake.on("Late", now);
    else if (this.ready) {
      this.#replyInterest.expire(now);
      this.prefixed.expire(now);
      this.checkHeartbeat(now);
    }
  }

  override get isSnapshotSent(): boolean {
    return this.interestSender.isIdle;
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.closing === null && !this.interestSender.isIdle) this.interestSender.pump();
  }

  // ---- called by the server ----

  /** Sends the names of the gateways that are connected to this server. Only an Isthmus server gets them: a
   *  nats-server would misread this INFO as a change of permissions. */
  advertiseRegionServers(gateways: readonly string[]): void {
    if (this.peer.isIsthmus) this.egress.text(routeRegionsLine(this.options.identity.serverId, gateways));
  }

  /** Call it before sending the other server a request that crossed a gateway, if it gets the reply
   *  subject without its routing prefix. This method remembers the prefix, and advertises interest in the
   *  reply subject so that responses come here. */
  expectResponse(replyPath: ReplyPath): void {
    this.prefixed.remember(replyPath);
    this.#replyInterest.add(replyPath);
  }

  #weightAt(node: number): number {
    let sum = 0;
    this.core.interest.advertiseToRoute(this, node, 0, (origin, weight) => {
      if (origin === null) sum += weight;
    });
    return sum;
  }

  /** Returns the origin cluster to write in the LS+ and LS- lines for a leaf node's interest. Returns null if
   *  the other server cannot distinguish that interest from the interest of clients. `originKey` identifies
   *  the leaf node's origin. */
  originFor(originKey: string): string | null {
    if (!this.peer.origins.names) return null;
    if (!originKey.startsWith("#")) return originKey;
    return this.peer.origins.unnamed ? UNNAMED : null;
  }

  /** Returns the origin cluster to write in a message line. It is null for a message from a client, and if
   *  the other server cannot distinguish this leaf node from a client. */
  senderFor(originKey: string): string | null {
    return originKey === "" ? null : this.originFor(originKey);
  }

  /** Advertises the new weight of our interest in subject[0, length). A weight of 0 withdraws the
   *  interest. `didExist` says whether the weight was above 0 before. */
  interestChanged(
    account: number,
    subject: Uint8Array,
    length: number,
    queue: number,
    origin: string | null,
    didExist: boolean,
    weight: number,
  ): void {
    if (!this.ready || this.closing !== null) return;
    const isPlain = queue === 0 && origin === null;
    if (isPlain && !this.#replyInterest.shouldSend(account, subject, 0, length, weight > 0)) return;
    this.interestSender.change(account, subject, 0, length, queue, origin, didExist, weight);
    this.enforcePendingMax();
  }

  // ---- control lines ----

  protected onLine(op: Op, now: Millis): void {
    if (this.ready && !this.isMutual && op !== Op.Err && op !== Op.Broken) {
      this.isMutual = true;
      if (this.solicited !== null) this.host.routeAccepted(this, now);
    }
    if (this.#handshake.takes(op, now)) return;
    switch (op) {
      case Op.Broken:
        return this.closeForFault(this.reader.fault);
      case Op.Connect:
        // A CONNECT after the handshake is ignored, but must be valid JSON.
        return void this.readDocument(readConnect);
      case Op.Err:
        return this.#refusedByPeer();
      case Op.Info:
        return this.#info(now);
      case Op.Ping:
        // Another box sends PINGs from two timers, its keepalive and its link watch, which may fire together.
        return this.egress.unhurriedText("PONG\r\n");
      case Op.Pong:
        return this.pong(now);
      case Op.Ok:
        return;
    }
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    if (op === Op.Unsubscribe) return this.interest.remove();
    if (!isSubscribable(buf, subjectFrom, subjectTo)) return this.dropInvalid(false);
    if (!this.out.allowsInterest(buf, subjectFrom, subjectTo)) return;
    const tooMany = this.interest.add();
    if (tooMany !== null) this.#warnOfLimit(tooMany);
  }

  #warnOfLimit(what: string): void {
    if (this.#warned.has(what)) return;
    this.#warned.add(what);
    const why = "additional ones are ignored until it reconnects";
    this.log.warn(
      `${this.name} - Too many ${what} from server "${this.peer.serverName}": ${why}`,
      this.fields,
    );
  }

  #info(now: Millis): void {
    const fields = this.readDocument();
    if (fields !== null) this.host.infoReceived(this, routeInfo(fields), now);
  }

  #refusedByPeer(): void {
    this.lastError = this.errorText;
    // Do not log a refused dedicated route as an error. A server that is configured with dedicated routes
    // tries to open them, and does without them if the other end has none.
    if (/dedicated route/.test(this.lastError)) return this.close("Protocol Violation");
    this.refuse(reasonOfError(this.lastError) ?? "Client Closed", refusalText(this.lastError), null);
  }

  protected override onClosing(): void {
    super.onClosing();
    this.interestSender.close();
    this.host.scheduleRemoval(this);
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.routeEnded(this, reason, now);
  }
}
