// Reads the routes of a nats-server from its statistics, the message on `$SYS.SERVER.ID.STATSZ`.

import { printableName } from "../../lib/printable.ts";

/** More than a cluster has: each other server takes a pool of routes, and one for each pinned account. */
const ROUTES_MAX = 1_024;

export interface RouteStatistics {
  /** The name of the server at its other end. */
  readonly peer: string;
  /** Bytes that the nats-server has not yet written to the socket. */
  readonly pendingBytes: number;
}

/** Never fails: what is unreadable counts as no route. */
export function routesIn(statsz: string): RouteStatistics[] {
  let routes: unknown;
  try {
    routes = JSON.parse(statsz).statsz.routes;
  } catch {
    return [];
  }
  return (Array.isArray(routes) ? routes.slice(0, ROUTES_MAX) : []).flatMap((route) => {
    const { name, pending } = Object(route);
    if (typeof name !== "string" || name === "") return [];
    return { peer: printableName(name), pendingBytes: Number.isSafeInteger(pending) ? pending : 0 };
  });
}
