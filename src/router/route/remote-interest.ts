// Stores the interest that another server of the cluster sends over a route. The interest of its leaf nodes
// is stored separately for each of their clusters, because a message from a leaf node must not go back to
// that leaf node's cluster.

import type { SessionCore } from "../../connection/session/core.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import { ROUTE_INTEREST_MAX } from "../../lib/limits.ts";
import { OwnedRows } from "../inter-server/owned-rows.ts";
import type { RouteHost, RouteSession } from "./session.ts";

/** An owner of interest rows: either another server's clients, or its leaf nodes from one cluster. */
export interface InterestSource {
  readonly id: number;
  /** The route that leads to it. */
  readonly session: RouteSession;
  /** The leaf nodes' cluster, UNNAMED if it is not known, and "" for clients. */
  readonly origin: string;
  rows: number;
}

/** The origin of leaf nodes without a cluster name. No cluster can have this name. */
export const UNNAMED = "_";

/** The maximum number of leaf node clusters behind one server. Any further cluster's interest is ignored. */
const SOURCES_MAX = 65_536;
/** Maximum length of the name of a leaf node cluster. Interest of clusters with longer names is ignored. */
const ORIGIN_LENGTH_MAX = 1_024;

export class RouteInterest {
  readonly #rows: OwnedRows;
  readonly #sources = new Map<string, InterestSource>();
  /** Every account in which the other server has had interest on this connection. */
  readonly accounts = new Set<number>();

  constructor(
    private readonly core: SessionCore,
    private readonly host: RouteHost,
    private readonly session: RouteSession,
  ) {
    this.#rows = new OwnedRows(core);
  }

  /** The number of subjects; queue groups count separately. */
  get count(): number {
    return this.#rows.count;
  }

  /** Adds the interest of the line in the frame, or changes its weight. Returns null on success, and
   *  otherwise the name of the limit that was reached. */
  add(): "accounts" | "queue groups" | "leaf node clusters" | "subjects" | null {
    const { frame, accounts, queues } = this.core;
    const { buf, queuesFrom, queuesTo } = frame;
    const account =
      frame.account || accounts.internBytes(buf, frame.accountFrom, frame.accountTo, this.session.id);
    if (account === 0) return "accounts";
    const isQueued = queuesTo > queuesFrom;
    const queue = isQueued ? queues.internBytes(buf, queuesFrom, queuesTo, account) : 0;
    if (isQueued && queue === 0) return "queue groups";
    const source = this.#source();
    if (source === undefined) return "leaf node clusters";
    const row = this.#rows.add(this.#keyOf(account, queue, source), frame.weight, ROUTE_INTEREST_MAX);
    if (row !== "new") return row === "full" ? "subjects" : null;
    this.#hold(account);
    source.rows++;
    if (!this.core.hasAccount(account)) this.host.accountMissing(account);
    return null;
  }

  /** Returns the id of the one account that a dedicated route carries, valid until `release`; 0 if there are
   *  too many accounts. */
  bind(name: string): number {
    const bytes = bytesOf(name);
    const account = this.core.accounts.internBytes(bytes, 0, bytes.length, this.session.id);
    if (account !== 0) this.#hold(account);
    return account;
  }

  #hold(account: number): void {
    if (this.accounts.has(account)) return;
    this.accounts.add(account);
    this.core.accounts.hold(account);
  }

  /** Removes the interest of the line in the frame. */
  remove(): void {
    const { frame, queues } = this.core;
    const { account, buf, queuesFrom, queuesTo } = frame;
    const source = this.#sources.get(this.#origin());
    if (account === 0 || source === undefined) return;
    const isQueued = queuesTo > queuesFrom;
    const queue = isQueued ? queues.find(buf, queuesFrom, queuesTo) : 0;
    if (isQueued && queue === 0) return;
    if (!this.#rows.remove(this.#keyOf(account, queue, source))) return;
    if (--source.rows > 0) return;
    this.#sources.delete(source.origin);
    this.host.sourceGone(source);
  }

  /** Removes and returns the newest row from the list, but not from the store; 0 if there is none. */
  pop(): number {
    return this.#rows.pop();
  }

  /** Releases the sources and the account ids. Call it after all rows are removed. */
  release(): void {
    for (const source of this.#sources.values()) this.host.sourceGone(source);
    for (const account of this.accounts) this.core.accounts.release(account);
    this.#sources.clear();
    this.accounts.clear();
  }

  /** Returns the leaf node cluster of the line in the frame. It is always "" for servers without `lnocu`:
   *  they do not name the cluster when interest ends, so their leaf nodes' interest is stored as that of
   *  clients. */
  #origin(): string {
    const { buf, originFrom, originTo } = this.core.frame;
    return this.session.peer.origins.removes ? textOf(buf, originFrom, originTo) : "";
  }

  #source(): InterestSource | undefined {
    const origin = this.#origin();
    let source = this.#sources.get(origin);
    const isAllowed = this.#sources.size < SOURCES_MAX && origin.length <= ORIGIN_LENGTH_MAX;
    if (source === undefined && isAllowed) {
      source = this.host.newSource(this.session, origin);
      this.#sources.set(origin, source);
    }
    return source;
  }

  #keyOf(account: number, queue: number, { id: owner }: InterestSource) {
    const { buf, subjectFrom: from, subjectTo: to } = this.core.frame;
    return { account, buf, from, to, queue, holder: InterestKind.Route, owner };
  }
}
