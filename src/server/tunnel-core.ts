// A tunnel without its sockets. It has no forwarder, election, routes or clients. Both `net` and
// the tests drive it.

import { ReplyKeys } from "../border/reply-keys.ts";
import { Arena } from "../lib/arena.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { base62 } from "../lib/random.ts";
import type { Session } from "../sessions/common/session.ts";
import type { TunnelHost } from "../tunnel/common/host.ts";
import { Tunnel } from "../tunnel/tunnel.ts";
import { PasswordChecks } from "./auth/password-checks.ts";
import { BaseCore } from "./base-core.ts";
import { attempt, deadlineOfSessions, tickSessions } from "./deadlines.ts";
import type { CoreOptions, Environment } from "./options.ts";
import { TunnelReadiness } from "./tunnel-readiness.ts";
import { TunnelRegions } from "./tunnel-regions.ts";

/** Length of the secret for reply tags. */
const KEY_CHARACTERS = 32;

/** Longer than any check of monitoring needs to see that a fault has ended. */
const QUIET_MILLIS: Millis = 10_000;

export class TunnelCore extends BaseCore implements TunnelHost {
  readonly isTunnel = true;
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
  /** The time of the last reload, or of the last tick that was not at rest. */
  #busyAt = this.startedAt;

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
    if (this.#isBusy) this.#busyAt = now;
    this.#eventsAtTick = this.#socketEvents;
    tickSessions(sessions, this.options, now);
    for (const part of [this.tunnel, this.regions, this.readiness])
      attempt(this.world.log, () => part.tick(now));
  }

  /** How often a socket has opened or closed. */
  get #socketEvents(): number {
    return 2 * this.totalConnections - this.sessions.size;
  }

  /** False at rest: the sockets stay the same, all destinations and links are connected, no output waits, and
   *  no input is paused. */
  get #isBusy(): boolean {
    const { cluster, regions } = this.tunnel;
    if (this.#socketEvents !== this.#eventsAtTick || cluster.state !== "connected") return true;
    for (const { state } of regions.values()) if (state !== "connected") return true;
    for (const { egress, awaitsRoom, closing, disconnectedAt } of this.sessions.values())
      if (egress.pendingBytes > 0 || awaitsRoom || closing !== null || disconnectedAt !== NEVER) return true;
    return false;
  }

  restsUntil(now: Millis): Millis {
    if (this.#isBusy) return now;
    return Math.min(this.tunnel.deadline, deadlineOfSessions(this.sessions.values(), this.options));
  }

  /** Whether the tunnel has been at rest for a while, so that monitoring may look less often. */
  get isQuiet(): boolean {
    return this.now() - this.#busyAt >= QUIET_MILLIS;
  }

  /** Applies new options; identity and listeners must be unchanged. Valid connections stay open. */
  reconfigure(options: CoreOptions): void {
    this.options = options;
    this.#busyAt = this.now();
    this.tunnel.reconfigure(options.tunnel!);
  }

  override stop(): void {
    this.tunnel.stop();
  }

  get systemAccountName(): string {
    return this.options.tunnel!.systemAccount;
  }

  isSystem(account: number): boolean {
    return this.accounts.text(account) === this.systemAccountName;
  }
}
