// Closes the old connection of a nats-server that has dialed a region again. A nats-server has one connection
// per region, so a new one proves that it has abandoned the old one and dropped its own backlog. The tunnel's
// backlog must be dropped too, or it would arrive behind newer messages.
//
// The old socket does not reveal this in time, because while it is paused, its FIN waits behind unread data.
// The old connection may also run through another tunnel of this region, so those tunnels are notified.
// Specification: docs/develop/protocol/tunnel.md §3.

import { loginFor } from "../access/accounts/passwords.ts";
import type { Millis } from "../lib/clock.ts";
import { isSameSecret } from "../lib/digest.ts";
import { REDIAL_MILLIS } from "../lib/limits.ts";
import type { Connect } from "../protocol/connect.ts";
import { type Fields, membersOf, TUNNEL_FIELD, text } from "../protocol/documents.ts";
import type { TunnelPartCore } from "./base/core.ts";
import type { AdmittedConnection } from "./connection.ts";
import type { Destination } from "./dialing/destination.ts";
import { Dial } from "./dialing/dial.ts";
import { lineOf } from "./lines/known-fields.ts";
import type { DialedSession } from "./sockets/dialed-session.ts";

/** The CONNECT field that carries a redial notice. */
const REDIAL_FIELD = "isthmus_redial";

interface RedialCore extends TunnelPartCore {
  readonly cluster: Destination;
  connectionsOf(region: string, direction: AdmittedConnection["direction"]): AdmittedConnection[];
}

/** Closes the older connections that the new `connection` replaces, here and at the region's other tunnels.
 *  Call it when the dialer has sent its INFO. */
export function endEarlierConnections(tunnel: RedialCore, connection: AdmittedConnection): void {
  const { accepted, region, direction } = connection;
  const { asked } = accepted.login;
  const server = { server: asked.name, name: accepted.serverName };
  for (const other of tunnel.connectionsOf(region, direction))
    if (other.accepted.id < accepted.id && isOf(server, other)) endIfProven(other, asked);
  notifyTunnels(tunnel, { tunnel: tunnel.options.identity.serverId, region, direction, ...server }, asked);
}

/** Sends a redial notice to every tunnel of this region, without waiting for an answer. It logs in with the
 *  new connection's credentials if all regions share them, because our own password may be stored as a hash.
 *  If that connection's region has a login of its own, it uses our credentials instead. */
function notifyTunnels({ options, cluster }: RedialCore, redial: object, asked: Connect): void {
  if (options.hop !== null || options.ownUrls.length < 2) return;
  const mine = options.logins.has(asked.gateway) ? options : { user: asked.user, password: asked.pass };
  const events = { greeted: (session: DialedSession) => session.close("Client Closed"), failed() {} };
  for (const url of options.ownUrls) {
    const [user, pass] = loginFor(url, mine);
    const login = { gateway: options.identity.gateway, user: user ?? "", pass: pass ?? "" };
    const line = lineOf("CONNECT", new Map(), { ...login, [TUNNEL_FIELD]: "redial", [REDIAL_FIELD]: redial });
    new Dial(cluster, url, events, line);
  }
}

/** Closes the connections that another tunnel's redial notice replaces. Call it once the notice's login has
 *  been accepted. */
export function redialAnnounced(tunnel: RedialCore, connect: Fields, login: Connect, now: Millis): void {
  const redial = membersOf(connect.get(REDIAL_FIELD));
  if (redial === null || text(redial, "tunnel") === tunnel.options.identity.serverId) return;
  const direction = text(redial, "direction") === "outbound" ? "outbound" : "inbound";
  const server = { server: text(redial, "server"), name: text(redial, "name") };
  for (const other of tunnel.connectionsOf(text(redial, "region"), direction)) {
    // A nats-server waits before it redials, so a connection younger than that is newer than the notice.
    if (now - other.accepted.startedAt >= REDIAL_MILLIS && isOf(server, other)) endIfProven(other, login);
  }
}

/** Whether a connection belongs to the server with this ID or name. A restart changes a server's ID but not
 *  its name. Two running servers may share a name by mistake, so the name is matched only for a connection
 *  that is already closing. */
function isOf({ server, name }: { server: string; name: string }, { accepted }: AdmittedConnection): boolean {
  return (
    accepted.login.asked.name === server ||
    (name !== "" && accepted.serverName === name && accepted.closing !== null)
  );
}

/** Aborts the old connection if the redial is authentic. Server IDs are not secret, so a tunnel that does not
 *  check logins itself requires the same password as the old connection used. */
function endIfProven(earlier: AdmittedConnection, { pass }: Connect): void {
  const isChecked = earlier.tunnel.options.user !== null;
  if (isChecked || isSameSecret(earlier.accepted.login.asked.pass, pass))
    earlier.abort("Duplicate Remote Gateway");
}
