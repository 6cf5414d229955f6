// What a server knows of a peer, another server of its region: from heartbeats, and from answers at the
// cluster.

import type { Millis } from "../lib/clock.ts";
import { isOwnRegion, namesServer } from "../lib/region-name.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { MarkSign } from "./hub-presence.ts";
import type { HubLogin } from "./presence.ts";
import { carries } from "./roles.ts";
import { FAILOVER_TIMEOUT_MILLIS } from "./times.ts";

/** Whether two gateway names are those of different servers of one region. */
export function arePeers(one: string, other: string): boolean {
  return one !== other && namesServer(other) && isOwnRegion(one, other);
}

export class Peer {
  /** Its newest heartbeat. */
  heartbeat: Heartbeat | null = null;
  /** It has had a gateway connection ever since that heartbeat. A later one does not make the heartbeat count
   *  again. */
  isLinked = false;
  /** It wrote that heartbeat after this time of our clock. */
  heartbeatAt: Millis = Number.NEGATIVE_INFINITY;
  /** The same for its newest word, heartbeat or answer. The fields below are from that word. */
  spokeAt: Millis = Number.NEGATIVE_INFINITY;
  carries = false;
  term = 0;
  isProved = false;
  login: HubLogin = { name: "", cluster: "" };

  /** `name`: its gateway name. */
  constructor(readonly name: string) {}

  onHeartbeat(heartbeat: Heartbeat, now: Millis): void {
    if (heartbeat.echo === null) return;
    // Rule 3: the echo says how old a heartbeat is. After a cut, seconds of old heartbeats arrive at once.
    const at = Math.min(heartbeat.echo, now);
    // Two connections carry the same heartbeats, and one of them may be from before a restart.
    if (heartbeat.key === this.heartbeat?.key ? heartbeat.time < this.heartbeat.time : at < this.heartbeatAt)
      return;
    this.heartbeat = heartbeat;
    this.isLinked = true;
    this.heartbeatAt = Math.max(this.heartbeatAt, at);
    if (this.heartbeatAt < this.spokeAt) return;
    this.spokeAt = this.heartbeatAt;
    this.carries = carries(heartbeat.role);
    this.term = heartbeat.term;
    this.isProved = true;
    this.login = heartbeat;
  }

  onAnswer({ mark, at, isProved }: MarkSign): void {
    if (at <= this.spokeAt) return;
    this.spokeAt = at;
    this.carries = true;
    this.term = isProved ? (mark.term ?? 0) : 0;
    this.isProved = isProved;
    this.login = mark;
  }

  /** Returns its heartbeat if that is recent, and its connection is still open. */
  heard(now: Millis, withinMillis = FAILOVER_TIMEOUT_MILLIS): Heartbeat | null {
    return this.isLinked && now - this.heartbeatAt < withinMillis ? this.heartbeat : null;
  }

  /** Whether it has recently said that it carries. */
  claims(now: Millis): boolean {
    return this.carries && now - this.spokeAt < FAILOVER_TIMEOUT_MILLIS;
  }
}
