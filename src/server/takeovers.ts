// What gateway connections do so that one server of a pair can take over from the other. The two are regions
// of each other, and the new active server must not keep the hub's interest that it got from the old one:
// with the loop detection subjects in it, that would look like a loop.

import { type Millis, NEVER } from "../lib/clock.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";

/** How long a silent server is refused: until it has noticed that it lost its hub, see
 *  src/sessions/leaf/pulse.ts. */
const SILENT_MILLIS: Millis = 3_000;

/** More than a server needs to withdraw a hub's interest after it has left the hub. */
const WITHDRAW_MILLIS: Millis = 30_000;

/** How late an active server with a standby answers PINGs: more than the distances of the two differ, and
 *  less than those of most regions. */
const LATE_PONG_MILLIS: Millis = 20;
/** The same for Isthmus servers. They compare the shortest of several round trips, and compress links on
 *  which it is above 5 ms. */
const LATE_PONG_STREAM_MILLIS: Millis = 2;
/** A server that took over from a silent one answers at once for this time. By then, nats-servers have closed
 *  their connections to the silent one, which takes them up to 46 seconds. */
const AT_ONCE_MILLIS: Millis = 60_000;

export class Takeovers {
  /** Gateway names of the servers that we took over from, until they accept a new connection. Their streams
   *  end with their connections. */
  readonly replaced = new Set<string>();
  /** Gateway names of silent servers, and until when we refuse them. */
  readonly #silent = new Map<string, Millis>();
  #atOnceUntil: Millis = 0;

  constructor(
    private readonly inbounds: ReadonlySet<GatewayInbound>,
    private readonly outbounds: readonly GatewayOutbound[],
  ) {}

  /** We join a hub in place of this server. */
  replace(gateway: string, now: Millis): void {
    this.replaced.add(gateway);
    for (const session of this.outbounds) {
      if (session.gateway !== gateway) continue;
      if (session.awaySince !== NEVER) session.close("Not Resumed", null, true);
      else session.hadOurHubUntil = now + WITHDRAW_MILLIS;
    }
  }

  /** Closes the connections to a server that no longer answers, and refuses new ones for a while. It may
   *  still believe that it is connected to its hub. */
  closeSilent(gateway: string, now: Millis): void {
    this.#silent.set(gateway, now + SILENT_MILLIS);
    this.#atOnceUntil = now + AT_ONCE_MILLIS;
    for (const session of [...this.inbounds, ...this.outbounds]) {
      if (session.gateway === gateway) session.close("Stale Connection", null, true);
    }
  }

  isSilent(gateway: string, now: Millis): boolean {
    if (now < (this.#silent.get(gateway) ?? now)) return true;
    this.#silent.delete(gateway);
    return false;
  }

  /** How late an active server with a standby answers a PING. A region sends a message for a queue group to
   *  the server that answered its last PING fastest, and goes on for up to 46 seconds when that one freezes.
   *  The delay makes the standby the nearer one. */
  pongDelayOf({ heartbeat, login }: GatewayInbound, now: Millis): Millis {
    if (now < this.#atOnceUntil || heartbeat.owesPong) return 0;
    return login !== null && login.asked.streamVersion > 0 ? LATE_PONG_STREAM_MILLIS : LATE_PONG_MILLIS;
  }
}
