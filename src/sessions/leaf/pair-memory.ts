// What a server remembers of the other servers beside a hub's cluster, from one connection to the next.

import type { Millis } from "../../lib/clock.ts";
import type { CloseReason } from "../common/close.ts";
import { ActiveRecord } from "../common/standbys.ts";
import type { Mark } from "./marks.ts";

/** An active server that waits for us to take over, see hand-over.ts. */
export interface Awaited {
  readonly mark: Mark;
  /** We look for the hub that it is connected to. After this many more dials, any hub will do. */
  hubsLeft: number;
}

/** How long the interest of another active server may remain, and look like a loop. */
const MET_MILLIS: Millis = 60_000;

export class PairMemory {
  /** Which server is active in the account. */
  readonly active = new ActiveRecord();
  /** Names of servers that were active and stopped responding. */
  readonly silent = new Set<string>();
  /** The next connection takes over from this server. */
  awaited: Awaited | null = null;
  /** As a standby, we have just moved away from the hub of the active server. */
  hasMoved = false;
  /** Why the last connection ended. It explains the next change of the active server. */
  #why = "";
  #metAt: Millis = Number.NEGATIVE_INFINITY;

  /** A connection found this server active. Returns a line for the log; null if none is needed. */
  activeIs(server: string, account: string, now: Millis): string | null {
    const text = this.active.begins(server, `in account "${account}"`, this.#why, now);
    this.#why = "";
    this.awaited = null;
    return text;
  }

  /** A connection ended. `hasMet`: it has seen another active server. */
  closed(reason: CloseReason, error: string, hasMet: boolean, now: Millis): void {
    if (reason === "Region Already Joined") this.#why = "both were active";
    else if (reason !== "Standby Moves") this.#why = error || reason;
    if (hasMet) this.#metAt = now;
  }

  hasMetLately(now: Millis): boolean {
    return now - this.#metAt < MET_MILLIS;
  }
}
