// Remembers the edge servers that have logged in to this cluster, and finds those that have left or are
// refused. An edge server is recognized within its account by its name, or by its host if it has none.

import type { Millis } from "../../lib/clock.ts";
import { ABSENT_EDGES_MAX } from "../../lib/limits.ts";
import { listOf } from "../../protocol/report-fields.ts";
import { peerText } from "../../protocol/route-peers.ts";
import type { ConnectedPeer, EdgeChanges } from "./connected-peers.ts";
import { type FailedLogin, type RefusedEdge, RefusedEdges } from "./refused-edges.ts";
import { ABSENT_MILLIS, type ServerState } from "./server-state.ts";

/** Maximum size of `saved` as JSON. It holds about 10,000 edge servers. */
const SAVED_BYTES_MAX = 768 * 1024;

/** An edge server is expected for good only after it has stayed connected for this long. Any other is
 *  forgotten this long after it has left, so a name that a tenant invents in passing leaves no problem. */
const PROBATION_MILLIS: Millis = 600_000;

interface Entry {
  readonly account: string;
  readonly name: string;
  host: string;
  /** The number of its connections, and when the last of those that have ended was heard. */
  connections: number;
  heardAt: Millis;
  /** When this server first knew it. */
  readonly firstAt: Millis;
  /** Whether it may take the place of another entry: it was not restored, and has not done so yet. */
  isNew: boolean;
  /** Whether we have not seen it leave: it was restored, or we have lost the route to its box. */
  isUnseen: boolean;
  since: Millis | null;
}

export interface EdgeServer extends ServerState {
  readonly account: string;
}

type SavedEdge = readonly [account: string, name: string, host: string, isOnProbation?: true];

export class EdgeServers {
  readonly #entries = new Map<string, Entry>();
  /** The entries that have left. */
  readonly #absent = new Set<Entry>();
  /** The entries on probation, with the time at which each last arrived. */
  readonly #probation = new Map<Entry, Millis>();
  /** The hosts of the absent entries, as of the first failed handshake in this second. */
  #absentHosts: Set<string> | null = null;
  /** The number of connections of each connected server. Servers without a name may share an entry. */
  readonly #servers = new Map<string, number>();
  readonly #refused = new RefusedEdges();

  /** The number of connected edge servers. One that has logged in to several accounts counts in each. */
  get connected(): number {
    return this.#servers.size;
  }

