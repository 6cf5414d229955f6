// What a server knows of a partner, another server of its region: from beats, and from answers at the
// cluster.

import type { Millis } from "../lib/clock.ts";
import { isOwnRegion, namesServer } from "../lib/region-name.ts";
import type { Beat } from "./heartbeat.ts";
import type { MarkSign } from "./hub-presence.ts";
import type { HubLogin } from "./presence.ts";
import { carries } from "./roles.ts";
import { PATIENCE_MILLIS } from "./times.ts";

/** Whether two gateway names are those of different servers of one region. */
export function arePartners(one: string, other: string): boolean {
  return one !== other && namesServer(other) && isOwnRegion(one, other);
}

export class Partner {
  /** Its newest beat. */
  beat: Beat | null = null;
  /** It has had a gateway connection ever since that beat. A later one does not make the beat count again. */
  isLinked = false;
  /** It wrote that beat after this time of our clock. */
  beatAt: Millis = Number.NEGATIVE_INFINITY;
  /** The same for its newest word, beat or answer. The fields below are from that word. */
  spokeAt: Millis = Number.NEGATIVE_INFINITY;
  carries = false;
  term = 0;
  isProved = false;
  login: HubLogin = { name: "", cluster: "" };

  /** `name`: its gateway name. */
  constructor(readonly name: string) {}

  onBeat(beat: Beat, now: Millis): void {
    if (beat.echo === null) return;
    // Rule 3: the echo says how old a beat is. After a cut, seconds of old beats arrive at once.
    const at = Math.min(beat.echo, now);
    // Two connections carry the same beats, and one of them may be from before a restart.
    if (beat.key === this.beat?.key ? beat.time < this.beat.time : at < this.beatAt) return;
    this.beat = beat;
    this.isLinked = true;
    this.beatAt = Math.max(this.beatAt, at);
    if (this.beatAt < this.spokeAt) return;
    this.spokeAt = this.beatAt;
    this.carries = carries(beat.role);
    this.term = beat.term;
    this.isProved = true;
    this.login = beat;
  }

  onAnswer({ mark, at, isProved }: MarkSign): void {
    if (at <= this.spokeAt) return;
    this.spokeAt = at;
    this.carries = true;
    this.term = isProved ? (mark.term ?? 0) : 0;
    this.isProved = isProved;
    this.login = mark;
  }

  /** Returns its beat if that is recent, and its connection is still open. */
  heard(now: Millis, withinMillis = PATIENCE_MILLIS): Beat | null {
    return this.isLinked && now - this.beatAt < withinMillis ? this.beat : null;
  }

  /** Whether it has recently said that it carries. */
  claims(now: Millis): boolean {
    return this.carries && now - this.spokeAt < PATIENCE_MILLIS;
  }
}
