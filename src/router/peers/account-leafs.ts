// An account's leaf node connections that have completed their handshake. There may be thousands, so an
// operation on one connection must not iterate over all of them.

import { type Holders, hasHolder, RECEIVERS } from "../inter-server/receivers.ts";
import type { LeafSession } from "../leaf/session.ts";

const PASS_ISOLATION: Holders = RECEIVERS.isolatedSpoke.interest | RECEIVERS.isolatedHub.interest;

export class AccountLeafs {
  readonly all = new Set<LeafSession>();
  /** The leaf nodes whose resumable link is waiting for a new connection. */
  readonly disconnected = new Set<LeafSession>();
  readonly #unisolated = new Set<LeafSession>();
  /** The accepted connections, by server name. The lists are replaced rather than changed, because a member
   *  may close while its list is being iterated. */
  readonly #byName = new Map<string, readonly LeafSession[]>();

  add(session: LeafSession): void {
    const { isolated, solicited, remoteName } = session;
    this.all.add(session);
    if (!isolated) this.#unisolated.add(session);
    if (!solicited) this.#byName.set(remoteName, [...this.named(remoteName), session]);
  }

  remove(session: LeafSession): void {
    for (const set of [this.all, this.disconnected, this.#unisolated]) set.delete(session);
    const namesakes = this.named(session.remoteName).filter((other) => other !== session);
    if (namesakes.length === 0) this.#byName.delete(session.remoteName);
    else this.#byName.set(session.remoteName, namesakes);
  }

  /** The accepted connections with this server name. */
  named(name: string): readonly LeafSession[] {
    return this.#byName.get(name) ?? [];
  }

  /** The connections to which interest may be advertised if it comes from this kind of peer (`holder`). */
  interestedIn(holder: number): ReadonlySet<LeafSession> {
    return hasHolder(PASS_ISOLATION, holder) ? this.all : this.#unisolated;
  }
}
