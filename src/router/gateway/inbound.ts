// An inbound gateway connection, which another region has opened to this server. It receives that region's
// messages, and sends this cluster's interest back. This side also decides each account's interest mode;
// inbound-account.ts has the state table and lists the causes of a switch. Source:
// gateway.md §1.2, §3.4–§3.7.

import { type RemoteRules, rulesOf } from "../../access/border/rules.ts";
import type { GatewayLogin } from "../../connection/gateway/admission.ts";
import { ModeHistory, type TransitionCause } from "../../connection/gateway/mode-history.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import { type CloseReason, reasonOfError } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import { ProtocolSession } from "../../connection/session/protocol-session.ts";
import type { Connection, Session } from "../../connection/session/session.ts";
import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import { accountRemoveLine, gossipLine } from "../../protocol/gateway-writer.ts";
import { Op } from "../../protocol/op.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import type { GatewayHost } from "./host.ts";
import {
  type InboundAccount,
  InboundAccounts,
  type InboundAction,
  type InboundEvent,
  newAccount,
  nextInbound,
} from "./inbound-account.ts";
import { InboundHandshake } from "./inbound-handshake.ts";
import { InboundMemory } from "./inbound-memory.ts";
import { GatewayInterestSender } from "./interest-sender.ts";
import { addNoInterest, clearNoInterest, removeNoInterest } from "./no-interest.ts";

/** Length of `RMSG ` and `HMSG `. */
const VERB_BYTES = 5;

export class GatewayInbound extends ProtocolSession {
  readonly kind = Kind.GatewayInbound;
  readonly label = "gid";
  /** The remote cluster's name in its CONNECT, checked against its login. */
  gateway = "";
  serverId = "";
  serverName = "";
  version = "";
  /** The peer expects every account to be interest-only from the start (gateway_iom). */
  peerInterestOnly = false;
  /** The peer is an Isthmus server, and so can read our status reports. */
  readsReports = false;
  /** The peer sends the identities of its accounts. */
  sendsIdentities = false;
  ready = false;
  readonly accounts: InboundAccounts;
  readonly modes = new ModeHistory();
  /** The login replaces `rules` and `memory` with those for the peer's region. */
  rules: RemoteRules;
  memory: InboundMemory;
  readonly interestSender: GatewayInterestSender;
  /** The accepted login, or null until the peer has logged in. */
  login: GatewayLogin | null = null;
  isVerbose = false;
  readonly #handshake: InboundHandshake;
  #isLogged = false;
  #now: Millis;

