// An outbound gateway connection, which this server has opened to another region. It sends messages to that
// region, and receives the region's interest. The remote decides each account's interest mode, and wants()
// applies that mode to a message. Source: gateway.md §3.

import { type RemoteRules, rulesOf } from "../../access/border/rules.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import type { ModeHistory } from "../../connection/gateway/mode-history.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import { denyWaiting } from "../../connection/gateway/waiting-denied.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import type { Connection } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { jsonOf } from "../../lib/json.ts";
import { SNAPSHOT_SLICE_SUBJECTS } from "../../lib/limits.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import { TimeSlice } from "../../lib/time-slice.ts";
import { commandAccount, type GatewayInfo } from "../../protocol/documents.ts";
import { PONG_LINE } from "../../protocol/gateway-writer.ts";
import { Op } from "../../protocol/op.ts";
import { type Report, readReport } from "../../protocol/report.ts";
import { isSubscribable } from "../../protocol/subject/subject.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import { UNREACHABLE_MILLIS } from "../../wan/options.ts";
import { Congestion } from "../../wan/queueing/congestion.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import { PausedConsumers } from "../inter-server/paused-consumers.ts";
import type { OutboundHost } from "./host.ts";
import type { OutboundAccount, OutboundAccounts } from "./outbound-account.ts";
import { OutboundHandshake } from "./outbound-handshake.ts";
import { OutboundMemory } from "./outbound-memory.ts";
import { sharingRegionOf } from "./region-limits.ts";
import { RemoteInterest } from "./remote-interest.ts";
import { RemoteRows } from "./remote-rows.ts";
import { GatewaySession } from "./session.ts";

export class GatewayOutbound extends GatewaySession {
  readonly kind = Kind.GatewayOutbound;
  /** The connection receives no messages, only interest, which can be millions of lines at a time. */
  override readonly isLowPriority = true;
  /** The connection leads to another server of our own region, and carries only heartbeats. */
  readonly isRegionPeer: boolean;
  readonly congestion = new Congestion();
  readonly memory: OutboundMemory;
  readonly pausedConsumers: PausedConsumers;
  readonly #interest: RemoteInterest;
  /** The limits that have already been logged for this connection. */
  readonly #warned = new Set<string>();
  readonly #handshake: OutboundHandshake = new OutboundHandshake(this);
  readonly #pongs = new OrderedPongs(this.egress);
  /** Tasks that must finish before the next line is read, oldest first; see finishLine(). */
  readonly #unfinished: Generator<void, void>[] = [];
  #gateway: string;
  #report: Report | null = null;
  // These three signs of a failed peer begin and end independently of each other; see `isResponsive`.
  #isUnreachable = false;
  #isOverdue = false;
  #isSuspect = false;

