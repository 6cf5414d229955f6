// Tracks the accounts that appear on one connection: their rules, traffic counters and interest modes. The
// modes mirror those in the dialing nats-server, and follow the state table of an outbound gateway
// connection.

import type { SubjectRules } from "../../access/border/rules.ts";
import type { Charge } from "../../access/budgets/allowance.ts";
import { type ModeChange, ModeHistory, Transitions } from "../../connection/gateway/mode-history.ts";
import {
  causeOfStart,
  OUTBOUND_TRANSITIONS,
  type OutboundEvent,
  type OutboundMode,
} from "../../connection/gateway/outbound-modes.ts";
import type { RulesChange } from "../../connection/gateway/waiting-denied.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import { NO_INTEREST_BYTES_MAX } from "../../lib/limits.ts";

/** An estimate of the memory for one account, without its name. */
const ACCOUNT_BYTES = 400;

export class TunnelAccount {
  mode: OutboundMode = "Unknown";
  changed: ModeChange | null = null;
  readonly transitions = new Transitions();
  messages = 0;
  /** The payload bytes forwarded, including headers. */
  bytes = 0;
  /** The bytes forwarded, including control lines, before compression and TLS. */
  wireBytes = 0;
  /** The number of denied messages by rule name, or null if none has been denied. */
  denied: Map<string, number> | null = null;
  /** The number of denied messages that were addressed to a queue group. Such a message is lost: the sending
   *  nats-server has already chosen this region for it, so no other member of the group receives it. */
  deniedQueueMessages = 0;
  queueMessageDeniedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The total number of subscriptions withheld from the dialer because a rule denies their subjects. */
  deniedInterest = 0;

  constructor(
    /** The account's ID. The ID 0 stands for all accounts that did not fit into the region's memory
     *  budget. */
    readonly account: number,
    /** The rules that apply to the account's messages on this connection. */
    public rules: SubjectRules,
  ) {}

  /** Whether the dialer has been told to switch the account to interest-only mode. From then on it stores
   *  every subscription, and not only queue groups. */
  get hasSnapshot(): boolean {
    return this.mode === "Transitioning" || this.mode === "InterestOnly";
  }

  countDenied(rule: number, isQueueMessage: boolean, now: Millis): void {
    const name = this.rules.names[rule]!;
    // Allocates only for the first denial.
    this.denied ??= new Map();
    this.denied.set(name, (this.denied.get(name) ?? 0) + 1);
    if (!isQueueMessage) return;
    this.deniedQueueMessages++;
    this.queueMessageDeniedAt = now;
  }
}

/** The rules for one region and direction, by account. */
export interface AccountRules {
  of(account: number): SubjectRules;
  /** Whether the configuration names the account, so that its rules differ from those of unlisted
   *  accounts. */
  names(account: number): boolean;
}

export class TunnelAccounts {
  readonly all = new Map<number, TunnelAccount>();
  readonly modes = new ModeHistory();
  #last: TunnelAccount | null = null;

  /** `owner` is the ID of the region whose share of the name table is charged for new account names. */
  constructor(
    private readonly names: NameTable,
    private readonly owner: number,
    private readonly tables: Charge,
    private rules: AccountRules,
  ) {}

  /** @hot Returns the account named buf[from, to), and adds it if it is new. `id` is the name's ID, or 0 if
   *  the name has not been interned. */
  of(id: number, buf: Uint8Array, from: number, to: number): TunnelAccount {
    if (id !== 0 && this.#last?.account === id) return this.#last;
    this.#last = (id === 0 ? undefined : this.all.get(id)) ?? this.#add(id, buf, from, to);
    return this.#last;
  }

  named(name: Uint8Array, from = 0, to = name.length): TunnelAccount {
    return this.of(this.names.find(name, from, to), name, from, to);
  }

  /** @cold */
  #add(known: number, buf: Uint8Array, from: number, to: number): TunnelAccount {
    const isConfigured = known !== 0 && this.rules.names(known);
    const hasRoom =
      isConfigured || (to - from <= NO_INTEREST_BYTES_MAX && this.tables.take(ACCOUNT_BYTES + to - from));
    const id = hasRoom ? this.names.internBytes(buf, from, to, this.owner) : 0;
    const account = this.all.get(id) ?? new TunnelAccount(id, this.rules.of(id));
    if (id !== 0) this.names.hold(id);
    this.all.set(id, account);
    return account;
  }

  /** Advances the account's interest mode for a control line from the accepting nats-server. */
  heard(state: TunnelAccount, event: OutboundEvent, now: Millis): void {
    const [mode, action] = OUTBOUND_TRANSITIONS[state.mode][event] ?? [state.mode, "none"];
    if (action === "snapshot") state.transitions.began(causeOfStart(state.mode), now);
    if (action === "finish") state.transitions.ended(now);
    this.modes.enter(state.account, state, mode, now);
  }

  /** Replaces the rules. Returns each account whose rules have changed, with its old and new rules. */
  setRules(rules: AccountRules): Map<TunnelAccount, RulesChange> {
    const changes = new Map<TunnelAccount, RulesChange>();
    this.rules = rules;
    for (const state of this.all.values()) {
      const [before, after] = [state.rules, rules.of(state.account)];
      if (!after.isLike(before)) changes.set(state, { before, after });
      state.rules = after;
    }
    return changes;
  }

  /** Releases all accounts. Call it when the connection has ended. */
  clear(): void {
    for (const id of this.all.keys()) if (id !== 0) this.names.release(id);
    this.all.clear();
    this.#last = null;
  }
}
