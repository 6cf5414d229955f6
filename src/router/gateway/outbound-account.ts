// Holds each account's state on an outbound gateway connection: the interest received, and the messages sent.
// The remote decides the interest mode, and connection/gateway/outbound-modes.ts has the state table by which
// we follow it.

import type { RuleHits, SubjectRules } from "../../access/border/rules.ts";
import { type ModeChange, Transitions } from "../../connection/gateway/mode-history.ts";
import type { OutboundMode } from "../../connection/gateway/outbound-modes.ts";
import type { InboundMode } from "./inbound-account.ts";
import { NO_SUBJECTS } from "./no-interest.ts";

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

/** Counts one message to this subject for the rule that denies it. */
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
