// The interest modes of an account on an outbound gateway connection: whether to send optimistically or by
// interest only. Source: gateway.md §3.2, §3.3, §3.5, §3.7.

import type { TransitionCause } from "./mode-history.ts";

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
