// Lists the subjects in which leaf nodes and routes have interest. Each account's interest is scanned only
// once, however many connections the account has.

import { InterestKind, Kind } from "../../connection/session/kind.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import type { RouteSession } from "../../router/route/session.ts";
import type { Core } from "../../server/router-core.ts";
import type { SubjectFields } from "../api/shapes/parts.ts";
import type { Subs } from "../query/query.ts";
import type { ListLimits } from "../query/response.ts";
import { Pace, type Sliced } from "../query/slices.ts";
import { type SubjectOptions, SubjectPage } from "./subject-list.ts";

/** The subjects of one connection. */
export class PeerSubjects {
  readonly #lines: string[] = [];
  readonly #page: SubjectPage;
  #count = 0;

  constructor(
    private readonly id: number,
    options: SubjectOptions,
  ) {
    this.#page = new SubjectPage(options);
  }

  /** Returns false if the response is full. */
  add(subject: string, limits: ScanLimits): boolean {
    if (this.#page.matches(subject) && this.#page.addMatch()) {
      if (!limits.line(subject.length)) return false;
      this.#lines.push(subject);
    }
    this.#count++;
    return true;
  }

  /** Returns the subjects as strings, or in the shape of a client's subscriptions. `wanted` is the number of
   *  subjects in which the peer has interest. */
  fields(wanted: number, subs: Subs): SubjectFields {
    if (wanted === 0) return {};
    const detailOf = (subject: string) => ({ subject, sid: subject, msgs: 0, cid: this.id });
    const lines = subs === "list" ? this.#lines : this.#lines.map(detailOf);
    return this.#page.fields(lines, subs, this.#count < wanted);
  }
}

/**
 * Returns the subjects of each connection by its id. A subject appears once for each of its queue groups.
 * Stops at the response's limits.
 */
export function* peerSubjects(
  core: Core,
  links: readonly (LeafSession | RouteSession)[],
  options: SubjectOptions,
  limits: ListLimits,
): Sliced<ReadonlyMap<number, PeerSubjects>> {
  const lists = new Map(links.map(({ id }) => [id, new PeerSubjects(id, options)]));
  // This SubjectPage selects nothing; it only limits the number of visited entries. All connections share
  // that limit, because each account is scanned once for all of them.
  const page = new SubjectPage(options);
  for (const [account, wanted] of rowsByAccount(links)) {
    yield* collect(core, account, wanted, lists, {
      line: (length) => limits.line(length),
      visit: () => page.visit() && limits.visit(),
    });
  }
  return lists;
}

/** The limits on one response's size and work. */
type ScanLimits = Pick<ListLimits, "line" | "visit">;

/**
 * Returns how many entries of the interest store these connections have in each account. The number is
 * Infinity for a route's accounts, because routes keep no count per account.
 */
function rowsByAccount(links: readonly (LeafSession | RouteSession)[]): Map<number, number> {
  const rows = new Map<number, number>();
  const add = (account: number, count: number): void =>
    void rows.set(account, (rows.get(account) ?? 0) + count);
  for (const link of links) {
    if (link.kind === Kind.Leaf) add(link.account, link.rows.count);
    else for (const account of link.interest.accounts) add(account, Number.POSITIVE_INFINITY);
  }
  return rows;
}

function* collect(
  core: Core,
  account: number,
  wanted: number,
  lists: ReadonlyMap<number, PeerSubjects>,
  limits: ScanLimits,
): Sliced<void> {
  using cursor = core.store.cursor(account);
  const pace = new Pace();
  let left = wanted;
  while (left > 0) {
    const node = cursor.next(); // Valid until the next yield.
    if (node === 0 || !limits.visit()) return;
    const peers = peersOf(core, node, limits);
    const subject = peers.length === 0 ? "" : core.store.subjectText(node);
    if (pace.isOver(subject.length)) yield;
    for (const peer of peers) {
      const list = lists.get(peer);
      if (list === undefined) continue; // A closing connection's rows are removed gradually.
      if (!list.add(subject, limits)) return;
      left--;
      if (pace.isOver(subject.length)) yield;
    }
  }
}

/** Returns the ids of the connections with interest in the node's subject, once for each queue group. */
function peersOf(core: Core, node: number, limits: ScanLimits): number[] {
  const { store, routes } = core;
  const peers: number[] = [];
  for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
    const holder = store.groupClass(group);
    const isRoute = holder === InterestKind.Route;
    if (!isRoute && holder !== InterestKind.Spoke && holder !== InterestKind.Hub) continue;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      if (!limits.visit()) return peers;
      const owner = store.rowOwner(row);
      peers.push(isRoute ? (routes.source(owner)?.session.id ?? 0) : owner);
    }
  }
  return peers;
}
