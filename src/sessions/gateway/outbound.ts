// An outbound gateway connection: sends messages and receives the remote cluster's interest. Source:
// gateway.md §3.

import { loginFor } from "../../accounts/passwords.ts";
import { textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { FIRST_INFO_MILLIS, FIRST_PING_MILLIS, REMOTE_INTEREST_MAX } from "../../lib/limits.ts";
import { makeStreamId } from "../../lib/random.ts";
import { commandAccount, type GatewayInfo, gatewayInfo, readObject } from "../../protocol/documents.ts";
import { connectLine, infoLine } from "../../protocol/gateway-writer.ts";
import { Op } from "../../protocol/op.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import { type CloseReason, reasonOfError } from "../common/close.ts";
import type { SessionCore } from "../common/core.ts";
import { Kind } from "../common/kind.ts";
import { ProtocolSession } from "../common/protocol-session.ts";
import type { Connection } from "../common/session.ts";
import { isPlain, type StreamOptions, UNREACHABLE_MILLIS } from "../common/stream.ts";
import type { GatewayHost } from "./host.ts";
import type { ModeHistory } from "./mode-history.ts";
import { type GatewayOptions, type GatewayUrl, urlKey } from "./options.ts";
import type { OutboundAccount } from "./outbound-account.ts";
import type { OutboundAccounts } from "./outbound-accounts.ts";
import { RemoteInterest } from "./remote-interest.ts";
import { RemoteRows } from "./remote-rows.ts";
import { rulesOf } from "./rules.ts";

export class GatewayOutbound extends ProtocolSession {
  readonly kind = Kind.GatewayOutbound;
  readonly label = "gid";
  /** The connection receives no messages, only interest, which can be millions of lines at a time. */
  override readonly isLowPriority = true;
  serverId = "";
  serverName = "";
  version = "";
  /** The peer supports headers (HMSG). */
  headers = false;
  /** The peer sends all its interest without being asked (gateway_iom). */
  peerInterestOnly = false;
  newReplyPrefix = false;
  ready = false;
  /** The stream has been without a connection for so long that requests to this cluster fail at once. */
  isUnreachable = false;
  /** We took over a hub from this region. Until then, it may still have the hub's interest. */
  hadOurHubUntil: Millis = 0;
  /** The remote accepted the connection: it sent something other than -ERR after CONNECT. */
  confirmed = false;
  readonly #interest: RemoteInterest;
  /** Kinds of names that exceeded a limit and are already in the log. */
  readonly #warned = new Set<string>();
  #infoDeadline: Millis;

  constructor(
    connection: Connection,
    /** The name of the remote cluster. */
    readonly gateway: string,
    readonly url: GatewayUrl,
    private readonly options: GatewayOptions,
    core: SessionCore,
    private readonly host: GatewayHost,
  ) {
    super(connection, options, core, GATEWAY);
    this.#infoDeadline = connection.now + FIRST_INFO_MILLIS;
    this.reader.messageFault = "message-from-acceptor";
    const rules = rulesOf(options.rules, gateway, core.accounts);
    this.#interest = new RemoteInterest(core, this, rules, new RemoteRows(core, this.id));
  }

  /** The interest received for each account. */
  get accounts(): OutboundAccounts {
    return this.#interest.accounts;
  }

  /** Number of subjects with interest; queue groups count separately. */
  get interestCount(): number {
    return this.#interest.rows.count;
  }

  /** The mode changes of the accounts. */
  get modes(): ModeHistory {
    return this.#interest.modes;
  }

  /** Returns the state of an account, and makes it if needed. */
  state(account: number): OutboundAccount {
    return this.accounts.state(account);
  }

  /** Reports whether the remote wants a message of this account. `rowMatches` says whether its plain rows
   *  match the subject. Until the list is complete, an optimistic account stays optimistic. Source:
   *  gateway.md §3.2, §3.5. */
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
        return !this.peerInterestOnly;
    }
  }

  override get deadline(): Millis {
    if (this.closing !== null) return super.deadline;
    const unreachableAt = this.isUnreachable ? NEVER : this.awaySince + UNREACHABLE_MILLIS;
    return this.ready
      ? Math.min(super.deadline, this.#interest.switchLog.dueAt, unreachableAt)
      : this.#infoDeadline;
  }

  /** The reader reports a message as a fault. */
  protected onMessage(): void {}

  /** Its own loop, because compiled code reads as much interest as it can before each line. */
  protected override readLines(now: Millis): void {
    while (this.reads) {
      if (this.confirmed && !this.isTraced) {
        this.#interest.readBatch(this.reader, now);
        if (this.closing !== null) break;
      }
      const op = this.reader.next();
      if (op === Op.Starved) break;
      if (this.isTraced) this.trace(op, this.core.frame);
      if (!this.confirmed && this.ready && op !== Op.Err) this.host.outboundConfirmed(this, now);
      if ((op === Op.Subscribe || op === Op.Unsubscribe) && this.ready) this.#line(op === Op.Subscribe);
      else this.onLine(op, now);
    }
    this.#logSwitches(now);
    if (this.closing === null) this.enforcePendingMax();
  }

  #logSwitches(now: Millis): void {
    if (this.#interest.switchLog.dueAt > now) return;
    const switched = this.#interest.switchLog.take(now, (account) => this.core.accounts.text(account));
    this.log.info(`${this.name} - Gateway "${this.gateway}" ${switched}`);
  }

  tick(now: Millis): void {
    if (this.closing !== null) return;
    if (!this.ready && now >= this.#infoDeadline) {
      this.close("Stale Connection", "Stale Connection");
      this.lastError = `no INFO from ${urlKey(this.url)} within ${FIRST_INFO_MILLIS / 1_000} s`;
    } else if (this.ready) {
      this.#logSwitches(now);
      this.checkHeartbeat(now);
      if (!this.isUnreachable && now >= this.awaySince + UNREACHABLE_MILLIS) this.#reaches(false);
    }
  }

  /** Makes the remote send all interest of an account with leaf nodes, which need it. A server in optimistic
   *  mode switches when it learns of a leaf node. Source: leafnode.md §18, [V: 2.8.4]. */
  askForInterest(account: number): void {
    if (this.peerInterestOnly || !this.ready || this.state(account).out.isClosed) return;
    const name = this.core.accounts.text(account);
    const { serverId, serverName, version } = this.options.identity;
    const server = { id: serverId, name: serverName, host: this.options.identity.host, ver: version };
    const body = JSON.stringify({ server, acc: name });
    const subject = `$SYS.ACCOUNT.${name}.LEAFNODE.CONNECT`;
    this.egress.text(`RMSG ${this.host.systemAccount} ${subject} ${Buffer.byteLength(body)}\r\n${body}\r\n`);
  }

  protected onLine(op: Op, now: Millis): void {
    switch (op) {
      case Op.Broken:
        return this.closeForFault(this.reader.fault);
      case Op.Info:
        return this.#info(now);
      case Op.Ping:
        return this.egress.text("PONG\r\n");
      case Op.Pong:
        if (this.heartbeat.pong(now)) this.host.distanceMeasured();
        return;
      case Op.Err:
        return this.#refusedByPeer();
      case Op.Ok:
        return;
    }
    if (!this.ready) return this.closeForFault("verb-unknown");
    switch (op) {
      case Op.AccountAdd:
      case Op.AccountRemove:
        return this.#interest.accountLine(op === Op.AccountAdd ? "A+" : "A-", now);
      default:
        return this.closeForFault("verb-unknown");
    }
  }

  #line(added: boolean): void {
    const { frame } = this.core;
    const isValid = isValidSubject(frame.buf, frame.subjectFrom, frame.subjectTo);
    if (isValid) this.#interest.line(added);
    else this.closeForFault("subject-invalid");
  }

  warnOfLimit(what: string): void {
    if (this.#warned.has(what)) return;
    this.#warned.add(what);
    const why = "interest in further ones is ignored until it reconnects";
    this.log.warn(`${this.name} - Too many ${what} from gateway "${this.gateway}": ${why}`);
  }

  closeForInterest(): void {
    this.log.error(
      `${this.name} - Gateway "${this.gateway}" subscribed to more than ${REMOTE_INTEREST_MAX} subjects`,
    );
    this.close("Protocol Violation", "maximum subscriptions exceeded");
  }

  #command(info: GatewayInfo, now: Millis): void {
    const word = info.command === 2 ? "start" : "complete";
    const name = commandAccount(info.commandPayload);
    if (name === null) {
      const text = `Account absent from receive-all-subscriptions-${word} command`;
      return this.close("Protocol Violation", text);
    }
    const { frame, accounts } = this.core;
    const command = info.command === 2 ? 2 : 3;
    this.#interest.shapes.learn(frame.buf, frame.lineFrom, frame.lineTo, command, info.commandPayload);
    this.#interest.command(accounts.internBytes(name, 0, name.length, this.id), command, now);
  }

  #info(now: Millis): void {
    const { frame } = this.core;
    const fields = readObject(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.closeForFault("json-unreadable");
    const info = gatewayInfo(fields);
    if (info.command === 1) return this.host.urlsReceived(this, info.gateway, info.urls, now);
    const { gateway: self, serverId, serverName } = this.options.identity;
    if (info.serverId === serverId) {
      const text = `${urlKey(this.url)} is this server, "${self}"`;
      return this.refuse("Wrong Gateway", `Connection to gateway "${this.gateway}" rejected: ${text}`);
    }
    if (info.gateway === "") {
      return this.close("Wrong Gateway", `Attempt to connect to gateway "${this.gateway}" using wrong port`);
    }
    if (info.gateway !== this.gateway) {
      const text = `Connection from "${self}" rejected, wanted to connect to "${this.gateway}", this is "${info.gateway}"`;
      return this.close("Wrong Gateway", text);
    }
    if (info.command === 2 || info.command === 3) return this.ready ? this.#command(info, now) : undefined;
    if (info.command !== 0) return this.log.warn(`${this.name} - Unknown gateway command ${info.command}`);
    if (info.serverName !== "" && info.serverName === serverName) {
      const text = `remote server has a duplicate name: "${info.serverName}"`;
      this.lastError = text;
      return this.refuse("Duplicate Server Name", text, null);
    }
    if (this.ready) return this.host.urlsReceived(this, info.gateway, info.urls, now);
    this.#start(info, now);
  }

  #start(info: GatewayInfo, now: Millis): void {
    this.serverId = info.serverId;
    this.serverName = info.serverName;
    this.proto = info.proto;
    this.version = info.version;
    this.headers = info.headers;
    this.peerInterestOnly = info.interestOnly;
    this.newReplyPrefix = info.newReplyPrefix;
    const isStream = info.streamVersion > 0 && !isPlain(this.host.streamOptions(this.gateway));
    const earlier = this.host.remotes.earlierSession(this, isStream, now);
    if (earlier === "elsewhere") return;
    if (earlier === null && !this.host.outboundReady(this, info, now))
      return this.close("Duplicate Remote Gateway");
    const { url, options } = this;
    this.egress.text(connectLine(options.identity, ...loginFor(url, options), isStream));
    if (isStream) this.#requestStream(info.streamVersion, earlier);
    else this.streamBegins(now);
  }

  #requestStream(version: number, earlier: GatewayOutbound | null): void {
    const options = (): StreamOptions => this.host.streamOptions(this.gateway);
    const id = makeStreamId(this.core.random);
    this.requestStream({ side: "dialer", version, id, earlier, options });
  }

  /** The peer has our CONNECT. */
  override streamBegins(now: Millis): void {
    this.egress.text(infoLine(this.options.identity, false, this.host.ownUrls));
    this.ready = true;
    for (const account of this.host.accountsToAskFor()) this.askForInterest(account);
    this.heartbeat.start(now, FIRST_PING_MILLIS * (1 + (this.id % 20) / 100));
  }

  #refusedByPeer(): void {
    const { frame } = this.core;
    this.lastError = textOf(frame.buf, frame.lineFrom, frame.lineTo);
    this.refuse(reasonOfError(this.lastError) ?? "Client Closed", `Gateway Error ${this.lastError}`, null);
  }

  #reaches(isReachable: boolean): void {
    this.isUnreachable = !isReachable;
    this.host.reachabilityChanged();
  }

  override streamPaused(why: string, now: Millis): void {
    super.streamPaused(why, now);
    this.host.outboundPaused(this, why, now);
  }

  override streamRefused(why: string, now: Millis): void {
    this.host.remotes.refused(this, why, now);
  }

  override streamResumed(now: Millis): void {
    this.host.outboundResumed(this, now);
    super.streamResumed(now);
    if (this.isUnreachable) this.#reaches(true);
  }

  protected onClosing(): void {}

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.host.outboundEnded(this, reason, now);
  }
}
