// The state table for an account's interest mode on an outbound gateway connection. The mode decides whether
// messages are sent optimistically, or only if the remote has advertised interest. Source: gateway.md §3.2,
// §3.3, §3.5, §3.7.

import type { TransitionCause } from "./mode-history.ts";

/** The mode determines what is sent:
 *  - Unknown: nothing has been received. A peer without gateway_iom gets everything, and other peers nothing.
 *  - NoInterest: A- was received.
 *  - Optimistic: every subject is sent for which no RS- was received.
 *  - Transitioning: a snapshot of all the account's interest is being received.
 *  - InterestOnly: only subjects with advertised interest are sent. */
export type OutboundMode = "Unknown" | "NoInterest" | "Optimistic" | "Transitioning" | "InterestOnly";

/** "RS+" and "RS-" are lines without a queue group. "Queue" is an RS+ with a queue group. Interest of queue
 *  groups is stored in every mode, and the first such line after A- ends NoInterest. */
export type OutboundEvent = "RS+" | "RS-" | "A+" | "A-" | "Queue" | "Start" | "Complete";

/** The effect of a transition on the stored interest. "Plain" interest has no queue group.
 *  - addNoInterest, removeNoInterest: change the set of no-interest subjects.
 *  - add, drop: add or remove plain interest.
 *  - forget: removes all no-interest subjects and all plain interest.
 *  - open: does the same as forget, and then sends optimistically.
 *  - snapshot: removes all plain interest, but keeps the no-interest subjects until the snapshot is complete.
 *  - finish: removes the no-interest subjects. */
export type OutboundAction =
  "none" | "open" | "addNoInterest" | "removeNoInterest" | "add" | "drop" | "forget" | "snapshot" | "finish";

type Row = Record<OutboundEvent, readonly [next: OutboundMode, action: OutboundAction] | null>;

/** If a cell is null, the mode does not change and the event is only counted. Complete without an earlier
 *  Start is ignored deliberately. nats-server switches to interest-only in that case, and then loses
 *  messages, because the peer has never sent its interest. */
export const OUTBOUND_TRANSITIONS: Readonly<Record<OutboundMode, Row>> = {
  Unknown: {
    "RS+": null,
    "RS-": ["Optimistic", "addNoInterest"],
    "A+": null,
    "A-": ["NoInterest", "forget"],
    Queue: ["Optimistic", "none"],
    Start: ["Transitioning", "snapshot"],
    Complete: null,
  },
  NoInterest: {
    "RS+": null,
    "RS-": ["Optimistic", "addNoInterest"],
    "A+": ["Optimistic", "open"],
    "A-": null,
    Queue: ["Optimistic", "open"],
    Start: ["Transitioning", "snapshot"],
    Complete: null,
  },
  Optimistic: {
    "RS+": ["Optimistic", "removeNoInterest"],
    "RS-": ["Optimistic", "addNoInterest"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Queue: ["Optimistic", "none"],
    Start: ["Transitioning", "snapshot"],
    Complete: null,
  },
  Transitioning: {
    "RS+": ["Transitioning", "add"],
    "RS-": ["Transitioning", "drop"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Queue: ["Transitioning", "none"],
    Start: ["Transitioning", "snapshot"],
    Complete: ["InterestOnly", "finish"],
  },
  InterestOnly: {
    "RS+": ["InterestOnly", "add"],
    "RS-": ["InterestOnly", "drop"],
    "A+": ["Optimistic", "open"],
    "A-": ["NoInterest", "forget"],
    Queue: ["InterestOnly", "none"],
    Start: ["Transitioning", "snapshot"],
    Complete: null,
  },
};

/** Returns why a snapshot begins, derived from the mode in which the start was received. */
export function causeOfStart(mode: OutboundMode): TransitionCause {
  if (mode === "Transitioning" || mode === "InterestOnly") return "again";
  return mode === "Unknown" ? "first" : "switched";
}
