// The gateway connections within our region, inbound and outbound. Heartbeats cross each in both directions.

import type { Millis } from "../lib/clock.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import { type Heartbeat, type HeartbeatState, heartbeatLine } from "./heartbeat.ts";
import { HEARTBEAT_MILLIS } from "./times.ts";

export type PeerSession = GatewayInbound | GatewayOutbound;

/** Room for the heartbeats of one turn. If more is pending, the peer does not read, and none is added. */
const PENDING_BYTES_MAX = 4_096;

/** Keeps two heartbeats of one moment in order. */
const TIME_STEP: Millis = 0.001;

interface PeerLink {
  /** The last heartbeat that arrived. */
  received: Heartbeat | null;
  /** The state that we sent last, as JSON, and when. */
  sent: string;
  sentAt: Millis;
}

export class PeerLinks {
  readonly #links = new Map<PeerSession, PeerLink>();
  #time: Millis = 0;

  add(session: PeerSession): void {
    this.#links.set(session, { received: null, sent: "", sentAt: 0 });
  }

  /** Returns false if the connection leads to another region. */
  remove(session: PeerSession): boolean {
    return this.#links.delete(session);
  }

  /** Whether the process with this key is connected. A connection from before its restart may look open. */
  has(key: string | undefined): boolean {
    return [...this.#links.values()].some(({ received }) => received !== null && received.key === key);
  }

  /** Returns false if the connection leads to another region. */
  onHeartbeat(session: PeerSession, heartbeat: Heartbeat): boolean {
    const link = this.#links.get(session);
    if (link === undefined) return false;
    // After a change of its role, the peer waits for a fresh echo.
    if (link.received?.role !== heartbeat.role) link.sent = "";
    link.received = heartbeat;
    return true;
  }

  /** Sends a heartbeat on each connection where one is due, or where the state has changed. */
  send(state: HeartbeatState, now: Millis): void {
    const text = JSON.stringify(state);
    this.#time = Math.max(now, this.#time + TIME_STEP);
    for (const [{ egress, closing }, link] of this.#links) {
      if (text === link.sent && now - link.sentAt < HEARTBEAT_MILLIS) continue;
      if (closing !== null || egress.pendingBytes > PENDING_BYTES_MAX) continue;
      link.sent = text;
      link.sentAt = now;
      egress.text(heartbeatLine({ ...state, time: this.#time, echo: link.received?.time ?? null }));
    }
  }
}
