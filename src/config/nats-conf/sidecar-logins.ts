// Sets up the logins that sidecars use at their cluster. It adds users to the cluster's configuration or, in
// operator mode, writes a script that creates them. Source: nats-server 2.15 auth.go, isLeafNodeAuthorized.

import { subjectsCollide } from "../blocks/traffic.ts";
import { GLOBAL_ACCOUNT } from "../blocks/users.ts";
import type { ConfKey } from "./cluster-file.ts";

/**
 * nats-server's default name of the system account. The import must not rename that account. During a rolling
 * restart, servers with the old and the new name could not reach each other in it, and JetStream depends on
 * that account.
 */
const SYSTEM_ACCOUNT = "$SYS";

/** The permissions of the `inspect` remote's user in the system account. */
const INSPECT = {
  publish: ["$SYS.REQ.SERVER.*.ACCOUNTZ", "$SYS.REQ.SERVER.PING.GATEWAYZ"],
  subscribe: "_ISTHMUS.>",
};

/** The subject of auth callout requests. It must not cross regions, because these requests contain the
 *  passwords of clients. */
const CALLOUT_SUBJECT = "$SYS.REQ.USER.AUTH";

/**
 * The subject on which clients can request their account's connections. The responses reveal the sidecars'
 * subscriptions. A client that knows them could report a false leaf node loop; see docs/how-to/hardening.md.
 */
export const CONNECTION_LISTS = "$SYS.REQ.*.PING.CONNZ";

/** The line that an account gets if it has no default permissions. */
export const DEFAULT_PERMISSIONS = `default_permissions { publish { deny: "${CONNECTION_LISTS}" } }`;

/** Returns the password of the sidecars' user in an account, and its bcrypt hash. */
export type MakePassword = (account: string) => { readonly password: string; readonly hash: string };

export interface SidecarLogins {
  /** The entries for `leafnodes.remotes`, without the keys that they all share. */
  readonly remotes: readonly object[];
  /** Keys for the `leafnodes` block of the nats-servers. */
  readonly leafKeys: readonly string[];
}

export const OPERATOR_LOGINS: SidecarLogins = {
  remotes: [{ credentials: "creds/" }, { credentials: "inspect.creds", inspect: true }],
  leafKeys: [],
};

export function hasOperator(root: ConfKey): boolean {
  return operatorKeyOf(root).exists;
}

export function operatorKeyOf(root: ConfKey): ConfKey {
  const names = ["operator", "operators", "root", "roots", "root_operator", "root_operators"];
  return root.get(...names, "trusted", "trusted_keys");
}

export function systemAccountOf(root: ConfKey): string {
  return systemKeyOf(root).text || SYSTEM_ACCOUNT;
}

/** Returns a shell script that creates the credentials for OPERATOR_LOGINS in the script's own folder. */
export function usersScript(root: ConfKey, region: string): string {
  const system = systemKeyOf(root).text.replace(/\W/g, "");
  return `#!/bin/sh
# Creates the users of the sidecars of ${region} with nsc, and writes their credentials into this folder.
# Name the accounts that cross between regions. Run it again for a new account; what exists stays.
set -eu
: "\${1:?write users.sh ACCOUNT...}"
umask 077
folder=$(dirname "$0")
mkdir -p "$folder/creds"
add() {
  keys=$(nsc describe account --name "$account" --field nats.signing_keys)
  case $keys in *'"user_scope"'*) ;; *) add_user "$@"; restrict; return ;; esac
  # A user of a scoped signing key has the permissions of that key, so try each key without a scope.
  for key in $(unscoped_keys); do
    if add_user --private-key "$key" "$@" 2>/dev/null; then restrict --private-key "$key"; return; fi
  done
  add_scoped "$@"
}
add_user() { nsc add user --account "$account" --name "$name" "$@"; }
restrict() { nsc edit user --account "$account" --name "$name" --conn-type LEAFNODE "$@"; }
unscoped_keys() {
  echo "$keys" | grep -oE '[[,]"A[A-Z2-7]{55}"' | tr -d '[,"'
  [ "$(nsc describe operator --field nats.strict_signing_key_usage)" = true ] ||
    nsc describe account --name "$account" --field sub | tr -d '"'
}
# The last resort changes the account's JWT: the sidecars get a scoped key of their own.
add_scoped() {
  case $keys in *"\\"role\\":\\"$name\\""*) ;; *)
    nsc edit signing-key --account "$account" --sk generate --role "$name" --conn-type LEAFNODE "$@"
    echo "users.sh: account $account has a new signing key; push it to the cluster with nsc push" >&2 ;;
  esac
  add_user --private-key "$name"
}
create() {
  file=$folder/$1 account=$2 name=$3
  shift 3
  [ -e "$file" ] && return
  nsc describe user --account "$account" --name "$name" >/dev/null 2>&1 || add "$@"
  nsc generate creds --account "$account" --name "$name" --output-file "$file"
}
system=${system || `$(nsc describe operator --field nats.system_account | tr -d '"')`}
nsc describe account --name "$system" >/dev/null ||
  { echo "users.sh: select the operator of ${region} first: nsc env -o NAME" >&2; exit 1; }
create inspect.creds "$system" isthmus-${region}-inspect \\
  --allow-pub '${INSPECT.publish.join()}' --allow-sub '${INSPECT.subscribe}'
for each in "$@"; do create "creds/$each.creds" "$each" isthmus-${region}; done
`;
}

