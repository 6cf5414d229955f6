// The stages through which a session ends. Only Session applies this table.
//
//   stage        the transport   meaning
//   Open         is open         The session reads and writes.
//   Flushing     is open         The transport closes once the pending output has been sent.
//   Aborting     is open         The transport closes at the next flush, and the pending output is dropped.
//   Retiring     is open         Like Aborting, but another session serves the peer, so nothing is reported.
//   Closed       is gone         The session has ended after Open or Flushing.
//   Aborted      is gone         The session has ended after Aborting.
//   Retired      is gone         The session has ended after Retiring.

export type SessionStage = "Open" | "Flushing" | "Aborting" | "Retiring" | "Closed" | "Aborted" | "Retired";

type Event = "close" | "abort" | "retire" | "lost";

/** The next stage for each stage and event. */
export const STAGES: Readonly<Record<SessionStage, Record<Event, SessionStage>>> = {
  Open: { close: "Flushing", abort: "Aborting", retire: "Retiring", lost: "Closed" },
  Flushing: { close: "Flushing", abort: "Aborting", retire: "Retiring", lost: "Closed" },
  Aborting: { close: "Aborting", abort: "Aborting", retire: "Retiring", lost: "Aborted" },
  Retiring: { close: "Retiring", abort: "Retiring", retire: "Retiring", lost: "Retired" },
  Closed: { close: "Closed", abort: "Closed", retire: "Closed", lost: "Closed" },
  Aborted: { close: "Aborted", abort: "Aborted", retire: "Aborted", lost: "Aborted" },
  Retired: { close: "Retired", abort: "Retired", retire: "Retired", lost: "Retired" },
};
