// The gateway connections to the other servers of our region. They carry heartbeats in both directions.

import type { Millis } from "../lib/clock.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import { type Heartbeat, heartbeatLine, type Standing } from "./heartbeat.ts";
import { HEARTBEAT_MILLIS } from "./times.ts";

export type PeerSession = GatewayInbound | GatewayOutbound;

/** Heartbeats of one turn wait together. More waits only if the peer does not read. */
const PENDING_BYTES_MAX = 4_096;

/** Keeps two heartbeats of one moment in order. */
const TIME_STEP: Millis = 0.001;

interface PeerLink {
  /** The last heartbeat that arrived. */
  read: Heartbeat | null;
  /** What we said last, and when. */
  said: string;
  saidAt: Millis;
}

export class RegionLinks {
  readonly #links = new Map<PeerSession, PeerLink>();
  #time: Millis = 0;

  add(session: PeerSession): void {
    this.#links.set(session, { read: null, said: "", saidAt: 0 });
  }

  /** Returns false if it is not a connection to a peer. */
  remove(session: PeerSession): boolean {
    return this.#links.delete(session);
  }

  /** Whether the process with this key has a connection. One from before its restart may look open. */
  has(key: string | undefined): boolean {
    return [...this.#links.values()].some(({ read }) => read !== null && read.key === key);
  }

  /** Returns false if the connection is not one to a peer. */
  received(session: PeerSession, heartbeat: Heartbeat): boolean {
    const link = this.#links.get(session);
    if (link === undefined) return false;
    // The peer waits for a fresh echo.
    if (link.read?.role !== heartbeat.role) link.said = "";
    link.read = heartbeat;
    return true;
  }

  /** Sends a heartbeat where one is due, or says something new. */
  send(standing: Standing, now: Millis): void {
    const said = JSON.stringify(standing);
    this.#time = Math.max(now, this.#time + TIME_STEP);
    for (const [{ egress, closing }, link] of this.#links) {
      if (said === link.said && now - link.saidAt < HEARTBEAT_MILLIS) continue;
      if (closing !== null || egress.pendingBytes > PENDING_BYTES_MAX) continue;
      link.said = said;
      link.saidAt = now;
      egress.text(heartbeatLine({ ...standing, time: this.#time, echo: link.read?.time ?? null }));
    }
  }
}
