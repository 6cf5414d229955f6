// Declares the `accounts` and `authorization` blocks, which define accounts, their limits, and logins.

import type { AccountBounds } from "../../access/accounts/login.ts";
import type { AccountsOptions, UserOptions } from "../../router/auth/options.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import {
  count,
  duration,
  name,
  ON_NATS_SERVER,
  PROXY_REQUIRED,
  secret,
  size,
  text,
} from "../schema/kinds.ts";
import {
  block,
  choice,
  key,
  list,
  OTHER_KIND,
  scalar,
  table,
  type UnsupportedKeys,
  type ValueOf,
} from "../schema/schema.ts";
import { listenAddress } from "./listener.ts";
import type { OperatorConfiguration } from "./operator.ts";
import type { SettingsWith } from "./other-blocks.ts";
import { PERMISSIONS, permissionsOf } from "./permissions.ts";
import { HANDSHAKE_TIME } from "./tls.ts";
import { EXPORTS, IMPORTS, MAPPINGS } from "./traffic.ts";
import {
  admitsGuests,
  allAccounts,
  checkComplete,
  checkNoAuthUser,
  checkUnique,
  declaredAccounts,
  GLOBAL_ACCOUNT,
  isNoAuthUser,
  isOperatorMode,
  PASSWORD,
  SYSTEM_ACCOUNT,
  USER_NAME,
  USERS,
  writtenAccounts,
  writtenUsers,
} from "./users.ts";

const CALLOUT = { what: "auth callout", advice: ON_NATS_SERVER };

export const UNSUPPORTED_AUTHORIZATION: UnsupportedKeys = {
  auth_callout: CALLOUT,
  auth_hook: CALLOUT,
  proxy_required: PROXY_REQUIRED,
};

/** Parses an account's `jetstream` key, which may be a boolean, a word such as `enabled`, or a block of
 *  limits. The limits are ignored here, because the servers that store the streams enforce them. */
function jetStream() {
  const words = ["enabled", "enable", "disabled", "disable"];
  const note = { wants: "true or false", example: "true" };
  return scalar(["boolean", "string", "object"], note, (value): Parsed<boolean> => {
    if (typeof value !== "string") return { value: value !== false };
    const at = words.indexOf(value.toLowerCase());
    return at < 0 ? { problem: OTHER_KIND } : { value: at < 2 };
  });
}

/** nats-server stores account limits as 32-bit integers, and -1 means no limit. */
const BOUND = { min: -1, max: 2 ** 31 - 1 };

const LIMITS = block({
  max_connections: key(
    count("connections", BOUND),
    "Maximum number of connections, including leaf nodes (default or -1: no limit).",
    { aliases: ["max_conn"] },
  ),
  max_subscriptions: key(
    count("subscriptions", BOUND),
    "Maximum number of subscriptions per connection (default or -1: the server's limit).",
    { aliases: ["max_subs"] },
  ),
  max_payload: key(
    size(BOUND),
    "Maximum size of a message, including messages sent to a hub (default or -1: the server's limit).",
    {
      aliases: ["max_pay"],
    },
  ),
  max_leafnodes: key(
    count("leafs", BOUND),
    "Maximum number of leaf node connections (default or -1: no limit).",
    { aliases: ["max_leafs"] },
  ),
});

const CLOSES_NOTHING = { touches: "" };

const ACCOUNT = block(
  {
    users: key(USERS, "Users of this account."),
    default_permissions: key(
      PERMISSIONS,
      "Permissions of users in this account that have no permissions of their own.",
    ),
    jetstream: key(
      jetStream(),
      "Allows the account to use JetStream on other servers, which alone enforce its limits (default: false).",
      CLOSES_NOTHING,
    ),
    limits: key(LIMITS, "Limits of the account and of its connections.", {
      touches: "closes the newest connections over a limit",
    }),
    exports: key(EXPORTS, "Streams and services that other accounts may import.", CLOSES_NOTHING),
    imports: key(IMPORTS, "Streams and services imported from other accounts.", CLOSES_NOTHING),
    mappings: key(MAPPINGS, "Subject mappings, applied to messages that clients and leaf nodes publish.", {
      aliases: ["maps"],
      ...CLOSES_NOTHING,
    }),
  },
  {
    nkey: { what: "an nkey of the account" },
    msg_trace: { what: "starting a trace with a traceparent header" },
    trace_dest: { what: "starting a trace with a traceparent header" },
  },
);

/** nats-server also accepts a list of names, for accounts without users. */
export const ACCOUNTS = choice(
  [
    list(name("an account name", "ORDERS"), "a list of account names", "[ORDERS]"),
    table(ACCOUNT, {
      wants: "a block with an entry for each account",
      example: "{ORDERS: {}}",
    }),
  ],
  { wants: "a block with an entry for each account", example: "{ORDERS: {users: [...]}}" },
);

export const AUTHORIZATION = block(
  {
    user: key(
      text(USER_NAME.wants, USER_NAME.example),
      "User name of a single user in account $G. Cannot be combined with users, token or users in accounts.",
      { aliases: ["username"] },
    ),
    password: key(secret(PASSWORD), "Password of user, in plain text or as a bcrypt hash ($2a$...).", {
      aliases: ["pass"],
    }),
    token: key(
      secret("a token in quotes"),
      "Token that clients log in with, instead of a user name. They join account $G.",
    ),
    users: key(USERS, "Users of account $G."),
    default_permissions: key(
      PERMISSIONS,
      "Permissions of users in this block that have no permissions of their own.",
      { aliases: ["default_permission", "permissions"] },
    ),
    timeout: key(
      duration(HANDSHAKE_TIME),
      "Time limit for a client to log in (default: 2s, or tls.timeout + 1s with TLS).",
      { later: true },
    ),
  },
  UNSUPPORTED_AUTHORIZATION,
);

