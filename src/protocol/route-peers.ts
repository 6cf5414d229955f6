// Writes and reads the INFO in which an Isthmus server tells the others of its cluster which edge servers and
// servers of other regions are connected to it, and what it reaches itself. Specification: route.md §5.

import { truncatedText } from "../lib/bytes.ts";
import { jsonOf } from "../lib/json.ts";
import { countOf, listOf, NAME_LENGTH_MAX, textOf } from "./report-fields.ts";

export const PEERS_FIELD = "isthmus_peers";

/** With this many entries of the greatest length, a line still fits into SERVER_LINE_BYTES. */
const LINE_ENTRIES_MAX = 32;

/** The limits of a LinksReport, with which it fits into SERVER_LINE_BYTES. A key consists of two hashes. */
const LINKS_MAX = 4_000;
const LINK_KEY_LENGTH = 12;

/** What a box reaches. Each report replaces the previous one. */
export interface LinksReport {
  /** A key for each working outbound gateway connection, and for each server to which it has a route. */
  readonly up: readonly string[];
  /** It is in lame duck mode, or is about to enter it. */
  readonly leaving: boolean;
}

/** A server at the other end of an accepted connection. */
export interface PeerEntry {
  /** The number of the connection at the server that accepted it. */
  readonly connection: number;
  readonly kind: "edge" | "gateway";
  /** The account of an edge server, or the gateway name of a region's server. */
  readonly scope: string;
  readonly id: string;
  /** Its `server_name`, or "" if it has none. */
  readonly name: string;
  /** The IP address of an edge server, or the `host:port` that a region's server advertises. */
  readonly address: string;
}

/** `name` is "" for a server without a `server_name`. */
export type RoutedServer = readonly [id: string, name: string];

export interface PeerChanges {
  readonly joined: readonly PeerEntry[];
  /** Connections that have ended, and for how long their peers have been silent. */
  readonly left: readonly (readonly [connection: number, silentMillis: number])[];
  /** Names that were given to `isthmus dismiss`. */
  readonly dismissed: readonly string[];
  readonly links: LinksReport | null;
  /** The first servers to which the sender has a route. Each list replaces the previous one. */
  readonly routes: readonly RoutedServer[] | null;
}

/** Returns at least one line. Departures come first, because a resumed link keeps its number. */
export function peersLines(serverId: string, changes: Partial<PeerChanges>): string {
  const lines: object[] = (["left", "joined", "dismissed"] as const).flatMap((field) => {
    const all = changes[field] ?? [];
    return Array.from({ length: Math.ceil(all.length / LINE_ENTRIES_MAX) }, (_, line) => ({
      [field]: all.slice(line * LINE_ENTRIES_MAX, (line + 1) * LINE_ENTRIES_MAX),
    }));
  });
  const { links, routes } = changes;
  if (links != null) lines.push({ links: { ...links, up: links.up.slice(0, LINKS_MAX) } });
  if (routes != null) lines.push({ routes: routes.slice(0, LINE_ENTRIES_MAX) });
  const lineOf = (part: object): string => `INFO ${jsonOf({ server_id: serverId, [PEERS_FIELD]: part })}\r\n`;
  return (lines.length === 0 ? [{}] : lines).map(lineOf).join("");
}

/** Never fails: a field of the wrong type counts as empty. */
export function readPeerChanges(value: unknown): PeerChanges {
  const { joined, left, dismissed, links, routes } = Object(value);
  const entries = (list: unknown): readonly unknown[] => listOf(list).slice(0, LINE_ENTRIES_MAX);
  return {
    joined: entries(joined).map(readPeerEntry),
    left: entries(left).map((each) => [countOf(listOf(each)[0]), countOf(listOf(each)[1])]),
    dismissed: entries(dismissed).map(peerText),
    links: readLinks(links),
    routes: Array.isArray(routes)
      ? entries(routes).map((each) => [peerText(listOf(each)[0]), peerText(listOf(each)[1])])
      : null,
  };
}

/** Returns null without a list, because an empty report would confirm that everything is down. */
function readLinks(value: unknown): LinksReport | null {
  const { up, leaving } = Object(value);
  if (!Array.isArray(up)) return null;
  const keys = up
    .slice(0, LINKS_MAX)
    .filter((key) => typeof key === "string" && key.length === LINK_KEY_LENGTH);
  return { up: keys, leaving: leaving === true };
}

function readPeerEntry(value: unknown): PeerEntry {
  const { connection, kind, scope, id, name, address } = Object(value);
  return {
    connection: countOf(connection),
    kind: kind === "edge" ? kind : "gateway",
    scope: peerText(scope),
    id: peerText(id),
    name: peerText(name),
    address: peerText(address),
  };
}

/** Returns a short, printable copy of a peer's text. */
export function peerText(value: unknown): string {
  return typeof value === "string" ? textOf(truncatedText(value), NAME_LENGTH_MAX) : "";
}
