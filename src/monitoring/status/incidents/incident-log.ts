// Stores this region's incidents of message loss. Losses on one link in close succession form one record.
// Each server also stores the records of the region's other servers, so that a record outlives the server
// that created it.

import { type Clock, dateOf, type Millis } from "../../../lib/clock.ts";
import { type Incident, readIncident } from "../../../protocol/incident.ts";
import type { IncidentCause, LossCount } from "../../api/losses.ts";

/** Maximum number of records. Beyond it, the record with the earliest end is deleted. */
export const INCIDENTS_MAX = 200;

/**
 * An incident is shown for this long after its last loss. One that lasts longer is split into several
 * records.
 */
const RECENT_MILLIS: Millis = 3_600_000;

/** A loss that comes at least this long after the previous loss begins a new incident. */
const PAUSE_MILLIS: Millis = 60_000;

/** An incident's `about` names the other end of the affected link. That is usually a region, and otherwise
 *  one of these values. They cannot collide with a region's name, which is never empty and has no spaces. */
export const About = {
  Own: "",
  Routes: "its other servers",
  Hubs: "its hubs",
  Leafs: "leaf nodes",
  Clients: "its clients",
} as const;

/** One loss of messages. Its times are on the server's monotonic clock. */
export interface LossEvent {
  readonly about: string;
  readonly cause: IncidentCause;
  readonly at: Millis;
  /** The start of the outage, if the link was down until `at`. */
  readonly gapSince?: Millis;
  /** Absent if the number is unknown. The messages count as lost, unless the cause is "unconfirmed". */
  readonly messages?: number;
  readonly accounts?: readonly string[];
  /** The names of the servers, if `about` stands for several, as "leaf nodes" does. */
  readonly peers?: readonly string[];
}

export class IncidentLog {
  /** Incremented whenever the records change. */
  version = 0;
  /** The losses that this process has recorded, keyed by the other end of the link (the incident's
   *  `about`). */
  readonly totals: Readonly<Record<LossCount, Map<string, number>>> = {
    lost_messages: new Map(),
    unconfirmed_messages: new Map(),
    unknown_loss_incidents: new Map(),
  };
  readonly #records = new Map<string, Incident>();
  /** For each record of this server: the date up to which the link's downtime is already counted. */
  readonly #gapEnds = new WeakMap<Incident, Millis>();

  /** `server` is this server's name as it appears in its records. */
  constructor(
    private readonly clock: Clock,
    private readonly server: string,
  ) {}

  /** All records, latest first. */
  get all(): Incident[] {
    return [...this.#records.values()].sort(latestFirst);
  }

  get recent(): Incident[] {
    return recentOf(this.all, dateOf(this.clock));
  }

  /** Records a loss. If outages overlap, as those of several connections do, the overlap counts once. */
  add({ about, cause, at, gapSince = at, messages, accounts = [], peers }: LossEvent): void {
    const since = Math.round(dateOf(this.clock, gapSince));
    const end = Math.round(dateOf(this.clock, at));
    const names = readIncident({ server: this.server, about, accounts, peers });
    const last = this.#latest(names, end);
    const gapEnd = (last && this.#gapEnds.get(last)) ?? 0;
    const start = Math.min(end, Math.max(since, gapEnd));
    const [lost, unconfirmed] = cause === "unconfirmed" ? [0, messages ?? 0] : [messages ?? 0, 0];
    const counts = { lost, unconfirmed, isUncounted: messages === undefined, gapMillis: end - start };
    const loss = { ...names, start, end, causes: [cause], ...counts };
    const earlier = last !== undefined && continues(last, loss) ? last : null;
    const record = earlier === null ? loss : sumOf(earlier, loss);
    this.#gapEnds.set(record, start < end ? end : gapEnd);
    this.#keep(record);
    this.#count("lost_messages", about, lost);
    this.#count("unconfirmed_messages", about, unconfirmed);
    if (loss.isUncounted && !earlier?.isUncounted) this.#count("unknown_loss_incidents", about, 1);
  }

  #count(name: LossCount, about: string, added: number): void {
    const totals = this.totals[name];
    if (added > 0 && (totals.has(about) || totals.size < INCIDENTS_MAX))
      totals.set(about, (totals.get(about) ?? 0) + added);
  }

  /**
   * Returns the latest record with the same `server` and `about`. Ignores records that begin long after
   * `date`, which exist if the clock was set back.
   */
  #latest({ server, about }: Incident, date: Millis): Incident | undefined {
    let latest: Incident | undefined;
    for (const each of this.#records.values()) {
      if (each.server !== server || each.about !== about || each.start - date >= PAUSE_MILLIS) continue;
      if (each.start >= (latest?.start ?? 0)) latest = each;
    }
    return latest;
  }

