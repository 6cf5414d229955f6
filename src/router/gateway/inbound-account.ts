// Defines an account's interest mode on an inbound gateway connection. The side that receives the messages
// decides the mode, so INBOUND_TRANSITIONS below is the state table that makes this decision. inbound.ts
// raises the table's events and carries out its actions.
//
// An account switches to interest-only mode for one of these causes, and never switches back:
//
// - "handshake": the peer expects interest-only mode (gateway_iom), `interestOnlyThreshold` is 0, or the
//   account is the system account. See announceAll() in inbound.ts.
// - "threshold": we have sent RS- for `interestOnlyThreshold` subjects, and a message arrives on yet another
//   unwanted subject. See noInterestFor() in inbound.ts.
// - "leaf-joined" and "account-added": see leafJoined() and accountAdded() in peers/gateways.ts.
//   sidecar/account-identities.ts also raises "account-added", after it has compared account identities.
// - "rules-changed": see changeAccountRules() in inbound.ts.
//
// The sending side follows our decision; see wants() in outbound.ts. Source: gateway.md §3.4–§3.7.

import type { RuleHits, SubjectRules } from "../../access/border/rules.ts";
import { type ModeChange, Transitions } from "../../connection/gateway/mode-history.ts";
import type { NameTable } from "../../lib/intern.ts";
import { NO_SUBJECTS } from "./no-interest.ts";

/** One account on an inbound connection: the interest that we have sent, and the messages received. */
export interface InboundAccount {
  mode: InboundMode;
  /** The last change of the mode. */
  changed: ModeChange | null;
  /** The subjects for which we have sent RS- (no interest). It is used only in optimistic mode. */
  noInterest: ReadonlySet<string>;
  messages: number;
  /** Payload bytes, including headers. */
  bytes: number;
  /** Message bytes including their control lines, before compression and TLS. */
  wireBytes: number;
  /** Messages that had no receiver here. */
  undelivered: number;
  /** Rules for messages from the remote. If the account's identity must be compared with the remote's, these
   *  rules deny everything until the identities agree. Only changeAccountRules() replaces them. */
  in: SubjectRules;
  /** Messages that a rule denied. */
  ruleHits: RuleHits;
  readonly transitions: Transitions;
}

export function newAccount(rules: SubjectRules): InboundAccount {
  return {
    mode: "Unknown",
    changed: null,
    noInterest: NO_SUBJECTS,
    messages: 0,
    bytes: 0,
    wireBytes: 0,
    undelivered: 0,
    in: rules,
    ruleHits: rules.noHits,
    transitions: new Transitions(),
  };
}

/** - Unknown: we have sent the remote nothing about the account's plain (non-queue) interest.
 *  - Optimistic: the remote sends every subject for which we have not sent RS-.
 *  - Transitioning: we are sending the snapshot of all our interest.
 *  - InterestOnly: the remote knows all our interest, and receives every change. */
export type InboundMode = "Unknown" | "Optimistic" | "Transitioning" | "InterestOnly";

/** - Missed: a message has arrived that matches no plain subscription.
 *  - Full: like Missed, but we have already sent RS- for `interestOnlyThreshold` subjects.
 *  - First, Last: a subject's first plain subscription was added, or its last was removed.
 *  - Switch: switchAccount() has asked for interest-only mode.
 *  - Written: the snapshot's last line has been written. */
export type InboundEvent = "Missed" | "Full" | "First" | "Last" | "Switch" | "Written";

/** - addNoInterest: send RS- for the message's subject, and remember that subject.
 *  - removeNoInterest: send RS+ if the new subscription covers a remembered subject.
 *  - add, drop: send RS+ or RS- for the subscription.
 *  - snapshot: send the start command, and then all plain interest.
 *  - finish: send the complete command. */
export type InboundAction =
  "none" | "addNoInterest" | "removeNoInterest" | "add" | "drop" | "snapshot" | "finish";

type Row = Record<InboundEvent, readonly [next: InboundMode, action: InboundAction] | null>;

/** If a cell is null, the mode does not change and nothing is sent. No action sends A- or A+, because neither
 *  may follow the account's start command (gateway.md §3.7). */
export const INBOUND_TRANSITIONS: Readonly<Record<InboundMode, Row>> = {
  Unknown: {
    Missed: ["Optimistic", "addNoInterest"],
    Full: ["Transitioning", "snapshot"],
    First: null,
    Last: null,
    Switch: ["Transitioning", "snapshot"],
    Written: null,
  },
  Optimistic: {
    Missed: ["Optimistic", "addNoInterest"],
    Full: ["Transitioning", "snapshot"],
    First: ["Optimistic", "removeNoInterest"],
    Last: null,
    Switch: ["Transitioning", "snapshot"],
    Written: null,
  },
  Transitioning: {
    Missed: null,
    Full: null,
    First: ["Transitioning", "add"],
    Last: ["Transitioning", "drop"],
    Switch: null,
    Written: ["InterestOnly", "finish"],
  },
  InterestOnly: {
    Missed: null,
    Full: null,
    First: ["InterestOnly", "add"],
    Last: ["InterestOnly", "drop"],
    Switch: null,
    Written: null,
  },
};

/** The accounts of an inbound connection, by id. Their ids stay reserved until the connection is closed.
 *  Otherwise a removed account's id could be reused for another account, which would get the wrong rules. */
export class InboundAccounts extends Map<number, InboundAccount> {
  /** The most recently used account is cached, because the next message probably belongs to it too. */
  #recent = 0;
  #recentState: InboundAccount | null = null;

  /** `make` returns the initial state of an account. */
  constructor(
    private readonly names: Pick<NameTable, "hold" | "release">,
    private readonly make: (account: number) => InboundAccount,
  ) {
    super();
  }

  /** @hot Returns an account's state, and creates it on first use. */
  state(account: number): InboundAccount {
    if (account === this.#recent && this.#recentState !== null) return this.#recentState;
    let state = this.get(account);
    if (state === undefined) {
      state = this.make(account);
      this.set(account, state);
      this.names.hold(account);
    }
    this.#recent = account;
    this.#recentState = state;
    return state;
  }

  /** Removes all accounts. Call it after the connection has closed and its counts were added to the
   *  totals. */
  override clear(): void {
    for (const account of this.keys()) this.names.release(account);
    super.clear();
    this.#recentState = null;
  }
}
