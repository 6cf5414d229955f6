// Detects the losses of nats-servers that reconnect. A nats-server that stops closes its gateway connection
// and loses nothing. But if the same process dials again, it has been running without a link, and has dropped
// messages meanwhile.

import type { Millis } from "../../../lib/clock.ts";
import { KEPT_TEXT_MAX } from "../../../lib/limits.ts";
import { regionOf } from "../../../lib/region-name.ts";
import { GatewayInbound } from "../../../router/gateway/inbound.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { IncidentLog } from "./incident-log.ts";

/** How long to wait for a redial. A server that has not dialed again by then has stopped, or its whole region
 *  is disconnected. */
const EXPECTED_MILLIS: Millis = 60_000;

/** Maximum number of servers whose redial is awaited. The limit is needed because peers choose their ids. */
const EXPECTED_MAX = 1_000;

export class Redials {
  /** When each connection ended, by `keyOf`. */
  readonly #expected = new Map<string, Millis>();

  constructor(
    private readonly core: AnyCore,
    private readonly log: IncidentLog,
  ) {}

  /** Notes that a connection with this region has ended. `serverId` identifies the server that dialed it. */
  expect(region: string, serverId: string, now: Millis): void {
    if (this.#expected.size < EXPECTED_MAX) this.#expected.set(keyOf(region, serverId), now);
  }

  check(now: Millis): void {
    if (this.#expected.size === 0) return;
    for (const [about, serverId, at] of this.#dialers()) {
      const gapSince = this.#expected.get(keyOf(about, serverId));
      if (gapSince === undefined || at < gapSince) continue;
      this.#expected.delete(keyOf(about, serverId));
      this.log.add({ about, cause: "disconnect", gapSince, at });
    }
    for (const [key, since] of this.#expected) if (now - since > EXPECTED_MILLIS) this.#expected.delete(key);
  }

  /** Yields the servers that have dialed a connection. `at` is the start of that connection. */
  *#dialers(): Iterable<[region: string, serverId: string, at: Millis]> {
    for (const { gateway, session, tunneled } of this.core.regions.connections) {
      const dialer = session instanceof GatewayInbound ? session : tunneled?.accepted;
      if (dialer !== undefined) yield [regionOf(gateway), dialer.serverId, dialer.startedAt];
    }
  }
}

function keyOf(region: string, serverId: string): string {
  return `${region}\n${serverId.slice(0, KEPT_TEXT_MAX)}`;
}
