// Declares a user's keys. It also collects and checks all users, whether `accounts` or `authorization`
// defines them.

import { isPublicUserKey } from "../../access/jwt/nkey.ts";
import { CONNECTION_TYPES, type ConnectionType } from "../../access/jwt/user-login.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { PROXY_REQUIRED, secret, text } from "../schema/kinds.ts";
import { block, key, list, scalar, type ValueOf } from "../schema/schema.ts";
import type { Optional, OtherBlocks, SettingsWith } from "./other-blocks.ts";
import { PERMISSIONS, type PermissionsSettings } from "./permissions.ts";
import { isSidecar } from "./sidecar.ts";

function connectionType() {
  const note = { wants: "a connection type", example: "STANDARD", values: CONNECTION_TYPES };
  return scalar(["string"], note, (value): Parsed<ConnectionType> => {
    const written = CONNECTION_TYPES.find((type) => type === value.toUpperCase());
    if (written !== undefined) return { value: written };
    return { problem: `not a connection type; use one of ${CONNECTION_TYPES.join(", ")}` };
  });
}

export function publicUserKey() {
  const note = { wants: "the public key of a user", example: `U${"A".repeat(7)}...` };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (isPublicUserKey(value)) return { value };
    if (value.startsWith("S"))
      return { problem: "a seed is secret; write the public key, which begins with U" };
    return { problem: "not the public key of a user: 56 letters and digits that begin with U" };
  });
}

export const USER_NAME = { wants: "a user name", example: "alice" };

export const PASSWORD = "a password in quotes";

const USER = block(
  {
    user: key(text(USER_NAME.wants, USER_NAME.example), "User name. It must be unique across all accounts.", {
      aliases: ["username"],
    }),
    password: key(secret(PASSWORD), "Password, in plain text or as a bcrypt hash ($2a$...).", {
      aliases: ["pass"],
    }),
    nkey: key(publicUserKey(), "Public key (U...) of a user that logs in with an nkey."),
    allowed_connection_types: key(
      list(connectionType(), "a list of connection types", "[STANDARD]"),
      "Connection types that the user may use (default: all).",
      { aliases: ["connection_types", "clients"] },
    ),
    permissions: key(
      PERMISSIONS,
      "Subjects the user may publish and subscribe to (default: default_permissions, or all subjects).",
      { aliases: ["permission", "authorization"] },
    ),
  },
  {
    proxy_required: PROXY_REQUIRED,
  },
);

export const USERS = list(
  USER,
  "a list of users",
  '[{user: alice, password: "..."}]',
  ({ nkey, user = "" }) => nkey ?? user,
);

/** nats-server's global account. It holds the users without an account, and all clients if no users exist. */
export const GLOBAL_ACCOUNT = "$G";

/** nats-server's default name for the system account, which exists even if it is not configured. */
export const SYSTEM_ACCOUNT = "$SYS";

type UsersBlock = Optional<{ users: ValueOf<typeof USERS>; default_permissions: PermissionsSettings }>;

/** The settings, including the two blocks that can define users. */
export type UserSettings = SettingsWith<{
  accounts: string[] | Record<string, UsersBlock>;
  authorization: UsersBlock & OtherBlocks["authorization"];
}>;

/** A user as written; name or password may be missing. `path` is its location in the configuration. */
interface WrittenUser {
  readonly account: string;
  readonly user: string | undefined;
  readonly password: string | undefined;
  readonly nkey: string | undefined;
  readonly connectionTypes: readonly ConnectionType[];
  /** The user's own permissions, or the defaults of the enclosing block. */
  readonly permissions: PermissionsSettings | undefined;
  readonly path: Path;
}

/** Reports whether operator mode is enabled, where JWTs define the users. */
export function isOperatorMode(locations: Locations): boolean {
  return locations.isGiven(["operator"]) || locations.isGiven(["trusted_keys"]);
}

/** The diagnostic for an account's name in operator mode. The name in a JWT cannot identify an account: it
 *  need not be unique, and messages carry only the key. */
export const ONLY_BY_KEY =
  "with an operator, an account is known only by its public key (A...); see nsc list accounts";

/** Returns the names in `accounts`, in the order of the file. */
export function writtenAccounts(settings: OtherBlocks): string[] {
  const { accounts } = settings;
  if (accounts === undefined) return [];
  return Array.isArray(accounts) ? [...accounts] : Object.keys(accounts);
}

