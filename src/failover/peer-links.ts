// The gateway connections to the other servers of our region. They carry beats in both directions.

import type { Millis } from "../lib/clock.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import { type Beat, beatLine, type Standing } from "./heartbeat.ts";
import { BEAT_MILLIS } from "./times.ts";

export type PartnerSession = GatewayInbound | GatewayOutbound;

/** Beats of one turn wait together. More waits only if the peer does not read. */
const PENDING_BYTES_MAX = 4_096;

/** Keeps two beats of one moment in order. */
const TIME_STEP: Millis = 0.001;

interface PartnerLink {
  /** The last beat that arrived. */
  read: Beat | null;
  /** What we said last, and when. */
  said: string;
  saidAt: Millis;
}

export class RegionLinks {
  readonly #links = new Map<PartnerSession, PartnerLink>();
  #time: Millis = 0;

  add(session: PartnerSession): void {
    this.#links.set(session, { read: null, said: "", saidAt: 0 });
  }

  /** Returns false if it is not a connection to a partner. */
  remove(session: PartnerSession): boolean {
    return this.#links.delete(session);
  }

  /** Whether the process with this key has a connection. One from before its restart may look open. */
  has(key: string | undefined): boolean {
    return [...this.#links.values()].some(({ read }) => read !== null && read.key === key);
  }

  /** Returns false if the connection is not one to a partner. */
  received(session: PartnerSession, beat: Beat): boolean {
    const link = this.#links.get(session);
    if (link === undefined) return false;
    // The partner waits for a fresh echo.
    if (link.read?.role !== beat.role) link.said = "";
    link.read = beat;
    return true;
  }

  /** Sends a beat where one is due, or says something new. */
  send(standing: Standing, now: Millis): void {
    const said = JSON.stringify(standing);
    this.#time = Math.max(now, this.#time + TIME_STEP);
    for (const [{ egress, closing }, link] of this.#links) {
      if (said === link.said && now - link.saidAt < BEAT_MILLIS) continue;
      if (closing !== null || egress.pendingBytes > PENDING_BYTES_MAX) continue;
      link.said = said;
      link.saidAt = now;
      egress.text(beatLine({ ...standing, time: this.#time, echo: link.read?.time ?? null }));
    }
  }
}
