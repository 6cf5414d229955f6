// Records the periods in which neither sidecar forwarded messages for the cluster, or for a part of it.

import { type Millis, NEVER } from "../../../lib/clock.ts";
import type { Pair } from "../../../router/sidecar/failover/failover.ts";
import type { IncidentCause } from "../../api/losses.ts";
import { About, type IncidentLog } from "./incident-log.ts";

export class RoleGaps {
  /** The last time at which a server of the region is known to have forwarded; NEVER if none has. */
  #forwardedAt: Millis = NEVER;
  #checkedAt: Millis;
  /** Whether, at the last check, this server was waiting for the region to get an active server. It waits as
   *  a candidate in the election, and after it has yielded to its peer. */
  #wasWaiting = false;
  #wasForwarding = false;
  /** Why and when the previous process ended. It is null unless that left the region without an active
   *  server. */
  #restart: { readonly cause: IncidentCause; readonly gapSince: Millis } | null = null;

  constructor(
    private readonly pair: Pair,
    private readonly log: IncidentLog,
  ) {
    this.#checkedAt = pair.election.since;
  }

  /**
   * Notes when the previous process ended. The time since then is recorded as an outage, unless the peer has
   * become active meanwhile.
   */
  restarted(cause: IncidentCause, gapSince: Millis): void {
    this.#restart = { cause, gapSince };
  }

  /** Call it once a second. */
  check(now: Millis): void {
    const { pair, log } = this;
    const { election } = pair;
    const { role, active, recent, servers, presence } = pair.status;
    for (const change of recent.filter(({ at }) => at > this.#checkedAt)) {
      const { at, before } = change;
      if (change.active !== election.name) this.#restart = null;
      else if (before !== "") this.#failedOver(at);
      else if (this.#restart !== null) log.add({ about: About.Own, ...this.#restart, at });
    }
    // Record a time without an active server only if that is certain. A candidate without a link to its peer
    // cannot know whether the peer has taken over.
    const isCertain = role === "candidate" ? servers.every(({ link }) => link !== "down") : pair.isForwarding;
    // A server can stand down and become active again between two checks, as after a yield that fails.
    const hasResumed = this.#wasForwarding && pair.isForwarding && election.since > this.#checkedAt;
    if ((this.#wasWaiting || hasResumed) && isCertain && this.#forwardedAt !== NEVER)
      log.add({ about: About.Own, cause: "no_active", gapSince: this.#forwardedAt, at: now });
    if (presence === "lost")
      log.add({ about: About.Own, cause: "cluster_split", gapSince: this.#checkedAt, at: now });
    this.#wasWaiting = role === "candidate" || pair.isYielding;
    this.#wasForwarding = pair.isForwarding;
    this.#checkedAt = now;
    if (pair.isForwarding) this.#forwardedAt = now;
    // A peer that has yielded calls itself active until its drain ends, but forwards nothing.
    else if (active !== "" && election.peer!.heartbeat?.isYielding !== true)
      this.#forwardedAt = election.peer!.seenAt;
  }

  #failedOver(at: Millis): void {
    const { peer } = this.pair.election;
    const heardAt = peer?.isForwarding === true && peer.seenAt <= at ? peer.seenAt : this.#forwardedAt;
    this.log.add({ about: About.Own, cause: "failover", gapSince: Math.min(heardAt, at), at });
  }
}
