// A client connection. It handles the client's login, messages and subscriptions, and enforces its
// permissions and limits. Source: client-and-auth.md §1.

import { isDeepStrictEqual } from "node:util";
import {
  ACCOUNT_FULL,
  allowsNoSubscription,
  type ConnectionLimits,
  endOf,
  type Identity,
  type Login,
  type LoginResult,
  SUBSCRIPTIONS_FULL,
} from "../../access/accounts/login.ts";
import type { EffectivePermissions } from "../../access/jwt/rights.ts";
import { allowsDestination } from "../../access/permissions/named-subjects.ts";
import { SubjectFilter } from "../../access/permissions/permission.ts";
import { ResponsePermissions } from "../../access/permissions/response-permissions.ts";
import { SubscribeFilter } from "../../access/permissions/subscribe-filter.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import { ProtocolSession } from "../../connection/session/protocol-session.ts";
import { RoutedReplies } from "../../connection/session/routed-replies.ts";
import type { Connection } from "../../connection/session/session.ts";
import type { CertificateNames } from "../../connection/session/transport.ts";
import { textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { parseDecimal } from "../../lib/decimal.ts";
import { LOGIN_WAIT_MILLIS_MAX, PATTERN_BYTES_MAX, UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { base62 } from "../../lib/random.ts";
import { type Connect, connect, isSameLogin, NO_CONNECT, readConnect } from "../../protocol/connect.ts";
import { errorLine, FAULTS } from "../../protocol/fault.ts";
import type { Frame } from "../../protocol/frame.ts";
import { Op } from "../../protocol/op.ts";
import {
  forbiddenGroup,
  forbiddenReply,
  forbiddenSubject,
  isRaftSubject,
} from "../../protocol/subject/reserved.ts";
import { isPublishable, isSubscribable, tokenCount } from "../../protocol/subject/subject.ts";
import { CLIENT } from "../../protocol/verbs.ts";
import { AsyncInfo, clientInfoLine, isTlsHandshake, UNEXPECTED_TLS, unsupported } from "./info.ts";
import { type ClientOptions, limitsOf } from "./options.ts";
import { SidTable } from "./sid-table.ts";
import { inQueue, type Subscription, type SubscriptionTable } from "./subscriptions.ts";

/** Delay of the first PING after a client's login; gateways get theirs sooner. */
const FIRST_CLIENT_PING_MILLIS = 2_000;
const NONCE_CHARACTERS = 15;
/** Holds the subject that isPermitted() is checking. */
const SUBJECT = new Uint8Array(PATTERN_BYTES_MAX);

/** What client sessions need from the server in addition to SessionCore, and the events they report to it. */
export interface ClientHost {
  /** The subscriptions of all clients. */
  readonly subscriptions: SubscriptionTable;
  login(asked: Connect, from: ClientSession): LoginResult;
  /** Adds a subscription to the subject buf[from, to). The buffer is not kept. Returns false if the
   *  subscription is refused because the account's interest would become too costly to match. */
  subscribed(subscription: Subscription, buf: Uint8Array, from: number, to: number, now: Millis): boolean;
  unsubscribed(subscription: Subscription): void;
  /** Ends the subscriptions, of any clients, that one message has used up. The list may repeat them. */
  usedUp(subscriptions: readonly Subscription[]): void;
  /** Removes all subscriptions of the client. None of them gets messages from now on. */
  unsubscribeAll(session: ClientSession): void;
  clientEnded(session: ClientSession, reason: CloseReason, now: Millis): void;
}

export class ClientSession extends ProtocolSession {
  readonly kind = Kind.Client;
  readonly label = "cid";
  readonly originKey = "";
  /** The routing prefixes that we removed from the reply subjects of requests to this client. */
  readonly prefixed = new RoutedReplies();
  account = 0;
  user = "";
  clientName = "";
  lang = "";
  version = "";
  echo = true;
  headers = false;
  noResponders = false;
  /** Permissions to publish and to subscribe. */
  in = SubjectFilter.ALL;
  out = SubscribeFilter.ALL;
  /** The user's identity in operator mode; null for a user from the configuration file. */
  identity: Identity | null = null;
  /** Permission to publish responses (allow_responses); null for none. */
  answers: ResponsePermissions | null = null;
  readonly subscriptions: SidTable;
  #connected = false;
  #lastConnect: Connect | undefined;
  #verbose = false;
  #pedantic = false;
  readonly asyncInfo = new AsyncInfo((more) => this.egress.text(clientInfoLine(this.options, this, more)));
  #authDeadline: Millis;
  certificate: CertificateNames | null;
  /** Whether the client has sent any bytes. Only its first bytes are checked for a TLS handshake. */
  #hasSpoken = false;
  /** The text that the client signs to log in; "" if clients do not log in with signatures. */
  readonly nonce: string;
  /** The account's limits; null for none. */
  #granted: ConnectionLimits | null = null;
  limits: ReturnType<typeof limitsOf>;

  constructor(
    connection: Connection,
    public options: ClientOptions,
    core: SessionCore,
    readonly host: ClientHost,
  ) {
    super(connection, options, core, CLIENT);
    this.subscriptions = new SidTable(host.subscriptions, core.seed);
    const { transport } = connection;
    this.certificate = transport.certificate;
    // TLS starts after INFO. With WebSocket, it is already established or not used.
    if (options.tls?.allowClear === false && !transport.secure && !transport.webSocket) this.requestTls();
    this.#authDeadline = connection.now + options.authTimeoutMillis;
    this.reader.lineMax = Math.max(options.maxControlLine, UNKNOWN_LINE_BYTES);
    this.limits = limitsOf(options, null);
    this.reader.payloadMax = options.maxPayload;
    if (!options.authRequired) this.reader.messageFault = null;
    this.nonce = options.asksSignatures ? base62(core.random, NONCE_CHARACTERS) : "";
  }

  /** Sends the first INFO. */
  greet(): void {
    this.asyncInfo.send(this.nonce === "" ? {} : { nonce: this.nonce });
  }

  /** There is no deadline during the TLS handshake, which has a timeout of its own. */
  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    if (this.#connected)
      return Math.min(super.deadline, this.prefixed.deadline, endOf(this.identity, this.log.clock));
    return this.wantsTls ? NEVER : this.#authDeadline;
  }

  override get isUnauthenticated(): boolean {
    return !this.#connected;
  }

  get webSocket(): boolean {
    return this.options.webSocket;
  }

  protected override onTls(certificate: CertificateNames | null, now: Millis): void {
    this.certificate = certificate;
    this.#hasSpoken = false;
    this.#authDeadline = now + this.options.authTimeoutMillis;
  }

  override receive(chunk: Uint8Array, now: Millis): void {
    if (!this.#hasSpoken && this.reads && isTlsHandshake(chunk))
      return this.refuse("Protocol Violation", UNEXPECTED_TLS, FAULTS["verb-unknown"].answer);
    this.#hasSpoken = true;
    this.read(chunk, now);
  }

  protected override fastPath(now: Millis): number {
    if (this.#verbose || this.#pedantic) return 0;
    return this.core.fastPath?.fromClient(this, this.reader, now) ?? 0;
  }

  tick(now: Millis): void {
    if (this.closing !== null || this.wantsTls) return;
    if (!this.#connected && now >= this.#authDeadline) {
      this.close("Authentication Timeout", "Authentication Timeout");
    } else if (now >= endOf(this.identity, this.log.clock)) {
      this.close("Authentication Expired", "User Authentication Expired");
    } else if (this.#connected) {
      this.prefixed.expire(now);
      this.checkHeartbeat(now);
    }
  }

  /** Closes a slow consumer, so that it does not affect other clients. */
  override flushed(now: Millis): void {
    super.flushed(now);
    if (!this.egress.full || this.closing !== null) return;
    const { name, fields, egress } = this;
    const reason = "Slow Consumer (Pending Bytes)";
    this.log.warn(`${name} - Slow Consumer Detected: ${egress.pendingBytes} bytes pending`, {
      ...fields,
      reason,
    });
    this.close(reason, null, true);
  }

  /** Reports whether the subscription has ended. It may stay in the interest store for many more turns. */
  hasEnded(subscription: Subscription): boolean {
    return this.closing !== null || subscription.isUsedUp || subscription.epoch !== this.subscriptions.epoch;
  }

  /** Returns false for a subscription that new permissions deny, and that waits for its removal. */
  isStillPermitted(subscription: Subscription): boolean {
    return !this.out.hasUncheckedSubscriptions || isPermitted(subscription);
  }

  /** Ends a subscription and removes it, unless it has ended already. */
  expire(subscription: Subscription): void {
    if (!this.subscriptions.delete(subscription)) return;
    this.host.unsubscribed(subscription);
  }

  /** @hot */
  protected onMessage(now: Millis): void {
    const { frame } = this.core;
    const { counters } = this;
    if (!this.#connected && !this.#loginWithoutConnect(now)) return;
    if (frame.headerBytes >= 0 && !this.headers) return this.#headersUnannounced();
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += frame.size;
    if (this.#pedantic && !isPublishable(frame.buf, frame.subjectFrom, frame.subjectTo))
      // Allocates only for a refusal.
      this.egress.text("-ERR 'Invalid Publish Subject'\r\n");
    this.core.forwarder.fromClient(this, now);
  }

  override dropInvalid(isMessage: boolean): void {
    super.dropInvalid(isMessage);
    this.egress.text(errorLine(isMessage ? "Invalid Publish Subject" : "Invalid Subject"));
  }

  /** HPUB requires `headers` in CONNECT (client-and-auth.md §1.1). */
  #headersUnannounced(): void {
    const why = "HPUB from a client that did not enable headers";
    this.refuse("Protocol Violation", why, "message headers not supported");
  }

  /** Checks the permission to publish the message in the frame, which must have its final subject. If it is
   *  denied, sends an -ERR and returns true. Otherwise sends the +OK of verbose mode and returns false. */
  refuses(frame: Frame): boolean {
    const wrong = violationOf(this, frame, this.core.isSystem(this.account));
    if (wrong === null) {
      this.acknowledge();
      return false;
    }
    this.counters[Count.Refused]!++;
    // Allocates only for a refusal.
    this.denied(...wrong);
    return true;
  }

  /** Sends the -ERR for a publish or subscription that the permissions deny, and logs it. */
  denied(what: string, subject: string, detail = ""): void {
    const text = `Permissions Violation for ${what} "${subject}"${detail}`;
    this.egress.text(errorLine(text));
    this.log.warn(`${this.name} - ${text}`);
  }

  protected onLine(op: Op, now: Millis): void {
    if (!this.#connected && this.options.authRequired && op !== Op.Connect) return this.#refuseEarly(op);
    switch (op) {
      case Op.Broken:
        return this.closeForFault(this.reader.fault);
      case Op.Connect:
        return this.#connect(now);
      case Op.Ping:
        return this.#ping(now);
      case Op.Pong:
        return void this.keepalive.pong(now);
      case Op.Ok:
        return;
    }
    if (!this.#connected && !this.#loginWithoutConnect(now)) return;
    if (op === Op.Subscribe) return subscribe(this, now);
    if (op === Op.Unsubscribe) return unsubscribe(this);
    if (op === Op.Err) return this.close("Client Closed");
    this.closeForFault("verb-unknown");
  }

  /** Where a login is required, nats-server refuses every line before CONNECT, even a PING. Source:
   *  nats-server 2.15 server/parser.go, OP_START. */
  #refuseEarly(op: Op): void {
    const { fault } = this.reader;
    const answer = "Authorization Violation";
    if (op !== Op.Broken) this.refuse("Authentication Failure", "authentication error: no CONNECT", answer);
    else this.closeForFault(fault, fault === "line-too-long" ? FAULTS[fault].answer : answer);
  }

  #ping(now: Millis): void {
    this.answerPing(now);
    if (!this.#connected) return;
    const remote_account = this.core.accounts.text(this.account);
    const system = this.core.isSystem(this.account) ? { acc_is_sys: true } : {};
    this.asyncInfo.pinged(() => ({ connect_info: true, remote_account, ...system }));
  }

  /** @cold Where no login is required, CONNECT is optional, as in nats-server. This logs the client in
   *  without credentials, and assigns the line in the frame to that login's account. Returns false if the
   *  connection was closed instead. */
  #loginWithoutConnect(now: Millis): boolean {
    const login = this.options.authRequired ? null : this.host.login(NO_CONNECT, this);
    if (login === null || login === "waits") this.close("Authentication Failure", "Authorization Violation");
    else if (login.isFull) this.close("Maximum Account Connections Exceeded", ACCOUNT_FULL);
    else {
      [this.#verbose, this.#pedantic] = [NO_CONNECT.verbose, NO_CONNECT.pedantic];
      this.#begin(login, now);
      this.reader.rebindFrame();
    }
    return this.closing === null;
  }

  #connect(now: Millis): void {
    const fields = this.readDocument(readConnect);
    if (fields === null) return;
    const before = this.#lastConnect;
    const asked = connect(fields, false, before);
    const lost = `Rejecting connection from gateway "${asked.gateway}" on the client port`;
    if (asked.gateway !== "") return this.close("Incorrect Port", lost);
    [this.#verbose, this.#pedantic, this.echo] = [asked.verbose, asked.pedantic, asked.echo];
    [this.headers, this.noResponders, this.clientName] = [asked.headers, asked.noResponders, asked.name];
    [this.lang, this.version] = [asked.lang, asked.version];
    this.#lastConnect = asked;
    if (this.#connected) this.#connectAgain(asked, before);
    else this.#authorize(asked, now);
  }

  /** As in nats-server, a second CONNECT ends all subscriptions. It must have the same login as the first. A
   *  different login needs a new connection, so that it cannot inherit a permission of the first login. */
  #connectAgain(asked: Connect, before: Connect | undefined): void {
    if (!isSameLogin(asked, before ?? NO_CONNECT)) {
      const why = "second CONNECT with a different login; use a new connection";
      return this.refuse("Authentication Failure", why, "Authorization Violation");
    }
    if (before !== undefined) this.host.unsubscribeAll(this);
    this.#accept(asked);
  }

  #authorize(asked: Connect, now: Millis): void {
    const login = asked.account === "" ? this.host.login(asked, this) : null;
    if (login === "waits") {
      // This server causes the delay, so it does not count towards the client's login timeout.
      this.#authDeadline = Math.max(this.#authDeadline, this.startedAt + LOGIN_WAIT_MILLIS_MAX);
      return this.postpone((later) => this.#authorize(asked, later));
    }
    if (login === null) {
      const why = `authentication error${asked.user === "" ? "" : ` - User "${asked.user}"`}`;
      return this.refuse("Authentication Failure", why, "Authorization Violation");
    }
    if (login.isFull) return this.close("Maximum Account Connections Exceeded", ACCOUNT_FULL);
    if (allowsNoSubscription(login)) return this.close("Maximum Subscriptions Exceeded", SUBSCRIPTIONS_FULL);
    this.#begin(login, now);
    this.#accept(asked);
  }

  #begin({ account, user, publish, subscribe, responses, limits, identity }: Login, now: Millis): void {
    this.account = account;
    this.user = user;
    this.identity = identity ?? null;
    this.#grant({ publish, subscribe, allowResponses: responses ?? null });
    this.#limit(limits ?? null);
    this.reader.bind(account);
    this.beginSending(account, "client", this.clientName);
    this.#connected = true;
    this.reader.messageFault = null;
    this.reader.lineMax = this.options.maxControlLine;
    this.keepalive.start(now, FIRST_CLIENT_PING_MILLIS);
  }

  /** Applies new limits and timeouts. Clients that support later INFOs receive a changed max_payload. */
  reconfigure(options: ClientOptions, now: Millis): void {
    const advertised = ({ maxPayload, connectUrls }: ClientOptions): string => `${maxPayload} ${connectUrls}`;
    const isOther = advertised(options) !== advertised(this.options);
    this.options = options;
    this.setLimits(options.pendingMax, options.pingMillis, options.pingMax, now);
    if (this.#connected) this.reader.lineMax = options.maxControlLine;
    this.#limit(this.#granted);
    if (isOther && this.closing === null) this.asyncInfo.changed({});
  }

  changePermissions(granted: ConnectionLimits | null, permissions: EffectivePermissions | null): void {
    this.#limit(granted);
    if (permissions !== null) {
      const { out } = this;
      this.#grant(permissions);
      // Every update of an account's JWT comes here, even if it leaves the permissions as they are.
      if (isDeepStrictEqual(out.toPermission(), permissions.subscribe)) this.out = out;
      else removeDenied(this);
    }
    closeIfOverLimit(this);
  }

  #limit(granted: ConnectionLimits | null): void {
    this.#granted = granted;
    this.limits = limitsOf(this.options, granted);
    this.reader.payloadMax = this.limits.payloadMax;
  }

  #grant({ publish, subscribe, allowResponses }: EffectivePermissions): void {
    this.in = publish === null ? SubjectFilter.ALL : this.core.filters.of(publish);
    this.out = subscribe === null ? SubscribeFilter.ALL : new SubscribeFilter(subscribe, this.core.filters);
    // Keep `answers` if allow_responses is unchanged, so that responses to earlier requests stay allowed.
    if (this.answers?.isFor(allowResponses) === true) return;
    this.answers = allowResponses && new ResponsePermissions(allowResponses, () => this.core.now());
  }

  #accept(asked: Connect): void {
    const why = unsupported(asked);
    if (why !== null) return this.close("Protocol Violation", why);
    this.asyncInfo.connected(asked.protocol);
    this.acknowledge();
  }

  /** Sends the +OK of verbose mode. */
  acknowledge(): void {
    // Allocates only in verbose mode.
    if (this.#verbose) this.egress.text("+OK\r\n");
  }

  protected onClosing(): void {
    this.host.unsubscribeAll(this);
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.clientEnded(this, reason, now);
  }
}

/** @hot Checks the message in the frame against the client's permissions and the subjects reserved for
 *  servers. Returns null if it is allowed. Otherwise returns the denied action, as the -ERR words it, and the
 *  subject. */
function violationOf(
  from: ClientSession,
  frame: Frame,
  isInSystemAccount: boolean,
): readonly [what: string, subject: string] | null {
  const { buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
  const isServers =
    forbiddenSubject(buf, subjectFrom, subjectTo) ||
    (!isInSystemAccount && isRaftSubject(buf, subjectFrom, subjectTo));
  if (isServers || !mayPublish(from, buf, subjectFrom, subjectTo)) {
    // Allocates only for a refusal.
    return ["Publish to", textOf(buf, subjectFrom, subjectTo)];
  }
  if (replyTo > replyFrom && forbiddenReply(buf, replyFrom, replyTo)) {
    // Allocates only for a refusal.
    return ["Publish with Reply of", textOf(buf, replyFrom, replyTo)];
  }
  // Allocates only for a message with headers from a client with permissions.
  return from.in.isOpen || frame.headerBytes <= 0 ? null : traceViolationOf(from, frame);
}

/** A client needs permission to publish to each trace destination in the headers. As in nats-server, it needs
 *  no permission for the subjects in the headers of a message schedule. */
function traceViolationOf(from: ClientSession, frame: Frame): readonly [string, string] | null {
  const { count, bounds, traceBits, isTraced, isOverLimit } = frame.subjectHeaders();
  for (let i = 0; i < count; i++) {
    const [start, end] = [bounds[2 * i]!, bounds[2 * i + 1]!];
    // An invalid value may contain a line end, which must not get into the -ERR.
    if (traceBits & (1 << i) && !allowsDestination(from.in, frame.buf, start, end))
      return ["Publish to", textOf(frame.buf, start, end).replaceAll(/\p{Cc}/gu, " ")];
  }
  if (!isTraced || !isOverLimit) return null;
  return [
    "Publish with too many or too long trace headers to",
    textOf(frame.buf, frame.subjectFrom, frame.subjectTo),
  ];
}

/** Acknowledgements need permission like all messages: nats-server makes no exception for `$JS.ACK.`. */
function mayPublish({ in: own, answers }: ClientSession, buf: Uint8Array, from: number, to: number): boolean {
  if (own.isOpen || own.allows(buf, from, to)) return true;
  // Allocates only with allow_responses.
  return answers?.use(textOf(buf, from, to)) ?? false;
}

/** Handles the SUB in the frame. */
function subscribe(session: ClientSession, now: Millis): void {
  const { buf, tokens, tokenCount: count } = session.core.frame;
  const from = tokens[0]!;
  const to = tokens[1]!;
  const hasQueue = count === 3;
  const sidAt = hasQueue ? 4 : 2;
  const group = hasQueue ? buf.slice(tokens[2]!, tokens[3]!) : null;
  if (group !== null && forbiddenGroup(group))
    return session.denied("Subscription to", textOf(buf, from, to), inQueue(group));
  const queueValid = group === null || isSubscribable(group, 0, group.length);
  if (!isSubscribable(buf, from, to) || !queueValid) return session.egress.text("-ERR 'Invalid Subject'\r\n");
  const { maxSubjectTokens } = session.options;
  const { subscriptions } = session;
  const sidFrom = tokens[sidAt]!;
  const sidTo = tokens[sidAt + 1]!;
  if (subscriptions.find(buf, sidFrom, sidTo) !== undefined) return session.acknowledge();
  if (!session.out.isOpen && !session.out.allowsSubscription(buf, from, to, group)) {
    return session.denied("Subscription to", textOf(buf, from, to), inQueue(group));
  }
  if (maxSubjectTokens > 0 && tokenCount(buf, from, to) > maxSubjectTokens) {
    return session.denied("Subscription to", textOf(buf, from, to), ", too many tokens");
  }
  const isRoom =
    subscriptions.size < session.limits.subscriptionsMax && session.core.store.hasRoom(session.account);
  const queue = group === null ? 0 : session.groupId(session.account, group, 0, group.length);
  const subscription = subscriptions.make(session, buf, sidFrom, sidTo, queue);
  if (!isRoom || (hasQueue && queue === 0) || !session.host.subscribed(subscription, buf, from, to, now)) {
    return session.egress.text(`-ERR '${SUBSCRIPTIONS_FULL}'\r\n`);
  }
  subscriptions.add(subscription);
  if (!session.out.isOpen) session.out.subscribed(buf, from, to, hasQueue);
  session.acknowledge();
}

/** Handles the UNSUB in the frame. */
function unsubscribe(session: ClientSession): void {
  const { buf, tokens, tokenCount: count } = session.core.frame;
  const subscription = session.subscriptions.find(buf, tokens[0]!, tokens[1]!);
  // As in nats-server, a maximum that is not a number of at most nine digits ends the subscription
  // immediately.
  const max = count === 2 ? parseDecimal(buf, tokens[2]!, tokens[3]!) : 0;
  if (subscription !== undefined) {
    if (max > 0) session.core.fastPath?.onMaxMessages(subscription);
    if (max > 0 && subscription.delivered < max) subscription.max = max;
    else session.expire(subscription);
  }
  session.acknowledge();
}

/** Removes subscriptions that are no longer allowed, and sends an -ERR for each. A client can have millions,
 *  so this may take many turns. Meanwhile, isStillPermitted() keeps messages from the denied ones. */
function removeDenied(session: ClientSession): void {
  const { out, core } = session;
  if (out.isOpen) return;
  const subscriptions = session.subscriptions.values();
  out.hasUncheckedSubscriptions = true;
  core.cleanup.inBackground(() => {
    // Newer permissions have a check of their own.
    if (session.out !== out) return null;
    const { done, value } = subscriptions.next();
    if (done !== true) {
      if (!isPermitted(value)) removeWithError(value);
      return 1;
    }
    out.hasUncheckedSubscriptions = false;
    closeIfOverLimit(session);
    return null;
  });
}

/** Denied subscriptions do not count towards the limit, so this waits until they are removed. */
function closeIfOverLimit(session: ClientSession): void {
  if (!session.out.hasUncheckedSubscriptions && session.subscriptions.size > session.limits.subscriptionsMax)
    session.close("Maximum Subscriptions Exceeded", SUBSCRIPTIONS_FULL);
}

/** Checks a subscription against its client's current permissions, whose filter notes it if it is allowed. */
function isPermitted(subscription: Subscription): boolean {
  const { queue } = subscription;
  const { out, core } = subscription.session;
  const length = copySubject(subscription);
  const name = queue !== 0 && out.dependsOnQueue(SUBJECT, 0, length) ? core.queues.bytes(queue) : null;
  if (!out.allowsSubscription(SUBJECT, 0, length, name)) return false;
  out.subscribed(SUBJECT, 0, length, queue !== 0);
  return true;
}

/** Copies the subscription's subject to SUBJECT, and returns its length. */
function copySubject({ session, row }: Subscription): number {
  const { store } = session.core;
  return store.copySubject(store.groupNode(store.rowGroup(row)), SUBJECT, 0);
}

function removeWithError(subscription: Subscription): void {
  const { session, queue, name } = subscription;
  const detail = `${inQueue(queue === 0 ? null : session.core.queues.bytes(queue))} (sid "${name}")`;
  session.denied("Subscription to", textOf(SUBJECT, 0, copySubject(subscription)), detail);
  session.expire(subscription);
}
