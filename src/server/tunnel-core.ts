// The core of a process that runs as a tunnel. It provides the Tunnel with memory, password checks and
// statistics, but does no I/O: the network driver calls it in production, and a simulated network calls it in
// tests.

import { ReplyKeys } from "../access/border/reply-keys.ts";
import { PasswordChecks } from "../connection/session/password-checks.ts";
import type { Session } from "../connection/session/session.ts";
import { Arena } from "../lib/arena.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { base62 } from "../lib/random.ts";
import type { TunnelingCore } from "../tunnel/base/core.ts";
import { Tunnel } from "../tunnel/tunnel.ts";
import { BaseCore } from "./base-core.ts";
import { attempt, deadlineOfSessions, tickSessions } from "./deadlines.ts";
import type { CoreOptions, Environment } from "./options.ts";
import { TunnelReadiness } from "./tunnel-readiness.ts";
import { TunnelRegions } from "./tunnel-regions.ts";

/** The length of the secret from which reply tags are derived. */
const KEY_CHARACTERS = 32;

/** Monitoring slows down after this long without activity. By then, every check has had time to notice that a
 *  fault has ended. */
const QUIET_MILLIS: Millis = 10_000;

export class TunnelCore extends BaseCore implements TunnelingCore {
  readonly isTunnel = true;
  readonly arena: Arena;
  readonly replyKeys = new ReplyKeys(() => base62(this.random, KEY_CHARACTERS));
  readonly logins: TunnelingCore["logins"];
  readonly tunnel: Tunnel;
  readonly regions: TunnelRegions;
  readonly readiness: TunnelReadiness;
  /** This set is empty, because accounts are defined only in the nats-servers. */
  readonly ownAccounts: ReadonlySet<number> = new Set();
  // Only a router has these parts.
  readonly pair = null;
  readonly leafs = null;
  readonly routes = null;
  readonly nameConflict = null;
  /** The value of `#socketEvents` at the last tick. */
  #eventsAtTick = 0;
  /** The time of the last reload, or of the last tick that found the tunnel busy. */
  #busyAt = this.startedAt;

  /** `options.tunnel` must be set. */
  constructor(options: CoreOptions, environment: Environment) {
    super(options, environment);
    this.arena = new Arena(options.arenaBytes);
    this.logins = { passwords: new PasswordChecks(environment) };
    this.tunnel = new Tunnel(this, options.tunnel!);
    this.regions = new TunnelRegions(this, this.tunnel);
    this.readiness = new TunnelReadiness(this.tunnel);
  }

  // ---- called by the network driver ----

  readonly acceptGateway: Tunnel["acceptGateway"] = (...socket) => this.tunnel.acceptGateway(...socket);
  readonly dialed: Tunnel["dialed"] = (...socket) => this.tunnel.dialed(...socket);
  readonly dialFailed: Tunnel["dialFailed"] = (...failure) => this.tunnel.dialFailed(...failure);

  /** Starts the tunnel. The listeners must already be open. */
  start(): void {
    this.tunnel.start();
  }

  /** Runs the timers. Call it several times per second. While the tunnel is idle, it is enough to call it
   *  once per second and at the time that idleUntil() returns. */
  tick(now: Millis, sessions: Iterable<Session>): void {
    if (this.#isBusy) this.#busyAt = now;
    this.#eventsAtTick = this.#socketEvents;
    tickSessions(sessions, this.options, now);
    for (const part of [this.tunnel, this.regions, this.linkWatch, this.readiness])
      attempt(this.environment.log, () => part.tick(now));
  }

  get serverSessions(): Iterable<Session> {
    return this.sessions.values();
  }

  /** The total number of times that a socket has opened or closed. */
  get #socketEvents(): number {
    return 2 * this.totalConnections - this.sessions.size;
  }

  /** Whether the tunnel needs frequent ticks. It is idle if no socket has opened or closed since the last
   *  tick, everything is connected, no output is pending, and no input is paused. */
  get #isBusy(): boolean {
    const { cluster, regions } = this.tunnel;
    if (this.#socketEvents !== this.#eventsAtTick || cluster.state !== "connected") return true;
    for (const { state } of regions.values()) if (state !== "connected") return true;
    for (const { egress, awaitsRoom, closing, disconnectedAt } of this.sessions.values())
      if (egress.pendingBytes > 0 || awaitsRoom || closing !== null || disconnectedAt !== NEVER) return true;
    return false;
  }

  idleUntil(now: Millis): Millis {
    if (this.#isBusy) return now;
    return Math.min(this.tunnel.deadline, deadlineOfSessions(this.sessions.values(), this.options));
  }

  /** Whether the tunnel has been idle for long enough that monitoring may sample it less often. */
  get isQuiet(): boolean {
    return this.now() - this.#busyAt >= QUIET_MILLIS;
  }

  /** Applies new options, which must have the same identity and listeners. Connections that are still valid
   *  stay open. */
  reconfigure(options: CoreOptions): void {
    this.options = options;
    this.#busyAt = this.now();
    this.tunnel.reconfigure(options.tunnel!);
  }

  override stop(): void {
    this.isStopped = true;
    this.tunnel.stop();
  }

  get systemAccountName(): string {
    return this.options.tunnel!.systemAccount;
  }

  isSystem(account: number): boolean {
    return this.accounts.text(account) === this.systemAccountName;
  }
}
