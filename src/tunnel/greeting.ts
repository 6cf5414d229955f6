// The field `isthmus_tunnel`, by which tunnels recognize each other. It is in a tunnel's first INFO and in
// its CONNECT, and is removed from the lines that a tunnel passes to its own cluster. Specification:
// docs/develop/protocol/tunnel.md.

import { KEPT_TEXT_MAX, REGION_NAMES_MAX, REGION_URL_MAX } from "../lib/limits.ts";
import { printable } from "../lib/printable.ts";
import { authority } from "../lib/system-error.ts";
import type { Fields } from "../protocol/documents.ts";
import type { TunnelOptions } from "./options.ts";

export const TUNNEL_FIELD = "isthmus_tunnel";

/** The field's value in a CONNECT, which says why the tunnel has dialed. connect: to pass a nats-server's
 *  connection. resume: to continue a resumable link on this socket. census: to get the list of servers that
 *  use this tunnel. */
export type Purpose = "connect" | "resume" | "census";

/** What another tunnel says of itself. */
export interface TunnelGreeting {
  /** A random id, new with each start of the tunnel. */
  readonly id: string;
  readonly name: string;
  /** The URLs, as `host:port`, that the nats-servers of that tunnel's region dial to reach our region; empty
   *  if the tunnel has no entry for us. */
  readonly urlsForUs: readonly string[];
  /** Only in the answer to a census. For each region, the ids of the nats-servers that connect to it through
   *  the answering tunnel. */
  readonly dialers: ReadonlyMap<string, readonly string[]> | null;
}

/** Returns the field for our INFO. */
export function greetingField(
  { identity, hosts, ports }: TunnelOptions,
  dialers?: ReadonlyMap<string, readonly string[]>,
): object {
  const { serverId: id, serverName: name } = identity;
  const census = dialers === undefined ? {} : { dialers: Object.fromEntries(dialers) };
  return { [TUNNEL_FIELD]: { id, name, hosts, ports: Object.fromEntries(ports), ...census } };
}

/** Returns null if the INFO is not from a tunnel. A part of the wrong type counts as empty. */
export function readGreeting(info: Fields, ownRegion: string): TunnelGreeting | null {
  if (!info.has(TUNNEL_FIELD)) return null;
  const { id, name, hosts, ports, dialers } = Object(info.get(TUNNEL_FIELD));
  const port: unknown = Object(ports)[ownRegion];
  const known = Number.isInteger(port) ? textsOf(hosts, REGION_NAMES_MAX * 8) : [];
  const lists = Object.entries(Object(dialers)).map(
    ([region, ids]) => [region, textsOf(ids, REGION_URL_MAX)] as const,
  );
  return {
    id: textOf(id),
    name: textOf(name),
    urlsForUs: known.map((host) => authority(host, Number(port))),
    dialers: dialers === undefined ? null : new Map(lists),
  };
}

/** Returns null if the CONNECT is not from a tunnel. */
export function readPurpose(connect: Fields): Purpose | null {
  const value = connect.get(TUNNEL_FIELD);
  return value === "connect" || value === "resume" || value === "census" ? value : null;
}

function textsOf(value: unknown, countMax: number): string[] {
  return (Array.isArray(value) ? value.slice(0, countMax) : []).map(textOf).filter((text) => text !== "");
}

function textOf(value: unknown): string {
  return typeof value === "string" ? printable(value.slice(0, 2 * KEPT_TEXT_MAX)) : "";
}