  constructor(
    connection: Connection,
    gateway: string,
    readonly url: ServerUrl,
    readonly options: GatewayOptions,
    core: SessionCore,
    readonly host: OutboundHost,
  ) {
    super(connection, options, core, GATEWAY);
    this.#gateway = gateway;
    this.reader.messageFault = "message-from-acceptor";
    this.useServerLimits();
    this.isRegionPeer = isOwnRegion(options.identity.gateway, gateway);
    this.region = sharingRegionOf(options, gateway);
    const rules = rulesOf(options, gateway, core);
    this.memory = new OutboundMemory(this, host.budgets.of(gateway));
    this.#interest = new RemoteInterest(core, this, rules, new RemoteRows(core, this.id, this.memory));
    this.pausedConsumers = new PausedConsumers(this, this.#interest.rows);
  }

  get gateway(): string {
    return this.#gateway;
  }

  /** Whether we have sent our CONNECT and INFO. It stays true after the connection has closed. */
  get ready(): boolean {
    return this.#handshake.isIntroduced;
  }

  /** Whether the remote has accepted the connection, by sending something other than -ERR after CONNECT. */
  get confirmed(): boolean {
    return this.#handshake.isDone;
  }

  /** Whether we send the identities of our accounts. */
  get sendsIdentities(): boolean {
    return this.#handshake.hasAnnouncedIdentities;
  }

  /** The peer's latest status report, or null if it has sent none. Only monitoring may read it. */
  get report(): Report | null {
    return this.#report;
  }

  /** Whether the resumable link has been down for so long that requests to the remote fail at once. */
  get isUnreachable(): boolean {
    return this.#isUnreachable;
  }

  /** Whether the peer has not acknowledged the resumable link's messages for seconds. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** Whether another server of the peer's region has become active, and the peer has answered no PING
   *  since. */
  get isSuspect(): boolean {
    return this.#isSuspect;
  }

  /** Queue groups prefer other remotes while this is false. */
  get isResponsive(): boolean {
    return !this.#isUnreachable && !this.#isOverdue && !this.#isSuspect;
  }

  /** The interest received for each account. */
  get accounts(): OutboundAccounts {
    return this.#interest.accounts;
  }

  /** The number of the remote's subscriptions. Each queue group on a subject counts separately. */
  get interestCount(): number {
    return this.#interest.rows.count;
  }

  /** The history of the accounts' interest modes. */
  get modes(): ModeHistory {
    return this.#interest.modes;
  }

  /** Returns an account's state, and creates it on first use. */
  state(account: number): OutboundAccount {
    return this.accounts.state(account);
  }

  /** Applies new rules. New and waiting messages are checked at once; the remote's stored interest is updated
   *  in slices. */
  rulesChanged(rules: RemoteRules): void {
    const changes = this.#interest.setRules(rules);
    if (!this.ready || changes.size === 0) return;
    denyWaiting(
      this.egress,
      (account) => changes.get(account),
      ({ account }, rule) => {
        const state = this.state(account);
        state.ruleHits = state.ruleHits.with(rule, 1);
      },
    );
    if (this.closing !== null) return;
    for (const account of this.host.accountsWithLeafs())
      if (changes.get(account)?.before.isClosed === true) this.askForInterest(account);
    const slice = new TimeSlice(this.log.clock, SNAPSHOT_SLICE_SUBJECTS);
    slice.run(() => (this.hasUnfinishedLine ? this.#step() : null));
    // Schedule a flush, so that the driver continues the unfinished work.
    this.egress.mark();
  }

  /** Whether applying these rules needs a new connection. Denied interest is discarded when there is no room
   *  to keep it. If the new rules may allow such interest, only a new connection makes the remote send it
   *  again. */
  lacksInterestFor(rules: RemoteRules): boolean {
    return this.#interest.lacksInterestFor(rules);
  }

  /** Returns whether the remote wants a message in this account, according to the account's interest mode.
   *  `rowMatches` says whether the remote's stored plain interest matches the subject. An optimistic account
   *  stays optimistic until its snapshot is complete. Source: gateway.md §3.2, §3.5. */
  wants(account: number, subject: () => string, rowMatches: boolean): boolean {
    const state = this.accounts.get(account);
    switch (state?.mode ?? "Unknown") {
      case "NoInterest":
        return false;
      case "Optimistic":
        return state!.optimistic && !state!.noInterest.has(subject());
      case "InterestOnly":
        return rowMatches;
      case "Transitioning":
        return rowMatches || (state!.optimistic && !state!.noInterest.has(subject()));
      default:
        return !this.peer.interestOnly;
    }
  }

  override get deadline(): Millis {
    if (this.closing !== null) return super.deadline;
    const unreachableAt = this.#isUnreachable ? NEVER : this.disconnectedAt + UNREACHABLE_MILLIS;
    return this.ready
      ? Math.min(super.deadline, this.#interest.switchLog.dueAt, unreachableAt)
      : this.#handshake.deadline;
  }

  /** Never called: on this connection the reader reports any message as a protocol error. */
  protected onMessage(): void {}

  /** Replaces the common read loop, so that before each line WebAssembly can read as much interest as
   *  possible in one batch. */
  protected override readLines(now: Millis): void {
    while (this.readsNext()) {
      if (this.confirmed && !this.isTraced) {
        this.#interest.readBatch(this.reader, now);
        if (this.closing !== null) break;
        if (this.hasUnfinishedLine) continue;
      }
      const op = this.reader.next();
      if (op === Op.Starved) break;
      if (this.isTraced) this.trace(op, this.core.frame);
      if (!this.confirmed && op !== Op.Err) this.#handshake.on("Answered", now);
      if ((op === Op.Subscribe || op === Op.Unsubscribe) && this.ready) this.#line(op === Op.Subscribe);
      else this.onLine(op, now);
      this.stopIfOutOfTime();
    }
    this.#logSwitches(now);
    if (this.closing === null) this.enforcePendingMax();
  }

  /** Queues long-running work that a line or a reload has caused. `work` yields after each step, so that
   *  other connections can run in between. This connection reads no further line until the work is done. */
  finishLine(work: Generator<void, void>): void {
    this.#unfinished.push(work);
  }

  get rules(): RemoteRules {
    return this.#interest.rules;
  }

  override get isUntrusted(): boolean {
    return this.memory.budget.isUntrusted;
  }

  override get hasUnfinishedLine(): boolean {
    return this.#unfinished.length > 0 && this.reads;
  }

  protected override readsNext(): boolean {
    while (this.hasUnfinishedLine && this.allowance.hasLines) {
      this.#step();
      this.stopIfOutOfTime();
    }
    return super.readsNext();
  }

  /** Does one step of the unfinished work, and returns 1, which is its cost in a slice. */
  #step(): number {
    if (this.#unfinished[0]!.next().done === true) this.#unfinished.shift();
    return 1;
  }

  #logSwitches(now: Millis): void {
    if (this.#interest.switchLog.dueAt > now) return;
    const switched = this.#interest.switchLog.take(now, (account) => this.core.accounts.text(account));
    this.log.info(`${this.name} - Gateway "${this.gateway}" ${switched}`);
  }

  tick(now: Millis): void {
    if (this.closing !== null) return;
    if (!this.ready && now >= this.#handshake.deadline) this.#handshake.on("Late", now);
    else if (this.ready) {
      this.#logSwitches(now);
      this.checkHeartbeat(now);
      if (!this.#isUnreachable && now >= this.disconnectedAt + UNREACHABLE_MILLIS) this.#setReachable(false);
    }
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    if (this.closing === null) this.#pongs.writeDue(now);
  }

  /** Makes the remote send all its interest in an account, because our leaf nodes need it. We send the event
   *  that announces a leaf node, which makes a nats-server switch the account to interest-only. Source:
   *  leafnode.md §18, [V: 2.8.4]. */
  askForInterest(account: number): void {
    if (this.peer.interestOnly || !this.ready || this.state(account).out.isClosed) return;
    const name = this.core.accounts.text(account);
    const { serverId, serverName, version } = this.options.identity;
    const server = { id: serverId, name: serverName, host: this.options.identity.host, ver: version };
    const body = jsonOf({ server, acc: name });
    const subject = `$SYS.ACCOUNT.${name}.LEAFNODE.CONNECT`;
    // If the rules deny the system account, the region must not learn its name, so use nats-server's default.
    const own = this.host.systemAccount;
    const system = this.state(this.core.accounts.idOf(own)).out.isClosed ? "$SYS" : own;
    this.egress.text(`RMSG ${system} ${subject} ${Buffer.byteLength(body)}\r\n${body}\r\n`);
  }

  protected onLine(op: Op, now: Millis): void {
    if (this.#handshake.takes(op, now)) return;
    switch (op) {
      case Op.Broken:
        return this.closeForFault(this.reader.fault);
      case Op.Ping:
        // Only an Isthmus server, recognized by its reports, gets its PONG after the pending messages. A
        // nats-server would close the connection if its PONGs were late.
        return this.peer.hasReports ? this.#pongs.pinged(now) : this.egress.bytes(PONG_LINE);
      case Op.Pong:
        return this.#pong(now);
      case Op.Err:
        return this.refusedByPeer();
      case Op.Ok:
        return;
      case Op.Ambiguous:
        return this.dropInvalid(false);
      case Op.AccountAdd:
      case Op.AccountRemove:
        return this.#interest.accountLine(op === Op.AccountAdd ? "A+" : "A-", now);
      default:
        return this.closeForFault("verb-unknown");
    }
  }

  #line(added: boolean): void {
    const { frame } = this.core;
    const isValid = isSubscribable(frame.buf, frame.subjectFrom, frame.subjectTo);
    if (isValid) this.#interest.line(added);
    else this.dropInvalid(false);
  }

  /** @cold */
  warnOfLimit(what: string): void {
    if (this.#warned.has(what)) return;
    this.#warned.add(what);
    const why = "additional ones are ignored until it reconnects";
    this.log.warn(`${this.name} - Too many ${what} from gateway "${this.gateway}": ${why}`);
  }

  /** Called when we have dialed a region, such as `west`, and one of its servers answers as `west/1`. */
  answeredAs(gateway: string): void {
    this.#gateway = gateway;
  }

  /** Handles the value of an INFO's report field, which has not been validated yet. */
  reportReceived(value: unknown): void {
    this.#report = readReport(value, this.#gateway, this.#report);
  }

  /** Handles the INFO in the frame, which begins or completes the snapshot of an account's interest. */
  command(info: GatewayInfo, now: Millis): void {
    const word = info.command === 2 ? "start" : "complete";
    const name = commandAccount(info.commandPayload);
    if (name === null) {
      const text = `Account absent from receive-all-subscriptions-${word} command`;
      return this.close("Protocol Violation", text);
    }
    const { frame } = this.core;
    const command = info.command === 2 ? 2 : 3;
    this.#interest.shapes.learn(frame.buf, frame.lineFrom, frame.lineTo, command, info.commandPayload);
    this.#interest.command(this.#interest.accountOf(name, 0, name.length), command, now);
  }

  #setReachable(isReachable: boolean): void {
    this.#isUnreachable = !isReachable;
    this.host.reachabilityChanged();
  }

  override resumableBegins(now: Millis): void {
    this.#handshake.on("Open", now);
  }

  override linkPaused(why: string, now: Millis): void {
    super.linkPaused(why, now);
    this.pausedConsumers.linkPaused(why, now);
    this.host.outboundPaused(this, why, now);
  }

  /** Marks the peer as suspect until it answers the PING that this method sends. */
  suspect(): void {
    this.#isSuspect = true;
    this.sync();
    this.host.distanceMeasured();
  }

  #pong(now: Millis): void {
    const isNews = this.keepalive.pong(now) || this.#isSuspect;
    this.#isSuspect &&= !this.isSynced;
    if (isNews) this.host.distanceMeasured();
  }

  override linkOverdue(isOverdue: boolean): void {
    this.#isOverdue = isOverdue;
    this.pausedConsumers.linkOverdue(isOverdue);
    this.host.distanceMeasured();
  }

  override linkRefused(why: string, now: Millis): void {
    this.host.remotes.refused(this, why, now);
  }

  override linkResumed(now: Millis): void {
    this.host.outboundResumed(this, now);
    super.linkResumed(now);
    this.pausedConsumers.linkResumed(now);
    if (this.#isUnreachable) this.#setReachable(true);
  }

  protected onClosing(): void {
    if (this.host.mayBeReplaced) this.abandonOutput();
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    for (const work of this.#unfinished.splice(0)) work.return();
    this.#interest.rows.clearRecords();
    this.memory.tables.clear();
    this.memory.withheld.clear();
    this.host.outboundEnded(this, reason, now);
  }
}

/** The maximum number of PINGs that wait for their PONG. Above it, the oldest is answered immediately. An
 *  Isthmus server sends one PING per `ping_interval`, and one each time it becomes a standby. */
const WAITING_MAX = 64;

/** Delays the PONG to an Isthmus server until the messages that were queued before its PING have been sent,
 *  which is the order that a nats-server keeps. A sidecar that has become a standby takes this PONG as proof
 *  that no old message can still arrive. Without it, that sidecar closes the connection before it forwards
 *  again. The delay does not trip the peer's keepalive, because the messages count as activity. */
class OrderedPongs {
  readonly #barriers: OutputBarrier[] = [];

  constructor(private readonly egress: Egress) {}

  pinged(now: Millis): void {
    this.#barriers.push(new OutputBarrier(this.egress));
    this.writeDue(now);
  }

  /** Call it after each flush. */
  writeDue(now: Millis): void {
    const barriers = this.#barriers;
    while (barriers.length > WAITING_MAX || barriers[0]?.isPassed(now) === true) {
      barriers.shift();
      this.egress.bytes(PONG_LINE);
    }
  }
}

/** A point in the output of a connection. Control lines overtake the messages that wait in its queue, so a
 *  line that must arrive after earlier messages is written only when its barrier is passed. */
class OutputBarrier {
  readonly #position: number;
  /** When isPassed() first found messages in the queue; NEVER until then. Any message that enters the queue
   *  after this time is behind the barrier, so the barrier is passed once only such messages remain. */
  #sortedAt: Millis = NEVER;

  constructor(private readonly egress: Egress) {
    this.#position = egress.position;
  }

  /** Whether each earlier message was sent or dropped. Later messages may still wait. */
  isPassed(now: Millis): boolean {
    const { queue, sentBytes, pendingBytes } = this.egress;
    if (queue === null || pendingBytes === 0) return true;
    if (queue.bytes === 0) return this.#sortedAt !== NEVER || sentBytes >= this.#position;
    this.#sortedAt = Math.min(this.#sortedAt, now);
    return queue.ageMillis() < now - this.#sortedAt;
  }
}
