// Collects all losses of accepted messages on this server in one incident log. Messages that a rule denies
// are not losses. Decision 59 has the reasons.

import { type Millis, timeOfDate } from "../../../lib/clock.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import { DroppedMessages } from "./dropped-messages.ts";
import { About, IncidentLog } from "./incident-log.ts";
import { LinkGaps } from "./link-gaps.ts";
import { RoleGaps } from "./role-gaps.ts";

/** How much the region depends on this server.
 *  - "none": it forwards nothing.
 *  - "shared": it forwards, but a standby, another box or another tunnel can take over.
 *  - "sole": no message crosses without it. */
export type Duty = "none" | "shared" | "sole";

/** How the previous process ended. */
export interface PreviousRun {
  readonly duty: Duty;
  readonly hasStopped: boolean;
  /** The last time at which that process was known to be running, in milliseconds since 1970. */
  readonly aliveAt: Millis;
}

export class Incidents {
  readonly log: IncidentLog;
  readonly #dropped: DroppedMessages;
  readonly #links: LinkGaps;
  readonly #roles: RoleGaps | null;

  constructor(private readonly core: AnyCore) {
    const { regions, pair, environment } = core;
    this.log = new IncidentLog(environment.clock, regions.reporter);
    this.#dropped = new DroppedMessages(core, this.log);
    this.#links = new LinkGaps(core, this.log);
    this.#roles = pair && new RoleGaps(pair, this.log);
    core.past.onAdded = (session, now) => {
      this.#links.ended(session, now);
      this.#dropped.ended(session, now);
    };
  }

  /** Call it once a second. */
  check(): void {
    const now = this.core.now();
    for (const session of this.core.sessions.values()) this.#dropped.check(session, now);
    this.#links.check(now);
    this.#roles?.check(now);
  }

  get duty(): Duty {
    const { core } = this;
    const { pair, leafs } = core;
    if (core.isTunnel) return core.regions.connections.length > 0 ? "shared" : "none";
    const hasLinks =
      this.#links.reached.size > 0 ||
      (!core.hasGateways && leafs?.remotes.ofAccounts.some(({ everConnected }) => everConnected) === true);
    if (!hasLinks || pair?.isForwarding === false) return "none";
    return (pair?.status.standbys ?? core.routes.servers.length) > 0 ? "shared" : "sole";
  }

  /**
   * Records the losses that the end of the previous process may have caused. A clean stop with the duty
   * "shared" needs no record here: a tunnel has recorded the stop itself, and a sidecar's peer has recorded
   * the failover. Nor does the clean stop of a server without leaf nodes. No cluster or edge server goes on
   * publishing without it, and the messages that it still held were counted when their connections closed.
   */
  restarted({ duty, hasStopped, aliveAt }: PreviousRun): void {
    const { startedAt, environment, leafs } = this.core;
    if (duty === "none" || (hasStopped && (duty === "shared" || leafs === null))) return;
    const cause = hasStopped ? "stop" : "crash";
    const endedAt = Math.min(timeOfDate(environment.clock, aliveAt), startedAt);
    this.log.add({ about: About.Own, cause, at: endedAt });
    if (duty === "shared") return;
    if (this.#roles !== null) this.#roles.restarted(cause, endedAt);
    else this.log.add({ about: About.Own, cause, gapSince: endedAt, at: startedAt });
  }
}
