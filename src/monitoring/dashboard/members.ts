// Chooses the servers that the map's cards name. Their states come from /statusz. A card stays the same size
// with thousands of servers, because it names only the first few, and broken ones come first.

import { duration, grouped, timeOf } from "../api/format.ts";
import { isEdge, type LinkHealth, type LinkSummary } from "../api/links.ts";
import type { Edges, KnownServer } from "../api/shapes/statusz.ts";

interface Member {
  readonly name: string;
  readonly state: LinkHealth;
  /** A role, or what is wrong. */
  readonly note: string;
  /** The key of the link whose page the name opens. */
  readonly link?: string;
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

/** `noteOf` gives the role of a server that is up. `now` is in milliseconds since 1970. */
export function membersOf(
  servers: readonly KnownServer[],
  now: number,
  noteOf: (name: string) => string,
): NamedServers {
  const isUp = ({ state }: KnownServer): number => Number(state === "up");
  const sorted = servers.toSorted((a, b) => isUp(a) - isUp(b) || byName(a, b));
  const named = sorted
    .slice(0, SERVERS_MAX)
    .map(
      (server): Member =>
        isUp(server)
          ? { name: server.name, state: "up", note: noteOf(server.name) }
          : absentMember(server, now),
    );
  const hidden = sorted.slice(SERVERS_MAX);
  const absent = hidden.filter((server) => !isUp(server)).length;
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

/** `links` has this server's busiest leaf nodes first. `edges` counts those of the whole cluster. */
export function edgeMembersOf(edges: Edges, links: readonly LinkSummary[], now: number): EdgeMembers {
  const absent = distinct(edges.absent_servers.slice(0, ABSENT_MAX)).map((edge) => absentMember(edge, now));
  const connected = distinct(links.filter(isEdge).slice(0, CONNECTED_MAX))
    .map(({ name, key }): Member => ({ name, state: "up", note: "", link: key }))
    .sort(byName);
  const [moreAbsent, more] = [edges.absent - absent.length, edges.connected - connected.length];
  const rest =
    connected.length === 0
      ? `${grouped(more)} connected to other servers of this cluster`
      : `and ${grouped(more)} more connected`;
  return {
    absent: {
      named: absent,
      rest: moreAbsent > 0 ? `and ${grouped(moreAbsent)} more missing or refused` : "",
    },
    connected: { named: connected, rest: more > 0 ? rest : "" },
  };
}

/** The state of a group in which `up` of `all` members work. */
export function shareState(up: number, all: number): "up" | "degraded" | "down" {
  return up >= all ? "up" : up === 0 ? "down" : "degraded";
}