/**
 * Returns the names in `accounts`. A sidecar may leave out that key, because its cluster defines the accounts
 * and their users. So may a server with a credentials folder, whose files define them. Both then have the
 * accounts of their leaf node remotes. Any other server must define its accounts, as a nats-server must,
 * because its own clients could not reach them otherwise.
 */
export function declaredAccounts(settings: OtherBlocks): string[] {
  const remotes = settings.leafnodes?.remotes ?? [];
  const mayOmit = isSidecar(settings) || remotes.some(({ credentials }) => isCredentialsFolder(credentials));
  if (settings.accounts !== undefined || !mayOmit) return writtenAccounts(settings);
  return remotes.flatMap(({ account }) => account ?? []);
}

/** Returns every account of the file once, $G first. Accounts from a credentials folder are not included. */
export function allAccounts(settings: OtherBlocks): string[] {
  return [...new Set([GLOBAL_ACCOUNT, ...declaredAccounts(settings), settings.system_account])];
}

/** Reports whether the `credentials` of a remote name a folder, which has a file for each account. */
export function isCredentialsFolder(credentials: string | null | undefined): boolean {
  return credentials?.endsWith("/") === true;
}

/**
 * Returns the accounts that rules may name outside operator mode; null if any name is allowed. Any name is
 * allowed in a tunnel, which has no list of accounts. Any name is also allowed with a credentials folder,
 * because an account's file may be added later.
 */
export function knownAccounts(settings: OtherBlocks): string[] | null {
  const remotes = settings.leafnodes?.remotes ?? [];
  if (settings.gateway?.tunnel !== undefined) return null;
  return remotes.some(({ credentials }) => isCredentialsFolder(credentials)) ? null : allAccounts(settings);
}

/** Returns every user: first those of `authorization`, then those of each account. */
export function writtenUsers(settings: UserSettings): WrittenUser[] {
  const { authorization, accounts } = settings;
  const users: WrittenUser[] = [];
  if (authorization !== undefined) {
    const { user, password } = authorization;
    // nats-server ignores a password without a user if there is also a list of users.
    const isGiven = user !== undefined || (password !== undefined && authorization.users === undefined);
    // As in nats-server, no permissions restrict this single user, not even `default_permissions`.
    const rest = { account: GLOBAL_ACCOUNT, nkey: undefined, connectionTypes: [], permissions: undefined };
    if (isGiven) users.push({ ...rest, user, password, path: ["authorization"] });
    users.push(...usersOf(authorization, GLOBAL_ACCOUNT, ["authorization"]));
  }
  if (accounts === undefined || Array.isArray(accounts)) return users;
  for (const [account, block] of Object.entries(accounts)) {
    users.push(...usersOf(block, account, ["accounts", account]));
  }
  return users;
}

/**
 * Reports whether clients and leaf nodes without credentials may use $G although users exist. They may if the
 * system account is the only configured account, because its users are administrators, and applications still
 * have no users. Source: nats-server 2.15 server/server.go, configureAccounts.
 */
export function admitsGuests(settings: OtherBlocks): boolean {
  const { system_account: system, authorization, no_auth_user } = settings;
  const accounts = writtenAccounts(settings);
  const isSystemAlone = accounts.length === 1 && accounts[0] === system;
  return isSystemAlone && authorization === undefined && no_auth_user === undefined;
}

/** Returns what identifies a user in the configuration: its public key or its name. */
export function loginNameOf({ nkey, user }: WrittenUser): string | undefined {
  return nkey ?? user;
}

/** Reports whether a `no_auth_user` key names this user. Such a user needs no password. If it has none, a
 *  client can also log in with the user name alone, as in nats-server. */
export function isNoAuthUser({ no_auth_user, websocket }: UserSettings, user: WrittenUser): boolean {
  const name = loginNameOf(user);
  return name !== undefined && [no_auth_user, websocket?.no_auth_user].includes(name);
}

function usersOf(block: UsersBlock, account: string, path: Path): WrittenUser[] {
  return (block.users ?? []).map(({ user, password, nkey, permissions, ...rest }, at) => ({
    account,
    user,
    password,
    nkey,
    connectionTypes: rest.allowed_connection_types ?? [],
    permissions: permissions ?? block.default_permissions,
    path: [...path, "users", at],
  }));
}

/** Reports whether certificates may authenticate users, who then need no password. */
function mapsCertificates({ tls, leafnodes, websocket }: UserSettings): boolean {
  return [tls, leafnodes?.tls, websocket?.tls].some((each) => each?.verify_and_map === true);
}

/**
 * Warns if a client listener maps certificates to users, but no users are configured. `tls` is the path of
 * the listener's tls block.
 */
