// The fields that tunnels add to the gateway protocol. Tunnels recognize each other by `isthmus_tunnel` in
// the first INFO and in the CONNECT, and coordinate a failover with `isthmus_notice` in later INFOs. Neither
// field is forwarded to the local cluster. Specification: docs/develop/protocol/tunnel.md.

import { jsonOf } from "../../lib/json.ts";
import { KEPT_TEXT_MAX } from "../../lib/limits.ts";
import { printable } from "../../lib/printable.ts";
import { type Fields, flag, number, TUNNEL_FIELD } from "../../protocol/documents.ts";
import type { TunnelOptions } from "../base/options.ts";

/**
 * The values of `isthmus_tunnel` in a CONNECT, which say why the tunnel has dialed.
 *
 * - connect: to carry a nats-server's gateway connection.
 * - resume: to resume an existing link on this socket.
 * - redial: to announce that a nats-server has reconnected; see redial.ts.
 * - ask: to query the tunnel's state; see requests.ts.
 */
const PURPOSES = ["connect", "resume", "redial", "ask"] as const;
export type Purpose = (typeof PURPOSES)[number];

/** What another tunnel says about itself in its first INFO. */
export interface PeerTunnel {
  /** A random ID, which changes with every start of the tunnel. */
  readonly id: string;
  readonly name: string;
  /** Whether the nats-server behind the tunnel is in lame duck mode. */
  readonly isLeaving: boolean;
}

/** The INFO field that carries a notice, which prepares a failover or explains a delay. The dialing tunnel
 *  sends `release`, and the accepting tunnel sends all the others. Source: tunnel.md §6. */
export const NOTICE_FIELD = "isthmus_notice";
const NOTICES = [
  "leaving",
  "stopped",
  "closed",
  "delivered",
  "release",
  "slow server",
  "slow tunnel",
] as const;
export type Notice = (typeof NOTICES)[number];

export function noticeLine(notice: Notice): string {
  return `INFO ${jsonOf({ [NOTICE_FIELD]: notice })}\r\n`;
}

/** Returns the notice in an INFO, or null if it has none that this version knows. */
export function readNotice(info: Fields): Notice | null {
  return NOTICES.find((notice) => notice === info.get(NOTICE_FIELD)) ?? null;
}

/** Returns the `isthmus_tunnel` field for this tunnel's first INFO. */
export function tunnelField({ identity }: TunnelOptions, isLeaving = false): object {
  const leaving = isLeaving || undefined;
  return { [TUNNEL_FIELD]: { id: identity.serverId, name: identity.serverName, leaving } };
}

/** Reads `isthmus_tunnel` from an INFO. Returns null if the sender is not a tunnel. A member of the wrong
 *  type is read as empty. */
export function readPeerTunnel(info: Fields): PeerTunnel | null {
  if (!info.has(TUNNEL_FIELD)) return null;
  const { id, name, leaving } = Object(info.get(TUNNEL_FIELD));
  return { id: textOf(id), name: textOf(name), isLeaving: leaving === true };
}

/** Whether the server that sent `info` can replace the one that sent `original`. It must support the same
 *  protocol features, because the dialing nats-server has already chosen which ones to use. */
export function canReplace(info: Fields, original: Fields): boolean {
  const isAlike = (name: string): boolean => flag(info, name) === flag(original, name);
  const features = ["headers", "gateway_nrp", "gateway_iom"];
  return features.every(isAlike) && number(info, "proto") >= number(original, "proto");
}

/** Reads `isthmus_tunnel` from a CONNECT. Returns null if the sender is not a tunnel. */
export function readPurpose(connect: Fields): Purpose | null {
  return PURPOSES.find((purpose) => purpose === connect.get(TUNNEL_FIELD)) ?? null;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? printable(value.slice(0, 2 * KEPT_TEXT_MAX)) : "";
}