  constructor(
    connection: Connection,
    readonly options: GatewayOptions,
    core: SessionCore,
    readonly host: GatewayHost,
  ) {
    super(connection, options, core, GATEWAY);
    const { egress } = connection;
    this.#now = connection.now;
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.rules = rulesOf(options, "", core);
    this.memory = new InboundMemory(this, host.budgets.of(""));
    this.reader.keepsMessage = (bytes) => this.memory.keeps(bytes, this.#now);
    this.accounts = new InboundAccounts(core.accounts, (id) => newAccount(host.identities.rulesOf(this, id)));
    const finished = (account: number) => this.#snapshotSent(account);
    const rulesNow = (account: number) => this.accounts.state(account).in;
    this.interestSender = new GatewayInterestSender(core, egress, finished, rulesNow);
    this.#handshake = new InboundHandshake(this);
  }

  override get deadline(): Millis {
    return this.closing === null && !this.ready
      ? Math.min(this.#handshake.deadline, super.deadline)
      : super.deadline;
  }

  override read(plain: Uint8Array, now: Millis): void {
    this.#now = now;
    super.read(plain, now);
  }

  override get awaitsRoom(): boolean {
    return this.memory.message.awaitsRoom || super.awaitsRoom;
  }

  protected override fastPath(now: Millis): number {
    const { core, reader } = this;
    if (this.isVerbose) return 0;
    const messages = core.fastPath?.fromGateway(this, reader.account, reader, now) ?? 0;
    if (messages > 0) this.memory.message.end();
    return messages;
  }

  /** @hot */
  onMessage(now: Millis): void {
    const { counters } = this;
    this.memory.message.end();
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += this.core.frame.size;
    this.core.forwarder.fromGateway(this, now);
    if (this.isVerbose) this.egress.text("+OK\r\n");
  }

  tick(now: Millis): void {
    this.#now = now;
    if (this.closing !== null) return;
    if (!this.ready && now >= this.#handshake.deadline) this.#handshake.on("Late", now);
    else this.checkHeartbeat(now);
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    this.#logOnce();
    if (this.closing === null && !this.interestSender.isIdle) {
      this.#now = now;
      this.interestSender.pump();
    }
  }

  /** Logs the new connection at its first flush or its close, so that logging does not delay our interest. */
  #logOnce(): void {
    if (!this.ready || this.#isLogged) return;
    this.#isLogged = true;
    const { name, gateway, serverId, fields } = this;
    const line = `${name} - Inbound gateway connection from "${gateway}" (${serverId}) registered`;
    this.log.info(line, { ...fields, peer: gateway });
  }

  /** Call it when the first subscription to a subject and queue group is added, or the last is removed.
   *  `queue` is 0 for plain interest. */
  interestChanged(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ): void {
    if (!this.ready || this.closing !== null) return;
    this.interestSender.reviewChange(added, account, subject, from, to, queue);
    const rules = this.accounts.state(account).in;
    if (rules.isOpen || rules.allowsInterest(subject, from, to))
      this.#sendChange(added, account, subject, from, to, queue);
  }

  /** Advertises interest in responses if this server has become active, and withdraws it on a standby. */
  roleChanged(): void {
    if (!this.ready || this.closing !== null) return;
    for (const account of this.core.ownAccounts) {
      for (const pattern of this.accounts.state(account).in.responsePatterns)
        this.#sendChange(this.host.takesResponses(account), account, pattern, 0, pattern.length, 0);
    }
  }

  #sendChange(added: boolean, account: number, subject: Uint8Array, from: number, to: number, queue: number) {
    const state = this.accounts.state(account);
    // Changes of queue groups are sent in every mode, and all changes are sent in interest-only mode.
    if (queue !== 0 || state.mode === "InterestOnly")
      this.interestSender.write(added, account, subject, from, to, queue);
    else {
      const action = this.#transition(account, state, added ? "First" : "Last");
      if (action === "add" || action === "drop")
        this.interestSender.write(added, account, subject, from, to, 0);
      if (action === "removeNoInterest") this.#restoreInterest(account, subject, from, to);
    }
    this.enforcePendingMax();
  }

  /** Advertises the URLs of this cluster, which have changed. */
  announceUrls(): void {
    if (this.ready && this.closing === null) this.egress.bytes(this.host.info.plain);
  }

  /** Sends gossip about all other gateways, or about the gateway `only`. */
  announceGateways(only?: string): void {
    if (!this.ready || this.closing !== null) return;
    for (const { serverId, name, urls } of this.host.gossip(this.gateway))
      if (only === undefined || name === only) this.egress.text(gossipLine(serverId, name, urls));
  }

  /** Makes the account interest-only, by sending the remote a snapshot of our interest. Does nothing if a
   *  snapshot of the account has already begun. */
  switchAccount(account: number, cause: TransitionCause): void {
    if (!this.ready || this.closing !== null) return;
    const state = this.accounts.state(account);
    // If the rules deny the whole account, the remote does not even learn its name.
    if (state.in.isClosed) return;
    if (this.#transition(account, state, "Switch") !== "snapshot") return;
    // Other servers of the cluster may already have queue groups in a newly added account.
    if (cause === "account-added") this.#addQueueGroups(account);
    this.#sendSnapshot(account, state, cause);
  }

  #addQueueGroups(account: number): void {
    const { in: rules } = this.accounts.state(account);
    if (this.core.store.queueGroups(account) > 0 && !rules.isClosed)
      this.interestSender.add(account, "queues");
  }

  override get isSnapshotSent(): boolean {
    return this.interestSender.isIdle;
  }

  /** Handles a message for an account that does not exist here. */
  refuseAccount(name: string): void {
    // Send no A- once the account's snapshot has begun. Only a second snapshot could undo that A- if the
    // account is added again, and a connection never gets a second one (gateway.md §3.7).
    const mode = this.accounts.get(this.core.accounts.idOf(name))?.mode;
    if (mode === "Transitioning" || mode === "InterestOnly") return;
    if (this.memory.addRefused(name)) this.egress.text(accountRemoveLine(name));
  }

  /** Handles a message on the subject buf[from, to) that was not delivered to any plain subscription. In
   *  optimistic mode it sends RS- for the subject, or switches the account to interest-only mode once the
   *  threshold is reached.
   *
   *  `isServed` means that a queue group received the message. `isWanted` means that a subscription matches,
   *  but its owner is closing or may not receive the message. We send no RS- in that case, because only a
   *  subject's first subscription triggers the RS+ that would cancel it. */
  noInterestFor(
    account: number,
    buf: Uint8Array,
    from: number,
    to: number,
    isServed = false,
    isWanted = false,
  ): void {
    const state = this.accounts.state(account);
    if (state.in.isClosed) return this.refuseAccount(this.core.accounts.text(account));
    if (!isServed) state.undelivered++;
    if (isWanted) return;
    if (state.mode !== "Optimistic" && state.mode !== "Unknown") return;
    const name = textOf(buf, from, to);
    if (state.noInterest.has(name)) return;
    const full = state.noInterest.size >= this.options.interestOnlyThreshold;
    const action = this.#transition(account, state, full ? "Full" : "Missed");
    if (action === "snapshot") this.#sendSnapshot(account, state, "threshold");
    if (action === "addNoInterest" && addNoInterest(state, this.memory.tables, name))
      this.interestSender.writeLine(false, account, buf, from, to, 0);
  }

  /** @hot Returns true, and counts the message, if a rule denies a subject in its reply or headers. The
   *  remote gets no RS- in that case, because RS- would also stop other messages on the same subject. */
  refusesNamed(frame: Frame): boolean {
    const state = this.accounts.state(frame.account);
    const rule = state.in.ruleAgainstNamed(frame);
    if (rule >= 0) state.ruleHits = state.ruleHits.with(rule, 1);
    return rule >= 0;
  }

  /** @hot Counts a received message in its account. Returns false if a rule denies the message. */
  accepts(account: number, buf: Uint8Array, from: number, to: number, size: number): boolean {
    const state = this.accounts.state(account);
    if (!state.in.passes(buf, from, to)) {
      this.countDenied(account, buf, from, to);
      return false;
    }
    const { end, accountFrom } = this.core.frame;
    state.messages++;
    state.bytes += size;
    state.wireBytes += VERB_BYTES + end - accountFrom;
    return true;
  }

  /** Counts a message for the rule that denies this subject. */
  countDenied(account: number, buf: Uint8Array, from: number, to: number): void {
    const state = this.accounts.state(account);
    state.ruleHits = state.ruleHits.with(state.in.denyingRule(buf, from, to), 1);
  }

  #transition(account: number, state: InboundAccount, what: InboundEvent): InboundAction {
    const step = nextInbound(state.mode, what);
    if (step === null) return "none";
    this.modes.enter(account, state, step[0], this.#now);
    return step[1];
  }

  #sendSnapshot(account: number, state: InboundAccount, cause: TransitionCause): void {
    clearNoInterest(state, this.memory.tables);
    state.transitions.began(cause, this.#now);
    this.interestSender.command(this.host.startWriter, account);
    this.#sendResponsePatterns(account);
    this.interestSender.add(account, "plain");
    this.interestSender.continueSlice();
  }

  /** Advertises interest in the responses to our requests to this region, whose reply subjects we mark with a
   *  tag. Snapshots do not include this interest, because it is not in the store. */
  #sendResponsePatterns(account: number): void {
    if (!this.host.takesResponses(account)) return;
    for (const pattern of this.accounts.state(account).in.responsePatterns)
      this.interestSender.write(true, account, pattern, 0, pattern.length, 0);
  }

  #snapshotSent(account: number): void {
    const state = this.accounts.state(account);
    this.#transition(account, state, "Written");
    state.transitions.ended(this.#now);
    this.interestSender.command(this.host.completeWriter, account);
  }

  #restoreInterest(account: number, subject: Uint8Array, from: number, to: number): void {
    if (removeNoInterest(this.accounts.state(account), this.memory.tables, subject, from, to))
      this.interestSender.restore(account, subject, from, to);
  }

