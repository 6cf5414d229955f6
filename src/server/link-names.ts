// Says which link a session carries. A link outlives its sessions: each reconnect continues the same link.

import type { Session } from "../connection/session/session.ts";
import type { NameTable } from "../lib/intern.ts";
import { isSidecarLogin, namesServer } from "../lib/region-name.ts";
import { peerText } from "../protocol/route-peers.ts";
import { GatewayInbound } from "../router/gateway/inbound.ts";
import { GatewayOutbound } from "../router/gateway/outbound.ts";
import { ownNameOf } from "../router/known-servers/server-state.ts";
import { LeafAccepted } from "../router/leaf/accepted.ts";
import { LeafSolicited } from "../router/leaf/solicited.ts";
import { RouteSession } from "../router/route/session.ts";
import { AcceptedSession } from "../tunnel/sockets/accepted-session.ts";
import { DialedSession } from "../tunnel/sockets/dialed-session.ts";

export interface LinkName {
  /** "local" is a tunnel's link to a nats-server of its own region. */
  readonly kind: "route" | "gateway" | "hub" | "edge" | "local";
  /** Who can create links of this kind: an account, an entry of `gateway.gateways`, or "" for the operator.
   *  Each owner has its own limit. */
  readonly owner: string;
  /** Identifies the link among its owner's. It contains the id of a peer that may have dialed us, so a server
   *  that restarts begins a new link. */
  readonly key: string;
  /** The other end: a region or a server. */
  readonly about: string;
  /** Completes "the link …", as in "to west". */
  readonly words: string;
  /** The account of a link to a hub. */
  readonly account?: string;
}

/** Returns null for a session that has not logged in, or that leads to no server. */
export function linkNameOf(session: Session, accounts: NameTable): LinkName | null {
  if (session instanceof RouteSession) return session.isAccepted ? ofRoute(session) : null;
  if (session instanceof GatewayOutbound) return session.confirmed ? outbound(session.gateway, "") : null;
  if (session instanceof GatewayInbound) return session.ready ? inbound(session.gateway, session) : null;
  if (session instanceof LeafSolicited) return session.wasReady || session.isStandby ? ofHub(session) : null;
  if (session instanceof LeafAccepted) return session.wasReady ? ofEdge(session, accounts) : null;
  return session instanceof AcceptedSession || session instanceof DialedSession ? ofTunnel(session) : null;
}

function ofRoute({ peer, remote }: RouteSession): LinkName {
  const about = ownNameOf(peer) || remote.ip;
  return {
    kind: "route",
    owner: "",
    key: peerText(peer.serverId),
    about,
    words: `to ${about} of this cluster`,
  };
}

function outbound(gateway: string, dialerId: string): LinkName {
  const about = peerText(gateway);
  return { kind: "gateway", owner: "", key: `${about}\n${peerText(dialerId)}`, about, words: `to ${about}` };
}

function inbound(gateway: string, session: GatewayInbound | AcceptedSession): LinkName {
  const names = session instanceof GatewayInbound ? session.peer : session;
  const about = peerText(gateway);
  const words = `from ${namesServer(about) ? about : `${ownNameOf(names) || session.remote.ip} of ${about}`}`;
  const key = `${about}\n${peerText(names.serverId)}`;
  return { kind: "gateway", owner: session.region ?? "*", key, about, words };
}

function ofHub({ entry, peer, options: { account } }: LeafSolicited): LinkName {
  const about = peerText(peer.serverName);
  const words = `to ${ownNameOf(peer) || "the hub"} (${entry.name})`;
  return { kind: "hub", owner: "", key: `${account}\n${entry.name}`, about, words, account };
}

/** A sidecar that logs in here judges that link itself. */
function ofEdge({ peer, account, remote }: LeafAccepted, accounts: NameTable): LinkName | null {
  if (isSidecarLogin(peer.cluster, peer.serverName)) return null;
  const [owner, about] = [accounts.text(account), ownNameOf(peer) || remote.ip];
  return { kind: "edge", owner, key: peerText(peer.serverId), about, words: `from ${about}` };
}

function ofTunnel(session: AcceptedSession | DialedSession): LinkName | null {
  const { connection } = session;
  if (connection?.ready !== true || connection.dialed?.confirmed !== true) return null;
  const { region, direction, accepted } = connection;
  if (session.side === "wan")
    return direction === "outbound" ? outbound(region, accepted.serverId) : inbound(region, accepted);
  const about = ownNameOf(session) || session.remote.ip;
  const key = `${direction}\n${peerText(region)}\n${peerText(accepted.serverId)}`;
  return { kind: "local", owner: peerText(region), key, about, words: `to the nats-server ${about}` };
}

/** Whether the session only follows the other socket of its tunneled connection in closing. */
export function followsOtherSocket(session: Session): boolean {
  if (!(session instanceof AcceptedSession || session instanceof DialedSession)) return false;
  return (session.connection?.closedBy ?? session) !== session;
}