export function checkMapping(
  isMapped: boolean | undefined,
  tls: Path,
  settings: UserSettings,
  locations: Locations,
) {
  if (isMapped !== true || writtenUsers(settings).some(({ user }) => user !== undefined)) return;
  const message = "without effect: there are no users for the names in certificates";
  locations.onKey([...tls, "verify_and_map"], message, "warning");
}

export function checkComplete(
  users: readonly WrittenUser[],
  settings: UserSettings,
  locations: Locations,
): void {
  const isMapped = mapsCertificates(settings);
  for (const written of users) {
    const { user, password, nkey, path } = written;
    if (nkey !== undefined) {
      const key = user !== undefined ? "user" : password !== undefined ? "password" : null;
      if (key !== null) locations.onKey([...path, key], "cannot be combined with nkey");
      continue;
    }
    if (locations.isGiven([...path, "nkey"])) continue;
    if (user === undefined && password === undefined && locations.isMissing([...path, "user"])) {
      locations.onValue(path, 'an entry without a user; write user: NAME and password: "...", or nkey: U...');
    } else if (user === undefined && locations.isMissing([...path, "user"])) {
      locations.onValue([...path, "user"], "a password without a user; write user: NAME");
    } else if (isMapped || isNoAuthUser(settings, written)) {
    } else if (password === undefined && locations.isMissing([...path, "password"])) {
      locations.onValue([...path, "password"], 'a user without a password; write password: "..."');
    }
  }
}

/** Reports duplicate users. A client sends only a user name or nkey, so each must identify a single
 *  account. */
export function checkUnique(users: readonly WrittenUser[], locations: Locations): void {
  const before = new Map<string, WrittenUser>();
  for (const entry of users) {
    const key = entry.nkey === undefined ? "user" : "nkey";
    const who = entry[key];
    if (who === undefined) continue;
    const first = before.get(`${key} ${who}`);
    if (first === undefined) before.set(`${key} ${who}`, entry);
    else
      locations.onValue([...entry.path, key], `the ${key} ${who} already exists in account ${first.account}`);
  }
}

/** Checks that `no_auth_user` names a configured user. */
export function checkNoAuthUser(
  name: string | undefined,
  path: Path,
  users: readonly WrittenUser[],
  locations: Locations,
): void {
  if (name === undefined || users.some((user) => loginNameOf(user) === name)) return;
  locations.onValue(path, `there is no user ${name}; write it in accounts or authorization.users`);
}

export function checkPermissions(settings: UserSettings, locations: Locations): void {
  for (const { permissions, path } of writtenPermissions(settings)) {
    for (const key of ["publish", "subscribe"] as const) {
      const rule = permissions[key];
      const here = [...path, key];
      if (Array.isArray(rule)) checkEmpty(rule, here, locations);
      else if (typeof rule === "object") checkEmpty(rule.allow, [...here, "allow"], locations);
    }
  }
  const { authorization } = settings;
  if (authorization?.user === undefined || authorization.default_permissions === undefined) return;
  const message = "without effect on the only user, as in nats-server; move the user to a list of users";
  locations.onKey(["authorization", "default_permissions"], message, "warning");
}

/** Reports an empty allow list: it seems to allow nothing, but it allows everything. */
function checkEmpty(allow: string | readonly string[] | undefined, path: Path, locations: Locations): void {
  if (allow === undefined || allow.length > 0 || !locations.isMissing([...path, 0])) return;
  const message = 'an empty list allows everything, as in nats-server; write deny: ">" to allow nothing';
  locations.onValue(path, message, "warning");
}

interface WrittenPermissions {
  readonly permissions: PermissionsSettings;
  readonly path: Path;
}

/** Returns every permissions block and its path. */
function writtenPermissions(settings: UserSettings): WrittenPermissions[] {
  const { authorization, accounts } = settings;
  const found: WrittenPermissions[] = [];
  const add = (permissions: PermissionsSettings | undefined, path: Path): void => {
    if (permissions !== undefined) found.push({ permissions, path });
  };
  const addBlock = (block: UsersBlock, path: Path): void => {
    add(block.default_permissions, [...path, "default_permissions"]);
    for (const [at, user] of (block.users ?? []).entries()) {
      add(user.permissions, [...path, "users", at, "permissions"]);
    }
  };
  if (authorization !== undefined) addBlock(authorization, ["authorization"]);
  if (accounts === undefined || Array.isArray(accounts)) return found;
  for (const [name, block] of Object.entries(accounts)) addBlock(block, ["accounts", name]);
  return found;
}
