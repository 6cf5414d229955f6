// An inbound gateway connection, which another region has opened to this server. It receives that region's
// messages, and sends this cluster's interest back. This side also decides each account's interest mode;
// inbound-account.ts has the state table and lists the causes of a switch. Source:
// gateway.md §1.2, §3.4–§3.7.

import { type RemoteRules, rulesOf, type SubjectRules } from "../../access/border/rules.ts";
import type { GatewayLogin } from "../../connection/gateway/admission.ts";
import { ModeHistory, type TransitionCause } from "../../connection/gateway/mode-history.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import type { Connection, Session } from "../../connection/session/session.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import { accountRemoveLine, gossipLine } from "../../protocol/gateway-writer.ts";
import { Op } from "../../protocol/op.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import type { InboundHost } from "./host.ts";
import {
  INBOUND_TRANSITIONS,
  type InboundAccount,
  InboundAccounts,
  type InboundAction,
  type InboundEvent,
  newAccount,
} from "./inbound-account.ts";
import { InboundHandshake } from "./inbound-handshake.ts";
import { InboundMemory } from "./inbound-memory.ts";
import { GatewayInterestSender } from "./interest-sender.ts";
import { addNoInterest, clearNoInterest, removeNoInterest } from "./no-interest.ts";
import { sharingRegionOf } from "./region-limits.ts";
import { GatewaySession } from "./session.ts";

/** Length of `RMSG ` and `HMSG `. */
const VERB_BYTES = 5;

/** An unused subject, for which we send an RS- before a snapshot. A nats-server before 2.9 stays optimistic
 *  during a snapshot only if it has already received an RS- or a queue group for the account. Otherwise it
 *  drops each message until the RS+ for that message's subject arrives. Source: gatewayAllSubsReceiveStart of
 *  nats-server 2.8.4. */
const KEEPS_OPTIMISTIC = bytesOf("$LDS.OPTIMISTIC");

export class GatewayInbound extends GatewaySession {
  readonly kind = Kind.GatewayInbound;
  readonly originKey = "";
  readonly accounts: InboundAccounts;
  readonly modes = new ModeHistory();
  readonly interestSender: GatewayInterestSender;
  readonly #handshake: InboundHandshake;
  #login: GatewayLogin | null = null;
  #gateway = "";
  /** The login replaces the rules and the memory budget with those of the peer's region. */
  #rules: RemoteRules;
  #memory: InboundMemory;
  #isLogged = false;
  #now: Millis;

  constructor(
    connection: Connection,
    readonly options: GatewayOptions,
    core: SessionCore,
    readonly host: InboundHost,
  ) {
    super(connection, options, core, GATEWAY);
    const { egress } = connection;
    this.#now = connection.now;
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.#rules = rulesOf(options, "", core);
    this.#memory = new InboundMemory(this, host.budgets.of(""));
    this.reader.keepsMessage = (bytes) => this.#memory.keeps(bytes, this.#now);
    this.accounts = new InboundAccounts(core.accounts, (id) => newAccount(host.identities.rulesOf(this, id)));
    const finished = (account: number) => this.#snapshotSent(account);
    const rulesNow = (account: number) => this.accounts.state(account).in;
    const sendChange = this.#applyChange.bind(this);
    this.interestSender = new GatewayInterestSender(core, egress, finished, rulesNow, sendChange);
    this.#handshake = new InboundHandshake(this);
  }

  /** Whether the handshake is done. It stays true after the connection has closed. */
  get ready(): boolean {
    return this.#handshake.isDone;
  }

