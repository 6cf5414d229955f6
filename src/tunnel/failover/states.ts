// The states of an outbound connection whose far end may fail, and the table of their transitions.
// failover.ts raises the events, and acts on the states. Specification: docs/develop/protocol/tunnel.md §6.

import type { Notice } from "../lines/greeting.ts";

/**
 * Connected: messages pass.
 * Leaving: they still do, but the far server is in lame duck mode.
 * Stalled: the far tunnel gets no answer from its server.
 * Doubted: the peer has been silent for seconds.
 * Broken: the resumable link has no socket.
 * Draining: the far tunnel finishes, and returns the messages that it has not passed on.
 * Gone: the peer is given up, and there is no other one yet.
 * Joining: the login at another peer is under way.
 * Settling: the earlier server may still be passing messages on by its routes.
 */
export type FailoverState =
  | "Connected"
  | "Leaving"
  | "Stalled"
  | "Doubted"
  | "Broken"
  | "Draining"
  | "Gone"
  | "Joining"
  | "Settling";

/**
 * leaving, stalled, recovered, stopped: the far tunnel's notices.
 * Silent: the peer owes an answer. Heard: it answers again, on this socket or a new one.
 * Cut: the socket of a resumable link has failed. Ended: the link is over, or a plain socket is closed.
 * Unreachable: the peer does not answer, though another one does. Found: another peer has sent its INFO.
 * Moved: the session has that peer's socket. Confirmed: the login is accepted. Late: the state's time is up.
 */
export type FailoverEvent =
  | Exclude<Notice, "release" | "delivered" | `slow ${string}`>
  | ("Silent" | "Heard" | "Cut" | "Ended" | "Unreachable" | "Found" | "Moved" | "Confirmed" | "Late");

const WORKING = { Silent: "Doubted", Cut: "Broken", Ended: "Gone", stopped: "Draining" } as const;

/** The next state for each event; an event without a cell changes nothing. A connection that cannot continue
 *  elsewhere is closed instead of Draining or Gone, and stays Connected instead of Leaving. */
export const FAILOVER: Readonly<
  Record<FailoverState, Partial<Record<FailoverEvent, FailoverState | "Closed">>>
> = {
  Connected: { ...WORKING, leaving: "Leaving", stalled: "Stalled" },
  Leaving: { ...WORKING, stalled: "Stalled", Found: "Draining" },
  Stalled: { ...WORKING, recovered: "Connected", Found: "Draining", Late: "Closed" },
  Doubted: { Heard: "Connected", Cut: "Broken", Unreachable: "Gone", Ended: "Gone", Late: "Closed" },
  Broken: { Heard: "Connected", Unreachable: "Gone", Ended: "Gone", Late: "Closed" },
  Draining: { Ended: "Gone", Cut: "Gone", Silent: "Gone", Late: "Gone" },
  Gone: { Found: "Gone", Moved: "Joining", Late: "Closed" },
  Joining: { Confirmed: "Settling", Ended: "Gone", Cut: "Gone", Silent: "Gone", Late: "Closed" },
  Settling: { Late: "Connected", Ended: "Gone", Cut: "Gone" },
};