  update({ joined, left }: EdgeChanges, now: Millis): void {
    if (joined.length + left.length === 0) return;
    for (const peer of joined) {
      const entry = this.#count(peer, 1, now);
      if (entry.since !== null && this.#probation.has(entry)) this.#probation.set(entry, now);
      entry.host = peer.address;
      entry.since = null;
      this.#absent.delete(entry);
    }
    for (const peer of left) {
      const entry = this.#count(peer, -1, now);
      entry.heardAt = Math.max(entry.heardAt, peer.leftAt ?? now);
      if (entry.connections > 0) continue;
      entry.since = entry.heardAt;
      entry.isUnseen = peer.leftAt === undefined;
      this.#absent.add(entry);
    }
    const arrived = new Set(joined.map(({ name, address }) => identityOf({ name, host: address })));
    const hosts = new Set(joined.map(({ address }) => address));
    this.#refused.forget((edge) =>
      edge.fault === undefined
        ? edge.account === null && arrived.has(identityOf(edge))
        : hosts.has(edge.host),
    );
    this.#forgetReplaced();
    if (this.#absent.size > ABSENT_EDGES_MAX) this.#forget(inTurn([...this.#absent]).slice(ABSENT_EDGES_MAX));
  }

  /** Counts a connection that has begun or ended, and returns its entry. */
  #count({ scope: account, id, name, address: host }: ConnectedPeer, change: 1 | -1, now: Millis): Entry {
    const server = `${account}\n${name}\n${id}`;
    const count = (this.#servers.get(server) ?? 0) + change;
    if (count > 0) this.#servers.set(server, count);
    else this.#servers.delete(server);
    const added = {
      account,
      name,
      host,
      connections: 0,
      heardAt: Number.NEGATIVE_INFINITY,
      firstAt: now,
      isNew: true,
      isUnseen: false,
      since: null,
    };
    const entry = this.#entries.getOrInsert(keyOf(added), added);
    if (entry === added) this.#probation.set(entry, now);
    entry.connections += change;
    return entry;
  }

  /** An edge server without a name may return from another address, or with a name. So it is forgotten if an
   *  edge server that could be the same one has first appeared in its account since it left. A rollout
   *  starts the new server first, so a little earlier counts too, unless both were started together. */
  #forgetReplaced(): void {
    const unnamed = [...this.#absent].filter(({ name }) => name === "");
    if (unnamed.length === 0) return;
    const placeOf = (account: string, host = ""): string => `${account}\n${host}`;
    // The entries are in the order in which they first appeared.
    const candidates = [...this.#entries.values()].filter(({ isNew, since }) => isNew && since === null);
    const newest = Map.groupBy(candidates, ({ account, name, host }) => placeOf(account, name && host));
    const replaced: Entry[] = [];
    for (const entry of unnamed.sort((a, b) => b.since! - a.since!)) {
      const lists = [placeOf(entry.account, entry.host), placeOf(entry.account)].map((key) =>
        newest.get(key),
      );
      const rolloutAt = Math.max(entry.since! - ABSENT_MILLIS, entry.firstAt + ABSENT_MILLIS);
      const earliest = Math.min(entry.since!, rolloutAt);
      const list = lists.find((each) => (each?.at(-1)?.firstAt ?? Number.NEGATIVE_INFINITY) >= earliest);
      if (list === undefined) continue;
      list.pop()!.isNew = false;
      replaced.push(entry);
    }
    this.#forget(replaced);
  }

  isAbsentAt(host: string): boolean {
    this.#absentHosts ??= new Set(Array.from(this.#absent, (entry) => entry.host));
    return this.#absentHosts.has(host);
  }

  loginFailed(login: FailedLogin, now: Millis): void {
    this.#refused.add(login, now);
  }

  /** Call it every second. It ends probations, and forgets the failed logins that have stopped, or whose
   *  server has logged in. */
  review(now: Millis): void {
    this.#absentHosts = null;
    for (const [entry, arrivedAt] of this.#probation) {
      if (now - (entry.since ?? arrivedAt) < PROBATION_MILLIS) continue;
      if (entry.since === null) this.#probation.delete(entry);
      else this.#forget([entry]);
    }
    if (this.#refused.isEmpty) return;
    this.#refused.expire(now);
    this.#refused.forget(
      ({ account, name, host }) =>
        account !== null && this.#entries.get(keyOf({ account, name, host }))?.since === null,
    );
  }

  /** Returns the edge servers that are missing or refused, taking one from each account in turn. So no
   *  account can push another's out of a shortened list. `strangers` keep failing to log in, but have neither
   *  logged in before nor named a configured user. `lacksRoute` says whether a box is out of our sight. */
  states(now: Millis, lacksRoute = false): { absent: EdgeServer[]; strangers: ServerState[] } {
    const { failing } = this.#refused;
    const attempts = Map.groupBy(failing, ({ name, host, fault }) => (fault ? host : `${name}\n${host}`));
    const explained = new Set<RefusedEdge>();
    const known = [...this.#absent].flatMap((entry): EdgeServer[] => {
      const { account, name, host, since, isUnseen } = entry;
      const logins = attempts
        .get(`${name}\n${host}`)
        ?.filter((each) => (each.account ?? account) === account);
      const own = [...(logins ?? []), ...(attempts.get(host) ?? [])];
      for (const each of own) explained.add(each);
      const state = own.length > 0 ? "refused" : isUnseen && lacksRoute ? "unseen" : "missing";
      const edge = { account, name: name || host, host, state, since, fault: own[0]?.fault } as const;
      return now - since! < ABSENT_MILLIS ? [] : [edge];
    });
    const others = failing
      .filter((each) => !explained.has(each) && now - each.since >= ABSENT_MILLIS)
      .map(({ account, name, host, since, fault }) => {
        // If no edge server has ever logged in, our own TLS settings may be what keeps all of them out.
        const owner = account ?? (fault !== undefined && this.#entries.size === 0 ? "" : null);
        return { account: owner, name: name || host, host, state: "refused", since, fault } as const;
      });
    const named = others.flatMap(({ account, ...edge }) => (account === null ? [] : { ...edge, account }));
    return {
      absent: [...inTurn(known), ...inTurn(named)],
      strangers: others.filter(({ account }) => account === null),
    };
  }

  /** Forgets the absent edge servers with this name or host. */
  dismiss(nameOrHost: string): boolean {
    return this.forgetAbsent(({ name, host }) => name === nameOrHost || host === nameOrHost);
  }

  /** Returns whether there was such an edge server. */
  forgetAbsent(isGone: (edge: FailedLogin) => boolean): boolean {
    const gone = [...this.#absent].filter(isGone);
    this.#forget(gone);
    return this.#refused.forget(isGone) || gone.length > 0;
  }

  #forget(gone: readonly Entry[]): void {
    for (const entry of gone) {
      this.#entries.delete(keyOf(entry));
      this.#absent.delete(entry);
      this.#probation.delete(entry);
    }
  }

  /** The edge servers to expect after a restart. */
  get saved(): SavedEdge[] {
    const rows: SavedEdge[] = [];
    let bytes = 0;
    for (const entry of inTurn([...this.#entries.values()])) {
      const { account, name, host } = entry;
      const row: SavedEdge = this.#probation.has(entry) ? [account, name, host, true] : [account, name, host];
      bytes += Buffer.byteLength(JSON.stringify(row)) + 1;
      if (bytes > SAVED_BYTES_MAX) break;
      rows.push(row);
    }
    return rows;
  }

  /** Restores a value of `saved`, and never throws. Each edge server counts as having left at `now`. */
  restore(saved: unknown, now: Millis): void {
    for (const row of listOf(saved).slice(0, ABSENT_EDGES_MAX)) {
      const [account = "", name = "", host = ""] = listOf(row).slice(0, 3).map(peerText);
      const entry = {
        account,
        name,
        host,
        connections: 0,
        heardAt: now,
        firstAt: now,
        isNew: false,
        isUnseen: true,
        since: now,
      };
      if (host === "" || this.#entries.has(keyOf(entry))) continue;
      this.#entries.set(keyOf(entry), entry);
      this.#absent.add(entry);
      if (listOf(row)[3] === true) this.#probation.set(entry, now);
    }
  }
}

function identityOf({ name, host }: Pick<Entry, "name" | "host">): string {
  return name === "" ? `\n${host}` : name;
}

function keyOf(edge: Pick<Entry, "account" | "name" | "host">): string {
  return `${edge.account}\n${identityOf(edge)}`;
}

/** Takes one entry from each account in turn, starting with those that have been absent longest. */
function inTurn<T extends Pick<Entry, "account" | "since">>(all: readonly T[]): T[] {
  const sinceOf = ({ since }: T): Millis => since ?? Number.MAX_SAFE_INTEGER;
  const turns: T[][] = [];
  const counts = new Map<string, number>();
  for (const each of all.toSorted((a, b) => sinceOf(a) - sinceOf(b))) {
    const turn = counts.get(each.account) ?? 0;
    counts.set(each.account, turn + 1);
    if (turn === turns.length) turns.push([]);
    turns[turn]!.push(each);
  }
  return turns.flat();
}
