// The data path of a tunnel. Once the dialer has logged in, the relay forwards messages from the accepted
// socket to the dialed socket, and interest in the opposite direction. It applies the rules to both, and
// rewrites the addresses in each INFO.

import { configuredRules, OPEN_RULES, rulesOf } from "../../access/border/rules.ts";
import { Crossing } from "../../access/border/traffic-meter.ts";
import { Charge } from "../../access/budgets/allowance.ts";
import type { RegionBudget } from "../../access/budgets/region-budget.ts";
import { denyWaiting } from "../../connection/gateway/waiting-denied.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { commandAccount, type Fields, flag, gatewayInfo } from "../../protocol/documents.ts";
import type { Frame } from "../../protocol/frame.ts";
import { Op } from "../../protocol/op.ts";
import type { TunnelingCore, TunnelPartCore } from "../base/core.ts";
import type { TunnelConnection } from "../connection.ts";
import type { Directory } from "../dialing/directory.ts";
import { addressesTowards, hasAddresses } from "../lines/addresses.ts";
import { copyLine, copyMessage } from "../lines/copy.ts";
import { isUnknownCommand, lineOf } from "../lines/known-fields.ts";
import type { AcceptedSession } from "../sockets/accepted-session.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { TunnelSession } from "../sockets/session.ts";
import { type AccountRules, type TunnelAccount, TunnelAccounts } from "./accounts.ts";
import { AdvertisedInterest } from "./advertised-interest.ts";
import type { TunnelInterestCache } from "./interest-cache.ts";
import { Pings } from "./pings.ts";

const CROSSINGS = {
  outbound: { passed: Crossing.Written, denied: Crossing.DeniedOutbound },
  inbound: { passed: Crossing.Received, denied: Crossing.DeniedInbound },
  direct: { passed: Crossing.ReceivedDirect, denied: Crossing.DeniedInbound },
} as const;

export interface RelayCore extends TunnelPartCore {
  readonly interestCache: TunnelInterestCache;
  readonly directory: Pick<Directory, "heard" | "unlisted">;
  /** `serverProbe` and `departures` observe the local nats-servers' messages in the system account. */
  readonly serverProbe: { observe(frame: Frame, now: Millis): void } | null;
  readonly departures: { observe(frame: Frame, serverId: string, now: Millis): void };
}

export class Relay {
  readonly accounts: TunnelAccounts;
  readonly interest: AdvertisedInterest;
  /** The PINGs that are sent to the accepting nats-server, and those that are sent to the dialing one. */
  readonly toAcceptor: Pings;
  readonly toDialer: Pings;
  readonly #core: TunnelingCore;
  readonly #tables: Charge;
  /** The ID of the account whose messages are observed: the system account on an outbound connection, and -1
   *  on an inbound one. */
  readonly #observed: number;
  readonly #crossings: (typeof CROSSINGS)[keyof typeof CROSSINGS];