  get #isOpen(): boolean {
    return this.ready && this.closing === null;
  }

  /** The accepted login, or null until the peer has logged in. */
  get login(): GatewayLogin | null {
    return this.#login;
  }

  /** The gateway name in the peer's CONNECT, or "" until the peer has logged in. */
  get gateway(): string {
    return this.#gateway;
  }

  get rules(): RemoteRules {
    return this.#rules;
  }

  get memory(): InboundMemory {
    return this.#memory;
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
    return this.#memory.message.awaitsRoom || super.awaitsRoom;
  }

  protected override fastPath(now: Millis): number {
    const { core, reader } = this;
    if (this.#handshake.isVerbose) return 0;
    const messages = core.fastPath?.fromGateway(this, reader.account, reader, now) ?? 0;
    if (messages > 0) this.#memory.message.end();
    return messages;
  }

  /** @hot */
  onMessage(now: Millis): void {
    const { counters } = this;
    this.#memory.message.end();
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += this.core.frame.size;
    this.core.forwarder.fromGateway(this, now);
    // Allocates only in verbose mode.
    if (this.#handshake.isVerbose) this.egress.text("+OK\r\n");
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
    if (!this.#isOpen) return;
    const { mode } = this.accounts.state(account);
    // In optimistic mode, plain interest only cancels an RS-. It is never deferred, because a message can
    // cause that RS- between two changes that would cancel each other.
    if (queue === 0 && (mode === "Unknown" || mode === "Optimistic"))
      this.#applyChange(added, account, subject, from, to, queue);
    else this.interestSender.change(account, subject, from, to, queue, null, !added, added ? 1 : 0);
  }

  #applyChange(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ) {
    this.interestSender.reviewChange(added, account, subject, from, to, queue);
    const rules = this.accounts.state(account).in;
    if (rules.isOpen || rules.allowsInterest(subject, from, to))
      this.#sendChange(added, account, subject, from, to, queue);
  }

  /** Advertises interest in responses if this server has become active, and withdraws it on a standby. */
  roleChanged(): void {
    if (!this.#isOpen) return;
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

  /** Advertises this cluster's URLs. Call it when they have changed. */
  announceUrls(): void {
    if (this.#isOpen) this.egress.bytes(this.host.info.plain);
  }

  /** Sends gossip about all other gateways. If `only` is given, it sends gossip about just that gateway. */
  announceGateways(only?: string): void {
    if (!this.#isOpen) return;
    for (const { serverId, name, urls } of this.host.gossip(this.gateway))
      if (only === undefined || name === only) this.egress.text(gossipLine(serverId, name, urls));
  }

  /** Makes the account interest-only, by sending the remote a snapshot of our interest. Does nothing if a
   *  snapshot of the account has already begun. */
  switchAccount(account: number, cause: TransitionCause): void {
    if (!this.#isOpen) return;
    const state = this.accounts.state(account);
    // If the rules deny the whole account, the remote does not even learn its name.
    if (state.in.isClosed) return;
    if (this.#transition(account, state, "Switch") !== "snapshot") return;
    // Other servers of the cluster may already have queue groups in a newly added account.
    if (cause === "account-added") this.#addQueueGroups(account);
    this.#sendSnapshot(account, state, cause);
  }

  /** Applies the region's new rules to every account, after a reload. */
  rulesChanged(rules: RemoteRules): void {
    this.#rules = rules;
    for (const [account, state] of this.accounts) {
      // If the account was already open, its identity need not be compared with the region's again.
      const next = state.in.isClosed ? this.host.identities.rulesOf(this, account) : rules.in(account);
      this.changeAccountRules(account, next, "rules-changed");
    }
  }

  /** Replaces an account's rules on an open connection, and updates the interest that we have advertised. The
   *  rules apply to messages immediately. The interest is sent in slices, as fast as the region reads it. */
  changeAccountRules(account: number, rules: SubjectRules, cause: TransitionCause): void {
    const { interestSender, core, host } = this;
    const state = this.accounts.state(account);
    const before = state.in;
    state.in = rules;
    state.ruleHits = state.ruleHits.under(rules);
    if (!this.#isOpen || rules.isLike(before)) return;
    const hasSnapshot = state.mode === "Transitioning" || state.mode === "InterestOnly";
    if (hasSnapshot && before.hasAllowList !== rules.hasAllowList && host.takesResponses(account)) {
      for (const pattern of (rules.hasAllowList ? rules : before).responsePatterns)
        interestSender.writeLine(rules.hasAllowList, account, pattern, 0, pattern.length, 0);
    }
    const staysOpen = !before.isClosed && !rules.isClosed && core.hasAccount(account);
    if (staysOpen && state.mode === "Unknown" && !this.peer.interestOnly)
      interestSender.writeLine(false, account, KEEPS_OPTIMISTIC, 0, KEEPS_OPTIMISTIC.length, 0);
    // Switch to interest-only. The snapshot cancels every RS- and A- that the region got in optimistic mode.
    if (core.hasAccount(account)) this.switchAccount(account, cause);
    // review() advertises and withdraws the interest that the change of rules affects. Skip it for a newly
    // added account that was denied until now: switchAccount() already sends all of its interest.
    const isNew = cause === "account-added" && !hasSnapshot;
    if (!before.isClosed || !isNew) interestSender.review(account, before, hasSnapshot);
  }

  #addQueueGroups(account: number): void {
    const { in: rules } = this.accounts.state(account);
    // A group whose end is deferred is not in the store, but it is not sent as a change if it begins again.
    const mayHaveGroups = this.core.store.queueGroups(account) > 0 || this.interestSender.isDeferred(account);
    if (mayHaveGroups && !rules.isClosed) this.interestSender.add(account, "queues");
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
    if (this.#memory.addRefused(name)) this.egress.text(accountRemoveLine(name));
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
    if (action === "addNoInterest" && addNoInterest(state, this.#memory.tables, name))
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

  /** Increments the hit count of the rule that denies the subject buf[from, to). */
  countDenied(account: number, buf: Uint8Array, from: number, to: number): void {
    const state = this.accounts.state(account);
    state.ruleHits = state.ruleHits.with(state.in.denyingRule(buf, from, to), 1);
  }

  #transition(account: number, state: InboundAccount, what: InboundEvent): InboundAction {
    const step = INBOUND_TRANSITIONS[state.mode][what];
    if (step === null) return "none";
    this.modes.enter(account, state, step[0], this.#now);
    return step[1];
  }

  #sendSnapshot(account: number, state: InboundAccount, cause: TransitionCause): void {
    clearNoInterest(state, this.#memory.tables);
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
    if (removeNoInterest(this.accounts.state(account), this.#memory.tables, subject, from, to))
      this.interestSender.restore(account, subject, from, to);
  }

  protected onLine(op: Op, now: Millis): void {
    if (this.#handshake.takes(op, now)) return;
    if (op === Op.Broken) return this.closeForFault(this.reader.fault);
    // -ERR may come before CONNECT, if our INFO shows the peer that it dialed the wrong address.
    if (op === Op.Err) return this.refusedByPeer();
    if (op === Op.Ping) return this.host.inboundPinged(this, now);
    if (op === Op.Pong) return void this.keepalive.pong(now);
    if (op === Op.Ok) return;
    // Only the accepting side sends RS+, RS-, A+ and A- (gateway.md §0.6).
    this.log.warn(
      `${this.name} - Unexpected interest from gateway "${this.gateway}", which opened this connection`,
    );
    this.close("Protocol Violation");
  }

  /** Called by the handshake at the peer's first valid CONNECT, which tells us its region. */
  loggedIn(login: GatewayLogin): void {
    const { gateway } = login.asked;
    this.#login = login;
    this.#gateway = gateway;
    this.region = sharingRegionOf(this.options, gateway);
    this.#rules = rulesOf(this.host.options, gateway, this.core);
    this.#memory = new InboundMemory(this, this.host.budgets.of(gateway));
  }

  /** Adopts the login of the newer session, because the password may have changed. */
  override loggedInAgain(later: Session): void {
    if (later instanceof GatewayInbound) this.#login = later.login;
  }

  /** Sends what the peer needs after the handshake: our queue groups, then gossip, then a snapshot of each
   *  account that is interest-only from the start. Source: gateway.md §1.2, §3.4, §3.6. */
  announceAll(): void {
    for (const account of this.core.ownAccounts) this.#addQueueGroups(account);
    this.interestSender.pump();
    this.announceGateways();
    const startsOptimistic = !this.peer.interestOnly && this.options.interestOnlyThreshold > 0;
    for (const account of this.core.ownAccounts) {
      if (!startsOptimistic || this.core.isSystem(account)) this.switchAccount(account, "handshake");
    }
  }

  override linkResumed(now: Millis): void {
    super.linkResumed(now);
    this.host.inboundResumed(this, now);
  }

  protected onClosing(): void {
    this.#logOnce();
    this.interestSender.close();
    this.#memory.message.end();
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.inboundEnded(this, reason, now);
    this.accounts.clear();
    this.#memory.clearTables();
  }
}
