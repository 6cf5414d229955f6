// A tunnel without its sockets. It has no interest, forwarder, failover, routes or clients. Both `net` and
// the tests drive it.

import { ReplyKeys } from "../border/reply-keys.ts";
import { Arena } from "../lib/arena.ts";
import type { Millis } from "../lib/clock.ts";
import { base62 } from "../lib/random.ts";
import type { Session } from "../sessions/common/session.ts";
import type { TunnelHost } from "../tunnel/host.ts";
import { Tunnel } from "../tunnel/tunnel.ts";
import { PasswordChecks } from "./auth/password-checks.ts";
import { BaseCore } from "./base-core.ts";
import { attempt, tickSessions } from "./deadlines.ts";
import type { CoreOptions, Environment } from "./options.ts";
import { TunnelReadiness } from "./tunnel-readiness.ts";
import { TunnelRegions } from "./tunnel-regions.ts";

/** Length of the secret for reply tags. */
const KEY_CHARACTERS = 32;

export class TunnelCore extends BaseCore implements TunnelHost {
  readonly isTunnel = true;
  /** A tunnel dials a second socket for each one that it accepts. */
  readonly socketsPerPeer = 2;
  readonly arena: Arena;
  readonly replyKeys = new ReplyKeys(() => base62(this.random, KEY_CHARACTERS));
  readonly logins: TunnelHost["logins"];
  readonly tunnel: Tunnel;
  readonly regions: TunnelRegions;
  readonly readiness: TunnelReadiness;
  /** Accounts exist only in the nats-servers. */
  readonly ownAccounts: ReadonlySet<number> = new Set();
  // What a tunnel never has.
  readonly pair = null;
  readonly leafs = null;
  readonly routes = null;
  readonly nameConflict = null;
  /** `#socketEvents` at the last tick. */
  #eventsAtTick = 0;

  /** `options.tunnel` must be set. */
  constructor(options: CoreOptions, world: Environment) {
    super(options, world);
    this.arena = new Arena(options.arenaBytes);
    this.logins = { passwords: new PasswordChecks(world) };
    this.tunnel = new Tunnel(this, options.tunnel!);
    this.regions = new TunnelRegions(this, this.tunnel);
    this.readiness = new TunnelReadiness(this.tunnel);
  }

  // ---- called by the network driver ----

  readonly acceptGateway: Tunnel["acceptGateway"] = (...socket) => this.tunnel.acceptGateway(...socket);
  readonly dialed: Tunnel["dialed"] = (...socket) => this.tunnel.dialed(...socket);
  readonly dialFailed: Tunnel["dialFailed"] = (...failure) => this.tunnel.dialFailed(...failure);

  /** The listeners must accept connections already. */
  start(): void {
    this.tunnel.start();
  }

  /** Call it several times a second; at rest, once a second and at restsUntil(). */
  tick(now: Millis, sessions: Iterable<Session>): void {
    this.#eventsAtTick = this.#socketEvents;
    tickSessions(sessions, this.options, now);
    for (const part of [this.tunnel, this.regions, this.readiness])
      attempt(this.world.log, () => part.tick(now));
  }

  /** How often a socket has opened or closed. */
  get #socketEvents(): number {
    return 2 * this.totalConnections - this.sessions.size;
  }

  /** A tunnel is at rest while its sockets stay the same, no output waits, and no input is paused. */
  restsUntil(now: Millis): Millis {
    if (this.#socketEvents !== this.#eventsAtTick) return now;
    let until = this.tunnel.deadline;
    for (const { egress, awaitsRoom, closing, deadline } of this.sessions.values()) {
      if (egress.pendingBytes > 0 || awaitsRoom || closing !== null) return now;
      until = Math.min(until, deadline);
    }
    return until;
  }

  /** Applies new options; identity and listeners must be unchanged. Valid connections stay open. */
  reconfigure(options: CoreOptions): void {
    this.options = options;
    this.tunnel.reconfigure(options.tunnel!);
  }

  override stop(): void {
    this.tunnel.stop();
    super.stop();
  }

  get systemAccountName(): string {
    return this.options.tunnel!.systemAccount;
  }

  isSystem(account: number): boolean {
    return this.accounts.text(account) === this.systemAccountName;
  }
}
