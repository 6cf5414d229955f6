// Recognizes a leaf node or gateway that connects again. A peer can claim any name and server id, so these
// alone do not prove that it is the same peer. The state kept for a peer is therefore also tied to its login.

import type { CertificateNames } from "../../connection/session/transport.ts";
import { NEVER } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import type { GatewayInbound } from "../gateway/inbound.ts";
import { LeafAccepted } from "../leaf/accepted.ts";
import type { LeafSession } from "../leaf/session.ts";

const DUPLICATE = "Duplicate Remote LeafNode Connection";

/** Closes the older connections of a leaf node that has connected again. `others` are the connections with
 *  the same name and account. As in nats-server, the same name is enough to close a plain connection. A
 *  resumable link holds messages, so it is closed only if the login is the same too. Source:
 *  leafnode.md §7. */
export function closeOlderLeafs(session: LeafAccepted, others: readonly LeafSession[], log: Log): void {
  const { serverName, cluster, remoteAccount } = session.peer;
  if (remoteAccount === "") return;
  for (const other of others) {
    if (other.peer.cluster !== cluster || other.peer.remoteAccount !== remoteAccount) continue;
    if (other.resumable !== null && leafLoginOf(other) !== leafLoginOf(session)) continue;
    if (other.disconnectedAt !== NEVER) {
      // The leaf node has restarted, so it will never resume its old link.
      other.close("Not Resumed", null, true);
      continue;
    }
    const text = `${DUPLICATE}: "${serverName}" connected again, closing the older connection`;
    log.error(`${other.name} - ${text}`, { ...other.fields, peer: serverName, reason: DUPLICATE });
    other.close(DUPLICATE, DUPLICATE);
  }
}

/** Ends the disconnected resumable links of the gateway that has opened `session`. A gateway that begins a
 *  new session has restarted, so it will never resume them. */
export function closeOlderInbounds(session: GatewayInbound, others: Iterable<GatewayInbound>): void {
  const keyOf = ({ gateway, serverName, login }: GatewayInbound): string =>
    JSON.stringify([gateway, serverName, login && loginOf(login.asked.user, login.certificate)]);
  for (const other of others) {
    if (other.disconnectedAt !== NEVER && keyOf(other) === keyOf(session))
      other.close("Not Resumed", null, true);
  }
}

/** Returns a key that is equal for all leaf node connections of one process, login and account. The hubs of
 *  one cluster count as one process: they have the same accounts. */
export function peerOf(session: LeafSession): string {
  const { cluster, serverId } = session.peer;
  const process = session.solicited && cluster !== "" ? cluster : serverId;
  return `${session.account} ${leafLoginOf(session)} ${process}`;
}

/** Returns a key for the leaf node's login; "" for a hub that we dialed, which does not log in. */
function leafLoginOf(session: LeafSession): string {
  return session instanceof LeafAccepted ? loginOf(session.user, session.certificate) : "";
}

function loginOf(user: string, certificate: CertificateNames | null): string {
  return JSON.stringify([user, certificate?.all ?? []]);
}
