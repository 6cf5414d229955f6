// The interfaces through which the driver calls a core, to report accepted connections, the results of dials,
// and timer ticks.

import type { Arena } from "../../lib/arena.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { DirtyList } from "../../wan/queueing/egress.ts";
import type { LeafDialTarget, RouteDialTarget } from "../dialing/targets.ts";
import type { DialRequest } from "../gateway/dial-request.ts";
import type { DialFailure } from "../session/close.ts";
import type { ReadGate } from "../session/read-gate.ts";
import type { Address, Session } from "../session/session.ts";
import type { CertificateNames, SessionTransport } from "../session/transport.ts";
import type { ListenerKind } from "../tls/settings.ts";

/** The methods for clients, leaf nodes and routes. A tunnel has no such connections. */
export interface RouterCore extends ServerCore {
  readonly routes: RouteCore;
  acceptLeaf(remote: Address, now: Millis, transport: SessionTransport): Session;
  /** Called when a connection to a hub has opened. `transport` says whether TLS is established. */
  leafDialed(request: LeafDialTarget, remote: Address, now: Millis, transport: SessionTransport): Session;
  leafDialFailed(request: LeafDialTarget, failure: DialFailure, now: Millis): void;
  acceptClient(remote: Address, now: Millis, transport?: SessionTransport): Session;
  /** Whether leaf nodes are accepted. */
  readonly acceptsLeafs: boolean;
}

interface RouteCore {
  /** Called when a route has opened. `remote` is null if the other server opened it. */
  opened(remote: RouteDialTarget | null, address: Address, now: Millis): Session;
  dialFailed(remote: RouteDialTarget, failure: DialFailure, now: Millis): void;
}

interface GatewayCore {
  /** Only a tunnel uses `port` and `region`, which are the listener's port and the region to which that
   *  listener leads. */
  acceptGateway(
    remote: Address,
    now: Millis,
    certificate: CertificateNames | null,
    port?: number,
    region?: string,
  ): Session;
  /** `local` is the address of our end of the connection. */
  dialed(request: DialRequest, remote: Address, now: Millis, local: Address): Session;
  dialFailed(request: DialRequest, failure: DialFailure, now: Millis): void;
}

/** The methods that both a router and a tunnel implement. */
export interface ServerCore extends GatewayCore {
  readonly environment: { readonly log: Log };
  readonly dirties: DirtyList;
  readonly gate: ReadGate;
  readonly arena: Arena;
  /** Each step removes some of the closed connections' interest, and returns true if more remains. The driver
   *  runs one step at the end of each turn. */
  readonly cleanup?: { step(): boolean };
  /** Called when the TLS handshake of an accepted connection has failed. */
  handshakeFailed?(kind: ListenerKind, host: string, why: string): void;
  start(now: Millis): void;
  /** All open connections. */
  readonly sessions: { values(): Iterable<Session> };
  /** Runs the timers. `sessions` lists the sessions that may have something to do. */
  tick(now: Millis, sessions: Iterable<Session>): void;
  /** Returns the time until which no tick is needed unless input arrives, or `now` if regular ticks are
   *  needed. A router always needs regular ticks, and does not have this method. */
  idleUntil?(now: Millis): Millis;
  stop(): void;
}
