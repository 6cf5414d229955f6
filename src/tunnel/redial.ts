// Ends the earlier connection of a nats-server that has dialed a region again. A nats-server has one
// connection to each region, so a new one proves that it has given up the earlier one, and has dropped its
// own backlog. Our backlog must go too, or it would arrive behind newer messages. The socket does not show
// that in time: while it is paused, its end waits behind unread bytes. And the earlier connection may pass
// another tunnel of this region, so those are notified. Specification: docs/develop/protocol/tunnel.md §3.

import { loginFor } from "../accounts/passwords.ts";
import type { Millis } from "../lib/clock.ts";
import { isSameSecret } from "../lib/digest.ts";
import { REDIAL_MILLIS } from "../lib/limits.ts";
import type { Connect } from "../protocol/connect.ts";
import { type Fields, membersOf, text } from "../protocol/documents.ts";
import type { TunnelContext } from "./common/host.ts";
import type { AdmittedConnection } from "./connection.ts";
import type { Destination } from "./dialing/destination.ts";
import { Dial } from "./dialing/dial.ts";
import { TUNNEL_FIELD } from "./lines/extensions.ts";
import { lineOf } from "./lines/known-fields.ts";
import type { DialedSession } from "./sockets/dialed-session.ts";

/** The field of a CONNECT that announces a new connection. */
const REDIAL_FIELD = "isthmus_redial";

interface RedialContext extends TunnelContext {
  readonly cluster: Destination;
  connectionsOf(region: string, direction: AdmittedConnection["direction"]): AdmittedConnection[];
}

/** Call it when the dialer of a new connection has sent its INFO. */
export function endEarlierConnections(tunnel: RedialContext, connection: AdmittedConnection): void {
  const { accepted, region, direction } = connection;
  const { asked } = accepted.login;
  const server = { server: asked.name, name: accepted.serverName };
  for (const other of tunnel.connectionsOf(region, direction))
    if (other.accepted.id < accepted.id && isOf(server, other)) endIfProven(other, asked);
  notifyTunnels(tunnel, { tunnel: tunnel.options.identity.serverId, region, direction, ...server }, asked);
}

/** Sends the notice to each tunnel of this region, and waits for no answer. It logs in as the new connection
 *  did, because our own password may be a hash, unless only that connection's region has that login. */
function notifyTunnels({ options, cluster }: RedialContext, redial: object, asked: Connect): void {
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

/** Call it for the CONNECT of each notice, once its login is accepted. */
export function redialAnnounced(tunnel: RedialContext, connect: Fields, login: Connect, now: Millis): void {
  const redial = membersOf(connect.get(REDIAL_FIELD));
  if (redial === null || text(redial, "tunnel") === tunnel.options.identity.serverId) return;
  const direction = text(redial, "direction") === "outbound" ? "outbound" : "inbound";
  const server = { server: text(redial, "server"), name: text(redial, "name") };
  for (const other of tunnel.connectionsOf(text(redial, "region"), direction)) {
    // A nats-server pauses before it dials again, so a younger connection is newer than this notice.
    if (now - other.accepted.startedAt >= REDIAL_MILLIS && isOf(server, other)) endIfProven(other, login);
  }
}

/** A restart changes a server's id, but not its name. Two running servers may have one name by mistake, so
 *  the name counts only for a connection that is closing. */
function isOf({ server, name }: { server: string; name: string }, { accepted }: AdmittedConnection): boolean {
  return (
    accepted.login.asked.name === server ||
    (name !== "" && accepted.serverName === name && accepted.closing !== null)
  );
}

/** The id of a server is no secret. So a tunnel that leaves the check of logins to the nats-servers demands
 *  the password of the earlier connection. */
function endIfProven(earlier: AdmittedConnection, { pass }: Connect): void {
  const isChecked = earlier.tunnel.options.user !== null;
  if (isChecked || isSameSecret(earlier.accepted.login.asked.pass, pass))
    earlier.abort("Duplicate Remote Gateway");
}
