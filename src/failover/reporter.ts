// Tells people what the election decides: the lines of the log, and the status for monitoring.

import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { regionOf } from "../lib/region-name.ts";
import type { Election } from "./election.ts";
import type { Reach } from "./heartbeat.ts";
import type { Peer } from "./peer.ts";
import { CHANGE_REASONS, type ChangeCause, type RegionServer, type RegionStatus } from "./status.ts";

/** What a standby can find wrong with the active server, which has this name. */
const WARNINGS = {
  unlinked: (name: string) =>
    `No gateway connection to "${name}", which is active: it cannot switch over without loss. List this ` +
    "region in gateway.gateways, and open the gateway port between its servers",
  hidden: (name: string) =>
    `The cluster does not show the presence subscriptions of "${name}": only the gateway connection tells that it is active. ` +
    "Turn isolate_leafnode_interest off, and check that both servers connect to the same cluster",
  lost: (name: string) =>
    `The cluster seems to be cut in two: "${name}" is active, but its presence subscriptions are gone. Clients of this part ` +
    "reach no other region. Check the routes of the cluster",
} as const;

type RegionWarning = keyof typeof WARNINGS;

/** A condition must last this long for a warning. */
const WARN_MILLIS: Millis = 3_000;

export class RegionRecord {
  /** The last server that was known to be active. */
  #active = "";
  #since: Millis;
  #cause: ChangeCause = "start";
  readonly #changes: Partial<Record<ChangeCause, number>> = {};
  #hasSeenMarks = false;
  #condition: RegionWarning | null = null;
  #conditionSince: Millis = 0;
  #warning: RegionWarning | null = null;

  constructor(
    private readonly election: Election,
    private readonly log: Log,
  ) {
    this.#since = election.since;
  }

  /** The gateway name of the active server; "" if none is known. */
  activeAt(now: Millis): string {
    const { role, name, leader } = this.election;
    if (role === "active" || role === "leaving") return name;
    return leader?.claims(now) === true ? leader.name : "";
  }

  /** Call it after each step. `showsLeader`: the cluster has marks of the server that we stand by for. */
  update(reach: Reach, showsLeader: boolean, now: Millis): void {
    const { leader } = this.election;
    const active = this.activeAt(now);
    const isJoining = leader?.heard(now)?.role === "joining";
    if (active !== "" && active !== this.#active && !isJoining) this.#changed(active, now);
    this.#hasSeenMarks ||= showsLeader;
    const condition = this.#conditionOf(reach, showsLeader, now);
    if (condition !== this.#condition) this.#conditionSince = now;
    this.#condition = condition;
    const warning = now - this.#conditionSince >= WARN_MILLIS ? condition : null;
    if (warning !== null && warning !== this.#warning)
      this.log.warn(WARNINGS[warning](active), { kind: "gateway", peer: active });
    this.#warning = warning;
  }

  #changed(active: string, now: Millis): void {
    const { leader, cause: own } = this.election;
    const before = this.#active;
    // A mark does not say why its author took over.
    const said = leader === null ? own : (leader.heard(now)?.cause ?? (before === "" ? "start" : "silent"));
    const cause = said === "start" && before !== "" ? "conflict" : said;
    this.#active = active;
    this.#since = now;
    this.#cause = cause;
    if (before !== "") this.#changes[cause] = (this.#changes[cause] ?? 0) + 1;
    const instead = before === "" ? "" : `, no longer "${before}"`;
    const why = before === "" && cause !== "start" ? "" : `: ${CHANGE_REASONS[cause]}`;
    this.log.info(`"${active}" is active${instead}${why}`, { kind: "gateway", peer: active });
  }

  #conditionOf({ accountsUp }: Reach, showsLeader: boolean, now: Millis): RegionWarning | null {
    const { role, leader } = this.election;
    if (role !== "standby" || leader?.claims(now) !== true) return null;
    const heartbeat = leader.heard(now);
    if (heartbeat === null) return "unlinked";
    if (showsLeader || accountsUp === 0 || heartbeat.accountsUp === 0) return null;
    return this.#hasSeenMarks ? "lost" : "hidden";
  }

  status(reach: Reach, now: Millis): RegionStatus {
    const { name, role, peers } = this.election;
    const others = [...peers.values()];
    const standings = [{ role, ...reach }, ...others.map((each) => each.heard(now))];
    const self: RegionServer = { name, role, link: "self", missing: missingOf(reach) };
    return {
      name: regionOf(name),
      role,
      active: this.activeAt(now),
      since: this.#since,
      reason: CHANGE_REASONS[this.#cause],
      servers: [self, ...others.map((each) => serverOf(each, now))].sort((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
      standbys: standings.filter((each) => each?.role === "standby" && each.accountsUp > 0).length,
      changes: this.#changes,
      marks: this.#warning === "lost" || this.#warning === "hidden" ? this.#warning : "seen",
    };
  }
}

function serverOf(peer: Peer, now: Millis): RegionServer {
  const { name } = peer;
  const heartbeat = peer.heard(now);
  if (heartbeat !== null) return { name, role: heartbeat.role, link: "up", missing: missingOf(heartbeat) };
  return { name, role: peer.claims(now) ? "active" : "unknown", link: "down", missing: [] };
}

function missingOf({ missing, accountsDown }: Reach): readonly string[] {
  if (accountsDown === 0) return missing;
  return [...missing, accountsDown === 1 ? "1 account" : `${accountsDown} accounts`];
}