type Settings = SettingsWith<{
  accounts: ValueOf<typeof ACCOUNTS>;
  authorization: ValueOf<typeof AUTHORIZATION>;
}>;

export function checkAccounts(settings: Settings, locations: Locations): void {
  if (isOperatorMode(locations)) return;
  const users = writtenUsers(settings);
  checkNames(settings, locations);
  checkComplete(users, settings, locations);
  checkUnique(users, locations);
  checkSingleLoginMethod(settings, locations);
  checkNoAuthUser(settings.no_auth_user, ["no_auth_user"], users, locations);
}

function checkNames(settings: Settings, locations: Locations): void {
  const names = writtenAccounts(settings);
  const isList = Array.isArray(settings.accounts);
  const seen = new Set<string>();
  for (const [at, name] of names.entries()) {
    const path: Path = ["accounts", isList ? at : name];
    if (name === GLOBAL_ACCOUNT) {
      locations.onKey(path, `${GLOBAL_ACCOUNT} is reserved; write its users in authorization.users`);
    } else if (seen.has(name)) locations.onKey(path, `the account ${name} is listed twice`);
    seen.add(name);
  }
  const system = settings.system_account;
  if (system === SYSTEM_ACCOUNT || declaredAccounts(settings).includes(system)) return;
  locations.onValue(["system_account"], `there is no account ${system}; write it in accounts`);
}

/** nats-server has three ways to define who may connect, and accepts only one of them at a time. */
function checkSingleLoginMethod(settings: Settings, locations: Locations): void {
  const { authorization } = settings;
  if (authorization === undefined) return;
  const { user, password, users } = authorization;
  const hasUser = user !== undefined || (password !== undefined && users === undefined);
  if (!hasUser && password !== undefined) {
    locations.onKey(
      ["authorization", "password"],
      "without effect: it applies only to a single user, not to users",
      "warning",
    );
  }
  const hasToken = authorization.token !== undefined;
  const inAccounts = writtenUsers(settings).some((user) => user.path[0] === "accounts");
  if (hasUser && hasToken)
    locations.onKey(["authorization", "token"], "cannot be combined with user and password");
  const single = hasUser ? "user and password" : hasToken ? "a token" : null;
  if (single === null) return;
  if (authorization.users !== undefined)
    locations.onKey(["authorization", "users"], `cannot be combined with ${single}`);
  if (inAccounts) {
    const message = `cannot be combined with users in accounts; move it to a list of users`;
    locations.onKey(["authorization", hasUser ? "user" : "token"], message);
  }
}

/** Records a diagnostic if `account` is given but does not exist. Does nothing if `accounts` is null. */
export function checkAccount(
  account: string | undefined,
  path: Path,
  accounts: ReadonlySet<string> | null,
  locations: Locations,
): void {
  if (account === undefined || accounts === null || accounts.has(account)) return;
  locations.onValue(path, `there is no account ${account}; write it in accounts`);
}

/** Builds the options for accounts and users. Outside operator mode, `operator` is null, and accounts and
 *  users come from the configuration file. */
export function buildAccounts(settings: Settings, operator: OperatorConfiguration | null) {
  const { tls, authorization: { token } = {} } = settings;
  const webSocket = listenAddress(settings.websocket ?? {}) === null ? undefined : settings.websocket;
  const systemAccount =
    operator === null ? settings.system_account : (operator.trust.systemAccount ?? SYSTEM_ACCOUNT);
  // In operator mode, only the accounts of leaf node remotes are known in advance. Others are added when
  // their JWTs arrive.
  const bound = (settings.leafnodes?.remotes ?? []).map(({ account }) => account ?? GLOBAL_ACCOUNT);
  return {
    /**
     * $G first, then the accounts in the order of the file. If the file does not list the system account, it
     * comes last.
     */
    names: [
      ...new Set(operator === null ? allAccounts(settings) : [GLOBAL_ACCOUNT, ...bound, systemAccount]),
    ],
    systemAccount,
    users: buildUsers(settings),
    hasSingleUser: settings.authorization?.user !== undefined,
    bounds: buildBounds(settings),
    defaultDomains: new Map(Object.entries(settings.default_js_domain ?? {})),
    token: token ?? null,
    noAuthUser: settings.no_auth_user ?? null,
    admitsGuests: operator === null && admitsGuests(settings),
    webSocketNoAuthUser: webSocket?.no_auth_user ?? null,
    mapsCertificates: tls?.verify_and_map ?? false,
    webSocketMapsCertificates: webSocket?.tls?.verify_and_map ?? false,
    operator,
  } satisfies AccountsOptions;
}

function buildUsers(settings: Settings): UserOptions[] {
  return writtenUsers(settings).map((written) => {
    const { user = null, nkey = null, account, connectionTypes } = written;
    return {
      user,
      password: written.password ?? (isNoAuthUser(settings, written) ? "" : null),
      nkey,
      account,
      ...(connectionTypes.length === 0 ? {} : { connectionTypes }),
      permissions: permissionsOf(written.permissions),
    };
  });
}

/** Returns the limits by account. Accounts without a `limits` block are left out. */
function buildBounds({ accounts = [] }: Settings): Map<string, AccountBounds> {
  const bounds = new Map<string, AccountBounds>();
  if (Array.isArray(accounts)) return bounds;
  for (const [name, { limits }] of Object.entries(accounts)) {
    if (limits === undefined) continue;
    const {
      max_connections: connections = -1,
      max_leafnodes: leafs = -1,
      max_subscriptions: subs = -1,
      max_payload: payload = -1,
    } = limits;
    bounds.set(name, { connections, leafs, subs, payload });
  }
  return bounds;
}
