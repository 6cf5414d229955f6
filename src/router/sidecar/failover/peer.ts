// The last known state of the peer, which is the other sidecar of this region. The state comes from the
// peer's heartbeats and from its replies to probes.

import type { Millis } from "../../../lib/clock.ts";
import type { HubLogin } from "../../leaf/fence.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { PresenceEvent } from "./hub.ts";
import { FAILOVER_TIMEOUT_MILLIS } from "./times.ts";

export class Peer {
  /** The peer's latest heartbeat, and the earliest time on our clock at which it can have been written. */
  heartbeat: Heartbeat | null = null;
  heartbeatAt: Millis = Number.NEGATIVE_INFINITY;
  /** Whether the peer has had a gateway connection to us without interruption since that heartbeat. */
  isLinked = false;
  /** Time of the peer's latest heartbeat or probe reply. The fields below are from that message. */
  seenAt: Millis = Number.NEGATIVE_INFINITY;
  isForwarding = false;
  term = 0;
  /** False for a reply without a valid MAC. */
  isAuthentic = false;
  login: HubLogin = { name: "", cluster: "" };

  /** `name` is the peer's gateway name. */
  constructor(readonly name: string) {}

  onHeartbeat(heartbeat: Heartbeat, now: Millis): void {
    if (heartbeat.echo === null) return;
    // After a network failure, seconds of old heartbeats arrive at once. So date each heartbeat by `echo`,
    // the last of our timestamps that the peer had received, and not by its arrival.
    const at = Math.min(heartbeat.echo, now);
    // Ignore outdated heartbeats: each arrives on two connections, and one of these may predate a restart.
    const isSameProcess = heartbeat.key === this.heartbeat?.key;
    if (isSameProcess ? heartbeat.time < this.heartbeat!.time : at < this.heartbeatAt) return;
    this.heartbeat = heartbeat;
    this.isLinked = true;
    this.heartbeatAt = Math.max(this.heartbeatAt, at);
    if (this.heartbeatAt < this.seenAt) return;
    this.seenAt = this.heartbeatAt;
    this.isForwarding = heartbeat.role === "active";
    this.term = heartbeat.term;
    this.isAuthentic = true;
    this.login = heartbeat;
  }

  onReply({ presence, at, isAuthentic }: PresenceEvent): void {
    if (at <= this.seenAt) return;
    this.seenAt = at;
    this.isForwarding = true;
    this.term = isAuthentic ? (presence.term ?? 0) : 0;
    this.isAuthentic = isAuthentic;
    this.login = presence;
  }

  /** Returns the peer's latest heartbeat if that is recent and its connection is still open; else null. */
  recentHeartbeat(now: Millis, withinMillis = FAILOVER_TIMEOUT_MILLIS): Heartbeat | null {
    return this.isLinked && now - this.heartbeatAt < withinMillis ? this.heartbeat : null;
  }

  /** Whether the peer has said within the failover timeout that it forwards. */
  claimsToForward(now: Millis): boolean {
    return this.isForwarding && now - this.seenAt < FAILOVER_TIMEOUT_MILLIS;
  }

  /** Returns the peer's recent heartbeat if it reports that the peer does not forward; else null. */
  idleHeartbeat(now: Millis, withinMillis = FAILOVER_TIMEOUT_MILLIS): Heartbeat | null {
    return this.isForwarding ? null : this.recentHeartbeat(now, withinMillis);
  }
}
