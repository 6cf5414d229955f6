// Chooses the servers that the map's cards name. Their states come from /statusz. A card stays the same size
// with thousands of servers, because it names only the first few, and broken ones come first.

import { duration, grouped, many, timeOf } from "../api/format.ts";
import { isEdge, type LinkHealth, type LinkSummary } from "../api/links.ts";
import type { BoxStatus, Edges, KnownServer, Statusz } from "../api/shapes/statusz.ts";

interface Member {
  readonly name: string;
  readonly state: LinkHealth | "degraded";
  /** A role, or what is wrong. */
  readonly note: string;
  /** The key of the link whose page the name opens. */
  readonly link?: string | undefined;
}

/** The maximum numbers of names on a card: a region's servers, absent edges and connected edges. */
const SERVERS_MAX = 6;
const ABSENT_MAX = 5;
const CONNECTED_MAX = 12;

/** Sorts "edge-2" before "edge-10". */
const NAME_ORDER = new Intl.Collator("en", { numeric: true });
const byName = (a: { name: string }, b: { name: string }): number => NAME_ORDER.compare(a.name, b.name);

function absentMember({ name, state, since }: KnownServer, now: number): Member {
  const start = timeOf(since);
  // One unit is enough here, and leaves the room to the name.
  const age = start === null ? "" : duration(Math.max(1_000, now - start)).split(/(?<=\D) (?=\d)/)[0];
  return { name, state: "down", note: age === "" ? state : `${state} for ${age}` };
}

export interface NamedServers {
  readonly named: readonly Member[];
  /** Such as "and 24 more, 3 of them missing"; "" if all are named. */
  readonly rest: string;
}

type Cluster = Pick<Statusz, "boxes" | "server_name">;

/** Returns the boxes of our cluster, or none if this server is alone. */
export function boxesOf({ boxes = [] }: Pick<Statusz, "boxes">): readonly BoxStatus[] {
  return boxes.length > 1 ? boxes : [];
}

/** Names the servers of our own cluster. A route alone does not show that a box works, so a box is "up" only
 *  if it has sent a report, and no problem was found by it or is about it. */
export function ownMembersOf(status: Statusz, now: number): NamedServers {
  const { servers = [] } = status.regions[0] ?? {};
  const boxes = boxesOf(status).filter(({ state }) => state !== "missing");
  if (boxes.length === 0)
    return membersOf(servers, now, ({ name }) => (name === status.server_name ? "this server" : ""));
  const problems = status.problems.filter(({ reported }) => !reported);
  const members = boxes.map(({ name, state, clients = 0, edges = 0 }): Member => {
    if (state !== "up") return { name, state: "connecting", note: "state unknown" };
    const { length } = problems.filter((each) => each.about === name || each.servers.includes(name));
    const facts = length > 0 ? many(length, "problem") : `${many(clients, "client")}, ${many(edges, "edge")}`;
    const note = name === status.server_name ? `this box, ${facts}` : facts;
    return { name, state: length > 0 ? "degraded" : "up", note };
  });
  const absent = servers.filter(({ state }) => state !== "up").map((server) => absentMember(server, now));
  return brokenFirst([...members, ...absent]);
}

/** Says which box holds a server's connection; "" if this server is alone. */
export function holderNote({ box }: Pick<KnownServer, "box">, status: Cluster): string {
  return boxesOf(status).length === 0 ? "" : `at ${box ?? status.server_name}`;
}

/** `noteOf` gives the role of a server that is up. `now` is in milliseconds since 1970. */
export function membersOf(
  servers: readonly KnownServer[],
  now: number,
  noteOf: (server: KnownServer) => string,
): NamedServers {
  return brokenFirst(
    servers.map((server) =>
      server.state === "up"
        ? { name: server.name, state: "up", note: noteOf(server) }
        : absentMember(server, now),
    ),
  );
}

function brokenFirst(members: readonly Member[]): NamedServers {
  const rank = ({ state }: Member): number => (state === "down" ? 0 : state === "up" ? 2 : 1);
  const sorted = members.toSorted((a, b) => rank(a) - rank(b) || byName(a, b));
  const [named, hidden] = [sorted.slice(0, SERVERS_MAX), sorted.slice(SERVERS_MAX)];
  const absent = hidden.filter(({ state }) => state === "down").length;
  const rest = `and ${hidden.length} more${absent === 0 ? "" : `, ${absent} of them missing`}`;
  return { named, rest: hidden.length === 0 ? "" : rest };
}

/** An edge server counts once in each of its accounts, so the account is added where it tells two apart. */
function distinct<Edge extends { name: string; account?: string }>(all: readonly Edge[]): Edge[] {
  return all.map((edge) =>
    all.some(({ name, account }) => name === edge.name && account !== edge.account)
      ? { ...edge, name: `${edge.name} (${edge.account})` }
      : edge,
  );
}

interface EdgeMembers {
  readonly absent: NamedServers;
  readonly connected: NamedServers;
}

/** `links` has this server's busiest leaf nodes first. Each box gets an equal share of the names. */
export function edgeMembersOf(
  status: Cluster & { readonly edges: Edges },
  links: readonly LinkSummary[],
  now: number,
): EdgeMembers {
  const { edges } = status;
  const absent = distinct(edges.absent_servers.slice(0, ABSENT_MAX)).map((edge) => absentMember(edge, now));
  const all: (Pick<KnownServer, "name" | "account" | "box"> & { key?: string })[] = [
    ...links.filter(isEdge),
    ...(edges.elsewhere ?? []),
  ];
  const byBox = [...Map.groupBy(all, ({ box }) => box).values()];
  const shown = byBox.flatMap((group) => group.slice(0, Math.ceil(CONNECTED_MAX / byBox.length)));
  const connected = distinct(shown.slice(0, CONNECTED_MAX))
    .map((edge): Member => ({ name: edge.name, state: "up", note: holderNote(edge, status), link: edge.key }))
    .sort(byName);
  const [moreAbsent, more] = [edges.absent - absent.length, edges.connected - connected.length];
  return {
    absent: {
      named: absent,
      rest: moreAbsent > 0 ? `and ${grouped(moreAbsent)} more missing or refused` : "",
    },
    connected: { named: connected, rest: more > 0 ? `and ${grouped(more)} more connected` : "" },
  };
}

/** The state of a group in which `up` of `all` members work. */
export function shareState(up: number, all: number): "up" | "degraded" | "down" {
  return up >= all ? "up" : up === 0 ? "down" : "degraded";
}
