// Authenticates clients and leaf nodes. After a reload, every connection's login is checked again with its
// original credentials and certificate.

import { isDeepStrictEqual } from "node:util";
import type { Credentials, Login, LoginResult } from "../../access/accounts/login.ts";
import type { EffectivePermissions } from "../../access/jwt/rights.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { Kind } from "../../connection/session/kind.ts";
import {
  type AskPassword,
  PasswordChecks,
  type PasswordEnvironment,
} from "../../connection/session/password-checks.ts";
import type { LeafOptions } from "../leaf/options.ts";
import { AccountConnections, type AccountMember, type Admission } from "./account-connections.ts";
import type { ConfiguredUsers, ConnectingPeer } from "./configured-users.ts";
import { type AccountsOptions, boundsOf } from "./options.ts";

interface LoginCore extends Pick<SessionCore, "accounts" | "stale"> {
  readonly options: { readonly accounts: AccountsOptions };
  readonly users: ConfiguredUsers;
  readonly operator: { login(credentials: Credentials, from: AccountMember): LoginResult } | null;
  readonly leafs: { readonly options: LeafOptions } | null;
}

export class Logins {
  readonly passwords: PasswordChecks;
  /** Logged-in connections, by account. */
  readonly members: AccountConnections;

  constructor(
    private readonly core: LoginCore,
    environment: PasswordEnvironment,
  ) {
    this.passwords = new PasswordChecks(environment);
    this.members = new AccountConnections(environment.log);
  }

  /** Returns the login for these credentials, with its account's limits. Returns null if they are refused,
   *  and "waits" if the result is not known yet. */
  login(credentials: Credentials, from: AccountMember): LoginResult {
    const { operator, accounts, options } = this.core;
    if (operator !== null) return operator.login(credentials, from);
    const { login, proof } = this.#configured(credentials, from, this.passwords.checkFor(from));
    if (login === null || login === "waits") return login;
    const account = accounts.text(login.account);
    const limits = boundsOf(options.accounts, account);
    return {
      ...login,
      limits,
      isFull: !this.members.admit(from, account, limits, { credentials, login, proof }),
    };
  }

  /** Logs in as a configured user. Also returns `proof`, the configured password that matched; "" if none was
   *  needed. */
  #configured(credentials: Credentials, from: ConnectingPeer, check: AskPassword) {
    const { users, leafs } = this.core;
    const { authorization = null, verifyAndMap = false } = leafs?.options.listen ?? {};
    let proof = "";
    const matches: AskPassword = (given, wanted) => {
      const isRight = check(given, wanted);
      if (isRight === true) proof = wanted;
      return isRight;
    };
    const login =
      from.kind === Kind.Leaf
        ? users.leafLogin(authorization, credentials, from, verifyAndMap, matches)
        : users.login(credentials, from, matches);
    return { login, proof };
  }

  /** Closes each connection whose login the new options would refuse or put into another account. The others
   *  get the permissions and limits of the new options. */
  review(before: AccountsOptions): void {
    const { operator, options } = this.core;
    if (operator === null) {
      for (const [member, admission] of this.members.admissions) this.#checkAgain(member, admission, before);
      return this.#reviewBounds(before, options.accounts);
    }
    // In operator mode, the accounts' JWTs decide who may log in. Only connections without a JWT of their own
    // depend on the configuration, because they log in with the JWT in `default_sentinel`.
    const sentinel = options.accounts.operator?.sentinel ?? null;
    for (const [member, { credentials }] of this.members.admissions) {
      if (credentials.jwt === "" && member.identity?.jwt !== sentinel)
        member.refuse("Configuration Changed", "Closed after the reload: default_sentinel has changed", null);
    }
  }

  /** Checks a connection's login against the new options. A password that matched before is not hashed again.
   *  If the configured password has changed, the connection stays open until the check is done. */
  #checkAgain(member: AccountMember, admission: Admission, before: AccountsOptions): void {
    const { nonce, webSocket, kind, certificate } = member;
    const from = { nonce, webSocket, kind, certificate, signedBy: admission.login.signedBy };
    this.passwords.repeat(member, admission.proof || null, (check) => {
      const { login, proof } = this.#configured(admission.credentials, from, check);
      if (login === "waits") return;
      if (login !== null) return this.#stillValid(member, admission, login, proof);
      if (member.kind === Kind.Client && this.#hasLeftAccount(member.user, admission, before))
        disconnect(member, "its user is no longer among the users of its account");
      else closeMember(member, "its login is no longer valid");
    });
  }

  /** Whether the connection named a user, or was given one, that its account does not list now. Source:
   *  nats-server 2.15, reload.go, clientHasMovedToDifferentAccount. */
  #hasLeftAccount(user: string, { credentials, login }: Admission, before: AccountsOptions): boolean {
    const name = credentials.nkey || user || credentials.user;
    // nats-server gives guests a hidden user, which goes away when it stops admitting them.
    if (name === "") return before.admitsGuests === true;
    return this.core.users.listedAccountOf(name) !== login.account;
  }

  #stillValid(member: AccountMember, { credentials, login }: Admission, again: Login, proof: string): void {
    const account = this.core.accounts.text(again.account);
    if (again.account !== login.account)
      return disconnect(member, `its user now belongs to account "${account}"`);
    this.members.admissions.set(member, { credentials, login: again, proof });
    member.user = again.user;
    const rights = rightsOf(again);
    if (isDeepStrictEqual(rightsOf(login), rights)) return;
    // A leaf node must reconnect, because wider permissions cannot be applied to its open connection.
    if (member.kind === Kind.Leaf) return member.close("Configuration Changed", null);
    member.changePermissions(boundsOf(this.core.options.accounts, account), rights);
    this.core.stale(again.account);
  }

  #reviewBounds(before: AccountsOptions, after: AccountsOptions): void {
    for (const name of after.names) {
      const bounds = boundsOf(after, name);
      if (isDeepStrictEqual(boundsOf(before, name), bounds)) continue;
      this.members.review(name, bounds, (member) => member.changePermissions(bounds, null));
    }
  }
}

function closeMember(member: AccountMember, why: string): void {
  member.refuse("Authentication Failure", `Closed after the reload: ${why}`, "Authorization Violation");
}

/** Closes without an -ERR, which some libraries take as final. The peer then tries to log in again. */
function disconnect(member: AccountMember, why: string): void {
  member.refuse("Configuration Changed", `Closed after the reload: ${why}`, null);
}

function rightsOf({ publish, subscribe, responses }: Admission["login"]): EffectivePermissions {
  return { publish, subscribe, allowResponses: responses ?? null };
}
