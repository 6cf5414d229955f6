// Removes closed sessions from the caches of receivers. An outdated cache entry is never used, but without
// this removal it would stay until another subject needs its slot. Until then the entry would keep the
// session, its socket and its compression state in memory.

import type { Session } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Forwarder } from "../routing/forward.ts";
import type { InterestCleanup } from "./interest-cleanup.ts";

/** All connections that close within this time share one search of the caches. */
const DELAY_MILLIS: Millis = 5_000;

interface Dependencies {
  readonly forwarder: Pick<Forwarder, "fastPath" | "releaseClosed">;
  readonly cleanup: Pick<InterestCleanup, "inSlices">;
}

export class ClosedReceivers {
  #releaseAt: Millis = NEVER;

  constructor(private readonly core: Dependencies) {}

  add(session: Session, now: Millis): void {
    this.core.forwarder.fastPath?.sessionEnded(session);
    this.#releaseAt = Math.min(this.#releaseAt, now + DELAY_MILLIS);
  }

  tick(now: Millis): void {
    if (now < this.#releaseAt) return;
    this.#releaseAt = NEVER;
    const steps = this.core.forwarder.releaseClosed();
    this.core.cleanup.inSlices(() => steps.next().done !== true);
  }
}
