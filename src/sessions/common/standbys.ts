// The rules by which one of several servers beside a cluster is active and the others are its standbys.

import { type Millis, NEVER } from "../../lib/clock.ts";

/** How long a standby leaves it to each better one to take over. */
export const TURN_MILLIS = 300;

/** A server that waits until the active one leaves. */
export interface Standby {
  /** Its server name. */
  readonly appliance: string;
  /** How many of its regions it is not connected to. */
  readonly missing: number;
}

/** Whether `one` takes over before `other`: it lacks fewer regions, or has the lower name. */
export const isBetter = (one: Standby, other: Standby): boolean =>
  one.missing === other.missing ? one.appliance < other.appliance : one.missing < other.missing;

/** Time in which an active server may get back a region that its standby has. */
const OUTDONE_MILLIS = 1_000;

/** Notices that a standby has been connected to more regions than the active server for some time. */
export class Comparison {
  #since: Millis = NEVER;

  /** `missing`: how many regions the active server lacks. */
  isOutdone(missing: number, standbys: Iterable<Standby>, now: Millis): boolean {
    const isWorse = [...standbys].some((standby) => standby.missing < missing);
    this.#since = isWorse ? Math.min(this.#since, now) : NEVER;
    return now - this.#since >= OUTDONE_MILLIS;
  }
}

/** Times in which a server must show a sign of life, in intervals between two of them. Shorter ones cause
 *  false alarms, and each costs a tenth of a second without messages. */
const SILENCE = 5;
const SILENCE_MAX = 15;
/** On a busy machine or network, where signs of life come late, the time is this many times the longest
 *  pause. */
const LATE_FACTOR = 3;
/** How much of the longest pause is left after each sign: a late one is forgotten after a few seconds. */
const FORGET = 0.95;
/** Assumed before the first signs, in intervals. */
const LONGEST = 2;

/** How long a server that shows signs of life several times a second may be silent before it counts as
 *  lost. */
export class Patience {
  /** The longest pause between two signs, as far as it is not forgotten. */
  #longest: Millis;

  constructor(private readonly intervalMillis: Millis) {
    this.#longest = LONGEST * intervalMillis;
  }

  /** There was this time between two signs. */
  measured(pause: Millis): void {
    this.#longest = Math.max(this.#longest * FORGET, pause);
  }

  get millis(): Millis {
    const silence = Math.max(SILENCE * this.intervalMillis, this.#longest * LATE_FACTOR);
    return Math.min(SILENCE_MAX * this.intervalMillis, silence);
  }
}

/** The one of several servers that is active. */
export interface ActiveServer {
  readonly name: string;
  readonly since: Millis;
  /** Why it is, for people. */
  readonly why: string;
}

/** Which server is active, as far as this one knows, and how often that changed. */
export class ActiveRecord {
  /** null: not known yet. */
  server: ActiveServer | null = null;
  changes = 0;

  /** Returns what the log should say; null if this server was active already, or is the first that is
   *  known. `why`: "" if it is not known. */
  begins(name: string, where: string, why: string, now: Millis): string | null {
    const before = this.server;
    if (before?.name === name) return null;
    const unknown = before === null ? "it connected first" : `it replaced "${before.name}"`;
    this.server = { name, since: now, why: why === "" ? unknown : why };
    if (before === null) return null;
    this.changes++;
    return `"${name}" is active ${where}, no longer "${before.name}": ${this.server.why}`;
  }
}
