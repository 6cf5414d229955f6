// What the server finds out about itself in the background, see appliance/self-checks.ts.

import type { Change } from "../../config/plan.ts";
import type { RouteFault } from "../delivery/route-watch.ts";
import type { RefusedLogin } from "../login-probes.ts";
import type { TrafficStop } from "../stopped-traffic.ts";

export interface SelfCheckResults {
  /** Why the configuration or certificates on disk cannot be used. No text quotes a file. */
  readonly unusableFiles: readonly string[];
  /** What a reload would change. */
  readonly pendingChanges: readonly Change[];
  /** The edited keys of a tunnel's nats.conf that only a restart of the nats-server applies. */
  readonly waitingKeys: readonly string[];
  readonly refusedLogins: readonly RefusedLogin[];
  readonly routeFaults: readonly RouteFault[];
  readonly stoppedTraffic: readonly TrafficStop[];
  /** How often this server's certificates or CAs have changed since its start. */
  readonly certificateChanges: number;
}
