// Decides whether a bridge has gateway connections. Of several bridges in one cluster only the oldest has
// them. The others wait as ordinary members, so no message has two ways to a region.
// See docs/develop/decisions/0022-bridge.md.

import { dateOf, type Millis, NEVER } from "../../lib/clock.ts";
import { listedRoutes } from "../../protocol/route-documents.ts";
import { Kind } from "../../sessions/common/kind.ts";
import type { GatewayRefusal } from "../../sessions/gateway/admission.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import type { RoutesContext } from "./context.ts";
import type { Routes } from "./routes.ts";

const CHECK_MILLIS = 1_000;

/** Checks in a row that must find no reason to wait. Meanwhile the servers answer, and the cluster forgets
 *  the interest of the previous bridge, which regions must not get back. */
const CLEAR_CHECKS = 3;

/** What a waiting bridge answers to a region. */
export const BRIDGE_WAITS: GatewayRefusal = {
  reason: "Bridge Waits",
  answer: "Bridge Waits",
  why: "this bridge waits, and accepts no gateway connections",
};

export class Bridge {
  /** Whether this bridge dials and accepts regions. */
  isActive = false;
  /** When it last began to wait, in milliseconds since 1970. It changes only while no route is open, so any
   *  two bridges compare the same two numbers, whatever their clocks say. */
  since: Millis = 0;
  /** When to call tick() next. */
  deadline: Millis = NEVER;
  /** By server id: the ids of the servers to which that server has routes, from its last answer. */
  readonly #routesOf = new Map<string, readonly string[]>();
  readonly #inbox: string;
  #hasJoined = false;
  #hasMetBridge = false;
  #hasAsked = false;
  #clearChecks = 0;
  #loggedReason = "";

  constructor(
    private readonly core: RoutesContext,
    private readonly routes: Pick<Routes, "all" | "ready" | "servers">,
  ) {
    this.#inbox = `$SYS._INBOX.${this.#serverId}.bridge`;
    this.#renew();
  }

  start(now: Millis): void {
    this.deadline = now;
    this.core.system.subscribe(`${this.#inbox}.*`, ({ subject, payload }) => {
      const id = subject.slice(this.#inbox.length + 1);
      const routes = this.#hasRoute(id) ? listedRoutes(payload, "remote_id") : null;
      if (routes !== null) this.#routesOf.set(id, routes);
    });
  }

  /** The route to a bridge that goes before this one; undefined if there is none. */
  get older(): RouteSession | undefined {
    return this.routes.ready.find((route) => this.#isOlder(route));
  }

  /** Why it waits, unless that is for an older bridge; else null. */
  get problem(): string | null {
    return this.isActive || this.older !== undefined ? null : this.#reasonToWait();
  }

  /** A route is about to become ready. An older bridge makes this one close all routes, also the new one. */
  routeOpens(route: RouteSession, now: Millis): void {
    if (route.bridgeSince === null) this.#hasJoined = true;
    else this.#hasMetBridge = true;
    if (this.isActive && this.#isOlder(route)) this.#waitAgain(`bridge "${route.serverName}" is older`, now);
  }

  /** The last route to a server has ended. Without any, another bridge may take over unnoticed. */
  serverLeft(serverId: string, now: Millis): void {
    this.#routesOf.delete(serverId);
    if (this.#hasJoined && this.#members.length === 0) this.#waitAgain("it lost the cluster", now);
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.deadline = now + CHECK_MILLIS;
    const { system, cleanup, world } = this.core;
    if (this.routes.all.size === 0) this.#renew();
    const reason = this.#reasonToWait();
    this.#clearChecks = reason === null ? this.#clearChecks + 1 : 0;
    // The store may still hold interest that the previous bridge sent.
    if (this.#clearChecks >= CLEAR_CHECKS && cleanup.isIdle) return this.#activate(now);
    if (reason !== null && reason !== this.#loggedReason)
      world.log.info(`Bridge waits: ${reason}`, { kind: "route" });
    this.#loggedReason = reason ?? "";
    this.#hasAsked = this.#members.length > 0;
    for (const { serverId } of this.#members)
      system.publish(`$SYS.REQ.SERVER.${serverId}.ROUTEZ`, "", `${this.#inbox}.${serverId}`);
  }

  #reasonToWait(): string | null {
    const { older } = this;
    if (older !== undefined) return `bridge "${older.serverName}" is older`;
    if (this.#members.length === 0) return "it has no route to the cluster";
    // A single bridge also works without answers.
    if (this.#hasMetBridge && this.#hasAsked && this.#routesOf.size === 0) return this.#noAnswer;
    const listed = [...this.#routesOf.values()].flat();
    const unknown = listed.find((id) => id !== this.#serverId && !this.#hasRoute(id));
    if (unknown === undefined) return null;
    return `it has no route to server ${unknown} of the cluster, which may be another bridge`;
  }

  #activate(now: Millis): void {
    const { gateways, generations, world } = this.core;
    this.isActive = true;
    this.deadline = NEVER;
    generations.moved();
    gateways?.remotes.start(now);
    world.log.info("Bridge is active", { kind: "route" });
    if (this.#routesOf.size === 0)
      world.log.warn(`No second bridge can take over: ${this.#noAnswer}`, { kind: "route" });
  }

  get #noAnswer(): string {
    const { systemAccount } = this.core.options.accounts;
    return `no server answers in the system account "${systemAccount}"; write the cluster's system_account`;
  }

  /** Closes all gateways and routes. That removes the interest that this bridge has sent to both sides. */
  #waitAgain(why: string, now: Millis): void {
    const { gateways, sessions, world } = this.core;
    if (this.isActive) world.log.warn(`Bridge is no longer active: ${why}`, { kind: "route" });
    this.isActive = this.#hasJoined = this.#hasAsked = false;
    this.#clearChecks = 0;
    this.deadline = now + CHECK_MILLIS;
    gateways?.remotes.stop();
    for (const session of sessions.values())
      if (session.kind !== Kind.Client && session.kind !== Kind.Leaf) session.close("Bridge Waits");
    this.#renew();
  }

  #renew(): void {
    this.since = Math.floor(dateOf(this.core.world.clock));
  }

  #isOlder({ bridgeSince, serverId }: RouteSession): boolean {
    if (bridgeSince === null) return false;
    return bridgeSince === this.since ? serverId < this.#serverId : bridgeSince < this.since;
  }

  #hasRoute(id: string): boolean {
    return this.routes.ready.some(({ serverId }) => serverId === id);
  }

  /** One route to each server that is not a bridge. */
  get #members(): readonly RouteSession[] {
    return this.routes.servers.filter(({ bridgeSince }) => bridgeSince === null);
  }

  get #serverId(): string {
    return this.core.options.client.serverId;
  }
}