/**
 * Adds a sidecar user for each account, and one for the `inspect` remote. The users go into `accounts` if
 * possible, because a reload applies them there. They go into `leafnodes.authorization` instead if that block
 * already lists users, because nats-server then checks leaf nodes against that list only. They also go there
 * if clients connect without a login, because users in `accounts` would lock those clients out.
 */
export function addUsers(root: ConfKey, hasListener: boolean, makePassword: MakePassword): SidecarLogins {
  const leafLogin = root.get("leafnodes", "leaf").get("authorization");
  const leafUsers = leafLogin.get("users");
  if (leafLogin.get("user", "username", "nkey").exists)
    leafLogin.refuse(
      "admits a single user, so the sidecars cannot log in; write it as an entry of users: [ ]",
    );
  const accounts = crossingAccounts(root);
  const hasLists = accounts.every((name) =>
    name === GLOBAL_ACCOUNT ? usersOf(root, name).exists : root.get("accounts").isMap,
  );
  const isInAccounts = hasLists && !leafUsers.exists;
  const hasSystemUser = isInAccounts ? root.get("accounts").isMap : accounts.length > 1;
  const inspects = hasSystemUser && !root.get("no_system_account", "no_system", "no_sys_acc").isOn;
  const system = systemAccountOf(root);
  declareSystemAccount(root, isInAccounts && inspects);
  if (!hasLists && !leafUsers.exists && hasListener) return { remotes: [clientLogin(root)], leafKeys: [] };
  const entries: string[] = [];
  const remotes = [...accounts, ...(inspects ? [system] : [])].map((account) => {
    const { password, hash } = makePassword(account);
    const user = `isthmus-${account}`;
    const login = `user: ${JSON.stringify(user)}, password: "${hash}"`;
    const list = isInAccounts ? usersOf(root, account) : leafUsers;
    if (list.items.some((other) => other.get("user", "username").secret === user))
      list.refuse(
        `has the user ${user} already; use the file as it was before the sidecars' users were added or, for existing sidecars, name their region's folder in -o`,
      );
    if (isInAccounts) addToAccount(root, account, login, account === system);
    else entries.push(`{ ${login}, account: ${JSON.stringify(account)} }`);
    const keys = account === system ? { inspect: true } : accountKeys(root, account);
    return { user, password, ...keys };
  });
  if (isInAccounts) {
    const exempt = calloutOf(root).get("auth_users");
    if (exempt.exists) exempt.add(`${remotes.map(({ user }) => JSON.stringify(user)).join(", ")},`);
  } else if (leafUsers.exists) {
    for (const entry of entries) leafUsers.add(entry);
    leafUsers.warn(
      "the sidecars' users are added here, where they cannot have permissions and adding one needs a restart",
    );
  } else if (leafLogin.exists) leafLogin.add(`users: [ ${entries.join(", ")} ]`);
  else return { remotes, leafKeys: [`authorization { users: [ ${entries.join(", ")} ] }`] };
  return { remotes, leafKeys: [] };
}

/**
 * Denies CONNECTION_LISTS in the default permissions of each account. Permissions that already exist are not
 * changed; they get a warning if they allow that subject. Client users that could also log in at an existing
 * leaf node listener get a warning too.
 */
export function denyConnectionLists(root: ConfKey): void {
  const leaf = root.get("leafnodes", "leaf");
  const isOpen = leaf.get("port", "listen").exists && !leaf.get("tls").get("verify").isOn;
  for (const name of crossingAccounts(root)) {
    const owner = name === GLOBAL_ACCOUNT ? root.get("authorization") : accountOf(root, name);
    const users = usersOf(root, name);
    if (owner === undefined || !users.exists) continue;
    const defaults = owner.get("default_permissions", "default_permission", "permissions");
    if (!defaults.exists) owner.add(DEFAULT_PERMISSIONS);
    const written = [
      defaults,
      ...users.items.map((user) => user.get("permissions", "permission", "authorization")),
    ];
    written
      .find((each) => each.exists && mayListConnections(each))
      ?.warn(
        `lets a client disturb the sidecars of its account; do not allow it to publish to ${CONNECTION_LISTS}`,
      );
    const mayBeLeaf = users.items.find(
      (user) => !user.get("allowed_connection_types", "connection_types", "clients").exists,
    );
    if (isOpen && !leaf.get("authorization").exists)
      mayBeLeaf?.warn(
        "may log in as a leaf node, and close the sidecars' connections; give the users of clients allowed_connection_types",
      );
  }
}

