// Logs the election's results and warnings, and builds the status for monitoring.

import type { Millis } from "../../../lib/clock.ts";
import type { Log } from "../../../lib/log.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { Election } from "./election.ts";
import type { Peer } from "./peer.ts";
import type { Reach } from "./reach.ts";
import {
  type ActiveChange,
  CHANGE_REASONS,
  type ChangeCause,
  type PairStatus,
  type RegionServer,
} from "./status.ts";

/** The warning texts. For `third`, `name` is the third server; for the others, it is the active server. */
const WARNINGS = {
  third: (name: string) =>
    `"${name}" is a third server of this region and is not used. Stop it: a region can have at most two`,
  unlinked: (name: string) =>
    `No gateway connection to "${name}", which is active: it cannot yield to this server. List this ` +
    "region in gateway.gateways, and open the gateway port between its servers",
  hidden: (name: string) =>
    `The cluster does not show the presence subscriptions of "${name}": only the gateway connection shows ` +
    "that it is active. Turn isolate_leafnode_interest off, and check that both servers connect to the same " +
    "cluster",
  lost: (name: string) =>
    `The cluster seems to be partitioned: "${name}" is active, but its presence subscriptions are gone. ` +
    "Clients in this partition cannot reach other regions. Check the cluster's routes",
} as const;

type Warning = keyof typeof WARNINGS;

/** A warning is logged only after its condition has lasted this long. */
const WARN_MILLIS: Millis = 3_000;

/** How many changes of the active server are remembered. This is more than can happen between two samples of
 *  the history. */
const RECENT_MAX = 8;

export class Reporter {
  /** The last server that was known to be active. */
  #active = "";
  #since: Millis;
  #cause: ChangeCause = "start";
  readonly #changes: Partial<Record<ChangeCause, number>> = {};
  #recent: readonly ActiveChange[] = [];
  #hasSeenPresence = false;
  #condition: Warning | null = null;
  #conditionSince: Millis = 0;
  #warning: Warning | null = null;

  constructor(
    private readonly election: Election,
    private readonly log: Log,
  ) {
    this.#since = election.since;
  }

  /** Call it after each step of the election. `showsLeader` is true if this server is a standby and sees the
   *  active server's presence subscription in the cluster. */
  update(reach: Reach, showsLeader: boolean, now: Millis): void {
    const active = this.#activeAt(now);
    const third = this.election.third(now);
    if (active !== "" && active !== this.#active) this.#changed(active, now);
    this.#hasSeenPresence ||= showsLeader;
    const ofStandby = third === this.election.name ? null : this.#conditionOf(reach, showsLeader, now);
    const condition = ofStandby ?? (third === "" ? null : "third");
    if (condition !== this.#condition) this.#conditionSince = now;
    this.#condition = condition;
    const warning = now - this.#conditionSince >= WARN_MILLIS ? condition : null;
    const peer = warning === "third" ? third : active;
    if (warning !== null && warning !== this.#warning)
      this.log.warn(WARNINGS[warning](peer), { kind: "gateway", peer });
    this.#warning = warning;
  }

  status(reach: Reach, now: Millis): PairStatus {
    const { name, role, peer, damping } = this.election;
    const states = [{ role, ...reach }, peer?.recentHeartbeat(now)];
    const self: RegionServer = { name, role, link: "self", missing: missingOf(reach) };
    const servers = peer === null ? [self] : [self, serverOf(peer, now)];
    const causes = damping
      .report(now)
      .map(([cause, count]) => ({ cause, count, pauseMillis: damping.pauseMillis(cause, now) }));
    return {
      name: regionOf(name),
      role,
      active: this.#activeAt(now),
      since: this.#since,
      reason: CHANGE_REASONS[this.#cause],
      servers: servers.sort((a, b) => (a.name < b.name ? -1 : 1)),
      third: this.election.third(now),
      standbys: states.filter((each) => each?.role === "standby" && each.accountsUp > 0).length,
      changes: this.#changes,
      recent: this.#recent,
      damped: causes.filter(({ pauseMillis }) => pauseMillis > 0),
      presence: this.#warning === "lost" || this.#warning === "hidden" ? this.#warning : "seen",
    };
  }

  /** The gateway name of the active server; "" if none is known. */
  #activeAt(now: Millis): string {
    const { role, name, leader } = this.election;
    if (role === "active") return name;
    return leader?.claimsToForward(now) === true ? leader.name : "";
  }

  #changed(active: string, now: Millis): void {
    const { leader, cause: own } = this.election;
    const before = this.#active;
    // Only a heartbeat says why the peer took over.
    const reported =
      leader === null ? own : (leader.recentHeartbeat(now)?.cause ?? (before === "" ? "start" : "silent"));
    const cause = reported === "start" && before !== "" ? "conflict" : reported;
    this.#active = active;
    this.#since = now;
    this.#cause = cause;
    this.#recent = [...this.#recent, { at: now, active, before, cause }].slice(-RECENT_MAX);
    if (before !== "") this.#changes[cause] = (this.#changes[cause] ?? 0) + 1;
    const instead = before === "" ? "" : `, no longer "${before}"`;
    const why = before === "" && cause !== "start" ? "" : `: ${CHANGE_REASONS[cause]}`;
    this.log.info(`"${active}" is active${instead}${why}`, { kind: "gateway", peer: active });
  }

  /** Returns the warning that applies to a standby's view of the active server; null if there is none, or if
   *  this server is not a standby. */
  #conditionOf({ accountsUp }: Reach, showsLeader: boolean, now: Millis): Warning | null {
    const { role, leader } = this.election;
    if (role !== "standby" || leader?.claimsToForward(now) !== true) return null;
    const heartbeat = leader.recentHeartbeat(now);
    if (heartbeat === null) return "unlinked";
    if (showsLeader || accountsUp === 0 || heartbeat.accountsUp === 0) return null;
    return this.#hasSeenPresence ? "lost" : "hidden";
  }
}

function serverOf(peer: Peer, now: Millis): RegionServer {
  const { name } = peer;
  const heartbeat = peer.recentHeartbeat(now);
  if (heartbeat !== null) return { name, role: heartbeat.role, link: "up", missing: missingOf(heartbeat) };
  return { name, role: peer.claimsToForward(now) ? "active" : "unknown", link: "down", missing: [] };
}

function missingOf({ missing, accountsDown }: Reach): readonly string[] {
  if (accountsDown === 0) return missing;
  return [...missing, accountsDown === 1 ? "1 account" : `${accountsDown} accounts`];
}
