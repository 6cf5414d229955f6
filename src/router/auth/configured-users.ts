// Checks the login of a client or leaf node against the configured accounts and users.

import { nameKey, subjectKey } from "../../access/accounts/distinguished-name.ts";
import type { Credentials, Login, LoginResult } from "../../access/accounts/login.ts";
import { verifyNonce } from "../../access/jwt/nkey.ts";
import type { AskPassword } from "../../connection/session/password-checks.ts";
import {
  alternativeNamesOf,
  type CertificateNames,
  userNamesOf,
} from "../../connection/session/transport.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { hashBytes } from "../../lib/hash.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { LeafAuthorization } from "../leaf/options.ts";
import { type AccountMember, connectionTypeOf } from "./account-connections.ts";
import type { AccountsOptions, UserOptions } from "./options.ts";

export interface ConnectingPeer extends Pick<AccountMember, "nonce" | "webSocket" | "certificate" | "kind"> {
  /** The public key whose signature was verified at an earlier login, if any. */
  readonly signedBy?: string | undefined;
}

export const GLOBAL_ACCOUNT = "$G";

export class ConfiguredUsers {
  /** Ids of the local accounts. In operator mode, accounts are added at any time. */
  readonly own = new Set<number>();
  readonly system: number;
  readonly #users = new Map<string, UserOptions>();
  readonly #keys = new Map<string, UserOptions>();
  readonly #usersByName: UsersByName<UserOptions>;
  readonly #unknownUsers: UnknownUsers;

  constructor(
    private readonly options: AccountsOptions,
    private readonly names: NameTable,
  ) {
    for (const name of options.names) this.own.add(names.intern(name));
    this.system = names.intern(options.systemAccount);
    this.own.add(this.system);
    for (const user of options.users) {
      if (user.user !== null) this.#users.set(user.user, user);
      if (user.nkey != null) this.#keys.set(user.nkey, user);
    }
    this.#usersByName = new UsersByName(options.users);
    this.#unknownUsers = new UnknownUsers(options.users, names.seed);
  }

  /** Whether a client must present credentials. With no_auth_user it need not. */
  authRequired(webSocket: boolean): boolean {
    return !this.isOpen && this.#noAuthUser(webSocket) === null;
  }

  /** Whether any user logs in with a signature, in which case INFO must include a nonce. */
  get asksSignatures(): boolean {
    return this.#keys.size > 0 || this.#isOperated;
  }

  get #isOperated(): boolean {
    return this.options.operator != null;
  }

  /** Whether no authentication is configured, so that anyone may connect. */
  get isOpen(): boolean {
    if (this.#isOperated || this.options.admitsGuests === true) return false;
    return this.#users.size === 0 && this.#keys.size === 0 && this.options.token === null;
  }

  /** The account in whose list of users this name or nkey appears, or 0 if there is none. */
  listedAccountOf(name: string): number {
    const user = this.#keys.get(name) ?? this.#users.get(name);
    return user === undefined || this.options.hasSingleUser === true ? 0 : this.names.idOf(user.account);
  }

  /** The account to which a leaf node with this user name or nkey would log in, or null if there is no such
   *  user. */
  leafAccountOf(own: LeafAuthorization | null, name: string): string | null {
    if (own === null || (own.nkey === null && own.users.length === 0))
      return (this.#keys.get(name) ?? this.#users.get(name))?.account ?? null;
    const user = own.nkey === name ? own : own.users.find((each) => each.user === name);
    return user === undefined ? null : (user.account ?? own.account ?? GLOBAL_ACCOUNT);
  }

  #noAuthUser(webSocket: boolean): string | null {
    const { noAuthUser, webSocketNoAuthUser } = this.options;
    return webSocket ? (webSocketNoAuthUser ?? noAuthUser) : noAuthUser;
  }

  #mapsCertificates(webSocket: boolean): boolean {
    const { mapsCertificates = false, webSocketMapsCertificates = false } = this.options;
    return webSocket ? webSocketMapsCertificates : mapsCertificates;
  }

  /** Returns the account and permissions for these credentials, null if they are refused, or "waits" while a
   *  password is being hashed. The methods are tried in nats-server's order, for clients and leaf nodes
   *  alike: nkey, certificate, no credentials, token, password. With `mapsCertificates`, the certificate
   *  names the user. Source: nats-server 2.15, auth.go, processClientOrLeafAuthentication. */
  login(
    credentials: Credentials,
    from: ConnectingPeer,
    matches: AskPassword,
    mapsCertificates = this.#mapsCertificates(from.webSocket),
  ): LoginResult {
    const { webSocket } = from;
    const { token } = this.options;
    const noAuthUser = this.#noAuthUser(webSocket);
    if (this.isOpen) return this.#global();
    if (credentials.nkey !== "" && this.#keys.size > 0) {
      const user = this.#keys.get(credentials.nkey);
      // The no_auth_user can log in without any credentials, so its nkey needs no signature either.
      if (user !== undefined && credentials.nkey === noAuthUser) return this.#loginOf(user, from);
      return user !== undefined && isSigned(credentials, from)
        ? this.#loginOf(user, from, credentials.nkey)
        : null;
    }
    if (mapsCertificates && this.#users.size > 0)
      return this.#loginByCertificate(from, credentials.pass, matches);
    if (credentials.user === "" && credentials.pass === "" && credentials.token === "") {
      const user = this.#users.get(noAuthUser ?? "") ?? this.#keys.get(noAuthUser ?? "");
      if (noAuthUser !== null) return user === undefined ? null : this.#loginOf(user, from);
      if (this.options.admitsGuests === true) return this.#global();
    }
    if (token !== null && credentials.token !== "")
      return allowed(matches(credentials.token, token), () => this.#global());
    const user = this.#users.get(credentials.user);
    return this.#unknownUsers.login(user, credentials, matches, (known) => this.#loginOf(known, from));
  }

  /** Like login, but for a leaf node. If leaf nodes have their own nkey or users, only those may log in.
   *  Source: isLeafNodeAuthorized, in the same file. */
  leafLogin(
    own: LeafAuthorization | null,
    credentials: Credentials,
    from: ConnectingPeer,
    mapsCertificates: boolean,
    matches: AskPassword,
  ): LoginResult {
    if (own !== null && own.nkey !== null) {
      const right = credentials.nkey === own.nkey && isSigned(credentials, from);
      return right ? { ...this.#unrestricted(own.nkey, own.account), signedBy: own.nkey } : null;
    }
    if (own !== null && own.users.length > 0) {
      const user = mapsCertificates
        ? new UsersByName(own.users).first(userNamesOf(from.certificate))
        : own.users.find((each) => each.user === credentials.user);
      return new UnknownUsers(own.users, this.names.seed).login(user, credentials, matches, (known) =>
        this.#unrestricted(known.user, known.account ?? own.account),
      );
    }
    return own !== null && this.isOpen
      ? this.#unrestricted("", own.account)
      : this.login(credentials, from, matches, mapsCertificates);
  }

  /** Logs in as the first user that the certificate names. If the user has a password, it must match too. */
  #loginByCertificate(from: ConnectingPeer, password: string, matches: AskPassword): LoginResult {
    const user = userOfCertificate(from.certificate, this.#usersByName);
    if (user === undefined) return null;
    const isRight = user.password === null || matches(password, user.password);
    return allowed(isRight, () => this.#loginOf(user, from));
  }

  #loginOf(options: UserOptions, from: ConnectingPeer, signedBy = ""): Login | null {
    const { user, nkey, account, permissions, connectionTypes = [] } = options;
    if (connectionTypes.length > 0 && !connectionTypes.includes(connectionTypeOf(from))) return null;
    return {
      account: this.names.idOf(account),
      user: user ?? nkey ?? "",
      publish: permissions?.publish ?? null,
      subscribe: permissions?.subscribe ?? null,
      ...(signedBy === "" ? {} : { signedBy }),
      ...(permissions?.responses === undefined ? {} : { responses: permissions.responses }),
    };
  }

  #unrestricted(user: string, account: string | null): Login {
    const id = this.names.idOf(account ?? GLOBAL_ACCOUNT);
    return { account: id, user, publish: null, subscribe: null };
  }

  #global(): Login {
    return this.#unrestricted("", null);
  }
}

