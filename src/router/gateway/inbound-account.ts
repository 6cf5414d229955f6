// The state of one account on an inbound gateway connection: the interest sent, and the messages received.
// INBOUND_TRANSITIONS says which interest to send next. Source: gateway.md §3.4–§3.7.

import type { RuleHits, SubjectRules } from "../../access/border/rules.ts";
import { type ModeChange, Transitions } from "../../connection/gateway/mode-history.ts";
import { NO_SUBJECTS } from "./no-interest.ts";

/** The state of one account on an inbound connection. */
export interface InboundAccount {
  mode: InboundMode;
  /** The last change of the mode. */
  changed: ModeChange | null;
  /** Subjects for which RS- (no interest) was sent; only used in optimistic mode. */
  noInterest: ReadonlySet<string>;
  messages: number;
  /** Payload bytes, including headers. */
  bytes: number;
  /** Message bytes including their protocol lines, before compression and TLS. */
  wireBytes: number;
  /** Messages that had no receiver here. */
  undelivered: number;
  /** Rules for messages from the remote. If the account's identity must be compared with the remote's, these
   *  rules deny everything until the identities agree. Only inbound-rules.ts replaces them. */
  in: SubjectRules;
  /** Messages that a rule denied. */
  ruleHits: RuleHits;
  readonly transitions: Transitions;
}

/** The initial state: no interest sent, no messages received. */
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

/** Unknown: nothing was sent.
 *  Optimistic: the remote sends every subject for which we have not sent RS-.
 *  Transitioning: the snapshot of all interest is being sent.
 *  InterestOnly: the remote has all interest and receives every change. */
export type InboundMode = "Unknown" | "Optimistic" | "Transitioning" | "InterestOnly";

/** Missed: a message came that no plain subscription matches.
 *  Full: like Missed, but we have already sent RS- for `interestOnlyThreshold` subjects.
 *  First/Last: the first plain subscription to a subject was added, or the last one removed.
 *  Switch: the account must become interest-only.
 *  Written: the last line of the snapshot is written. */
export type InboundEvent = "Missed" | "Full" | "First" | "Last" | "Switch" | "Written";

/** addNoInterest: send RS- and remember it. removeNoInterest: send RS+ for the RS- subjects that the new
 *  subscription covers. add: send RS+. drop: send RS-. snapshot: send start and then every plain subject.
 *  finish: send complete. */
export type InboundAction =
  | "none"
  | "addNoInterest"
  | "removeNoInterest"
  | "add"
  | "drop"
  | "snapshot"
  | "finish";

type Row = Partial<Record<InboundEvent, readonly [InboundMode, InboundAction]>>;

/** No action sends A- or A+, because neither may follow the account's start command (gateway.md §3.7). */
export const INBOUND_TRANSITIONS = {
  Unknown: {
    Missed: ["Optimistic", "addNoInterest"],
    Full: ["Transitioning", "snapshot"],
    Switch: ["Transitioning", "snapshot"],
  },
  Optimistic: {
    Missed: ["Optimistic", "addNoInterest"],
    Full: ["Transitioning", "snapshot"],
    First: ["Optimistic", "removeNoInterest"],
    Switch: ["Transitioning", "snapshot"],
  },
  Transitioning: {
    First: ["Transitioning", "add"],
    Last: ["Transitioning", "drop"],
    Written: ["InterestOnly", "finish"],
  },
  InterestOnly: {
    First: ["InterestOnly", "add"],
    Last: ["InterestOnly", "drop"],
  },
} as const satisfies Record<InboundMode, Row>;

/** Returns the next mode and the action; null for an empty cell: the mode stays, and nothing is sent. */
export function nextInbound(
  mode: InboundMode,
  what: InboundEvent,
): readonly [InboundMode, InboundAction] | null {
  const row: Row = INBOUND_TRANSITIONS[mode];
  return row[what] ?? null;
}