  /**
   * Merges records from the state file or from another server of this region. A known record is replaced only
   * by a more recent version.
   */
  learn(incidents: readonly Incident[]): void {
    const date = Math.round(dateOf(this.clock));
    for (const incident of incidents) {
      const known = this.#records.get(keyOf(incident));
      // Clamp the end to now. A record from a server whose clock is ahead would otherwise stay recent for too
      // long.
      const end = Math.min(incident.end, date);
      if (known === undefined || end > known.end || countedIn(incident) > countedIn(known))
        this.#keep({ ...incident, end });
    }
  }

  #keep(incident: Incident): void {
    this.version++;
    this.#records.set(keyOf(incident), incident);
    if (this.#records.size > INCIDENTS_MAX) this.#records.delete(keyOf(this.all.at(-1)!));
  }
}

/** Returns the incidents of the hour before `date`. */
export function recentOf<T extends Incident>(incidents: readonly T[], date: Millis): T[] {
  return incidents.filter(({ end }) => date - end < RECENT_MILLIS);
}

/** One incident, merged from the records of all servers of a region. */
export interface JoinedIncident extends Incident {
  readonly servers: readonly string[];
}

/** Merges the records that a region's servers have of the same incident. The result is sorted latest
 *  first. */
export function joined(records: readonly Incident[]): JoinedIncident[] {
  const incidents: JoinedIncident[] = [];
  for (const record of records.toSorted((one, other) => one.start - other.start)) {
    const at = incidents.findLastIndex(({ about }) => about === record.about);
    const last = incidents[at];
    if (last === undefined || !continues(last, record)) {
      incidents.push({ ...record, servers: [record.server] });
      continue;
    }
    const sum = sumOf(last, record);
    // The downtimes cannot simply be added: all tunnels record the same outage in full, while each sidecar
    // records only a part of it. So their sum is capped at the length of the incident.
    const gapMillis = Math.max(
      last.gapMillis,
      record.gapMillis,
      Math.min(sum.gapMillis, sum.end - sum.start),
    );
    incidents[at] = { ...sum, gapMillis, servers: [...new Set([...last.servers, record.server])].sort() };
  }
  return incidents.sort(latestFirst);
}

function continues(earlier: Incident, { start, end }: Incident): boolean {
  const isNear = start - earlier.end < PAUSE_MILLIS && earlier.start - end < PAUSE_MILLIS;
  return isNear && start - earlier.start < RECENT_MILLIS;
}

function sumOf(earlier: Incident, later: Incident): Incident {
  return readIncident({
    ...earlier,
    end: Math.max(earlier.end, later.end),
    causes: [...new Set([...earlier.causes, ...later.causes])],
    accounts: [...new Set([...earlier.accounts, ...later.accounts])],
    peers: [...new Set([earlier, later].flatMap(({ peers = [] }) => peers))],
    lost: Math.min(earlier.lost + later.lost, Number.MAX_SAFE_INTEGER),
    unconfirmed: Math.min(earlier.unconfirmed + later.unconfirmed, Number.MAX_SAFE_INTEGER),
    isUncounted: earlier.isUncounted || later.isUncounted,
    gapMillis: earlier.gapMillis + later.gapMillis,
  });
}

function countedIn({ lost, unconfirmed }: Incident): number {
  return lost + unconfirmed;
}

function keyOf({ server, about, start }: Incident): string {
  return `${server}\n${about}\n${start}`;
}

function latestFirst(one: Incident, other: Incident): number {
  return other.end - one.end;
}
