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

const STAGES: Readonly<Record<SessionStage, Partial<Record<Event, SessionStage>>>> = {
  Open: { close: "Flushing", abort: "Aborting", retire: "Retiring", lost: "Closed" },
  Flushing: { abort: "Aborting", retire: "Retiring", lost: "Closed" },
  Aborting: { retire: "Retiring", lost: "Aborted" },
  Retiring: { lost: "Retired" },
  Closed: {},
  Aborted: {},
  Retired: {},
};

/** Returns the next stage. An event that has no cell in the table leaves the stage unchanged. */
export function stageAfter(stage: SessionStage, event: Event): SessionStage {
  return STAGES[stage][event] ?? stage;
}