function isSigned({ nkey, sig }: Credentials, { nonce, signedBy }: ConnectingPeer): boolean {
  return signedBy === nkey || verifyNonce(nkey, nonce, sig);
}

function allowed(isRight: boolean | "waits", login: () => Login | null): LoginResult {
  if (isRight === "waits") return "waits";
  return isRight ? login() : null;
}

/** Keeps response times from revealing which user names exist. The password of an unknown user is checked
 *  against the password of some configured user before the login is refused. So the refusal takes as long as
 *  for a known user. A given name is always checked against the same configured user. */
class UnknownUsers {
  readonly #passwords: readonly string[];

  constructor(
    users: readonly { readonly password: string | null }[],
    private readonly seed: number,
  ) {
    this.#passwords = users.flatMap(({ password }) => password ?? []);
  }

  login<U extends { readonly password: string | null }>(
    user: U | undefined,
    { user: name, pass }: Credentials,
    matches: AskPassword,
    login: (user: U) => Login | null,
  ): LoginResult {
    if (user !== undefined && user.password !== null)
      return allowed(matches(pass, user.password), () => login(user));
    const bytes = bytesOf(name);
    const hash = hashBytes(this.seed, bytes, 0, bytes.length);
    const decoy = this.#passwords[((hash ^ (hash >>> 15)) >>> 0) % this.#passwords.length] ?? "-";
    return allowed(matches(pass, decoy), () => null);
  }
}

/** Finds users by the names that a certificate may contain. */
class UsersByName<U extends { readonly user: string | null }> {
  readonly plain = new Map<string, U>();
  /** Users whose name is a certificate subject, in a normalized spelling. */
  readonly subjects = new Map<string, U>();

  constructor(users: readonly U[]) {
    for (const user of users) {
      if (user.user === null) continue;
      this.plain.set(user.user, user);
      const key = nameKey(user.user);
      if (key !== null && !this.subjects.has(key)) this.subjects.set(key, user);
    }
  }

  /** Returns the user that matches the earliest of these names. */
  first(names: readonly string[]): U | undefined {
    return names.map((name) => this.plain.get(name)).find((user) => user !== undefined);
  }
}

/** Finds a certificate's user. It tries the e-mail, DNS and URI names, then the subject in any spelling, and
 *  then the subject's literal text. Logins with `leafnodes.authorization` and gateway logins skip the second
 *  step. */
function userOfCertificate<U extends { readonly user: string | null }>(
  certificate: CertificateNames | null,
  names: UsersByName<U>,
): U | undefined {
  if (certificate === null) return undefined;
  const { subject = "" } = certificate;
  const key = subjectKey(subject);
  const ofSubject = key === null ? undefined : (names.plain.get(subject) ?? names.subjects.get(key));
  return names.first(alternativeNamesOf(certificate)) ?? ofSubject ?? names.first(userNamesOf(certificate));
}