  constructor(
    private readonly connection: TunnelConnection,
    private readonly accepted: AcceptedSession,
    private readonly dialed: GreetedSession,
    readonly budget: RegionBudget,
  ) {
    const { core, interestCache, options } = connection.tunnel;
    this.#core = core;
    const isOutbound = connection.direction === "outbound";
    this.#observed = isOutbound ? core.accounts.idOf(options.systemAccount) : -1;
    this.#crossings = CROSSINGS[connection.isDirect ? "direct" : connection.direction];
    // The messages come from the accepted socket's server, so a warning about them names that server.
    const { queue } = dialed.egress;
    if (queue !== null)
      queue.warn = (text) =>
        accepted.log.warn(`${accepted.name} - "${accepted.serverName}": ${text}`, accepted.fields);
    this.#tables = new Charge(budget.tables);
    this.toAcceptor = new Pings(accepted, dialed);
    this.toDialer = new Pings(dialed, accepted);
    const scope = { region: connection.region, budget, dialer: accepted, names: core.accounts };
    const isKept = isOutbound && flag(dialed.greeting, "gateway_iom");
    this.interest = new AdvertisedInterest(
      interestCache,
      scope,
      isKept ? null : "its server is older than 2.9",
    );
    this.accounts = new TunnelAccounts(this.#core.accounts, budget.id, this.#tables, this.#rules());
  }

  /** Returns the rules for this connection. The system account is exempt, because a super-cluster cannot work
   *  without its messages. JetStream's API and replication use that account, so stored messages of every
   *  account can cross whatever the rules say. */
  #rules(): AccountRules {
    const { tunnel, region, direction } = this.connection;
    const { accounts } = this.#core;
    const rules = rulesOf(tunnel.options, region, this.#core);
    const listed = configuredRules(tunnel.options.rules, region)?.accounts;
    const isSystem = (id: number): boolean => this.#core.isSystem(id);
    return {
      of: (id) => (isSystem(id) ? OPEN_RULES : direction === "outbound" ? rules.out(id) : rules.in(id)),
      names: (id) => isSystem(id) || listed?.has(accounts.text(id)) === true,
    };
  }

  /** Applies the current rules, including to messages that are already queued. Returns false if the
   *  connection must be replaced, because an account's rules changed and some of its interest was not
   *  stored. */
  reviewRules(now: Millis): boolean {
    const { accounts } = this;
    const changes = accounts.setRules(this.#rules());
    if (changes.size === 0) return true;
    const stateOf = (id: number): TunnelAccount => accounts.all.get(id) ?? accounts.all.get(0)!;
    denyWaiting(
      this.dialed.egress,
      (id) => changes.get(stateOf(id)),
      (frame, rule) => stateOf(frame.account).countDenied(rule, frame.queuesTo > frame.queuesFrom, now),
    );
    this.interest.rulesChanged();
    return this.interest.forgotten.isDisjointFrom(changes);
  }

  /** @hot Forwards the message in `frame`, or counts it as denied if a rule forbids it. */
  passMessage(frame: Frame, now: Millis): void {
    const { dialed } = this;
    const { buf, subjectFrom, subjectTo, size } = frame;
    const account = this.accounts.of(frame.account, buf, frame.accountFrom, frame.accountTo);
    const { rules } = account;
    const own = rules.isOpen ? -1 : rules.denyingRule(buf, subjectFrom, subjectTo);
    const rule = own >= 0 ? own : rules.ruleAgainstNamed(frame);
    if (rule >= 0) {
      this.#core.meter?.count(this.#crossings.denied, this.connection.region, account.account, frame, 1);
      return account.countDenied(rule, frame.queuesTo > frame.queuesFrom, now);
    }
    this.#core.meter?.sample(this.#crossings.passed, this.connection.region, account.account, frame);
    if (account.account === this.#observed) this.#observe(frame, now);
    account.messages++;
    account.bytes += size;
    account.wireBytes += copyMessage(frame, dialed.egress);
    dialed.counters[Count.OutMessages]!++;
    dialed.counters[Count.OutBytes]! += size;
    if (dialed.side === "wan" && !this.interest.passed(account, frame)) this.connection.failover?.giveUp();
  }

  /** @hot */
  #observe(frame: Frame, now: Millis): void {
    const { serverProbe, departures } = this.connection.tunnel;
    serverProbe?.observe(frame, now);
    departures.observe(frame, this.accepted.serverId, now);
  }

  /** Forwards the PING, PONG, +OK or interest line that was just parsed to the other socket. */
  passLine(op: Op, from: TunnelSession, now: Millis): void {
    const isFromDialer = from === this.accepted;
    const to = isFromDialer ? this.dialed : this.accepted;
    if (op === Op.Ping) (isFromDialer ? this.toAcceptor : this.toDialer).passPing(now);
    else if (op === Op.Pong) (isFromDialer ? this.toDialer : this.toAcceptor).passPong(now);
    else if (to.takesLines) copyLine(op, this.#core.frame, to.egress);
  }

  /** Handles a control line other than INFO from the accepting nats-server, and forwards it unless it is
   *  interest that must be withheld. */
  passFromAcceptor(op: Op, now: Millis): void {
    const { accounts } = this;
    const { frame } = this.#core;
    if (op === Op.AccountAdd || op === Op.AccountRemove) {
      const account = accounts.named(frame.buf, frame.lineFrom, frame.lineTo);
      if (!this.interest.accountChanged(account)) return;
      accounts.heard(account, op === Op.AccountAdd ? "A+" : "A-", now);
    } else if (op === Op.Subscribe || op === Op.Unsubscribe) {
      const account = accounts.of(frame.account, frame.buf, frame.accountFrom, frame.accountTo);
      const isAdded = op === Op.Subscribe;
      if (frame.queuesTo === frame.queuesFrom) accounts.heard(account, isAdded ? "RS+" : "RS-", now);
      else if (isAdded) accounts.heard(account, "Queue", now);
      if (!(isAdded ? this.interest.added(account, frame) : this.interest.removed(account, frame))) return;
      // A message on another connection may announce this subscription, as the response that creates a pull
      // consumer does. If that message left first, its receiver could get "no responders".
      if (isAdded) this.accepted.egress.flushFirst();
    }
    this.passLine(op, this.dialed, now);
  }

  /** Forwards the known fields of an INFO. Gossip about a region that the tunnel does not serve is dropped,
   *  because the nats-server would dial that region directly. */
  passInfo(fields: Fields, to: TunnelSession, now: Millis): void {
    if (!to.takesLines || isUnknownCommand(fields)) return;
    const { tunnel } = this.connection;
    const { gateway, command, commandPayload } = gatewayInfo(fields);
    const name = to === this.accepted && command >= 2 ? commandAccount(commandPayload) : null;
    if (name !== null) {
      const [account, event] = [this.accounts.named(name), command === 2 ? "Start" : "Complete"] as const;
      if (!this.interest.snapshot(account, event)) return;
      this.accounts.heard(account, event, now);
    }
    if (!hasAddresses(fields)) return to.egress.text(lineOf("INFO", fields));
    const { direction, destination } = this.connection;
    const isPassed =
      to.side === "wan" || tunnel.directory.heard(fields, direction === "outbound" ? destination : null, now);
    const addresses = isPassed ? addressesTowards(to.side, fields, tunnel.options) : null;
    if (addresses !== null) to.egress.text(lineOf("INFO", fields, addresses));
    else if (to.side === "wan") tunnel.directory.unlisted.note(gateway, "", now);
    // The dialer's first INFO cannot be dropped, because it identifies the server. Forward it without its
    // URLs.
    else if (to === this.dialed)
      to.egress.text(lineOf("INFO", fields, { gateway_urls: undefined, gateway_url: undefined }));
  }

  /** Frees the relay's state. Call it after the connection has ended and monitoring has taken its counts. */
  clear(): void {
    this.accounts.clear();
    this.interest.clear();
    this.#tables.clear();
  }
}
