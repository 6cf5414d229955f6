// The field `isthmus_tunnel`, by which tunnels recognize each other. It is in a tunnel's first INFO and in
// its CONNECT, and is removed from the lines that a tunnel passes to its own cluster. Specification:
// docs/develop/protocol/tunnel.md.

import { KEPT_TEXT_MAX } from "../../lib/limits.ts";
import { printable } from "../../lib/printable.ts";
import { type Fields, flag, number } from "../../protocol/documents.ts";
import type { TunnelOptions } from "../common/options.ts";

export const TUNNEL_FIELD = "isthmus_tunnel";

/** The field's value in a CONNECT, which says why the tunnel has dialed. connect: to pass a nats-server's
 *  connection. resume: to continue a resumable link on this socket. redial: to bring a redial notice. ask: to
 *  ask about the tunnel's state. */
const PURPOSES = ["connect", "resume", "redial", "ask"] as const;
export type Purpose = (typeof PURPOSES)[number];

/** What another tunnel says of itself. */
export interface PeerTunnel {
  /** A random id, new with each start of the tunnel. */
  readonly id: string;
  readonly name: string;
  /** The nats-server behind it is in lame duck mode. */
  readonly isLeaving: boolean;
}

/** The field of an INFO by which two tunnels prepare a failover, or explain a delay. Only `release` comes
 *  from the dialer. */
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
  return `INFO ${JSON.stringify({ [NOTICE_FIELD]: notice })}\r\n`;
}

/** Returns null for an INFO without a notice that this version knows. */
export function readNotice(info: Fields): Notice | null {
  return NOTICES.find((notice) => notice === info.get(NOTICE_FIELD)) ?? null;
}

/** Returns the field for our INFO. */
export function tunnelField({ identity }: TunnelOptions, isLeaving = false): object {
  const leaving = isLeaving || undefined;
  return { [TUNNEL_FIELD]: { id: identity.serverId, name: identity.serverName, leaving } };
}

/** Returns null if the INFO is not from a tunnel. A part of the wrong type counts as empty. */
export function readPeerTunnel(info: Fields): PeerTunnel | null {
  if (!info.has(TUNNEL_FIELD)) return null;
  const { id, name, leaving } = Object(info.get(TUNNEL_FIELD));
  return { id: textOf(id), name: textOf(name), isLeaving: leaving === true };
}

/** Whether the server that sent `info` understands all that a nats-server sends after the INFO `told`. */
export function canReplace(info: Fields, original: Fields): boolean {
  const isAlike = (name: string): boolean => flag(info, name) === flag(original, name);
  const features = ["headers", "gateway_nrp", "gateway_iom"];
  return features.every(isAlike) && number(info, "proto") >= number(original, "proto");
}

/** Returns null if the CONNECT is not from a tunnel. */
export function readPurpose(connect: Fields): Purpose | null {
  return PURPOSES.find((purpose) => purpose === connect.get(TUNNEL_FIELD)) ?? null;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? printable(value.slice(0, 2 * KEPT_TEXT_MAX)) : "";
}
