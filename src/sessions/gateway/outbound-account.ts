// The state of one account on an outbound gateway connection: the interest received, and the messages sent.
// OUTBOUND_TRANSITIONS says whether to send optimistically or by interest only. Source: gateway.md §3.2,
// §3.3, §3.5, §3.7.

import type { RuleHits, SubjectRules } from "../../border/rules.ts";
import type { InboundMode } from "./inbound-account.ts";
import { type ModeChange, type TransitionCause, Transitions } from "./mode-history.ts";
import { NO_SUBJECTS } from "./no-interest.ts";

/** The state of one account on an outbound connection. */
export interface OutboundAccount {
  readonly account: number;
  mode: OutboundMode;
  /** The last change of the mode. */
  changed: ModeChange | null;
  /** If true, we send the remote every subject for which it has sent no RS-. The flag applies only until the
   *  remote's snapshot is complete. It is false for a peer with gateway_iom, unless that peer has sent A+. */
  optimistic: boolean;
  noInterest: ReadonlySet<string>;
  plainRows: number;
  queueRows: number;
  messages: number;
  /** Payload bytes, including headers. */
  bytes: number;
  /** Message bytes including their protocol lines, before compression and TLS. */
  wireBytes: number;
  /** Messages not sent, because the remote has no interest. */
  suppressed: number;
  /** Rules for messages to the remote. */
  out: SubjectRules;
  /** Messages that a rule denied. */
  ruleHits: RuleHits;
  /** Subjects of the remote's interest that a rule denied. */
  deniedInterest: number;
  /** Events for which the state table has no cell. */
  ignored: number;
  readonly transitions: Transitions;
}

/** The initial state: no interest received, no messages sent. */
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

/** Counts one message to this subject for the rule that denies it. */
export function countDenied(state: OutboundAccount, buf: Uint8Array, from: number, to: number): void {
  state.ruleHits = state.ruleHits.with(state.out.denyingRule(buf, from, to), 1);
}

/** Unknown: nothing was received. Send everything to a peer without gateway_iom, and nothing to one with it.
 *  NoInterest: A- was received.
 *  Optimistic: send every subject for which no RS- was received.
 *  Transitioning: the snapshot of all interest is being received.
 *  InterestOnly: send only what the snapshot contains. */
export type OutboundMode = "Unknown" | "NoInterest" | "Optimistic" | "Transitioning" | "InterestOnly";

/** "RS+" and "RS-" are lines without a queue group. "Queue" is an RS+ with a queue group. Interest of queue
 *  groups is stored in every mode, and the first such line after A- ends NoInterest. */
export type OutboundEvent = "RS+" | "RS-" | "A+" | "A-" | "Queue" | "Start" | "Complete";

/** none: do nothing. addNoInterest/removeNoInterest: change the set of no-interest subjects. add/drop: change
 *  the rows of plain interest. forget: remove no-interest subjects and plain rows. open: like forget, and
 *  then send optimistically. snapshot: remove plain rows, but keep no-interest subjects until the snapshot is
 *  complete. finish: remove no-interest subjects. */
export type OutboundAction =
  | "none"
  | "open"
  | "addNoInterest"
  | "removeNoInterest"
  | "add"
  | "drop"
  | "forget"
  | "snapshot"
  | "finish";

type Row = Partial<Record<OutboundEvent, readonly [OutboundMode, OutboundAction]>>;

/** An empty cell: the mode stays, and the event is counted. Complete without an earlier Start deliberately
 *  has no cell. nats-server switches to interest-only in that case, and then loses messages, because the peer
 *  has never sent its interest. */
export const OUTBOUND_TRANSITIONS = {
  Unknown: {
    "RS-": ["Optimistic", "addNoInterest"],
    "A-": ["NoInterest", "forget"],
    Queue: ["Optimistic", "none"],
    Start: ["Transitioning", "snapshot"],
  },
  NoInterest: {
    "RS-": ["Optimistic", "addNoInterest"],
    "A+": ["Optimistic", "open"],
    Queue: ["Optimistic", "open"],
    Start: ["Transitioning", "snapshot"],
  },
  Optimistic: {
    "RS+": ["Optimistic", "removeNoInterest"],
    Queue: ["Optimistic", "none"],
    "RS-": ["Optimistic", "addNoInterest"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Start: ["Transitioning", "snapshot"],
  },
  Transitioning: {
    "RS+": ["Transitioning", "add"],
    Queue: ["Transitioning", "none"],
    "RS-": ["Transitioning", "drop"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Start: ["Transitioning", "snapshot"],
    Complete: ["InterestOnly", "finish"],
  },
  InterestOnly: {
    "RS+": ["InterestOnly", "add"],
    Queue: ["InterestOnly", "none"],
    "RS-": ["InterestOnly", "drop"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Start: ["Transitioning", "snapshot"],
  },
} as const satisfies Record<OutboundMode, Row>;

/** Returns the next mode and the action; null for an empty cell. */
export function nextOutbound(
  mode: OutboundMode,
  what: OutboundEvent,
): readonly [OutboundMode, OutboundAction] | null {
  const row: Row = OUTBOUND_TRANSITIONS[mode];
  return row[what] ?? null;
}

/** Returns why a snapshot begins, derived from the mode in which the start was received. */
export function causeOfStart(mode: OutboundMode): TransitionCause {
  if (mode === "Transitioning" || mode === "InterestOnly") return "again";
  return mode === "Unknown" ? "first" : "switched";
}

/** Returns the name of the mode in /gatewayz. An account after A- is shown as Optimistic. Source: gateway.md
 *  §9.1. */
export function shownMode(
  mode: OutboundMode | InboundMode,
): "Optimistic" | "Transitioning" | "Interest-Only" {
  if (mode === "InterestOnly") return "Interest-Only";
  return mode === "Transitioning" ? "Transitioning" : "Optimistic";
}