  protected onLine(op: Op, now: Millis): void {
    if (this.#handshake.takes(op, now)) return;
    if (op === Op.Broken) return this.closeForFault(this.reader.fault);
    // -ERR may come before CONNECT, if our INFO shows the peer that it dialed the wrong address.
    if (op === Op.Err) return this.#refusedByPeer();
    if (op === Op.Ping) return this.host.inboundPinged(this, now);
    if (op === Op.Pong) return void this.keepalive.pong(now);
    if (op === Op.Ok) return;
    // Only the accepting side sends RS+, RS-, A+ and A- (gateway.md §0.6).
    this.log.warn(
      `${this.name} - Unexpected interest from gateway "${this.gateway}", which opened this connection`,
    );
    this.close("Protocol Violation");
  }

  /** Adopts the login of the newer session, because the password may have changed. */
  override loggedInAgain(later: Session): void {
    if (later instanceof GatewayInbound) this.login = later.login;
  }

  /** Sends what the peer needs after the handshake: our queue groups, then gossip, then a snapshot of each
   *  account that is interest-only from the start. Source: gateway.md §1.2, §3.4, §3.6. */
  announceAll(): void {
    for (const account of this.core.ownAccounts) this.#addQueueGroups(account);
    this.interestSender.pump();
    this.announceGateways();
    const startsOptimistic = !this.peerInterestOnly && this.options.interestOnlyThreshold > 0;
    for (const account of this.core.ownAccounts) {
      if (!startsOptimistic || this.core.isSystem(account)) this.switchAccount(account, "handshake");
    }
  }

  #refusedByPeer(): void {
    this.lastError = this.errorText;
    this.refuse(reasonOfError(this.lastError) ?? "Client Closed", `Gateway Error ${this.lastError}`, null);
  }

  override linkResumed(now: Millis): void {
    super.linkResumed(now);
    this.host.inboundResumed(this, now);
  }

  protected onClosing(): void {
    this.#logOnce();
    this.interestSender.close();
    this.memory.message.end();
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.inboundEnded(this, reason, now);
    this.accounts.clear();
    this.memory.clearTables();
  }
}