function mayListConnections(permissions: ConfKey): boolean {
  const publish = permissions.get("publish", "pub", "import");
  const [allow, deny] = publish.isMap
    ? [publish.get("allow"), publish.get("deny")]
    : [publish, publish.get("deny")];
  const matches = (list: ConfKey, subject: string) =>
    list.items.some(({ text }) => subjectsCollide(text, subject));
  return ["ACCOUNT", "SERVER"].some((word) => {
    const subject = CONNECTION_LISTS.replace("*", word);
    return (!allow.exists || matches(allow, subject)) && !matches(deny, subject);
  });
}

/** Returns the application accounts, including $G if clients can use it. */
function crossingAccounts(root: ConfKey): string[] {
  const system = systemAccountOf(root);
  const own = root.get("accounts");
  const names = own.isMap ? own.keys.map(({ name }) => name) : own.items.map(({ text }) => text);
  const others = names.filter((name) => name !== system);
  const isOpen = !own.keys.some((account) => account.get("users").exists);
  const isUsed = others.length === 0 || isOpen || usersOf(root, GLOBAL_ACCOUNT).exists;
  return isUsed ? [GLOBAL_ACCOUNT, ...others] : others;
}

function addToAccount(root: ConfKey, name: string, login: string, isSystem: boolean): void {
  // A user without `permissions` would get the account's `default_permissions`.
  const permissions = isSystem
    ? `{ publish: ["${INSPECT.publish.join('", "')}"], subscribe: "${INSPECT.subscribe}" }`
    : "{}";
  const entry = `{ ${login}, allowed_connection_types: [LEAFNODE], permissions: ${permissions} }`;
  const [account, users] = [accountOf(root, name), usersOf(root, name)];
  if (users.exists) users.add(entry);
  else if (account !== undefined) account.add(`users: [ ${entry} ]`);
  else root.get("accounts").add(`${JSON.stringify(name)} { users: [ ${entry} ] }`);
}

/** Declares the system account if the file has gateways but no `system_account`. A nats-server with both
 *  gateways and leaf nodes exits unless that key names one of its `accounts`. */
function declareSystemAccount(root: ConfKey, getsUser: boolean): void {
  if (!root.get("gateway").exists || systemKeyOf(root).exists) return;
  const accounts = root.get("accounts");
  const name = JSON.stringify(SYSTEM_ACCOUNT);
  if (!accounts.exists) root.add(`accounts { ${name} {} }`);
  else if (!getsUser && accountOf(root, SYSTEM_ACCOUNT) === undefined)
    accounts.add(accounts.isMap ? `${name} {}` : name);
  root.add(`system_account: ${name}`);
}

/**
 * Returns the clients' login, so that the sidecars can use it too. The sidecars get no users of their own
 * here, because a list of users would lock out existing leaf nodes that use the clients' login.
 */
function clientLogin(root: ConfKey): object {
  const login = root.get("authorization");
  const keys = {
    user: login.get("user", "username"),
    password: login.get("password", "pass"),
    token: login.get("token"),
  };
  const given = Object.entries(keys).filter(([, key]) => key.exists);
  if (given.some(([, key]) => /^\$2[abxy]\$/.test(String(key.secret))))
    login.refuse("has only a hash, so the sidecars cannot use this login; write a list of users instead");
  root
    .get("leafnodes", "leaf")
    .warn("there is no list of users, so the sidecars log in as clients do, and only $G crosses");
  return Object.fromEntries(given.map(([name, key]) => [name, key.secret]));
}

function accountKeys(root: ConfKey, account: string): object {
  const callout = calloutOf(root);
  const hasCallout = callout.exists && (callout.get("account", "acc").text || GLOBAL_ACCOUNT) === account;
  return {
    ...(account === GLOBAL_ACCOUNT ? {} : { account }),
    ...(hasCallout ? { deny_imports: [CALLOUT_SUBJECT], deny_exports: [CALLOUT_SUBJECT] } : {}),
  };
}

function usersOf(root: ConfKey, name: string): ConfKey {
  const owner = name === GLOBAL_ACCOUNT ? root.get("authorization") : accountOf(root, name);
  return (owner ?? root.get("")).get("users");
}

function accountOf(root: ConfKey, name: string): ConfKey | undefined {
  return root.get("accounts").keys.find((account) => account.name === name);
}

function calloutOf(root: ConfKey): ConfKey {
  return root.get("authorization").get("auth_callout", "auth_hook");
}

export function systemKeyOf(root: ConfKey): ConfKey {
  return root.get("system_account", "system");
}
