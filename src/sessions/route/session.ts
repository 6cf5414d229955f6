// A route: the connection to another server of this cluster, opened by either end. It carries interest and
// messages of all accounts in both directions. Source: route.md.

import { loginFor } from "../../accounts/passwords.ts";
import { SubjectFilter } from "../../accounts/permission.ts";
import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { hash6 } from "../../lib/digest.ts";
import {
  FIRST_PING_MILLIS,
  ROUTE_WAITING_BYTES_MAX,
  SERVER_LINE_BYTES,
  SERVER_PAYLOAD_BYTES,
  UNKNOWN_LINE_BYTES,
} from "../../lib/limits.ts";
import { type Connect, connect, readConnect } from "../../protocol/connect.ts";
import { readObject } from "../../protocol/documents.ts";
import type { FaultName } from "../../protocol/fault.ts";
import { Op } from "../../protocol/op.ts";
import {
  type GossipMode,
  NO_ADDRESSES,
  type OriginSupport,
  type PoolSlot,
  type RouteInfo,
  routeInfo,
  type ServerAddresses,
} from "../../protocol/route-documents.ts";
import { routeConnectLine, routeInfoLine, routeRegionsLine } from "../../protocol/route-writer.ts";
import { behindPrefixes, isJetStreamOwn } from "../../protocol/subject/reserved.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import { DEDICATED_ROUTE, OLD_ROUTE, ROUTE } from "../../protocol/verbs.ts";
import { type CloseReason, reasonOfError } from "../common/close.ts";
import { CompressibleSession } from "../common/compressible-session.ts";
import type { SessionCore } from "../common/core.ts";
import { Count } from "../common/counters.ts";
import { Kind } from "../common/kind.ts";
import { ReplyInterest } from "../common/reply-interest.ts";
import type { RoutedReplies } from "../common/routed-replies.ts";
import type { Connection } from "../common/session.ts";
import { clusterRefusal, refusalText, serverRefusal, slotRefusal, strangerRefusal } from "./admission.ts";
import type { RouteHost, RouteLogin } from "./host.ts";
import { RouteInterestSender } from "./interest-sender.ts";
import type { RouteOptions, RouteUrl } from "./options.ts";
import { PoolShare } from "./pool.ts";
import { RemoteInterest, UNNAMED } from "./remote-interest.ts";

/** How this server came to open a route. */
export interface Solicited {
  readonly url: RouteUrl;
  /** The URL is configured, and not learned from another server. */
  readonly isExplicit: boolean;
  readonly gossipMode: GossipMode;
  readonly slot: PoolSlot;
}

const NO_ORIGINS: OriginSupport = { names: false, removes: false, unnamed: false };
const NOTHING = new Uint8Array(0);

export class RouteSession extends CompressibleSession {
  readonly kind = Kind.Route;
  override readonly prefixed: RoutedReplies;
  readonly label = "rid";
  serverId = "";
  serverName = "";
  version = "";
  /** The other server supports headers (HMSG). */
  headers = false;
  isIsthmus = false;
  /** As in RouteInfo. */
  bridgeSince: Millis | null = null;
  /** Where the other server's clients, leaf nodes and gateways connect. */
  addresses: ServerAddresses = NO_ADDRESSES;
  /** The servers of regions that are connected to the other server, with the names of their clusters. */
  regionServers: ReadonlyMap<string, string> = new Map();
  /** Names the other server in routed replies. */
  hash: Uint8Array = NOTHING;
  origins = NO_ORIGINS;
  readonly share: PoolShare;
  /** null: this server opened the connection. */
  login: RouteLogin | null = null;
  /** The other server is known, and no other connection to it carries the same accounts. */
  ready = false;
  /** The other server has sent something since then, so it uses this connection too. */
  isMutual = false;
  /** Subjects that the other server may send, and that it may get. */
  readonly in: SubjectFilter;
  readonly out: SubjectFilter;
  readonly interest: RemoteInterest;
  readonly interestSender: RouteInterestSender;
  readonly #replyInterest: ReplyInterest;
  /** Kinds of names that exceeded a limit and are already in the log. */
  readonly #warned = new Set<string>();
  #isConnected: boolean;
  readonly #authDeadline: Millis;
  /** The cluster of the last message from a leaf node, which is probably that of the next one. */
  #origin = NOTHING;
  #originText = "";

