// Warns if a nats-server has different `cluster.accounts` from this server. Only the server that dials opens
// the dedicated routes of accounts, and the handshake does not show whether the dialed server expects more
// dedicated routes. If it does, it sends no interest for the accounts whose route is missing. Source:
// route.md §2.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { dedicatedAccounts } from "../../protocol/route-documents.ts";
import type { RouteSession } from "../route/session.ts";
import type { Routes } from "./routes.ts";
import type { RoutesCore } from "./routes-core.ts";

/** How long the rest of a pool may take to connect after its first connection. */
const SETTLE_MILLIS: Millis = 5_000;

export class PoolCheck {
  /** The first connections of new pools, and when to check each; the earliest comes first. */
  readonly #due = new Map<RouteSession, Millis>();
  /** The first pool connection to each server whose ROUTEZ response is still outstanding. */
  readonly #asked = new WeakSet<RouteSession>();
  /** The inbox for ROUTEZ responses, or null until the first request is sent. */
  #inbox: string | null = null;

  constructor(
    private readonly core: Pick<
      RoutesCore,
      "options" | "system" | "accounts" | "ownAccounts" | "environment"
    >,
    private readonly routes: Pick<Routes, "ready" | "poolTo">,
  ) {}

  routeReady(route: RouteSession, now: Millis): void {
    if (route.share.size > 0 && route.share.slot === 0) this.#due.set(route, now + SETTLE_MILLIS);
  }

  /** When to call tick() next. */
  get deadline(): Millis {
    return this.#due.values().next().value ?? NEVER;
  }

  tick(now: Millis): void {
    for (const [route, dueAt] of this.#due) {
      if (now < dueAt) return;
      this.#due.delete(route);
      if (route.closing !== null) continue;
      if (route.solicited === null) this.#compare(route, route.options.dedicated);
      else this.#ask(route);
    }
  }

  /** Asks the server for its ROUTEZ: its routes to the rest of the cluster show its dedicated accounts. */
  #ask(route: RouteSession): void {
    this.#inbox ??= this.#subscribe();
    this.#asked.add(route);
    const reply = `${this.#inbox}.${route.id}`;
    this.core.system.publish(`$SYS.REQ.SERVER.${route.peer.serverId}.ROUTEZ`, "", reply);
  }

  #subscribe(): string {
    const { options, system } = this.core;
    const inbox = `$SYS._INBOX.${options.client.serverId}.pool`;
    system.subscribe(`${inbox}.*`, ({ subject, payload }) => {
      const route = this.routes.ready.find(({ id }) => subject === `${inbox}.${id}`);
      if (route !== undefined && this.#asked.delete(route))
        this.#compare(route, new Set(dedicatedAccounts(payload)));
    });
    return inbox;
  }

  /** Logs an error for each `expected` account that exists here but has no dedicated route to that server. */
  #compare({ peer, fields }: RouteSession, expected: ReadonlySet<string>): void {
    const { accounts, ownAccounts, environment } = this.core;
    const routes = this.routes.poolTo(peer.serverId);
    for (const id of ownAccounts) {
      const account = accounts.text(id);
      if (!expected.has(account) || routes.some(({ share }) => share.slot === account)) continue;
      const text = `Messages of account "${account}" are lost, because its route to "${peer.serverName}" is missing`;
      const fix = "set the same cluster.accounts and system_account on both servers";
      environment.log.error(`${text}: ${fix}`, { ...fields, peer: peer.serverName, account });
    }
  }
}
