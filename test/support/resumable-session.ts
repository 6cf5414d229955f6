// Lets a test without a driver treat a session as if it ran on a resumable link.

import { ResumableState } from "../../src/connection/session/resumable-state.ts";
import type { Session } from "../../src/connection/session/session.ts";

/** Gives the session the state of a resumable link that has begun, unless it already has a link. */
export function makeResumable(session: Session): void {
  if (session.resumable === null)
    Object.defineProperty(session, "resumable", { value: new ResumableState(null) });
}
