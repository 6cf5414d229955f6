// Exchanges heartbeats on the gateway connections between the sidecars of this region. Each connection,
// whether inbound or outbound, carries heartbeats in both directions.

import type { Millis } from "../../../lib/clock.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import { type Heartbeat, type HeartbeatState, heartbeatLine } from "./heartbeat.ts";
import { HEARTBEAT_MILLIS } from "./times.ts";

export type PeerSession = GatewayInbound | GatewayOutbound;

/** No heartbeat is added while more bytes than this are pending, because the peer is then not reading. The
 *  limit leaves room for the heartbeats of one turn. */
const PENDING_BYTES_MAX = 4_096;

/** Added to the timestamp, so that two heartbeats sent at the same instant stay in order. */
const TIME_STEP_MILLIS: Millis = 0.001;

interface PeerLink {
  /** The last heartbeat that arrived, and its state as JSON. */
  received: Heartbeat | null;
  receivedState: string;
  /** The state that we sent last, as JSON, and when. */
  sent: string;
  sentAt: Millis;
}

export class PeerLinks {
  readonly #links = new Map<PeerSession, PeerLink>();
  #time: Millis = 0;

  add(session: PeerSession): void {
    session.carryHeartbeats();
    this.#links.set(session, { received: null, receivedState: "", sent: "", sentAt: 0 });
  }

  /** Returns false if the connection leads to another region. */
  remove(session: PeerSession): boolean {
    return this.#links.delete(session);
  }

  /** Whether the peer process with this key is connected. The key matters because a connection from before
   *  the peer's restart may still look open. */
  has(key: string | undefined): boolean {
    return [...this.#links.values()].some(({ received }) => received !== null && received.key === key);
  }

  /** Records a heartbeat. Returns "repeat" if it tells the election nothing new: the connection's previous
   *  heartbeat had the same state, and its `echo` was no older than `since`. Returns "news" for any other
   *  heartbeat, and null if the connection leads to another region. */
  onHeartbeat(session: PeerSession, heartbeat: Heartbeat, since: Millis): "news" | "repeat" | null {
    const link = this.#links.get(session);
    if (link === undefined) return null;
    const state = JSON.stringify({ ...heartbeat, time: 0, echo: 0 });
    const echo = link.received?.echo ?? Number.NEGATIVE_INFINITY;
    const isRepeat = state === link.receivedState && echo >= since;
    // A peer whose role has changed waits for our next heartbeat, so make that heartbeat due now.
    if (link.received?.role !== heartbeat.role) link.sent = "";
    link.received = heartbeat;
    link.receivedState = state;
    return isRepeat ? "repeat" : "news";
  }

  /** Sends a heartbeat on each connection where one is due, or where the state has changed. */
  send(state: HeartbeatState, now: Millis): void {
    const text = JSON.stringify(state);
    this.#time = Math.max(now, this.#time + TIME_STEP_MILLIS);
    for (const [{ egress, closing }, link] of this.#links) {
      if (text === link.sent && now - link.sentAt < HEARTBEAT_MILLIS) continue;
      if (closing !== null || egress.pendingBytes > PENDING_BYTES_MAX) continue;
      link.sent = text;
      link.sentAt = now;
      egress.text(heartbeatLine({ ...state, time: this.#time, echo: link.received?.time ?? null }));
    }
  }
}