  constructor(
    connection: Connection,
    private readonly options: RouteOptions,
    core: SessionCore,
    private readonly host: RouteHost,
    /** null: the other server opened the connection. */
    readonly solicited: Solicited | null,
  ) {
    super(connection, options, core, ROUTE);
    this.#authDeadline = connection.now + options.authTimeoutMillis;
    this.#isConnected = solicited !== null;
    this.share = new PoolShare(core.accounts, options.dedicated, options.poolSize, solicited?.slot ?? 0);
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.reader.payloadMax = SERVER_PAYLOAD_BYTES;
    this.in = new SubjectFilter(options.import);
    this.out = new SubjectFilter(options.export);
    this.interest = new RemoteInterest(core, host, this);
    this.interestSender = new RouteInterestSender(core, this);
    this.prefixed = host.prefixed;
    this.#replyInterest = new ReplyInterest(
      core,
      (node) => this.#weightAt(node),
      (account, subject, weight) => this.interestChanged(account, subject, subject.length, 0, null, weight),
    );
    if (solicited === null) this.#sendInfo(options.compression.mode);
    else this.egress.text(routeConnectLine(options.identity, ...loginFor(solicited.url, options)));
  }

  #sendInfo(compression: string): void {
    const gossipMode = this.solicited?.gossipMode;
    const { identity, bridge } = this.options;
    const bridgeSince = this.host.bridge?.since;
    const { size: poolSize, slot } = this.share;
    this.egress.text(
      routeInfoLine(identity, { compression, bridge, bridgeSince, gossipMode, poolSize, slot }),
    );
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    return this.ready ? Math.min(super.deadline, this.#replyInterest.deadline) : this.#authDeadline;
  }

  protected override fastPath(now: Millis): number {
    if (!this.in.isOpen) return 0;
    return this.host.routeMessages(this, this.reader, now);
  }

  /** @hot */
  protected onMessage(now: Millis): void {
    const { counters } = this;
    const { buf, originFrom, originTo, subjectFrom, subjectTo, size } = this.core.frame;
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += size;
    if (!this.in.isOpen && !this.in.allows(buf, behindPrefixes(buf, subjectFrom, subjectTo), subjectTo)) {
      counters[Count.Refused]!++;
      return;
    }
    if (originTo === originFrom) this.originKey = "";
    else {
      const known = this.#origin;
      if (known.length !== originTo - originFrom || !rangeEquals(buf, originFrom, originTo, known)) {
        this.#origin = buf.slice(originFrom, originTo);
        this.#originText = textOf(buf, originFrom, originTo);
      }
      this.originKey = this.#originText;
    }
    this.host.routeMessage(this, now);
  }

  tick(now: Millis): void {
    if (this.closing !== null) return;
    if (!this.ready && now >= this.#authDeadline) {
      // The other end has not decided which of two routes stays.
      if (this.serverId !== "") this.close("Duplicate Route");
      else this.close("Authentication Timeout", "Authentication Timeout");
    } else if (this.ready) {
      this.#replyInterest.expire(now);
      this.checkHeartbeat(now);
    }
  }

  override get isListed(): boolean {
    return this.interestSender.isIdle;
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.closing === null && !this.interestSender.isIdle) this.interestSender.pump();
  }

  // ---- called by the appliance ----

  get isBridge(): boolean {
    return this.options.bridge !== null;
  }

  /** Returns the cluster under which a bridge tells the interest of regions; null: as that of clients. Their
   *  queue groups are sent like those of leaf nodes, so that members in the cluster go first. */
  originOfRegions(queue: number): string | null {
    return queue === 0 || !this.isBridge ? null : this.originFor(this.options.bridge!);
  }

  /** A nats-server would take the line for new permissions. */
  tellRegionServers(servers: ReadonlyMap<string, string>): void {
    if (this.isIsthmus) this.egress.text(routeRegionsLine(this.options.identity.serverId, servers));
  }

  /** The account is new on this server: sends its interest. */
  accountAdded(account: number): void {
    if (this.ready && this.closing === null) this.interestSender.list([account]);
  }

  /** The other server is about to get a request of a region, with the reply buf[from + prefixBytes, to). It
   *  gets it without the prefix, which servers without gateways remove and forget. */
  expectResponse(
    account: number,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
    prefixBytes: number,
    leaf: number,
    now: Millis,
  ): void {
    this.prefixed.remember(hash, buf, from, to, prefixBytes, leaf, now);
    this.#replyInterest.add(account, buf, from + prefixBytes, to, now);
  }

  #weightAt(node: number): number {
    let sum = 0;
    this.core.interest.tellRoute(this, node, 0, (origin, weight) => {
      if (origin === null) sum += weight;
    });
    return sum;
  }

  /** Returns the cluster under which the other server gets a leaf node's interest; null if it does not tell
   *  leaf nodes from clients. `originKey` is that of the leaf node. */
  originFor(originKey: string): string | null {
    if (!this.origins.names) return null;
    if (!originKey.startsWith("#")) return originKey;
    return this.origins.unnamed ? UNNAMED : null;
  }

  /** Returns the cluster that lines name as the sender of a message; null for clients, and if the other
   *  server gets the message like one of a client. */
  senderFor(originKey: string): string | null {
    return originKey === "" || originKey.startsWith("#") ? null : this.originFor(originKey);
  }

  /** The weight of this server's interest in subject[0, length) changed; 0: there is none any more. */
  interestChanged(
    account: number,
    subject: Uint8Array,
    length: number,
    queue: number,
    origin: string | null,
    weight: number,
  ): void {
    if (!this.ready || this.closing !== null) return;
    this.interestSender.write(account, subject, length, queue, origin, weight);
    this.enforcePendingMax();
  }

  // ---- control lines ----

  protected onLine(op: Op, now: Millis): void {
    this.isMutual ||= this.ready;
    switch (op) {
      case Op.Broken:
        return this.#protocolFault(this.reader.fault);
      case Op.Connect:
        return this.#connect(now);
      case Op.Err:
        return this.#refusedByPeer();
    }
    if (!this.#isConnected) return this.close("Authentication Failure", "Authorization Violation");
    switch (op) {
      case Op.Info:
        return this.#info(now);
      case Op.Ping:
        return this.egress.text("PONG\r\n");
      case Op.Pong:
        return this.pong(now);
      case Op.Ok:
        return;
    }
    if (!this.ready) return this.#protocolFault("verb-unknown");
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    if (op === Op.Unsubscribe) return this.interest.remove();
    if (!isValidSubject(buf, subjectFrom, subjectTo)) return this.#protocolFault("subject-invalid");
    if (!this.out.allowsInterest(buf, subjectFrom, subjectTo)) return;
    // Regions would send these messages, and they do not cross.
    if (this.isBridge && isJetStreamOwn(buf, subjectFrom, subjectTo)) return;
    const tooMany = this.interest.add();
    if (tooMany !== null) this.#warnOfLimit(tooMany);
  }

  #warnOfLimit(what: string): void {
    if (this.#warned.has(what)) return;
    this.#warned.add(what);
    const why = "interest in further ones is ignored until it reconnects";
    this.log.warn(`${this.name} - Too many ${what} from server "${this.serverName}": ${why}`, this.fields);
  }

  /** Source: nats-server 2.15, processRouteConnect. */
  #connect(now: Millis): void {
    const { frame } = this.core;
    const fields = readConnect(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.#protocolFault("json-unreadable");
    const asked = connect(fields, true);
    if (this.#isConnected) return;
    const refusal = strangerRefusal(asked);
    if (refusal !== null) return this.refuse(...refusal);
    this.#authorize(asked, now);
  }

  #authorize(asked: Connect, now: Millis): void {
    const isAdmitted = this.host.admits(asked, this);
    if (isAdmitted === "waits") return this.postpone((later) => this.#authorize(asked, later));
    if (!isAdmitted) {
      const why = `a server presents another login than cluster.authorization: user "${asked.user}"`;
      return this.refuse("Authentication Failure", why, "Authorization Violation");
    }
    const refusal = clusterRefusal(asked.cluster, this.options.identity.cluster);
    if (refusal !== null) return this.refuse(...refusal);
    this.#isConnected = true;
    this.login = asked;
    this.heartbeat.start(now, FIRST_PING_MILLIS * (1 + (this.id % 20) / 100));
  }

  #info(now: Millis): void {
    const { frame } = this.core;
    const fields = readObject(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.#protocolFault("json-unreadable");
    const info = routeInfo(fields);
    if (this.ready) return this.host.infoReceived(this, info, now);
    const { options, solicited } = this;
    const refusal = serverRefusal(info, fields.has("client_id"), options, solicited?.url ?? null);
    if (refusal !== null) return this.refuse(...refusal);
    if (info.serverId === this.options.identity.serverId) return this.close("Duplicate Route");
    if (solicited !== null && this.host.hasRoute(info.serverId)) {
      // The other server does not get our INFO, after which it might close the route that is in use.
      this.serverId = info.serverId;
      return this.close("Duplicate Route");
    }
    if (this.encoder === null && this.#beginsCompression(info.compression, now)) return;
    if (!this.#joinPool(info)) return;
    if (solicited !== null) this.#sendInfo(this.compression);
    this.serverId = info.serverId;
    this.serverName = info.serverName;
    this.version = info.version;
    this.proto = info.proto;
    this.headers = info.headers;
    this.origins = info.origins;
    this.isIsthmus = info.isIsthmus;
    this.bridgeSince = info.bridgeSince;
    this.addresses = info.addresses;
    this.hash = bytesOf(hash6(info.serverId));
    if (!info.origins.removes) this.reader.verbs = OLD_ROUTE;
    this.host.bridge?.routeOpens(this, now);
    if (this.closing === null) this.#begin(info, now);
  }

  /** Agrees with the other server on the accounts of this connection. Returns false if there are none. */
  #joinPool(info: RouteInfo): boolean {
    const { options, solicited, share } = this;
    // Isthmus servers find each other by one connection, and have one core.
    share.size = options.poolSize === 0 || info.isIsthmus ? 0 : info.poolSize;
    const { slot } = solicited ?? info;
    if (share.size === 0) {
      if (typeof slot === "number") return true;
      // nats-server opens such a connection before it knows that this server has none of them. It learns that
      // from our INFO, but only after compression is negotiated.
      const text = `Not possible to have a dedicated route for account "${slot}" between those servers`;
      this.close("Protocol Violation", text);
      return false;
    }
    const refusal = slotRefusal(info, options);
    if (refusal !== null) this.refuse(...refusal);
    share.slot = slot;
    if (typeof slot === "string") {
      this.reader.verbs = DEDICATED_ROUTE;
      this.reader.bind(this.interest.bind(slot));
    }
    return refusal === null;
  }

  /** Negotiates compression when the first INFO of the other server is here. Returns true if it is used: then
   *  both ends send INFO again, compressed. Also returns true if the connection is closed. Source: route.md
   *  §6. */
  #beginsCompression(theirs: string, now: Millis): boolean {
    const { compression } = this.options;
    const agreed = this.agreeOn(compression.mode, theirs);
    if (agreed === "off") return false;
    if (agreed === null) return true;
    // The end that opened the connection asks in clear, and the other one answers compressed.
    if (this.solicited !== null) this.#sendInfo(agreed);
    this.compress(compression, agreed, now);
    // The other server may send all its interest in one block with its next INFO.
    this.allowLargeBlocks();
    if (this.solicited === null) this.#sendInfo(agreed);
    return true;
  }

  #begin(info: RouteInfo, now: Millis): void {
    const answer = this.host.routeReady(this, info, now);
    if (answer === "duplicate") return this.close("Duplicate Route");
    if (answer === "waits") {
      return this.postpone((later) => this.#begin(info, later), ROUTE_WAITING_BYTES_MAX);
    }
    this.ready = true;
    this.reader.messageFault = null;
    this.reader.lineMax = SERVER_LINE_BYTES;
    if (this.solicited !== null) this.heartbeat.start(now, 0);
    this.interestSender.list(this.core.ownAccounts);
  }

  #protocolFault(fault: FaultName): void {
    // Before CONNECT, the other end is not known to be a server.
    const isStrange = !this.#isConnected && fault !== "line-too-long" && fault !== "json-unreadable";
    if (isStrange) this.closeForFault(fault, "Authorization Violation");
    else this.closeForFault(fault);
  }

  #refusedByPeer(): void {
    const { frame } = this.core;
    this.lastError = textOf(frame.buf, frame.lineFrom, frame.lineTo);
    // A server with dedicated routes tries one first, and goes on without.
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
