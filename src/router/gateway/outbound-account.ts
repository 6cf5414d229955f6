// Holds each account's state on an outbound gateway connection: the interest received, and the messages sent.
// The remote decides the interest mode, and connection/gateway/outbound-modes.ts has the state table by which
// we follow it.

import type { RuleHits, SubjectRules } from "../../access/border/rules.ts";
import { changeOfSnapshot, type ModeChange, Transitions } from "../../connection/gateway/mode-history.ts";
import type { OutboundMode } from "../../connection/gateway/outbound-modes.ts";
import type { Millis } from "../../lib/clock.ts";
import { grown } from "../../lib/grown.ts";
import type { InboundMode } from "./inbound-account.ts";
import { NO_SUBJECTS } from "./no-interest.ts";

export interface OutboundAccount {
  readonly account: number;
  mode: OutboundMode;
  /** The last change of the mode. */
  changed: ModeChange | null;
  /** Whether we send every subject for which the remote has sent no RS-, until its snapshot is complete.
   *  For a peer with gateway_iom, it starts as false and becomes true only with an A+. */
  optimistic: boolean;
  noInterest: ReadonlySet<string>;
  plainRows: number;
  queueRows: number;
  messages: number;
  /** Payload bytes, including headers. */
  bytes: number;
  /** Message bytes including their control lines, before compression and TLS. */
  wireBytes: number;
  /** Messages that were not sent because the remote has no interest in them. */
  suppressed: number;
  /** Rules for messages to the remote. */
  out: SubjectRules;
  /** Messages that a rule denied. */
  ruleHits: RuleHits;
  /** The number of the remote's subscriptions that a rule denied. */
  deniedInterest: number;
  /** The number of events for which the state table has no entry. */
  ignored: number;
  readonly transitions: Transitions;
}

export function newAccount(account: number, optimistic: boolean, out: SubjectRules): OutboundAccount {
  return {
    account,
    mode: "Unknown",
    changed: null,
    optimistic,
    noInterest: NO_SUBJECTS,
    plainRows: 0,
    queueRows: 0,
    messages: 0,
    bytes: 0,
    wireBytes: 0,
    suppressed: 0,
    out,
    ruleHits: out.noHits,
    deniedInterest: 0,
    ignored: 0,
    transitions: new Transitions(),
  };
}

/** Increments the hit count of the rule that denies the subject buf[from, to). */
export function countDenied(state: OutboundAccount, buf: Uint8Array, from: number, to: number): void {
  state.ruleHits = state.ruleHits.with(state.out.denyingRule(buf, from, to), 1);
}

/** Returns the mode's name in /gatewayz. An account for which A- was sent is shown as Optimistic. Source:
 *  gateway.md §9.1. */
export function shownMode(
  mode: OutboundMode | InboundMode,
): "Optimistic" | "Transitioning" | "Interest-Only" {
  if (mode === "InterestOnly") return "Interest-Only";
  return mode === "Transitioning" ? "Transitioning" : "Optimistic";
}

/** The entries per account id in `OutboundAccounts.#numbers`. The first is the account's number of interest
 *  rows plus one, or 0 if the account is not stored there. The second is when its snapshot was received. */
const NUMBERS_PER_ACCOUNT = 2;

/** The accounts of an outbound connection. Most accounts become interest-only once and then do not change for
 *  hours. To save memory, such an account is stored as two numbers, and gets a state object on demand. */
export class OutboundAccounts {
  /** The accounts that have a state object, and are therefore not stored in `#numbers`. */
  readonly #kept = new Map<number, OutboundAccount>();
  #numbers = new Float64Array(0);

  /** `blank` creates an account's initial state. `added` is called for each new account. */
  constructor(
    private readonly blank: (account: number) => OutboundAccount,
    private readonly added: (account: number) => void = () => {},
  ) {}

  /** The accounts that have a state object. They include all accounts with messages that were sent,
   *  suppressed or denied. */
  get kept(): ReadonlyMap<number, OutboundAccount> {
    return this.#kept;
  }

  has(account: number): boolean {
    return this.#kept.has(account) || this.#isCompact(account);
  }

  /** Returns an account's state for reading. It may be a temporary object, so do not change or retain it. */
  get(account: number): OutboundAccount | undefined {
    return this.#kept.get(account) ?? (this.#isCompact(account) ? this.#expand(account) : undefined);
  }

  /** Returns an account's state for changing, and creates it on first use. */
  state(account: number): OutboundAccount {
    const kept = this.#kept.get(account);
    if (kept !== undefined) return kept;
    const state = this.get(account) ?? this.blank(account);
    if (this.#isCompact(account)) this.#numbers[account * NUMBERS_PER_ACCOUNT] = 0;
    else this.added(account);
    this.#kept.set(account, state);
    return state;
  }

  /** Stores a new account as interest-only: its complete snapshot was received in one batch, with `rows`
   *  subjects. */
  snapshotReceived(account: number, rows: number, at: Millis): void {
    const place = account * NUMBERS_PER_ACCOUNT;
    // Allocates only when the array must grow.
    if (place >= this.#numbers.length) this.#numbers = grown(this.#numbers, place + NUMBERS_PER_ACCOUNT);
    if (!this.has(account)) this.added(account);
    this.#numbers[place] = rows + 1;
    this.#numbers[place + 1] = at;
  }

  /** Removes all accounts. Call it after the connection has closed and its counts were added to the
   *  totals. */
  clear(): void {
    this.#kept.clear();
    this.#numbers = new Float64Array(0);
  }

  *keys(): IterableIterator<number> {
    yield* this.#kept.keys();
    const count = this.#numbers.length / NUMBERS_PER_ACCOUNT;
    for (let account = 0; account < count; account++) if (this.#isCompact(account)) yield account;
  }

  *values(): IterableIterator<OutboundAccount> {
    for (const account of this.keys()) yield this.get(account)!;
  }

  *[Symbol.iterator](): IterableIterator<[number, OutboundAccount]> {
    for (const account of this.keys()) yield [account, this.get(account)!];
  }

  #isCompact(account: number): boolean {
    const place = account * NUMBERS_PER_ACCOUNT;
    return place < this.#numbers.length && this.#numbers[place] !== 0;
  }

  #expand(account: number): OutboundAccount {
    const state = this.blank(account);
    const at = this.#numbers[account * NUMBERS_PER_ACCOUNT + 1]!;
    state.mode = "InterestOnly";
    state.changed = changeOfSnapshot(account, at);
    state.plainRows = this.#numbers[account * NUMBERS_PER_ACCOUNT]! - 1;
    state.transitions.began("first", at);
    state.transitions.ended(at);
    return state;
  }
}
