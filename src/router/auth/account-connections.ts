// Tracks the logged-in connections of each account, and enforces the account's connection limits. It serves
// both configured accounts and JWT accounts. Source: client-and-auth.md §4, nats-server 2.15.

import {
  ACCOUNT_FULL,
  type AccountBounds,
  type Credentials,
  type Login,
} from "../../access/accounts/login.ts";
import type { ConnectionType } from "../../access/jwt/user-login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { Kind } from "../../connection/session/kind.ts";
import type { Log } from "../../lib/log.ts";
import type { ClientSession } from "../client/session.ts";
import type { LeafAccepted } from "../leaf/accepted.ts";

/** A connection that is logging in or has logged in. */
export type AccountMember = ClientSession | LeafAccepted;

/** How a connection logged in, so that the login can be checked again. */
export interface Admission {
  readonly credentials: Credentials;
  readonly login: Pick<Login, "account" | "publish" | "subscribe" | "responses" | "signedBy">;
  /** The configured password or hash that the login matched; "" if none was needed. */
  readonly proof: string;
}

/** The connections of one account, oldest first. */
interface Group {
  readonly clients: Set<AccountMember>;
  readonly leafs: Set<AccountMember>;
}

const NO_CONNECTIONS: Group = { clients: new Set(), leafs: new Set() };

export class AccountConnections {
  readonly #groups = new Map<string, Group>();
  readonly #groupOfMember = new Map<AccountMember, Group>();
  readonly admissions = new Map<AccountMember, Admission>();

  constructor(private readonly log: Log) {}

  /** Adds a connection. Returns false if the account already has its maximum number of connections of this
   *  kind. */
  admit(member: AccountMember, account: string, bounds: AccountBounds, admission: Admission): boolean {
    const group = this.#groupOf(account);
    if (isFull(group, member.kind, bounds)) {
      this.log.error(`${member.name} - ${ACCOUNT_FULL} - Account: "${account}"`);
      return false;
    }
    group[member.kind === Kind.Leaf ? "leafs" : "clients"].add(member);
    this.#groupOfMember.set(member, group);
    this.admissions.set(member, admission);
    return true;
  }

  /** Number of the account's clients that are logged in. */
  clientCount(account: string): number {
    return this.#groups.get(account)?.clients.size ?? 0;
  }

  remove(member: AccountMember): void {
    const group = this.#groupOfMember.get(member);
    group?.clients.delete(member);
    group?.leafs.delete(member);
    this.#groupOfMember.delete(member);
    this.admissions.delete(member);
  }

  /** Applies new limits to an account, and closes its newest connections if it has too many. `onRemaining` is
   *  called for each of the others. Source: account-updates.md §1. */
  review(
    account: string,
    { connections, leafs: leafsMax }: AccountBounds,
    onRemaining: (member: AccountMember) => void,
  ): void {
    const group = this.#groups.get(account);
    if (group === undefined) return;
    let [all, leafs] = [0, 0];
    for (const member of [...group.leafs, ...group.clients].sort((one, other) => one.id - other.id)) {
      const isLeaf = member.kind === Kind.Leaf;
      if ((connections >= 0 && all >= connections) || (isLeaf && leafsMax >= 0 && leafs >= leafsMax)) {
        member.close("Maximum Account Connections Exceeded", ACCOUNT_FULL);
        continue;
      }
      all++;
      if (isLeaf) leafs++;
      onRemaining(member);
    }
  }

  /** Closes all connections of an account that has expired or was deleted. */
  closeAll(account: string, reason: CloseReason, answer: string): void {
    const { clients, leafs } = this.#groups.get(account) ?? NO_CONNECTIONS;
    for (const member of [...leafs, ...clients]) member.close(reason, answer);
  }

  #groupOf(account: string): Group {
    let group = this.#groups.get(account);
    if (group === undefined) {
      group = { clients: new Set(), leafs: new Set() };
      this.#groups.set(account, group);
    }
    return group;
  }
}

/** Returns the connection's type, as it is written in `allowed_connection_types`. */
export function connectionTypeOf({
  kind,
  webSocket,
}: Pick<AccountMember, "kind" | "webSocket">): ConnectionType {
  if (kind === Kind.Leaf) return webSocket ? "LEAFNODE_WS" : "LEAFNODE";
  return webSocket ? "WEBSOCKET" : "STANDARD";
}

/** Whether the account has no room for another connection of this kind. A leaf node is checked only against
 *  the limit for leaf nodes. A client is checked against the limit for all connections, which counts leaf
 *  nodes too. */
function isFull({ clients, leafs }: Group, kind: Kind, bounds: AccountBounds): boolean {
  if (kind === Kind.Leaf) return bounds.leafs >= 0 && leafs.size >= bounds.leafs;
  return bounds.connections >= 0 && clients.size + leafs.size >= bounds.connections;
}
