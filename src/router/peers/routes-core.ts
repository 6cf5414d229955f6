// Declares what routes need from the server, including the Clients, Leafs and Gateways to which they pass on
// addresses and regions.

import type { Millis } from "../../lib/clock.ts";
import type { AccountVolumes } from "../account-volumes.ts";
import type { RouteSession } from "../route/session.ts";
import type { Forwarder } from "../routing/forward.ts";
import type { PeerCore } from "./core.ts";

export interface RoutesCore extends PeerCore {
  readonly options: { readonly client: { readonly serverId: string } };
  readonly forwarder: Forwarder;
  readonly past: { readonly volumes: AccountVolumes };
  readonly operator: { needed(account: string): void } | null;
  readonly clients: { renew(now: Millis): void };
  readonly leafs: { announceUrls(): void } | null;
  readonly gateways: {
    announceUrls(): void;
    routeJoined(route: RouteSession): void;
    advertisedByRoute(route: RouteSession, region: string, urls: readonly string[], now: Millis): void;
  } | null;
  /** Returns a new id, unique among connections and owners of interest. */
  nextId(): number;
  /** Registers and counts a new connection. */
  opened(session: RouteSession): void;
}
