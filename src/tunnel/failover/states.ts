// The states of an outbound connection whose remote end may fail, and the table of their transitions.
// failover.ts raises the events and acts on the states. Specification: docs/develop/protocol/tunnel.md §6.

/**
 * Connected: messages pass.
 * Leaving: they still do, but the remote server is in lame duck mode.
 * Doubted: the peer has been silent for seconds.
 * Broken: the socket of the resumable link was closed or reset.
 * Draining: the remote tunnel finishes, and returns the messages that it has not passed on.
 * Gone: the peer is given up, and there is no other one yet.
 * Joining: the login at another peer is under way.
 * Settling: the earlier server may still be passing messages on by its routes.
 */
export type FailoverState =
  | "Connected"
  | "Leaving"
  | "Suspect"
  | "Broken"
  | "Draining"
  | "Failed"
  | "Joining"
  | "Settling";

/**
 * leaving, stopped: the remote tunnel's notices.
 * Silent: the peer owes an answer. Heard: it answers again, on this socket or a new one.
 * Cut: the socket of a resumable link has failed. Ended: the link is over, or a plain socket is closed.
 * Unreachable: the peer does not answer although another one does, and a plain gateway would have left it.
 * Found: another peer has sent its INFO. Moved: the session has that peer's socket.
 * Confirmed: the login is accepted. Down: no server of the region accepts a connection.
 * Late: the state's time is up.
 */
export type FailoverEvent =
  | ("leaving" | "stopped")
  | ("Silent" | "Recovered" | "Disconnected" | "Ended" | "Unreachable")
  | ("Found" | "FailedOver" | "Confirmed" | "Down" | "Late");

const WORKING = { Silent: "Suspect", Disconnected: "Broken", Ended: "Failed", stopped: "Draining" } as const;

/**
 * The next state for each event; an event without a cell changes nothing. A connection that cannot continue
 * elsewhere is closed instead of Draining or Gone, and stays Connected instead of Leaving.
 *
 * Doubted and Draining have no time limit, because the remote server may only be paused and may still deliver
 * what it was sent. The local nats-server ends such a wait when its PINGs stay unanswered. For the same
 * reason, silence ends Draining only if the remote server's socket has closed.
 */
export const FAILOVER: Readonly<
  Record<FailoverState, Partial<Record<FailoverEvent, FailoverState | "Closed">>>
> = {
  Connected: { ...WORKING, leaving: "Leaving" },
  Leaving: { ...WORKING, Found: "Draining" },
  Suspect: { Recovered: "Connected", Disconnected: "Broken", Unreachable: "Failed", Ended: "Failed" },
  Broken: { Recovered: "Connected", Unreachable: "Failed", Ended: "Failed", Down: "Closed", Late: "Closed" },
  Draining: { Ended: "Failed", Disconnected: "Failed", Silent: "Failed" },
  Failed: { Found: "Failed", FailedOver: "Joining", Down: "Closed", Late: "Closed" },
  Joining: { Confirmed: "Settling", Ended: "Failed", Disconnected: "Failed", Silent: "Failed", Late: "Closed" },
  Settling: { Late: "Connected", Ended: "Failed", Disconnected: "Failed" },
};
