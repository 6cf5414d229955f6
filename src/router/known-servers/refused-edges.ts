// Tracks the hosts whose leaf node logins keep failing. Anyone can cause an entry here, so the entries are
// kept apart from the edge servers that have logged in, and a new one never replaces an older one.

import type { LinkFault } from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import { ABSENT_EDGES_MAX, REFUSED_HOSTS_MAX } from "../../lib/limits.ts";
import { ABSENT_MILLIS } from "./server-state.ts";

/** A host that has not tried for this long is forgotten. */
const FORGET_MILLIS: Millis = 60_000;

/** Logins keep failing if there were this many, and the first and the last were this far apart. */
const ATTEMPTS_MIN = 3;
const FAILING_MILLIS: Millis = ABSENT_MILLIS / 2;

/** One failed login. Nothing that it sent as a user, password or token is kept. */
export interface FailedLogin {
  readonly host: string;
  /** The `server_name` that it claimed, or "". */
  readonly name: string;
  /** The account of the user that it named, or null if no such user is configured. */
  readonly account: string | null;
  /** Why its TLS handshake has failed. It has then claimed neither a name nor a user. */
  readonly fault?: LinkFault | undefined;
}

export interface RefusedEdge extends FailedLogin {
  readonly since: Millis;
  lastAt: Millis;
  attempts: number;
}

export class RefusedEdges {
  /** The entries by account and host. Each account has its own limit, and so do the unknown users. */
  readonly #accounts = new Map<string | null, Map<string, RefusedEdge>>();
  #size = 0;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  add(login: FailedLogin, now: Millis): void {
    const hosts = this.#accounts.get(login.account) ?? new Map<string, RefusedEdge>();
    const key = login.fault === undefined ? login.host : `${login.host} TLS`;
    const known = hosts.get(key);
    if (known !== undefined) {
      known.lastAt = now;
      known.attempts++;
    } else if (hosts.size < REFUSED_HOSTS_MAX && this.#size < ABSENT_EDGES_MAX) {
      this.#accounts.set(login.account, hosts.set(key, { ...login, since: now, lastAt: now, attempts: 1 }));
      this.#size++;
    }
  }

  /** The hosts whose logins keep failing. */
  get failing(): RefusedEdge[] {
    const all = [...this.#accounts.values()].flatMap((hosts) => [...hosts.values()]);
    return all.filter(
      ({ since, lastAt, attempts }) => attempts >= ATTEMPTS_MIN && lastAt - since >= FAILING_MILLIS,
    );
  }

  expire(now: Millis): void {
    this.forget(({ lastAt }) => now - lastAt >= FORGET_MILLIS);
  }

  /** Returns whether there was such an entry. */
  forget(isOver: (edge: RefusedEdge) => boolean): boolean {
    const before = this.#size;
    for (const [account, hosts] of this.#accounts) {
      for (const [key, edge] of hosts) if (isOver(edge) && hosts.delete(key)) this.#size--;
      if (hosts.size === 0) this.#accounts.delete(account);
    }
    return this.#size < before;
  }
}
