// Checks whether a route must be refused: because the other server may not join the cluster, or because this
// particular connection is wrong. Source: nats-server 2.15, processRouteConnect, processRouteInfo, addRoute.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { authority } from "../../lib/system-error.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { RouteInfo } from "../../protocol/route-documents.ts";
import type { RouteOptions } from "./options.ts";
import { UNNAMED } from "./remote-interest.ts";

/** `why` is for our log. `answer` is the -ERR for the other end; null if the protocol has none for this
 *  case. */
export type RouteRefusal = readonly [reason: CloseReason, why: string, answer: string | null];

/** Refuses a CONNECT that comes from a client or a gateway. */
export function connectRefusal({ lang, gateway }: Connect): RouteRefusal | null {
  if (lang !== "") return answered("Incorrect Port", "attempted to connect to route port");
  if (gateway === "") return null;
  return answered("Wrong Gateway", `Rejecting connection from gateway "${gateway}" on the Route port`);
}

export function clusterRefusal(name: string, own: string): RouteRefusal | null {
  if (name === own) return null;
  const what = `Rejecting connection, cluster name ${JSON.stringify(name)}`;
  const why = name === UNNAMED ? "is reserved" : `does not match "${own}"`;
  return answered("Cluster Name Conflict", `${what} ${why}`);
}

/** Returns why the other server's INFO is refused, or null if it is acceptable. `url` is the URL that we
 *  dialed, or null if the other server dialed. Our own INFO is not refused here, because the configured URLs
 *  may include our own. */
export function serverRefusal(
  info: RouteInfo,
  isClientPort: boolean,
  { identity }: RouteOptions,
  url: ServerUrl | null,
): RouteRefusal | null {
  const { cluster, serverId, serverName } = identity;
  const where = url === null ? "a server" : authority(url.host, url.port);
  if (info.gateway !== "" || isClientPort || info.serverId === "") {
    return silent("Incorrect Port", `${where} is not a route port: use the other server's cluster.port`);
  }
  if (info.cluster !== "" && info.cluster !== cluster) {
    const text = `${where} is in cluster "${info.cluster}" and this server in "${cluster}"`;
    return silent("Cluster Name Conflict", `${text}: set the same cluster.name on both servers`);
  }
  if (info.serverName !== serverName || info.serverId === serverId) return null;
  const text = `Remote server has a duplicate name: "${serverName}"`;
  return silent("Duplicate Server Name", `${text}: give each server its own server_name`);
}

/** Refuses a connection for a pool index or a dedicated account that the two servers do not have in
 *  common. */
export function slotRefusal(info: RouteInfo, { poolSize, dedicated }: RouteOptions): RouteRefusal | null {
  const { slot, serverName } = info;
  if (typeof slot === "number") {
    const size = Math.max(poolSize, info.poolSize);
    if (slot < size) return null;
    return answered("Protocol Violation", `Invalid route pool index: ${slot} - pool size is ${size}`);
  }
  if (dedicated.has(slot)) return null;
  const why = `Server "${serverName}" has a dedicated route for account "${slot}", but this server does not`;
  const fix = "set the same cluster.accounts and system_account on both servers";
  return ["Protocol Violation", `${why}: ${fix}`, `No route for account "${slot}"`];
}

const ADVICE = [
  [/route pool size/, ": set the same cluster.pool_size on both servers"],
  [
    /No route for account|Unable to lookup account/,
    ": set the same cluster.accounts and system_account on both servers",
  ],
] as const;

/** Returns a log line for the error with which another server refuses this one. */
export function refusalText(error: string): string {
  const [, advice = ""] = ADVICE.find(([words]) => words.test(error)) ?? [];
  return `Route Error ${error}${advice}`;
}

function answered(reason: CloseReason, text: string): RouteRefusal {
  return [reason, text, text];
}

function silent(reason: CloseReason, text: string): RouteRefusal {
  return [reason, text, null];
}
